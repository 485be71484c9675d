//! The cost of reserving queued operations, and the cleanup of their requests.
//!
//! The queue is the table `idempotency_queue`. `db.flushed_count` reads one of PostgreSQL's statistics
//! counters once it is up to date.

use std::time::Duration;

use oncekey_core::{OwnerId, State};
use oncekey_store::{
    ActionResult, Claim, ExpectedRecord, QueuedRequest, ReservedOperation, Resolution, RetrySchedule, StoreError,
    StoreHandle,
};
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::store::{Actions as _, granted, samples, written};
use oncekey_testkit::{Pooler, Postgres, Release, by_tier};
use tokio::task::JoinSet;

use crate::fixture::{
    SqlClient, StoreExt, clock, migrated, open, open_with_server_clock, start_server, store_and_client,
};

const RESERVATION: Duration = Duration::from_hours(1);

fn queued_claim(scope: &str, key: &str) -> Claim {
    samples::claim(&samples::identity(scope, key), OwnerId::UNASSIGNED)
}

fn request() -> QueuedRequest {
    QueuedRequest("a request".into())
}

async fn reserve(store: &StoreHandle, limit: u32) -> Vec<ReservedOperation> {
    store.reserve(limit, RESERVATION, None).await.expect("reserve succeeds")
}

fn worker_claim(reserved: &ReservedOperation) -> Claim {
    let record = &reserved.snapshot.record;
    let replaces = ExpectedRecord { token: record.token, state: record.state, expired: false };
    samples::retry(&record.identity, samples::owner(), replaces)
}

/// Queues `operations` across 1,000 scopes, with autovacuum and autoanalyze disabled.
///
/// The rows are inserted directly, in the column order of the schema. The SQL derives each ID as
/// `OperationId` does, because reads verify it. A missing owner and a deadline 250 years
/// ahead mark a record as queued. Operation `n` has scope `n % 1000` and is `n` ms younger than the first.
/// The `set_byte` calls set the ID's UUID version and variant bits.
async fn fill_queue(server: &Postgres, operations: u32) -> (String, SqlClient) {
    const ID: &str = "substring(sha256('oncekey/operation/v1'::bytea || int8send(7) || 'default' || int8send(19) || 'header:X-Account-Id' \
        || int8send(length(scope)) || scope::bytea || int8send(length(key)) || key::bytea) FROM 1 FOR 16)";
    let fill = format!(
        "ALTER TABLE oncekey.idempotency_keys SET (autovacuum_enabled = off); \
         ALTER TABLE oncekey.idempotency_queue SET (autovacuum_enabled = off); \
         CREATE TEMPORARY TABLE filling AS \
             SELECT n, scope, key, encode( \
                 set_byte(set_byte(name, 6, get_byte(name, 6) & 15 | 128), 8, get_byte(name, 8) & 63 | 128), 'hex')::uuid AS id \
             FROM (SELECT *, {ID} AS name FROM ( \
                 SELECT n, 'acc-' || n % 1000 AS scope, 'k-' || n AS key FROM generate_series(0, {operations} - 1) AS n) AS n) AS n; \
         INSERT INTO oncekey.idempotency_keys (id, namespace, scope_source, scope, idempotency_key, state, \
             token, owner, claim_no, fingerprint, recipe, route, method, path, claim_ttl_micros, ttl_micros, unknown_ttl_micros, \
             created_at, started_at, deadline, attempts) \
         SELECT id, 'default', 'header:X-Account-Id', scope, key, 'processing', \
             decode(md5(key), 'hex'), NULL, nextval('oncekey.idempotency_claims'), sha256('x'), 'v3', '*', 'POST', '/', 1, 1, 1, \
             t, t, t + interval '2190000 hours', 0 \
             FROM filling, (VALUES (timestamptz '2026-11-30')) AS v (t); \
         INSERT INTO oncekey.idempotency_queue SELECT id, decode(md5(key), 'hex'), 'a request', \
             timestamptz '2026-11-30' + n * interval '1 ms', n % 1000, NULL, 'default' FROM filling"
    );
    let database = migrated(server).await;
    let db = SqlClient::connect_to(&server.url(&database)).await;
    db.execute(&fill).await;
    (database, db)
}

/// Returns the cumulative scan and read counts of the index of new operations, from one statistics snapshot.
async fn index_usage(db: &SqlClient) -> (i64, i64) {
    let sql = "SELECT idx_scan, idx_tup_read FROM pg_stat_user_indexes WHERE indexrelname = 'idempotency_queue_new'";
    let row = db.client.query_one(sql, &[]).await.expect("index exists");
    (row.get(0), row.get(1))
}

/// No queue operation scans a table, and reserving reads about as many entries as it returns.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cost_is_independent_of_queue_length() {
    const SCANS: &str = "SELECT sum(seq_scan)::bigint FROM pg_stat_user_tables \
        WHERE relname IN ('idempotency_keys', 'idempotency_queue')";
    const UPDATES: &str = "SELECT n_tup_upd FROM pg_stat_user_tables WHERE relname = 'idempotency_queue'";
    // On a shared server, other tests' open transactions would keep dead index entries alive.
    let server = start_server(Release::V15, "");
    let pooler = Pooler::start(&server).expect("PgBouncer starts");
    // `cargo xtask test --full` uses the longer queue.
    let queued = by_tier(20_000, 100_000);
    for pooled in [false, true] {
        let (database, db) = fill_queue(&server, queued).await;
        let scans = db.flushed_count(SCANS).await;
        let (_, reads) = index_usage(&db).await;
        let store = open(&if pooled { pooler.url(&database) } else { server.url(&database) }, clock()).await;
        for n in 0..20 {
            granted(&store.enqueue(queued_claim("few", &format!("k-{n}")), request()).await);
        }
        for _ in 0..20 {
            let reserved = reserve(&store, 16).await;
            assert_eq!(reserved.len(), 16);
            let claim = worker_claim(&reserved[0]);
            granted(&store.claim(claim.clone()).await);
            let schedule = RetrySchedule { delay: RESERVATION, attempts: 1 };
            assert!(store.reschedule(claim.identity.id(), claim.token, schedule).await.expect("rescheduled"));
            written(&store.end(&claim, samples::completed("x")).await);
        }
        drop(store);
        // Each of the 20 rounds reserves 16 operations and reschedules one.
        assert_eq!(db.flushed_count(UPDATES).await, 20 * 17);
        assert_eq!(db.count(SCANS).await, scans, "full table scans, pooled: {pooled}");
        let reads = index_usage(&db).await.1 - reads;
        // The upper bound allows for rereading dead index entries, and is far below the queue's
        // length.
        assert!((320..1000).contains(&reads), "read {reads} entries to reserve 320, pooled: {pooled}");

        // Control: the counter detects a scan.
        db.execute("SELECT max(length(request)) FROM oncekey.idempotency_queue").await;
        assert_eq!(db.flushed_count(SCANS).await, scans + 1);
    }
}

/// One scope has 4,999 queued operations, and a second has one near the end of the queue. Skipping
/// the first scope must find that operation without reading everything ahead of it.
#[tokio::test]
async fn skipping_scope_does_not_read_its_backlog() {
    const READS: &str = "SELECT (seq_tup_read + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE relid = t.relid))::bigint \
        FROM pg_stat_user_tables AS t WHERE relname = 'idempotency_queue'";
    let (database, db) = fill_queue(&POSTGRES_15, 5000).await;
    // Move all operations to the scope `many`, except one that has 4,001 ahead of it.
    db.execute(
        "UPDATE oncekey.idempotency_queue SET scope_hash = hashtextextended('default header:X-Account-Id many', 0) \
         WHERE enqueued_at <> timestamptz '2026-11-30' + interval '4001 ms'",
    )
    .await;
    // Rewrite the table, so that dead rows from the update do not count as reads.
    db.execute(
        "CREATE TABLE saved AS TABLE oncekey.idempotency_queue; TRUNCATE oncekey.idempotency_queue; \
         INSERT INTO oncekey.idempotency_queue TABLE saved",
    )
    .await;
    let before = db.flushed_count(READS).await;
    let store = open(&POSTGRES_15.url(&database), clock()).await;
    let reserved = store.reserve(16, RESERVATION, Some(samples::identity("many", "k").scope())).await;
    assert_eq!(reserved.expect("reserve succeeds").len(), 1);
    drop(store);
    let reads = db.flushed_count(READS).await - before;
    // The store considers at most 192 candidates. Reading the backlog would take thousands of rows.
    assert!((1..500).contains(&reads), "read {reads} rows");
}

/// Polls until the statistics update, then returns the index entries read per poll.
async fn reads_per_poll(store: impl AsyncFn() -> StoreHandle, db: &SqlClient) -> i64 {
    let (scans, reads) = index_usage(db).await;
    loop {
        assert_eq!(reserve(&store().await, 16).await.len(), 0);
        let (scans_now, reads_now) = index_usage(db).await;
        if scans_now > scans {
            return (reads_now - reads) / (scans_now - scans);
        }
    }
}

/// An open transaction prevents vacuuming, but polls must still skip reserved entries. A store does
/// this by remembering where to resume scanning. As a control, a newly opened store reads them all.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_transaction_does_not_slow_polling() {
    let (database, db) = fill_queue(&POSTGRES_15, 5000).await;
    let clock = clock();
    let dump = SqlClient::connect(&database).await;
    dump.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM oncekey.idempotency_keys").await;
    let store = open(&POSTGRES_15.url(&database), clock.clone()).await;
    // Reserve all 5,000 operations. Each leaves a dead index entry that `dump` keeps from being
    // removed.
    for _ in 0..10 {
        assert_eq!(reserve(&store, 500).await.len(), 500);
    }
    // Scans start 10 seconds behind, to catch late commits. Let the start catch up.
    for _ in 0..3 {
        clock.advance(Duration::from_secs(10));
        assert_eq!(reserve(&store, 16).await.len(), 0);
    }
    // Discard the first measurement, which may include the reads above.
    reads_per_poll(async || store.clone(), &db).await;
    assert!(reads_per_poll(async || store.clone(), &db).await < 10);

    let fresh = async || open(&POSTGRES_15.url(&database), clock.clone()).await;
    assert!(reads_per_poll(fresh, &db).await > 2500);
    drop(dump);
}

/// A queued request is deleted however its operation ends. This test uses the server's clock.
#[tokio::test]
async fn finishing_operation_deletes_request() {
    let database = migrated(&POSTGRES_15).await;
    let store = open_with_server_clock(&POSTGRES_15.url(&database)).await;
    let db = SqlClient::connect(&database).await;
    let count_requests = "SELECT count(*) FROM oncekey.idempotency_queue";
    for outcome in ["completed", "failed", "purged", "resolved", "swept"] {
        granted(&store.enqueue(queued_claim("acc-1", outcome), request()).await);
        let reserved = reserve(&store, 1).await.pop().expect("operation is queued");
        let claim = worker_claim(&reserved);
        let id = claim.identity.id();
        granted(&store.claim(claim.clone()).await);
        match outcome {
            "completed" => _ = written(&store.finish(id, claim.token, samples::completed("x")).await),
            "failed" => _ = written(&store.finish(id, claim.token, samples::failed()).await),
            _ => {
                written(&store.finish(id, claim.token, samples::unknown()).await);
                assert_eq!(db.count(count_requests).await, 1, "an unknown operation may still be retried");
            }
        }
        match outcome {
            "purged" => assert_eq!(store.purge(id).await.expect("call succeeds"), ActionResult::Done),
            "resolved" => {
                assert_eq!(store.resolve(id, Resolution::Failed).await.expect("call succeeds"), ActionResult::Done);
            }
            "swept" => {
                let later = reserved.snapshot.now.after(claim.lifetimes.unknown_ttl + RESERVATION);
                assert!(store.sweep(later, 100).await.expect("swept").deleted > 0);
            }
            _ => {}
        }
        assert_eq!(db.count(count_requests).await, 0, "{outcome}");
    }
}

/// An unknown operation expires while its request is still stored, and a new operation reuses the key.
/// A worker must not run the old request under the new record.
#[tokio::test]
async fn reused_key_does_not_inherit_request() {
    let database = migrated(&POSTGRES_15).await;
    let clock = clock();
    let store = open(&POSTGRES_15.url(&database), clock.clone()).await;
    granted(&store.enqueue(queued_claim("acc-1", "k"), request()).await);
    let lost = worker_claim(&reserve(&store, 1).await.pop().expect("operation is queued"));
    granted(&store.claim(lost.clone()).await);
    written(&store.end(&lost, samples::unknown()).await);
    clock.advance(lost.lifetimes.unknown_ttl);
    let replaces = ExpectedRecord { token: lost.token, state: State::Unknown, expired: true };
    granted(&store.claim(samples::retry(&lost.identity, samples::owner(), replaces)).await);
    assert_eq!(reserve(&store, 1).await.len(), 0);
    assert_eq!(store.stats().await.expect("gauges").backlog, 0, "the orphaned request is deleted");
}

/// Concurrent enqueues are batched, and a rejected row (text containing NUL) does not fail its batch.
#[tokio::test]
async fn concurrent_enqueues_share_commits() {
    let (store, db) = store_and_client().await;
    let mut calls = JoinSet::new();
    for n in 0..200 {
        let store = store.clone();
        let mut claim = queued_claim("acc-1", &format!("k-{n}"));
        // Spread four invalid rows among the 200.
        if n % 50 == 7 {
            claim.origin.path = "/a\0b".into();
        }
        calls.spawn(async move { (n % 50 == 7, store.enqueue(claim, request()).await) });
    }
    for (is_invalid, result) in calls.join_all().await {
        if is_invalid {
            assert!(matches!(result, Err(StoreError::NotApplied(_))), "{result:?}");
        } else {
            assert_eq!(granted(&result), 0);
        }
    }
    // `xmin` identifies the transaction that wrote a row.
    let same_commit = "SELECT count(*) FROM oncekey.idempotency_queue AS a JOIN oncekey.idempotency_keys AS k USING (id) WHERE a.xmin = k.xmin";
    assert_eq!(db.count(same_commit).await, 196, "a request is committed with its record");
    let commits = db.count("SELECT count(DISTINCT xmin::text) FROM oncekey.idempotency_queue").await;
    assert!(commits <= 50, "{commits} commits for 196 valid and 4 rejected operations");
}
