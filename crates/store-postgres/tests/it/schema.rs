//! Migrations, schema checks, privileges and the audit table.

use oncekey_core::OwnerId;
use oncekey_store::{
    ActionResult, AdminAction, AuditFilter, MAX_AUDIT_ENTRIES, OperationQueue, QueuedRequest, Resolution, Store,
    StoreAdmin, StoreError, SweepStats,
};
use oncekey_store_postgres::{PostgresStore, SchemaError, migrate, migration_sql, preflight};
use oncekey_store_test::samples::claim_for;
use oncekey_store_test::{START, granted, samples, written};
use oncekey_testkit::shared::{PGBOUNCER, POSTGRES_15};
use tokio::task::JoinSet;

use crate::fixture::{SqlClient, StoreExt, migrated, open_with_server_clock, options, store_and_client};

/// Creates an unmigrated database and runs `sql` in it.
pub(crate) async fn database_with(sql: &str) -> String {
    let database = POSTGRES_15.database().await.expect("new database should be created");
    POSTGRES_15.execute(&database, sql).await.expect(sql);
    database
}

/// Returns the errors from migrating and from opening a database that both must reject.
pub(crate) async fn startup_errors(database: &str) -> [StoreError; 2] {
    let options = options(&POSTGRES_15.url(database));
    [migrate(&options).await.expect_err("rejected"), PostgresStore::open(options).await.expect_err("rejected")]
}

/// The current schema version.
pub(crate) const SCHEMA_VERSION: u32 = 10;

pub(crate) fn schema_error(error: &StoreError) -> &SchemaError {
    match error {
        StoreError::Misconfigured(cause) => cause.downcast_ref().expect("cause should be a SchemaError"),
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_migrations_succeed() {
    let database = POSTGRES_15.database().await.expect("new database should be created");
    let mut nodes = JoinSet::new();
    for n in 0..8 {
        let url = if n % 2 == 0 { POSTGRES_15.url(&database) } else { PGBOUNCER.url(&database) };
        nodes.spawn(async move { migrate(&options(&url)).await.expect("migrated") });
    }
    for report in nodes.join_all().await {
        assert_eq!(report.to, SCHEMA_VERSION);
    }
    let again = migrate(&options(&POSTGRES_15.url(&database))).await.expect("migrated");
    assert_eq!((again.from, again.to), (SCHEMA_VERSION, SCHEMA_VERSION));
}

#[tokio::test]
async fn migration_sql_creates_schema() {
    let database = database_with(&migration_sql()).await;
    let report = migrate(&options(&POSTGRES_15.url(&database))).await.expect("nothing is left to do");
    assert_eq!((report.from, report.to), (SCHEMA_VERSION, SCHEMA_VERSION));
    let store = open_with_server_clock(&POSTGRES_15.url(&database)).await;
    store.grant("k").await;
}

#[tokio::test]
async fn open_fails_without_schema() {
    let database = POSTGRES_15.database().await.expect("new database should be created");
    let error = PostgresStore::open(options(&POSTGRES_15.url(&database))).await.expect_err("rejected");
    assert_eq!(*schema_error(&error), SchemaError::Older { found: 0, known: SCHEMA_VERSION });
}

#[tokio::test]
async fn newer_schema_is_rejected() {
    let database = migrated(&POSTGRES_15).await;
    POSTGRES_15.execute(&database, "UPDATE oncekey_schema SET version = 99").await.expect("upgraded");
    for error in startup_errors(&database).await {
        assert_eq!(*schema_error(&error), SchemaError::Newer { found: 99, known: SCHEMA_VERSION });
    }
}

#[tokio::test]
async fn schema_of_development_build_is_refused_and_untouched() {
    let database = database_with(
        "CREATE TABLE oncekey_schema (version INTEGER); INSERT INTO oncekey_schema VALUES (9); \
         CREATE TABLE idempotency_keys (id BYTEA PRIMARY KEY); INSERT INTO idempotency_keys VALUES ('record')",
    )
    .await;
    for error in startup_errors(&database).await {
        assert_eq!(*schema_error(&error), SchemaError::Unsupported { found: 9 });
        assert!(error.to_string().contains("keep using that build"), "{error}");
    }
    let db = SqlClient::connect(&database).await;
    assert_eq!(db.count("SELECT count(*) FROM idempotency_keys, oncekey_schema WHERE version = 9").await, 1);
}

#[tokio::test]
async fn foreign_table_is_reported_and_untouched() {
    let create_table = "CREATE TABLE idempotency_keys (id INTEGER); INSERT INTO idempotency_keys VALUES (1)";
    let database = database_with(create_table).await;
    for error in startup_errors(&database).await {
        assert!(matches!(schema_error(&error), SchemaError::Incompatible { .. }), "{error:?}");
        assert!(error.to_string().contains("`idempotency_keys`"), "{error}");
    }
    let untouched = "SELECT id FROM idempotency_keys; CREATE TABLE oncekey_schema (mine INTEGER)";
    POSTGRES_15.execute(&database, untouched).await.expect("the migration changed nothing");
}

#[tokio::test]
async fn role_without_ddl_can_serve() {
    let database = migrated(&POSTGRES_15).await;
    let role = format!(
        "CREATE ROLE {database}_app LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC; \
         GRANT SELECT, INSERT, UPDATE, DELETE ON idempotency_keys, idempotency_nodes, \
         idempotency_audit, idempotency_steps, idempotency_queue TO {database}_app; \
         GRANT SELECT ON oncekey_schema TO {database}_app; \
         GRANT USAGE ON SEQUENCE idempotency_claims TO {database}_app; \
         GRANT SELECT, UPDATE ON SEQUENCE idempotency_turns TO {database}_app"
    );
    POSTGRES_15.execute(&database, &role).await.expect("role should be created");
    let options = options(&POSTGRES_15.url(&database).replace("postgres@", &format!("{database}_app@")));
    migrate(&options).await.expect("nothing to do");
    let store = PostgresStore::open(options.clone()).await.expect("opens");
    let claim = claim_for("k");
    let now = store.heartbeat(claim.owner, samples::LIFETIMES.ttl).await.expect("heartbeat should succeed");
    granted(&store.claim(claim).await);
    store.sweep(now, 10).await.expect("swept");
    store.stats().await.expect("counted");
    store.log_sweep(SweepStats::default(), &samples::operator("c")).await.expect("logged");
    assert_eq!(store.audit_log(&AuditFilter::default(), None, 1).await.expect("listed").entries.len(), 1);
    store.guarantee().await.expect("guarantee");
    let queued = samples::claim(&samples::identity("acc-1", "later"), OwnerId::UNASSIGNED);
    granted(&store.enqueue(queued, QueuedRequest("a request".into())).await);
    assert_eq!(store.reserve_due(1, samples::LIFETIMES.run).await.expect("reserve succeeds").len(), 1);
    assert_eq!(preflight(&options).await.expect("inspected").missing, Vec::<String>::new());

    let revoke = format!("REVOKE DELETE ON idempotency_steps FROM {database}_app");
    POSTGRES_15.execute(&database, &revoke).await.expect("revoked");
    store.sweep(now, 10).await.expect_err("a sweep deletes recovery points");
    assert_eq!(preflight(&options).await.expect("inspected").missing, ["DELETE on idempotency_steps"]);
}

#[tokio::test]
async fn failed_audit_write_rolls_back_change() {
    let database = migrated(&POSTGRES_15).await;
    let store = open_with_server_clock(&POSTGRES_15.url(&database)).await;
    let mut ids = Vec::new();
    for key in ["k-1", "k-2"] {
        let claim = store.grant(key).await;
        written(&store.finish(&claim, samples::unknown()).await);
        ids.push(claim.identity.id());
    }
    let rename = |from: &str, to: &str| format!("ALTER TABLE {from} RENAME TO {to}");
    POSTGRES_15.execute(&database, &rename("idempotency_audit", "set_aside")).await.expect("renamed");
    for action in [AdminAction::Purge, AdminAction::Resolve(Resolution::Failed)] {
        let rejected = store.apply(&ids, &samples::command(action)).await;
        assert!(matches!(rejected, Err(StoreError::NotApplied(_))), "{rejected:?}");
    }
    for id in &ids {
        let found = store.get(*id).await.expect("readable").expect("still exists");
        assert_eq!(found.record.state, oncekey_core::State::Unknown);
    }
    POSTGRES_15.execute(&database, &rename("set_aside", "idempotency_audit")).await.expect("renamed");
    let results = store.apply(&ids, &samples::command(AdminAction::Purge)).await.expect("applied");
    assert_eq!(results, [ActionResult::Done, ActionResult::Done]);
}

#[tokio::test]
async fn audit_log_size_limit_applies_per_namespace() {
    let (store, db) = store_and_client().await;
    for call in ["first", "second", "third"] {
        store.log_sweep(SweepStats::default(), &samples::operator(call)).await.expect("log sweep");
    }
    // Move `first` to another namespace and fill this one to one entry over the limit. The sweep must
    // then delete only `second`, which is this namespace's oldest entry.
    let fill = format!(
        "UPDATE idempotency_audit SET namespace = 'other' WHERE call_id = 'first'; \
         WITH RECURSIVE series (n) AS (SELECT 2 UNION ALL SELECT n + 1 FROM series WHERE n < {MAX_AUDIT_ENTRIES}) \
         INSERT INTO idempotency_audit (created_at, action, namespace, operator_name, interface, call_id) \
         SELECT created_at, action, namespace, '', '', '' FROM idempotency_audit, series WHERE call_id = 'third'"
    );
    db.execute(&fill).await;
    while store.sweep(START, 1).await.expect("sweep").has_more {}
    assert_eq!(db.count("SELECT count(*) FROM idempotency_audit WHERE call_id = 'second'").await, 0);
    assert_eq!(db.count("SELECT count(*) FROM idempotency_audit").await.cast_unsigned(), MAX_AUDIT_ENTRIES + 1);
}

#[tokio::test]
async fn inaccessible_schema_is_not_mistaken_for_empty_store() {
    let database = database_with("CREATE SCHEMA private; GRANT CREATE ON SCHEMA public TO PUBLIC").await;
    let role = format!("{database}_app");
    POSTGRES_15.execute(&database, &format!("CREATE ROLE {role} LOGIN")).await.expect("role should be created");
    let connect = |user: &str, path: &str| {
        options(&format!("{}?user={user}&options=-csearch_path%3D{path}", POSTGRES_15.url(&database)))
    };
    let inaccessible = SchemaError::Inaccessible("private".to_owned());
    migrate(&connect("postgres", "private")).await.expect("migrated");
    for path in ["private,public", "public,PRIVATE", "%22private%22,public"] {
        assert_eq!(*schema_error(&migrate(&connect(&role, path)).await.expect_err(path)), inaccessible);
    }

    // The role may have its own tables in `public`. It must not fall back to them if the inaccessible
    // schema comes first in its search path.
    assert_eq!(migrate(&connect(&role, "public")).await.expect("migrated").from, 0);
    PostgresStore::open(connect(&role, "public,private")).await.expect("opens");
    let error = PostgresStore::open(connect(&role, "private,public")).await.expect_err("rejected");
    assert_eq!(*schema_error(&error), inaccessible);
}
