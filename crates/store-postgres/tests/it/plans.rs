//! Plans: on a table that grew since the server last looked at it, or that it never looked at, no statement of a request scans.

use std::sync::Arc;

use oncekey_store::Store;
use oncekey_store_test::{START, granted, samples, written};
use oncekey_testkit::shared::{PGBOUNCER, POSTGRES_15};
use oncekey_testkit::{PostgresServer, Release};
use tokio::task::{JoinSet, spawn_blocking};

use crate::place::{Raw, clock, migrated, open};

const SCANS: &str = "SELECT seq_scan FROM pg_stat_user_tables WHERE relname = 'idempotency_keys'";
const UPDATES: &str = "SELECT n_tup_upd FROM pg_stat_user_tables WHERE relname = 'idempotency_keys'";

const FILL: &str = "INSERT INTO idempotency_keys SELECT decode(md5(n::text), 'hex'), 'default', 'static', 'filler', n::text, \
    'completed', '\\x00000000000000000000000000000000', '\\x00000000000000000000000000000000', nextval('idempotency_claims'), \
    sha256('x'), 'v1', '*', 'POST', '/', 1, 1, 1, now(), now(), now(), now(), now(), now(), NULL, 1, 0 \
    FROM generate_series(1, 5000) AS n";

/// A database whose table nobody analyses.
async fn unattended() -> (String, Raw) {
    let database = migrated(&POSTGRES_15).await;
    POSTGRES_15
        .execute(&database, "ALTER TABLE idempotency_keys SET (autovacuum_enabled = off)")
        .await
        .expect("altered");
    let raw = Raw::connect(&database).await;
    (database, raw)
}

/// Every kind of a request's calls, on so many keys at once; each updates its record twice.
async fn requests(store: &Arc<dyn Store>, keys: std::ops::Range<u32>) {
    let mut calls = JoinSet::new();
    for n in keys {
        let store = store.clone();
        calls.spawn(async move {
            let claim = samples::claim(&samples::identity("acc-1", &format!("key-{n}")), samples::owner());
            granted(&store.claim(claim.clone()).await);
            store.claim(samples::claim(&claim.identity, samples::owner())).await.expect("held");
            store.peek(&[claim.identity.id()]).await.expect("peeked");
            written(&store.record(claim.identity.id(), claim.token, samples::completed("x")).await);
            store.read(claim.identity.id()).await.expect("read");
            store.count_replays(&[(claim.identity.id(), 1)]).await.expect("counted");
        });
    }
    calls.join_all().await;
}

/// Five thousand records in a table that was never analysed: requests on them, and a sweep, read by index only; directly, and
/// through PgBouncer. Counted by the server itself, as scans of the whole table.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_never_scan_the_table() {
    for pooled in [false, true] {
        let (database, raw) = unattended().await;
        raw.client.batch_execute(FILL).await.expect("filled");
        // Making the indexes scanned the empty table.
        let before = raw.count(SCANS).await;
        let url = if pooled { PGBOUNCER.url(&database) } else { POSTGRES_15.url(&database) };
        let store: Arc<dyn Store> = Arc::new(open(&url, clock()).await);
        requests(&store, 0..300).await;
        store.sweep(START, 1000).await.expect("swept");
        drop(store);
        raw.until(UPDATES, 600).await;
        assert_eq!(raw.count(SCANS).await, before, "scans of the whole table, pooled: {pooled}");
    }
}

/// Statements that were prepared on an empty table, of which the server knew that, and are used on five thousand records.
/// The negative control is such a statement without the session's settings: it scans.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn statements_that_were_prepared_early_stay_good() {
    let (database, raw) = unattended().await;
    let store: Arc<dyn Store> = Arc::new(open(&POSTGRES_15.url(&database), clock()).await);
    granted(&store.claim(samples::claim(&samples::identity("acc-1", "first"), samples::owner())).await);
    raw.client.batch_execute("VACUUM ANALYZE idempotency_keys").await.expect("analysed");
    // All that is prepared; counting replays isn't, and is free to scan a single record.
    let claim = samples::claim(&samples::identity("acc-1", "second"), samples::owner());
    granted(&store.claim(claim.clone()).await);
    store.peek(&[claim.identity.id()]).await.expect("peeked");
    written(&store.record(claim.identity.id(), claim.token, samples::completed("x")).await);
    store.read(claim.identity.id()).await.expect("read");
    let unguarded = Raw::connect(&database).await;
    let prepare = "SET plan_cache_mode = force_generic_plan; \
        PREPARE look (bytea[]) AS SELECT * FROM idempotency_keys WHERE id = ANY ($1); EXPLAIN EXECUTE look ('{}')";
    unguarded.client.batch_execute(prepare).await.expect("prepared");

    raw.client.batch_execute(FILL).await.expect("filled");
    let before = raw.count(SCANS).await;
    requests(&store, 0..300).await;
    drop(store);
    raw.until(UPDATES, 601).await;
    assert_eq!(raw.count(SCANS).await, before, "scans of the whole table");

    unguarded.client.batch_execute("EXECUTE look ('{}')").await.expect("executed");
    drop(unguarded);
    raw.until(SCANS, before + 1).await;
}

/// It has too many pages to be counted whole for the gauges: a sample of them is.
#[tokio::test]
async fn the_gauges_of_a_large_table_are_estimates() {
    let (database, raw) = unattended().await;
    raw.client.batch_execute(&FILL.replace("5000", "15000")).await.expect("filled");
    let store = open(&POSTGRES_15.url(&database), clock()).await;
    let gauges = store.gauges().await.expect("gauges");
    assert!(gauges.stats.records["completed"].abs_diff(15_000) < 4_000, "{gauges:?}");
    assert_eq!((gauges.stats.records["processing"], gauges.oldest_processing), (0, None));
}

/// A hundred thousand records in a table that was never analysed, whose deadlines are all to come or all over: the gauges
/// read a sample and a bounded number of rows, directly and through PgBouncer. The negative control is a part of that look
/// without its settings: it scans.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_gauges_never_scan_the_table_and_cost_the_same_whatever_is_in_it() {
    const FETCHED: &str =
        "SELECT coalesce(idx_tup_fetch, 0) FROM pg_stat_user_tables WHERE relname = 'idempotency_keys'";
    const LOOK: &str = "SET max_parallel_workers_per_gather = 0; \
        SELECT count(*) FROM (SELECT FROM idempotency_keys WHERE unknown_since IS NOT NULL LIMIT 100000) AS unknown";
    for (pooled, year, looked_at) in [(false, 2100, 10_000), (true, 2020, 1_000)] {
        let (database, raw) = unattended().await;
        raw.client.batch_execute(&FILL.replace("5000", "100000")).await.expect("filled");
        let times = format!(
            "UPDATE idempotency_keys SET deadline = t, sweep_at = t, expires_at = t FROM (VALUES (timestamptz '{year}-01-01')) AS v (t)"
        );
        raw.client.batch_execute(&times).await.expect("set");
        drop(raw);
        // What a connection did is counted when it is closed, or some seconds later.
        let raw = Raw::connect(&database).await;
        raw.until(UPDATES, 100_000).await;
        let (scans, fetched) = (raw.count(SCANS).await, raw.count(FETCHED).await);
        let store = open(&if pooled { PGBOUNCER.url(&database) } else { POSTGRES_15.url(&database) }, clock()).await;
        let gauges = store.gauges().await.expect("gauges");
        assert!(gauges.stats.records["completed"].abs_diff(100_000) < 25_000, "{gauges:?}");
        drop(store);
        raw.until(FETCHED, fetched + looked_at).await;
        assert_eq!(raw.count(SCANS).await, scans, "scans of the whole table, pooled: {pooled}");

        let looking = Raw::connect(&database).await;
        looking.client.batch_execute(LOOK).await.expect("looked");
        drop(looking);
        raw.until(SCANS, scans + 1).await;
    }
}

/// A sweep has a high estimated cost, so PostgreSQL would spend longer JIT-compiling it than running it.
///
/// Not every PostgreSQL build includes LLVM. The test therefore names a library that is not a JIT
/// provider, which turns an attempt to compile a statement into an error on any build.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sweep_is_not_jit_compiled() {
    let settings = "jit_provider = plpgsql\njit_above_cost = -1\n";
    let server = spawn_blocking(|| PostgresServer::start_with(Release::V15, settings, &[])).await.expect("no panic");
    let server = server.expect("PostgreSQL 15 starts");
    let url = server.url(&migrated(&server).await);
    let raw = Raw::connect_to(&url).await;
    raw.client.batch_execute(FILL).await.expect("filled");
    let store = open(&url, clock()).await;
    for sql in ["ALTER SYSTEM SET jit_above_cost = 10", "SELECT pg_reload_conf()"] {
        raw.client.batch_execute(sql).await.expect("JIT is enabled");
    }
    raw.until("SELECT current_setting('jit_above_cost')::bigint", 10).await;

    store.sweep(START, 100).await.expect("the sweep does not use JIT");

    let control = raw.client.batch_execute("SELECT count(*) FROM idempotency_keys").await;
    assert!(format!("{control:?}").contains("_PG_jit_provider_init"), "an ordinary session uses JIT: {control:?}");
}
