//! How the store treats the records that applications write through the SQL functions.
//!
//! The functions' own tests are in `sql/`. `sql_completion.rs` covers the claims of a gateway.

use std::sync::Arc;
use std::time::Duration;

use http::HeaderMap;
use oncekey_core::{OperationId, RecordedResponse};
use oncekey_postgres::migrate;
use oncekey_store::encryption::PlaintextPolicy;
use oncekey_store::{
    ActionResult, AdminAction, AdminCommand, AuditFilter, Cause, Filter, Operator, Resolution, State, StoreHandle,
};
use oncekey_testkit::store::{Actions as _, samples};

use crate::fixture::{OLD_KEY, SqlClient, StoreExt, Target, TestDatabase, keys, open_with_server_clock, options};

const CLAIM: &str = "oncekey.claim('acc-1', 'k', sha256('order'))";
const COMMIT_ORDER: &str = r#"SELECT oncekey.complete_text(claim, 201, '{"Content-Type": "text/plain"}', 'order')
    FROM oncekey.claim('acc-1', 'k', sha256('order'))"#;
const AS_FAILED: &str = "'failed', 'no such order', 'ada'";
const AS_COMPLETED: &str = r#"'completed', 'order exists', 'ada', 201, '{"Content-Type": "text/plain"}', 'resolved'"#;

/// Connects an application and a store to a new database.
async fn open(target: Target) -> (SqlClient, StoreHandle, TestDatabase) {
    let database = TestDatabase::create(target.server()).await;
    let url = target.url(&database.name);
    (SqlClient::connect_to(&url).await, open_with_server_clock(&url).await, database)
}

async fn select_text(db: &SqlClient, sql: &str) -> String {
    db.client.query_one(sql, &[]).await.expect(sql).get(0)
}

/// Asserts an SQL condition.
async fn assert_sql(db: &SqlClient, condition: &str) {
    let row = db.client.query_one(&format!("SELECT {condition}"), &[]).await.expect(condition);
    assert!(row.get::<_, bool>(0), "{condition}");
}

/// Claims the key for an hour, and returns the claim as an SQL literal.
async fn lease(db: &SqlClient, resumable: bool) -> String {
    let call = format!("oncekey.claim('acc-1', 'k', sha256('order'), lease => '1 hour', resumable => {resumable})");
    select_text(db, &format!("SELECT quote_literal(claim) FROM {call}")).await
}

/// Makes a claim whose lease has passed.
async fn lose(db: &SqlClient, resumable: bool) -> String {
    let claim = lease(db, resumable).await;
    pass(db, "1 hour").await;
    claim
}

/// Moves the record into the past, as if `time` had passed.
async fn pass(db: &SqlClient, time: &str) {
    let columns = ["created_at", "started_at", "deadline", "completed_at", "expires_at"];
    let changes = columns.map(|column| format!("{column} = {column} - interval '{time}'")).join(", ");
    db.execute(&format!("UPDATE oncekey.idempotency_keys SET {changes}")).await;
}

/// Resolves the record through the SQL interface.
async fn resolve(db: &SqlClient, arguments: &str) {
    let call = format!("oncekey.resolve(operation_id, claim_no, {arguments}, recorded_at => recorded_at)");
    assert_sql(db, &format!("{call} FROM oncekey.list_unknown(include_errors => true)")).await;
}

/// Returns the ID of the only record in the store.
async fn only_id(store: &StoreHandle) -> OperationId {
    store.list(&Filter::default(), None, 1).await.expect("list").records[0].record.identity.id()
}

#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn store_reads_counts_purges_and_sweeps_the_records() {
    for target in [Target::Postgres15, Target::Postgres18, Target::Pooled] {
        let (db, store, _database) = open(target).await;
        db.execute(COMMIT_ORDER).await;
        let listed = store.list(&Filter::default(), None, 10).await.unwrap();
        let id = listed.records[0].record.identity.id();
        let found = store.get(id).await.unwrap().expect("record");
        assert_eq!((found.record.state, found.record.identity.scope().source()), (State::Completed, "sql"));
        assert_eq!(found.response, Some(samples::response("order")));
        assert_eq!(found.record.lifetimes.ttl, Duration::from_hours(48));
        assert_eq!(store.stats().await.unwrap().stats.records["completed"], 1);

        // A gateway's claim for the same scope and key is another operation.
        assert_eq!(store.grant("k").await.identity.scope().value(), "acc-1");
        assert_eq!(store.purge(id).await.unwrap(), ActionResult::Done);
        db.execute(COMMIT_ORDER).await;
        db.execute("DELETE FROM oncekey.idempotency_keys WHERE scope_source <> 'sql'").await;
        pass(&db, "3 days").await;
        assert_eq!(store.sweep(found.now, 10).await.unwrap().deleted, 1);
    }
}

#[tokio::test]
async fn store_treats_a_claim_as_live_until_its_deadline() {
    let (db, store, _database) = open(Target::Postgres15).await;
    lease(&db, false).await;
    let id = only_id(&store).await;
    let has_leases = async || store.backend().transfer().unwrap().copy_status().await.unwrap().has_leases;
    let counts = async || {
        let records = store.stats().await.unwrap().stats.records;
        (records["processing"], records["unknown"])
    };
    let sweep = async || store.sweep(store.now().await.unwrap(), 10).await.unwrap().marked_unknown;

    assert_eq!((counts().await, has_leases().await, sweep().await), ((1, 0), true, 0));
    assert_eq!(store.purge(id).await.unwrap(), ActionResult::Live);
    assert_eq!(store.resolve(id, Resolution::Failed).await.unwrap(), ActionResult::NotUnknown(State::Processing));
    // A record that cannot be decoded is protected only by the statement's own condition.
    db.execute("UPDATE oncekey.idempotency_keys SET recipe = 'corrupt'").await;
    assert_eq!(store.purge(id).await.unwrap(), ActionResult::Live);
    db.execute("UPDATE oncekey.idempotency_keys SET recipe = 'v3'").await;

    pass(&db, "1 hour").await;
    assert_eq!((counts().await, has_leases().await, sweep().await), ((0, 1), false, 1));
    assert_eq!(store.get(id).await.unwrap().expect("record").record.cause, Some(Cause::OwnerLost));
}

#[tokio::test]
async fn resolved_response_is_replayed_without_encryption_or_trailers() {
    let (db, store, _database) = open(Target::Postgres15).await;
    let store = store.with_encryption(keys(&[OLD_KEY]), PlaintextPolicy::Allow);
    let trailers = HeaderMap::from_iter([("x-checksum".parse().unwrap(), "1".parse().unwrap())]);
    let claim = lose(&db, false).await;
    let response = Arc::new(RecordedResponse { trailers, ..(*samples::response("resolved")).clone() });
    let resolution = Resolution::Completed { response, token: samples::token() };
    assert_eq!(store.resolve(only_id(&store).await, resolution).await.unwrap(), ActionResult::Done);

    assert_sql(&db, &format!("NOT oncekey.finish({claim}, 'completed', 200)")).await;
    for call in [CLAIM, "oncekey.idempotency_keys, oncekey._lookup(id, fingerprint)"] {
        let replay = r#"('completed', 201, '{"content-type": "text/plain"}', 'resolved')"#;
        assert_sql(&db, &format!("(result, status, headers, body) = {replay} FROM {call}")).await;
    }
}

#[tokio::test]
async fn store_reads_the_resolution_as_one_of_its_own() {
    let (db, store, _database) = open(Target::Postgres15).await;
    let completed = Resolution::Completed { response: samples::response("resolved"), token: samples::token() };
    let command = |resolution: &Resolution| AdminCommand {
        action: AdminAction::Resolve(resolution.clone()),
        filter: None,
        versions: None,
        may_correct: true,
        steps: oncekey_store::Steps::new(),
        operator: samples::operator("call"),
    };
    for (arguments, reason, same, opposite) in [
        (AS_COMPLETED, "order exists", &completed, &Resolution::Failed),
        (AS_FAILED, "no such order", &Resolution::Failed, &completed),
    ] {
        lose(&db, false).await;
        let id = only_id(&store).await;
        let read = async || {
            let entry = store.audit_log(&AuditFilter::default(), None, 1).await.unwrap().entries.remove(0);
            let found = store.get(id).await.unwrap().expect("record");
            assert!(entry.set_outcome_of(&found.record));
            (entry.operator, (entry.change, found.record.state, found.record.cause, found.response))
        };
        assert_eq!(store.apply(&[id], &command(same)).await.unwrap(), [ActionResult::Done]);
        let (_, expected) = read().await;

        db.execute("TRUNCATE oncekey.idempotency_keys, oncekey.idempotency_audit").await;
        lose(&db, false).await;
        resolve(&db, arguments).await;
        let (Operator { name, via, reason: given, call_id, .. }, actual) = read().await;
        assert_eq!(actual, expected);
        assert_eq!((&*name, &*via, given.as_deref(), call_id.len()), ("ada", "sql", Some(reason), 16));
        assert_eq!(store.apply(&[id], &command(opposite)).await.unwrap(), [ActionResult::Done], "a correction");
        db.execute("TRUNCATE oncekey.idempotency_keys").await;
    }
}

#[tokio::test]
async fn no_attempt_changes_an_operation_that_the_store_resolved() {
    let completed = Resolution::Completed { response: samples::response("resolved"), token: samples::token() };
    let (db, store, _database) = open(Target::Postgres15).await;
    let claim = lose(&db, true).await;
    let id = only_id(&store).await;
    assert_eq!(store.resolve(id, Resolution::Failed).await.unwrap(), ActionResult::Resumable);
    assert_eq!(store.resolve(id, completed).await.unwrap(), ActionResult::Done);
    let record = async || select_text(&db, "SELECT k::text FROM oncekey.idempotency_keys AS k").await;
    let resolved = record().await;
    for call in [
        "_complete_any_attempt(id, first_token, 201, '', 'late')",
        &format!("finish({claim}, 'completed', 201)"),
        &format!("finish({claim}, 'unknown')"),
        &format!("finish({claim}, 'released')"),
        "_abandon(id, first_token)",
        "_resume(id, fingerprint, '1 hour')",
    ] {
        db.execute(&format!("SELECT oncekey.{call} FROM oncekey.idempotency_keys")).await;
        assert_eq!(record().await, resolved, "{call}");
    }
}

#[tokio::test]
async fn store_never_frees_an_error_that_committed_with_writes() {
    let as_failed = AdminCommand { may_correct: true, ..samples::command(AdminAction::Resolve(Resolution::Failed)) };
    for has_lease in [false, true] {
        let (db, store, _database) = open(Target::Postgres15).await;
        let claim = if has_lease { lease(&db, false).await } else { format!("(SELECT claim FROM {CLAIM})") };
        db.execute(&format!("CREATE TABLE charges (); SELECT oncekey.complete_text({claim}, 500, '{{}}', '')")).await;
        resolve(&db, AS_COMPLETED).await;
        assert_eq!(store.apply(&[only_id(&store).await], &as_failed).await.unwrap(), [ActionResult::Committed]);
    }
}

#[tokio::test]
async fn store_reads_the_records_of_its_own_schema() {
    let (db, default, database) = open(Target::Postgres15).await;
    let url = format!("{}?oncekey_schema=billing", Target::Postgres15.url(&database.name));
    migrate(&options(&url)).await.expect("migrated");
    db.execute(&COMMIT_ORDER.replace("oncekey.", "billing.")).await;
    for (store, expected) in [(open_with_server_clock(&url).await, 1), (default, 0)] {
        assert_eq!(store.list(&Filter::default(), None, 10).await.unwrap().records.len(), expected);
    }
}
