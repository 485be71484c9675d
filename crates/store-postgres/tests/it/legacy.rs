//! Importing the legacy table, and rejecting tables with another layout.
//!
//! The *legacy table* is a hand-written `idempotency_keys` table that an application used before it
//! adopted oncekey. The first migration converts its rows into records. The recipe `seed HASH` marks
//! a fingerprint that was imported from it.

use std::time::Duration;

use oncekey_core::{RecordedResponse, State};
use oncekey_store::{Filter, RecordSnapshot, Store, StoreAdmin};
use oncekey_store_postgres::{PostgresStore, SchemaError, migrate, migration_sql};
use oncekey_store_test::samples;
use oncekey_testkit::LEGACY_TABLE;
use oncekey_testkit::shared::{PGBOUNCER, POSTGRES_15};

use crate::fixture::{SqlClient, open_with_server_clock, options};
use crate::schema::{SCHEMA_VERSION, database_with, schema_error, startup_errors};

/// Creates a legacy table with [`rows`]. Each has account, key, hash, state, status, body and hours until expiry.
async fn legacy_database() -> String {
    let rows = rows();
    let sql = format!(
        "{LEGACY_TABLE}; INSERT INTO idempotency_keys (account_id, idempotency_key, request_hash, status, response_status, response_body, \
         created_at, expires_at) SELECT a, k, h, s, c, b::jsonb, now() - interval '1 hour', now() + e * interval '1 hour' \
         FROM (VALUES {rows}) AS rows (a, k, h, s, c, b, e)"
    );
    database_with(&sql).await
}

/// One row of each kind.
fn rows() -> String {
    let hash = "ab".repeat(32);
    format!(
        "('acc-1', 'done', '{hash}', 'completed', 201, '{{\"b\": 1.0, \"a\": \"é\"}}', 24),
         ('acc-2', 'done', '{hash}', 'completed', 409, 'null', 24),
         ('acc-1', 'empty', '{hash}', 'completed', 204, NULL, 24),
         ('acc-1', 'bodiless', '{hash}', 'completed', 200, NULL, 24),
         ('acc-1', 'no-response', '{hash}', 'completed', NULL, NULL, 24),
         ('acc-1', 'running', '{hash}', 'processing', NULL, NULL, -2),
         ('acc-1', 'broken', '{hash}', 'failed', NULL, NULL, 24),
         ('acc-1', 'odd', 'md5', 'canceled', 500, '{{}}', 24),
         ('acc-1', 'old', '{hash}', 'completed', 201, '{{}}', -1),
         ('acc-1', 'a key', '{hash}', 'completed', 201, '{{}}', 24),
         ('ünïcode', 'done', '{hash}', 'failed', 500, '{{\"x\": 1}}', 24)"
    )
}

async fn get(store: &PostgresStore, account: &str, key: &str) -> RecordSnapshot {
    store.get(samples::identity(account, key).id()).await.expect("readable").expect("record should exist")
}

fn body(found: &RecordSnapshot) -> Option<&[u8]> {
    found.response.as_deref()?.body.stored_bytes().map(|body| &body[..])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_migrations_import_rows() {
    let database = legacy_database().await;
    let direct = options(&POSTGRES_15.url(&database));
    let pooled = options(&PGBOUNCER.url(&database));
    let (one, two) = tokio::join!(migrate(&direct), migrate(&pooled));
    assert_eq!((one.expect("migrated").to, two.expect("migrated").to), (SCHEMA_VERSION, SCHEMA_VERSION));
    let store = PostgresStore::open(direct).await.expect("opens");
    assert_records(&store).await;
}

#[tokio::test]
async fn migration_sql_imports_rows() {
    let database = legacy_database().await;
    POSTGRES_15.execute(&database, &migration_sql()).await.expect("manual migration");
    assert_records(&open_with_server_clock(&POSTGRES_15.url(&database)).await).await;
}

async fn assert_records(store: &PostgresStore) {
    let done = get(store, "acc-1", "done").await;
    assert_eq!((done.record.state, done.record.response_status), (State::Completed, Some(201)));
    assert_eq!(done.record.fingerprint.recipe().to_string(), format!("seed {}", "ab".repeat(32)));
    assert_eq!(done.record.fingerprint.digest(), &[0xab; 32]);
    assert_eq!(body(&done), Some("{\"a\": \"é\", \"b\": 1.0}".as_bytes()));
    let response: &RecordedResponse = done.response.as_deref().expect("response should exist");
    assert_eq!(response.headers["content-type"], "application/json");
    let remaining = done.record.times.expires.expect("expiry should exist").since(done.now);
    assert!(remaining > Duration::from_hours(23) && remaining <= Duration::from_hours(24), "{remaining:?}");
    assert_eq!(body(&get(store, "acc-2", "done").await), Some(&b"null"[..]));
    let empty = get(store, "acc-1", "empty").await;
    assert_eq!(
        (body(&empty), empty.response.as_deref().map(|response| response.headers.len())),
        (Some(&b""[..]), Some(0))
    );
    assert_eq!(body(&get(store, "acc-1", "bodiless").await), None);
    for key in ["no-response", "running", "odd"] {
        let unknown = get(store, "acc-1", key).await;
        assert_eq!((unknown.record.state, &unknown.response), (State::Unknown, &None), "{key}");
        let remaining = unknown.record.times.expires.expect("expiry should exist").since(unknown.now);
        assert!(remaining > Duration::from_hours(29 * 24), "{key}: {remaining:?}");
    }
    let failed = get(store, "acc-1", "broken").await;
    assert_eq!((failed.record.state, &failed.response), (State::Failed, &None));
    assert_eq!(get(store, "ünïcode", "done").await.record.state, State::Failed);
    let listed = store.list(&Filter::default(), None, 100).await.expect("all can be read");
    assert_eq!(listed.records.len(), 10, "the row with an invalid key is skipped");
    let stats = store.sweep(done.now, 100).await.expect("swept");
    assert_eq!((stats.deleted, stats.marked_unknown), (1, 0), "only the expired record is deleted");
}

#[tokio::test]
async fn imports_table_variants() {
    for (from, to) in [
        ("BIGSERIAL", "UUID DEFAULT gen_random_uuid()"),
        ("    id BIGSERIAL PRIMARY KEY,\n", ""),
        ("VARCHAR(64)", "CHAR(64)"),
        ("    updated_at TIMESTAMPTZ NOT NULL DEFAULT now(),\n", ""),
        ("response_body JSONB", "response_body JSON"),
    ] {
        assert!(LEGACY_TABLE.contains(from), "{from}");
        let row = "INSERT INTO idempotency_keys (account_id, idempotency_key, request_hash, status, response_status, response_body, \
                   expires_at) VALUES ('acc-1', 'k', repeat('ab', 32), 'completed', 201, '{}', now() + interval '1 hour')";
        let sql = format!("{}; {row}", LEGACY_TABLE.replace(from, to));
        let database = database_with(&sql).await;
        migrate(&options(&POSTGRES_15.url(&database))).await.unwrap_or_else(|error| panic!("{to}: {error}"));
        let store = open_with_server_clock(&POSTGRES_15.url(&database)).await;
        assert_eq!(get(&store, "acc-1", "k").await.record.state, State::Completed, "{to}");
    }
    let renamed = LEGACY_TABLE.replace("response_status", "status_code");
    let database = database_with(&renamed).await;
    migrate(&options(&POSTGRES_15.url(&database))).await.expect("migrated");
}

#[tokio::test]
async fn incompatible_table_is_described_and_untouched() {
    for (from, to, message) in [
        ("request_hash VARCHAR(64) NOT NULL", "request_hash BYTEA NOT NULL", "column request_hash is bytea, not text"),
        (
            "    expires_at TIMESTAMPTZ",
            "    expires TIMESTAMPTZ",
            "unexpected column expires; missing column expires_at",
        ),
        ("response_body JSONB", "response_body JSONB, locked_by TEXT", "unexpected column locked_by"),
        ("created_at TIMESTAMPTZ", "created_at TIMESTAMP", "column created_at is timestamp without time zone"),
    ] {
        let table = LEGACY_TABLE.replace(from, to);
        assert_ne!(table, LEGACY_TABLE);
        let table = table.split("CREATE INDEX").next().expect("table should exist");
        let database = database_with(table).await;
        for error in startup_errors(&database).await {
            assert!(matches!(schema_error(&error), SchemaError::Incompatible { .. }), "{error:?}");
            assert!(error.to_string().contains(message), "{error}");
        }
        assert!(POSTGRES_15.execute(&database, &migration_sql()).await.is_err(), "the manual migration also fails");
        let db = SqlClient::connect(&database).await;
        let tables = "SELECT count(*) FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind = 'r'";
        assert_eq!(db.count(tables).await, 1, "no table was created");
    }
}

#[tokio::test]
async fn dependent_view_prevents_import() {
    let view = format!("{LEGACY_TABLE}; CREATE VIEW pending AS SELECT * FROM idempotency_keys");
    let database = database_with(&view).await;
    let error = migrate(&options(&POSTGRES_15.url(&database))).await.expect_err("rejected");
    assert!(error.to_string().contains("depend"), "{error:?}");
    POSTGRES_15.execute(&database, "SELECT response_body FROM pending").await.expect("still exists");
}
