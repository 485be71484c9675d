//! Calls of oncekey's SQL functions, which `oncekey_core::sql` defines and the Python package calls too.
//!
//! Every parameter and result travels as `bytea`, so that an adapter needs only one type. A result with several
//! values is JSON.

use std::collections::BTreeMap;

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use oncekey_core::sql::VERSION;
use oncekey_core::{Fingerprint, Identity, OperationId, Recipe};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::database::{self, Database};
use crate::error::Error;
use crate::settings::{IsolationLevel, Settings};

/// The most records that one transaction of a sweep deletes.
pub(crate) const SWEEP_BATCH: u64 = 1000;

const MAX_LABEL_LENGTH: usize = 1024;

const NOT_INSTALLED: &str = "oncekey's schema is missing or outdated; call `Once::install` at startup, or put the \
    statement from `Once::install_sql` in a migration";
const TOO_NEW: &str = "oncekey's schema no longer supports this release of the library; upgrade oncekey";
const NOT_GRANTED: &str = "the application's role cannot call oncekey's functions; as their owner, run \
    `GRANT USAGE ON SCHEMA oncekey TO <role>; GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA oncekey TO <role>`";
const ROLE_CHANGED: &str = "the closure switched to a role that cannot record the response; end it with `SET LOCAL \
    ROLE NONE`, or with the role that it started with";
const UNREADABLE: &str = "cannot read what oncekey's SQL functions returned; run `oncekey check` on the database";
const ENDED: &str = "the closure ended oncekey's transaction; remove its COMMIT or ROLLBACK, because oncekey \
    commits the writes together with the key";
pub(crate) const ABORTED: &str = "the closure ignored a database error and returned `Ok`, but that error undid its \
    writes; run a statement that may fail in a nested transaction (a savepoint), or use ON CONFLICT";

/// Why a key cannot be claimed.
pub(crate) enum Found {
    Completed(Recorded),
    InProgress,
    /// The key belongs to a request with another fingerprint, which was computed with this recipe.
    KeyReused(Option<Recipe>),
    /// An at-most-once route of another application claimed the key, and never recorded an outcome.
    Unknown,
}

/// A stored response.
pub(crate) struct Recorded {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    /// `None` if the body was a stream, or too large.
    pub(crate) body: Option<Bytes>,
}

/// A response to store.
pub(crate) struct NewRecord<'a> {
    pub(crate) status: StatusCode,
    /// The headers, from `oncekey_core::response::recorded_lines`.
    pub(crate) header_lines: &'a str,
    pub(crate) body: Option<&'a [u8]>,
}

/// What a transaction has done to the application's tables.
#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
pub(crate) enum TableUse {
    None,
    Read,
    Written,
}

/// The figures for a namespace's gauges. The fields are the columns of `oncekey._stats`.
#[derive(Deserialize)]
pub(crate) struct Stats {
    pub(crate) open_claims: f64,
    pub(crate) completed_records: f64,
    pub(crate) failed_records: f64,
    pub(crate) unknown_records: f64,
    pub(crate) oldest_claim_age_seconds: f64,
    pub(crate) size_bytes: f64,
    pub(crate) sweep_lag_seconds: f64,
}

/// The statements for one set of settings. The settings are part of their text, so that no request encodes them.
pub(crate) struct Statements {
    isolation: Option<&'static str>,
    version: String,
    claim_new: String,
    claim: String,
    complete: String,
    table_use: String,
    sweep: String,
    stats: String,
}

impl Statements {
    pub(crate) fn new(settings: &Settings) -> Self {
        // The names go in after `qualify`, which would rewrite a namespace such as `oncekey.eu`. Neither needs quoting.
        let select = |value: &str, from: &str| {
            let statement = format!("SELECT {value} AS result {from}");
            let statement = settings.schema.qualify(&statement).replace("{schema}", &settings.schema.to_string());
            statement.replace("{namespace}", settings.namespace.as_str())
        };
        let json = |value: &str| format!("convert_to({value}::text, 'UTF8')");

        let [scope, key, route, method, path, recipe] =
            [1, 2, 4, 5, 6, 7].map(|n| format!("convert_from(${n}, 'UTF8')"));
        let (ttl, idle_timeout) = (settings.ttl.as_millis(), settings.idle_timeout.as_millis());
        let arguments = format!(
            "{scope}, {key}, $3, '{ttl} ms', '{{namespace}}', {route}, {method}, {path}, {recipe}, \
             '{idle_timeout} ms', NULL, gen_random_uuid(), '30 days'"
        );
        // The value is a line of JSON, followed by the recorded body. `confirm` makes the commit before a replay
        // wait for the synchronous standbys, because a failover could otherwise undo the replayed operation.
        let found = json(
            "jsonb_build_object('result', result, 'status', status, 'headers', headers, 'has_body', body IS NOT NULL, \
             'recipe', CASE WHEN result = 'key_reused' THEN oncekey._recipe(operation_id) END, \
             'is_confirmed', CASE WHEN result = 'completed' THEN oncekey.confirm() END)",
        );
        // A transaction keeps a lock on each table that it has used, and the lock's mode shows whether it wrote.
        // An `SIReadLock` does not count, because it can be left over from an earlier serializable transaction.
        let table_use = json(
            "to_json(CASE bool_or(mode NOT IN ('AccessShareLock', 'RowShareLock')) \
             WHEN true THEN 'Written' WHEN false THEN 'Read' ELSE 'None' END)",
        );

        Self {
            isolation: settings.isolation_level.map(|level| match level {
                IsolationLevel::ReadCommitted => "SET TRANSACTION ISOLATION LEVEL READ COMMITTED",
                IsolationLevel::RepeatableRead => "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
                IsolationLevel::Serializable => "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
            }),
            version: select(
                &json("json_build_array(oncekey._schema_version(), oncekey._oldest_supported_version())"),
                "",
            ),
            claim_new: select(&format!("boolsend(oncekey._claim_new({arguments}))"), ""),
            claim: select(
                &format!("{found} || decode('0a', 'hex') || coalesce(body, '')"),
                &format!("FROM oncekey.claim({arguments})"),
            ),
            complete: select(
                "boolsend(oncekey._complete_raw(encode($1, 'hex')::uuid, NULL, convert_from($2, 'UTF8')::integer, \
                 convert_from($3, 'UTF8'), CASE WHEN length($4::bytea) > 0 THEN $5::bytea END))",
                "",
            ),
            table_use: select(
                &table_use,
                "FROM pg_locks JOIN pg_class AS c ON c.oid = relation JOIN pg_namespace AS n ON n.oid = relnamespace \
                 WHERE pid = pg_backend_pid() AND mode <> 'SIReadLock' AND relkind IN ('r', 'p', 'f') \
                 AND nspname NOT IN ('pg_catalog', '{schema}')",
            ),
            sweep: select(&json(&format!("oncekey.sweep({SWEEP_BATCH})")), ""),
            stats: select(&json("to_json(stats)"), "FROM oncekey._stats('{namespace}') AS stats"),
        }
    }

    /// Begins a transaction at the configured isolation level.
    pub(crate) async fn begin<D: Database>(&self, database: &D) -> Result<D::Transaction, Error> {
        let mut transaction = database::begin(database).await.map_err(Error::database::<D>)?;
        if let Some(statement) = self.isolation {
            call::<D>(&mut transaction, statement, &[]).await?;
        }
        Ok(transaction)
    }

    /// Fails unless this release can use the installed schema.
    pub(crate) async fn check_version<D: Database>(&self, transaction: &mut D::Transaction) -> Result<(), Error> {
        let (version, oldest_supported): (u32, u32) = parse(&call::<D>(transaction, &self.version, &[]).await?)?;
        if version < VERSION {
            Err(Error::usage(NOT_INSTALLED))
        } else if oldest_supported > VERSION {
            Err(Error::usage(TOO_NEW))
        } else {
            Ok(())
        }
    }

    /// Claims a key for the transaction, without waiting for any other. Returns `None` if it now holds the key.
    ///
    /// `labels` are the route, the method and the path that operators see. If `is_likely_new`, a cheaper function is
    /// tried first.
    pub(crate) async fn claim<D: Database>(
        &self,
        transaction: &mut D::Transaction,
        identity: &Identity,
        fingerprint: &Fingerprint,
        labels: [&str; 3],
        is_likely_new: bool,
    ) -> Result<Option<Found>, Error> {
        let [route, method, path] = labels.map(|label| &label[..label.floor_char_boundary(MAX_LABEL_LENGTH)]);
        let recipe = fingerprint.recipe().to_string();
        let params = [
            identity.scope().value().as_bytes(),
            identity.key().as_str().as_bytes(),
            fingerprint.digest(),
            route.as_bytes(),
            method.as_bytes(),
            path.as_bytes(),
            recipe.as_bytes(),
        ];
        if is_likely_new && is_true(&call::<D>(transaction, &self.claim_new, &params).await?) {
            return Ok(None);
        }
        let mut line = Bytes::from(call::<D>(transaction, &self.claim, &params).await?);
        let body = line.split_off(line.iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1));
        let row: ClaimRow = parse(&line)?;
        if row.result == "claimed" {
            return Ok(None);
        }
        decode_found(row, body).map(Some).ok_or(Error::usage(UNREADABLE))
    }

    /// Records a response. Fails unless the transaction still holds the claim.
    pub(crate) async fn complete<D: Database>(
        &self,
        transaction: &mut D::Transaction,
        id: OperationId,
        record: &NewRecord<'_>,
    ) -> Result<(), Error> {
        // No parameter can be null, so the fourth tells a body that is not stored from an empty one.
        let has_body: &[u8] = if record.body.is_some() { b"1" } else { b"" };
        let (status, header_lines) = (record.status.as_str().as_bytes(), record.header_lines.as_bytes());
        let params = [id.as_bytes(), status, header_lines, has_body, record.body.unwrap_or_default()];
        match call::<D>(transaction, &self.complete, &params).await {
            Ok(is_current) if is_true(&is_current) => Ok(()),
            Ok(_) => Err(Error::usage(ENDED)),
            // The claim had the privileges, so the role has changed since, as for row-level security. A grant would
            // let that role read the records of every scope.
            Err(Error::Usage { message: NOT_GRANTED, source }) => Err(Error::Usage { message: ROLE_CHANGED, source }),
            Err(error) => Err(error),
        }
    }

    /// Fails if an earlier error has aborted the transaction. Its `COMMIT` would roll back, and report no error.
    pub(crate) async fn check_not_aborted<D: Database>(transaction: &mut D::Transaction) -> Result<(), Error> {
        call::<D>(transaction, "SELECT ''::bytea AS result", &[]).await.map(drop)
    }

    /// Finds out what the transaction has done so far. This reads all of the server's locks, so call it rarely.
    pub(crate) async fn table_use<D: Database>(&self, transaction: &mut D::Transaction) -> Result<TableUse, Error> {
        parse(&call::<D>(transaction, &self.table_use, &[]).await?)
    }

    /// Deletes up to [`SWEEP_BATCH`] expired records in a transaction of its own, and returns their number.
    pub(crate) async fn sweep<D: Database>(&self, database: &D) -> Result<u64, Error> {
        call_alone(database, &self.sweep).await
    }

    pub(crate) async fn stats<D: Database>(&self, database: &D) -> Result<Stats, Error> {
        call_alone(database, &self.stats).await
    }
}

/// Runs a statement, and explains the errors that mean a mistake of the application.
async fn call<D: Database>(transaction: &mut D::Transaction, sql: &str, params: &[&[u8]]) -> Result<Vec<u8>, Error> {
    let result = D::query(transaction, sql, params).await;
    result.map(Option::unwrap_or_default).map_err(|error| match D::sqlstate(&error).as_deref() {
        // `invalid_schema_name` and `undefined_function`
        Some("3F000" | "42883") => Error::usage_caused_by(NOT_INSTALLED, error),
        // `insufficient_privilege`
        Some("42501") => Error::usage_caused_by(NOT_GRANTED, error),
        // `in_failed_sql_transaction`
        Some("25P02") => Error::usage(ABORTED),
        _ => Error::database::<D>(error),
    })
}

async fn call_alone<D: Database, T: DeserializeOwned>(database: &D, sql: &str) -> Result<T, Error> {
    let mut transaction = database::begin(database).await.map_err(Error::database::<D>)?;
    let json = call::<D>(&mut transaction, sql, &[]).await?;
    D::commit(transaction).await.map_err(Error::database::<D>)?;
    parse(&json)
}

/// Reads the result of `boolsend`.
fn is_true(value: &[u8]) -> bool {
    value == [1]
}

fn parse<T: DeserializeOwned>(json: &[u8]) -> Result<T, Error> {
    serde_json::from_slice(json).map_err(|error| Error::usage_caused_by(UNREADABLE, error))
}

/// The JSON line in the result of a claim.
#[derive(Deserialize)]
struct ClaimRow {
    result: String,
    status: Option<u16>,
    headers: Option<BTreeMap<String, HeaderValues>>,
    has_body: bool,
    recipe: Option<String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum HeaderValues {
    One(String),
    Several(Vec<String>),
}

fn decode_found(row: ClaimRow, body: Bytes) -> Option<Found> {
    Some(match row.result.as_str() {
        "in_progress" => Found::InProgress,
        "key_reused" => Found::KeyReused(row.recipe.and_then(|recipe| recipe.parse().ok())),
        "unknown" => Found::Unknown,
        "completed" => Found::Completed(Recorded {
            status: StatusCode::from_u16(row.status?).ok()?,
            headers: decode_headers(row.headers?)?,
            body: row.has_body.then_some(body),
        }),
        _ => return None,
    })
}

/// Reverses `recorded_lines`, which has turned each byte of a value into one character.
fn decode_headers(stored: BTreeMap<String, HeaderValues>) -> Option<HeaderMap> {
    let mut headers = HeaderMap::new();
    for (name, values) in stored {
        let name: HeaderName = name.parse().ok()?;
        let values = match values {
            HeaderValues::One(value) => vec![value],
            HeaderValues::Several(values) => values,
        };
        for value in values {
            let bytes: Vec<_> = value.chars().map(|character| u8::try_from(character).unwrap_or(b'?')).collect();
            headers.try_append(&name, HeaderValue::from_bytes(&bytes).ok()?).ok()?;
        }
    }
    Some(headers)
}
