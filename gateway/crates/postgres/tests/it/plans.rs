//! Query plans must avoid full scans even when table statistics are missing or stale.
//!
//! The tests disable automatic analysis, run store calls and compare PostgreSQL's scan counters before
//! and after. The server updates those counters with a delay, which `db.flushed_count` waits out. Some
//! tests also run through PgBouncer (`Target::Pooled`), where the store cannot use session settings.

use oncekey_store::{Filter, State, StoreHandle};
use oncekey_testkit::Release;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::store::{START, samples, written};
use tokio::task::JoinSet;

use crate::fixture::{SqlClient, StoreExt, Target, clock, migrated, open, start_server};

const SCANS: &str = "SELECT seq_scan FROM pg_stat_user_tables WHERE relname = 'idempotency_keys'";
const UPDATES: &str = "SELECT n_tup_upd FROM pg_stat_user_tables WHERE relname = 'idempotency_keys'";
const ROWS_FETCHED: &str =
    "SELECT coalesce(idx_tup_fetch, 0) FROM pg_stat_user_tables WHERE relname = 'idempotency_keys'";

/// Inserts 5,000 completed records with placeholder values.
const FILL: &str = "INSERT INTO oncekey.idempotency_keys (id, namespace, scope_source, scope, idempotency_key, state, \
        token, owner, claim_no, fingerprint, recipe, route, method, path, claim_ttl_micros, ttl_micros, unknown_ttl_micros, \
        created_at, started_at, deadline, completed_at, expires_at, attempts) \
    SELECT md5(n::text)::uuid, 'default', 'static', 'filler', n::text, 'completed', \
        'token of 16 byte', 'owner of 16 byte', nextval('oncekey.idempotency_claims'), sha256('x'), 'v3', '*', 'POST', '/', 1, 1, 1, \
        now(), now(), now(), now(), now(), 1 \
    FROM generate_series(1, 5000) AS n";

async fn unanalyzed_database() -> (String, SqlClient) {
    let database = migrated(&POSTGRES_15).await;
    let db = SqlClient::connect(&database).await;
    db.execute("ALTER TABLE oncekey.idempotency_keys SET (autovacuum_enabled = off)").await;
    (database, db)
}

/// Runs every per-request store call on `keys` concurrently. Updates each record twice.
async fn run_requests(store: &StoreHandle, keys: std::ops::Range<u32>) {
    let mut calls = JoinSet::new();
    for n in keys {
        let store = store.clone();
        calls.spawn(async move {
            let claim = store.grant(&format!("key-{n}")).await;
            store.claim(samples::claim(&claim.identity, samples::owner())).await.expect("duplicate succeeds");
            store.get_many(&[claim.identity.id()]).await.expect("metadata read");
            written(&store.end(&claim, samples::completed("x")).await);
            store.get(claim.identity.id()).await.expect("read");
            store.add_replays(&[(claim.identity.id(), 1)]).await.expect("counted");
        });
    }
    calls.join_all().await;
}

/// Checks the server's scan counter after requests and a sweep on 5,000 unanalyzed records.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PgBouncer"]
async fn requests_never_scan_table() {
    for target in [Target::Postgres15, Target::Pooled] {
        let (database, db) = unanalyzed_database().await;
        db.execute(FILL).await;
        // The counter does not start at zero, because creating the indexes scanned the empty table.
        let before = db.flushed_count(SCANS).await;
        let url = target.url(&database);
        let store = open(&url, clock()).await;
        run_requests(&store, 0..300).await;
        store.sweep(START, 1000).await.expect("swept");
        drop(store);
        // Each of the 300 requests updates its record twice.
        assert_eq!(db.flushed_count(UPDATES).await, 600);
        assert_eq!(db.flushed_count(SCANS).await, before, "scans of the whole table, {target:?}");
    }
}

/// Statements are planned on a nearly empty table and then run on 5,000 records. As a control, a
/// statement prepared without the session settings scans.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prepared_plans_survive_table_growth() {
    let (database, db) = unanalyzed_database().await;
    let before = db.flushed_count(SCANS).await;
    let store = open(&POSTGRES_15.url(&database), clock()).await;
    store.grant("first").await;
    db.execute("VACUUM ANALYZE oncekey.idempotency_keys").await;
    // Run every prepared statement. Replay counting is not prepared and may scan a tiny table.
    let claim = store.grant("second").await;
    store.get_many(&[claim.identity.id()]).await.expect("metadata read");
    written(&store.end(&claim, samples::completed("x")).await);
    store.get(claim.identity.id()).await.expect("read");
    let prepare = "SET plan_cache_mode = force_generic_plan; \
        PREPARE lookup (uuid[]) AS SELECT * FROM oncekey.idempotency_keys WHERE id = ANY ($1); EXPLAIN EXECUTE lookup ('{}')";
    db.execute(prepare).await;

    db.execute(FILL).await;
    run_requests(&store, 0..300).await;
    drop(store);
    // Two updates for each of the 300 requests, and one for the outcome of `second`.
    assert_eq!(db.flushed_count(UPDATES).await, 601);
    assert_eq!(db.flushed_count(SCANS).await, before, "scans of the whole table");

    db.execute("EXECUTE lookup ('{}')").await;
    assert_eq!(db.flushed_count(SCANS).await, before + 1);
}

#[tokio::test]
async fn gauges_sample_large_table() {
    let (database, db) = unanalyzed_database().await;
    db.execute(&FILL.replace("5000", "30000")).await;
    let store = open(&POSTGRES_15.url(&database), clock()).await;
    let gauges = store.stats().await.expect("gauges");
    // The count is estimated from a sample of the table, so it needs a wide tolerance.
    assert!(gauges.stats.records["completed"].abs_diff(30_000) < 8_000, "{gauges:?}");
    assert_eq!((gauges.stats.records["processing"], gauges.oldest_processing), (0, None));
}

/// Uses 100,000 unanalyzed records that are all running, all unexpired or all expired. As a control,
/// a count that cannot use an index raises the scan counter.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PgBouncer"]
async fn gauges_read_bounded_number_of_rows() {
    const COUNT_UNKNOWN: &str = "SET max_parallel_workers_per_gather = 0; SET enable_indexscan = off; \
        SET enable_bitmapscan = off; SELECT count(*) FROM oncekey.idempotency_keys WHERE state = 'unknown'";
    // The gauges read at most 50,000 running claims and 1,000 expired records.
    for (target, change, expected_fetches) in [
        (Target::Postgres15, "state = 'processing', completed_at = NULL, expires_at = NULL", 50_000),
        (Target::Postgres15, "expires_at = '2100-01-01'", 0),
        (Target::Pooled, "expires_at = '2020-01-01'", 1_000),
    ] {
        let (database, db) = unanalyzed_database().await;
        db.execute(&FILL.replace("5000", "100000")).await;
        db.execute(&format!("UPDATE oncekey.idempotency_keys SET {change}")).await;
        let scans = db.flushed_count(SCANS).await;
        let fetched = db.count(ROWS_FETCHED).await;
        let store = open(&target.url(&database), clock()).await;
        store.stats().await.expect("gauges");
        drop(store);
        assert_eq!(db.flushed_count(ROWS_FETCHED).await, fetched + expected_fetches, "{change}");
        assert_eq!(db.flushed_count(SCANS).await, scans, "scans of the whole table, {change}");

        db.execute(COUNT_UNKNOWN).await;
        assert_eq!(db.flushed_count(SCANS).await, scans + 1);
    }
}

/// Listings combine several partial indexes. None of them may fall back to a scan.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn listings_never_scan_table() {
    let (database, db) = unanalyzed_database().await;
    // The placeholder rows cannot be decoded, so they lie outside the pages that the test reads.
    db.execute(&FILL.replace("5000", "30000")).await;
    let store = open(&POSTGRES_15.url(&database), clock()).await;
    run_requests(&store, 0..20).await;
    store.grant("running").await;
    for prepare in ["", "ANALYZE oncekey.idempotency_keys"] {
        db.execute(prepare).await;
        let scans = db.flushed_count(SCANS).await;
        let fetched = db.count(ROWS_FETCHED).await;
        // The running claim has no lease, so it counts as unknown.
        for (state, expected) in
            [(None, 10), (Some(State::Completed), 10), (Some(State::Processing), 0), (Some(State::Unknown), 1)]
        {
            let page = store.list(&Filter { state, ..Filter::default() }, None, 10).await.expect("listed");
            assert_eq!(page.records.len(), expected, "{state:?}");
        }
        assert_eq!(db.flushed_count(SCANS).await, scans, "scans of the whole table, {prepare}");
        assert!(db.count(ROWS_FETCHED).await - fetched < 200, "{prepare}");
    }
}

/// A page must cost the same however many records are unknown, and whatever the statistics say about that. Otherwise
/// listing all of them would take quadratic time, or a page of a few would read the whole table.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn page_of_unknown_records_reads_only_its_own_rows() {
    const ROWS_READ: &str =
        "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'idempotency_keys'";
    const ANALYZE: &str = "ANALYZE oncekey.idempotency_keys";
    let make_unknown = |condition| {
        format!(
            "UPDATE oncekey.idempotency_keys SET state = CASE WHEN {condition} THEN 'unknown' ELSE 'completed' END
             WHERE (state = 'unknown') <> ({condition})"
        )
    };
    let [tenth, oldest, all] = ["claim_no % 10 = 0", "claim_no <= 30", "TRUE"].map(make_unknown);
    let (database, db) = unanalyzed_database().await;
    // Give the records the IDs and the expiry with which they can be listed.
    let fill = FILL
        .replace("md5(n::text)::uuid", "oncekey._operation_id('default', 'filler', n::text)")
        .replace("'static'", "'sql'")
        .replace("now(), 1", "'2100-01-01', 1");
    db.execute(&fill).await;
    let store = open(&POSTGRES_15.url(&database), clock()).await;
    let filter = Filter { state: Some(State::Unknown), ..Filter::default() };
    // Each change of the records leaves the statistics stale, until the next `ANALYZE`.
    for (step, change) in [&tenth, ANALYZE, &oldest, ANALYZE, &all, ANALYZE, &oldest].into_iter().enumerate() {
        db.execute(change).await;
        let before = db.flushed_count(ROWS_READ).await;
        let first = store.list(&filter, None, 10).await.expect("listed");
        let second = store.list(&filter, first.next, 10).await.expect("listed");
        assert_eq!((first.records.len(), second.records.len()), (10, 10));
        let rows = db.flushed_count(ROWS_READ).await - before;
        assert!(rows < 50, "{rows} rows after step {step}: {change}");
    }
}

/// Every finished claim leaves an entry in the index of running claims until the next vacuum. Sweeps must
/// mark these entries as dead, or each sweep would visit all their rows again.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sweeps_visit_finished_claims_once() {
    const ENTRIES_READ: &str =
        "SELECT idx_tup_read FROM pg_stat_user_indexes WHERE indexrelname = 'idempotency_keys_running'";
    // On a shared server, the open transactions of other tests would keep the entries alive.
    let server = start_server(Release::V15, "autovacuum = off\n");
    let url = server.url(&migrated(&server).await);
    let db = SqlClient::connect_to(&url).await;
    db.execute(&FILL.replace("'completed'", "'processing'").replace("now(), now(), 1", "NULL, NULL, 1")).await;
    db.execute("UPDATE oncekey.idempotency_keys SET state = 'completed', expires_at = '2100-01-01'").await;
    open(&url, clock()).await.sweep(START, 1000).await.expect("swept");
    let after_first_sweep = db.flushed_count(ENTRIES_READ).await;
    assert!(after_first_sweep >= 5000, "{after_first_sweep}");

    open(&url, clock()).await.sweep(START, 1000).await.expect("swept");

    assert_eq!(db.flushed_count(ENTRIES_READ).await, after_first_sweep);
}

/// A sweep has a high estimated cost, so PostgreSQL would spend longer JIT-compiling it than running it.
///
/// Not every PostgreSQL build includes LLVM. The test therefore names a library that is not a JIT
/// provider, which turns an attempt to compile a statement into an error on any build.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sweep_is_not_jit_compiled() {
    let server = start_server(Release::V15, "jit_provider = plpgsql\njit_above_cost = -1\n");
    let url = server.url(&migrated(&server).await);
    let db = SqlClient::connect_to(&url).await;
    db.execute(FILL).await;
    let store = open(&url, clock()).await;
    // JIT was off (-1) so that the setup could run. Now enable it for all but the cheapest statements.
    for sql in ["ALTER SYSTEM SET jit_above_cost = 10", "SELECT pg_reload_conf()"] {
        db.execute(sql).await;
    }
    db.wait_for_count("SELECT current_setting('jit_above_cost')::bigint", 10).await;

    store.sweep(START, 100).await.expect("the sweep does not use JIT");

    let control = db.client.batch_execute("SELECT count(*) FROM oncekey.idempotency_keys").await;
    assert!(format!("{control:?}").contains("_PG_jit_provider_init"), "an ordinary session uses JIT: {control:?}");
}
