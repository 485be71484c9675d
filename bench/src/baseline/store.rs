//! The stores of the baseline, the minimal gateway that oncekey is compared with (see `baseline.rs`).
//!
//! The SQL stores commit all pending writes together, as oncekey does.

use std::collections::HashMap;
use std::sync::Mutex;

use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Script};
use tokio::sync::{mpsc, oneshot};
use tokio_postgres::{Client, NoTls, Statement};

use crate::Result;

const MAX_BATCH: usize = 512;
const TOKEN_LENGTH: usize = 16;

/// Replaces a record if it still starts with the token. Records expire after 48 hours.
const REDIS_COMPLETE: &str = "\
    if redis.call('GETRANGE', KEYS[1], 0, 15) ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[1], ARGV[2], 'PX', 172800000)
    return 1";

const SQLITE_SETUP: &str = "
    PRAGMA journal_mode = WAL;
    PRAGMA synchronous = FULL;
    PRAGMA cache_size = -48000;
    PRAGMA wal_autocheckpoint = 10000;
    CREATE TABLE records (seq INTEGER PRIMARY KEY, id BLOB UNIQUE, claim BLOB, response BLOB, sweep_at INT);
    CREATE INDEX records_sweep_at ON records (sweep_at)";
const SQLITE_CLAIM: &str = "INSERT OR IGNORE INTO records (id, claim, sweep_at) VALUES (?, ?, unixepoch())";
const SQLITE_COMPLETE: &str = "UPDATE records SET response = ? WHERE id = ? AND claim = ?";

/// The planner settings force index lookups, although the statement is planned for an empty table.
const POSTGRES_SETUP: &str = "
    CREATE TABLE records (id bytea PRIMARY KEY, claim bytea, response bytea, sweep_at timestamptz);
    CREATE INDEX ON records (sweep_at);
    SET enable_seqscan = off;
    SET enable_hashjoin = off;
    SET enable_mergejoin = off;
    SET plan_cache_mode = force_generic_plan;
    SET jit = off";

/// Applies a batch of claims and completions, and returns one row for each write that was applied.
const POSTGRES_WRITE: &str = "
    WITH writes AS (
        SELECT * FROM unnest($1::bytea[], $2::bytea[], $3::bytea[]) AS batch (id, claim, response)
    ), claimed AS (
        INSERT INTO records SELECT id, claim, NULL, now() FROM writes WHERE response IS NULL
        ON CONFLICT DO NOTHING RETURNING id
    ), completed AS (
        UPDATE records SET response = writes.response FROM writes
        WHERE writes.response IS NOT NULL AND records.id = writes.id AND records.claim = writes.claim
        RETURNING records.id
    )
    TABLE claimed UNION ALL TABLE completed";

/// A claim, or a completion if it has a response.
pub(super) struct Record {
    pub(super) id: [u8; 16],
    /// Starts with the claim's token.
    pub(super) claim: Vec<u8>,
    pub(super) response: Option<Vec<u8>>,
}

/// A record to write, and the channel that reports whether the write was applied.
type PendingWrite = (Record, oneshot::Sender<bool>);

pub(super) enum Store {
    Memory(Mutex<HashMap<[u8; 16], Record>>),
    Redis {
        connection: MultiplexedConnection,
        complete: Script,
    },
    /// The queue of a SQL writer. It holds at most one write per client.
    Sql(mpsc::UnboundedSender<PendingWrite>),
}

impl Store {
    pub(super) async fn open(url: &str) -> Result<Self> {
        let (queue, pending) = mpsc::unbounded_channel();
        match url.split_once(':') {
            Some(("memory", _)) => Ok(Self::Memory(Mutex::default())),
            Some(("redis", _)) => {
                let config = AsyncConnectionConfig::new().set_response_timeout(None);
                let connection =
                    redis::Client::open(url)?.get_multiplexed_async_connection_with_config(&config).await?;
                Ok(Self::Redis { connection, complete: Script::new(REDIS_COMPLETE) })
            }
            Some(("sqlite", path)) => {
                let connection = rusqlite::Connection::open(path)?;
                connection.execute_batch(SQLITE_SETUP)?;
                std::thread::spawn(move || write_to_sqlite(connection, pending).expect("SQLite should accept writes"));
                Ok(Self::Sql(queue))
            }
            Some(("postgres", _)) => {
                let (client, connection) = tokio_postgres::connect(url, NoTls).await?;
                tokio::spawn(connection);
                client.batch_execute(POSTGRES_SETUP).await?;
                let statement = client.prepare(POSTGRES_WRITE).await?;
                tokio::spawn(async move {
                    write_to_postgres(client, statement, pending).await.expect("PostgreSQL should accept writes");
                });
                Ok(Self::Sql(queue))
            }
            _ => Err(format!("unsupported store {url:?}; use memory, sqlite, postgres or redis").into()),
        }
    }

    /// Fails if a claim finds an existing record, or if a completion does not find its claim.
    pub(super) async fn write(&self, record: Record) -> Result {
        let is_applied = match self {
            Self::Memory(records) => {
                let is_completion = record.response.is_some();
                let previous = records.lock().expect("no thread panics with the lock").insert(record.id, record);
                previous.is_some() == is_completion
            }
            Self::Redis { connection, complete } => write_to_redis(connection.clone(), complete, record).await?,
            Self::Sql(queue) => {
                let (reply, is_applied) = oneshot::channel();
                queue.send((record, reply)).map_err(|_| "the writer has stopped")?;
                is_applied.await?
            }
        };
        if is_applied { Ok(()) } else { Err("the key was already used".into()) }
    }
}

async fn write_to_redis(mut connection: MultiplexedConnection, complete: &Script, record: Record) -> Result<bool> {
    let Record { id, claim, response } = record;
    if let Some(response) = response {
        let mut script = complete.key(&id);
        script.arg(&claim[..TOKEN_LENGTH]).arg([&claim[..], &response].concat());
        return Ok(script.invoke_async(&mut connection).await?);
    }
    // Insert the claim unless the key exists. It expires after 48 hours.
    let mut set = redis::cmd("SET");
    set.arg(&id).arg(&claim).arg(&["NX", "GET", "PX", "172800000"]);
    let existing: Option<Vec<u8>> = set.query_async(&mut connection).await?;
    Ok(existing.is_none())
}

fn write_to_sqlite(mut connection: rusqlite::Connection, mut pending: mpsc::UnboundedReceiver<PendingWrite>) -> Result {
    let mut batch = Vec::new();
    while pending.blocking_recv_many(&mut batch, MAX_BATCH) > 0 {
        let transaction = connection.transaction()?;
        let mut changed_rows = Vec::with_capacity(batch.len());
        for (Record { id, claim, response }, _) in &batch {
            changed_rows.push(match response {
                None => transaction.prepare_cached(SQLITE_CLAIM)?.execute((id, claim))?,
                Some(response) => transaction.prepare_cached(SQLITE_COMPLETE)?.execute((response, id, claim))?,
            });
        }
        transaction.commit()?;
        for ((_, reply), rows) in batch.drain(..).zip(changed_rows) {
            let _ = reply.send(rows == 1);
        }
    }
    Ok(())
}

async fn write_to_postgres(
    client: Client,
    statement: Statement,
    mut pending: mpsc::UnboundedReceiver<PendingWrite>,
) -> Result {
    let mut batch = Vec::new();
    while pending.recv_many(&mut batch, MAX_BATCH).await > 0 {
        let ids: Vec<_> = batch.iter().map(|(record, _)| &record.id[..]).collect();
        let claims: Vec<_> = batch.iter().map(|(record, _)| &record.claim[..]).collect();
        let responses: Vec<_> = batch.iter().map(|(record, _)| record.response.as_deref()).collect();
        let all_applied = client.query(&statement, &[&ids, &claims, &responses]).await?.len() == batch.len();
        for (_, reply) in batch.drain(..) {
            let _ = reply.send(all_applied);
        }
    }
    Ok(())
}
