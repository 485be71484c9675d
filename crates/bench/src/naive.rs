//! A naive idempotency baseline in the plain proxy. It commits a row before forwarding the request
//! and commits the response afterwards.
//!
//! It does less than oncekey: it compares no fingerprints, stores no headers, lets no duplicates
//! wait, and leaves rows in `processing` forever after a crash.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use http::uri::Authority;
use http::{HeaderName, Request, Response};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use tokio::sync::{Mutex, mpsc};
use tokio::task::JoinSet;
use tokio_postgres::{Client, NoTls, Statement};

use crate::Result;
use crate::plain::{Pool, forward, pool, serve};

pub(crate) const TABLE: &str = "CREATE TABLE IF NOT EXISTS naive_keys (
    id BIGSERIAL PRIMARY KEY, account_id TEXT NOT NULL, idempotency_key TEXT NOT NULL, request_hash TEXT NOT NULL,
    status TEXT NOT NULL, response_status INTEGER, response_body BYTEA, created_at TIMESTAMPTZ NOT NULL DEFAULT now(),
    expires_at TIMESTAMPTZ NOT NULL DEFAULT now() + interval '48 hours', UNIQUE (account_id, idempotency_key));
    CREATE INDEX IF NOT EXISTS naive_keys_expires_at ON naive_keys (expires_at)";

pub(crate) const INSERT: &str = "INSERT INTO naive_keys (account_id, idempotency_key, request_hash, status) \
    VALUES ($1, $2, repeat('a', 64), 'processing') ON CONFLICT DO NOTHING";
pub(crate) const UPDATE: &str = "UPDATE naive_keys SET status = 'completed', response_status = $3, response_body = $4 \
    WHERE account_id = $1 AND idempotency_key = $2";

/// More connections do not help on two cores.
const CONNECTIONS: usize = 32;

struct PreparedConnection {
    client: Client,
    insert: Statement,
    update: Statement,
}

/// A minimal connection pool.
#[derive(Clone)]
struct Connections {
    release: mpsc::Sender<PreparedConnection>,
    free: Arc<Mutex<mpsc::Receiver<PreparedConnection>>>,
}

impl Connections {
    async fn take(&self) -> Result<PreparedConnection> {
        self.free.lock().await.recv().await.ok_or_else(|| "no connections".into())
    }

    async fn insert(&self, account: &str, key: &str) -> Result {
        let connection = self.take().await?;
        let inserted = connection.client.execute(&connection.insert, &[&account, &key]).await?;
        self.release.send(connection).await?;
        if inserted == 1 { Ok(()) } else { Err("the key already exists".into()) }
    }

    async fn update(&self, account: &str, key: &str, status: u16, body: &[u8]) -> Result {
        let connection = self.take().await?;
        let status = i32::from(status);
        connection.client.execute(&connection.update, &[&account, &key, &status, &body]).await?;
        self.release.send(connection).await?;
        Ok(())
    }
}

/// Runs the proxy until it is killed.
pub(crate) fn proxy(upstream: SocketAddr, store: &str) -> Result {
    let authority: Authority = upstream.to_string().parse()?;
    super::runtime()?.block_on(async {
        let (release, free) = mpsc::channel(CONNECTIONS);
        let mut drivers = JoinSet::new();
        for _ in 0..CONNECTIONS {
            let (client, driver) = tokio_postgres::connect(store, NoTls).await?;
            drivers.spawn(driver);
            let (insert, update) = (client.prepare(INSERT).await?, client.prepare(UPDATE).await?);
            release.send(PreparedConnection { client, insert, update }).await?;
        }
        let pool = pool();
        let connections = Connections { release, free: Arc::new(Mutex::new(free)) };
        serve(move |request| handle(connections.clone(), pool.clone(), authority.clone(), request)).await
    })
}

async fn handle(
    connections: Connections,
    pool: Pool<Full<Bytes>>,
    authority: Authority,
    request: Request<Incoming>,
) -> Result<Response<Full<Bytes>>> {
    let (head, body) = request.into_parts();
    let body = body.collect().await?.to_bytes();
    let header = |name: &'static str| -> Result<String> {
        let value = head.headers.get(HeaderName::from_static(name)).ok_or("missing key or account header")?;
        Ok(value.to_str()?.to_owned())
    };
    let (account, key) = (header("x-account-id")?, header("idempotency-key")?);
    connections.insert(&account, &key).await?;
    let (head, body) = forward(pool, authority, Request::from_parts(head, Full::new(body))).await?.into_parts();
    let body = body.collect().await?.to_bytes();
    connections.update(&account, &key, head.status.as_u16(), &body).await?;
    Ok(Response::from_parts(head, Full::new(body)))
}
