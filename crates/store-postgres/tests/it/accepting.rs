//! Accepted work: what handing it out costs, and that a request is gone when it should be.

use std::sync::Arc;
use std::time::Duration;

use oncekey_core::{OwnerId, State};
use oncekey_store::{Again, Claim, Due, KeptRequest, Purged, Replaces, Resolution, Resolved, Store, StoreError};
use oncekey_store_postgres::PostgresStore;
use oncekey_store_test::{granted, samples, written};
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Pooler, Postgres, PostgresServer, Release, by_tier};
use tokio::task::{JoinSet, spawn_blocking};

use crate::place::{Raw, clock, migrated, open, options};

const RESERVE: Duration = Duration::from_hours(1);

fn accepted(scope: &str, key: &str) -> Claim {
    samples::claim(&samples::identity(scope, key), OwnerId::NOBODY)
}

fn request() -> KeptRequest {
    KeptRequest("a request".into())
}

/// A claim that starts what was handed out.
fn start(due: &Due) -> Claim {
    let record = &due.found.record;
    let replaces = Replaces { token: record.token, state: record.state, expired: false };
    samples::retry(&record.identity, samples::owner(), replaces)
}

/// So many operations that wait, of a thousand scopes, in tables that nobody analyses or clears up.
async fn backlog(server: &Postgres, operations: u32) -> (String, Raw) {
    const ID: &str = "substring(sha256('oncekey/operation/v1'::bytea || int8send(7) || 'default' || int8send(19) || 'header:X-Account-Id' \
        || int8send(length(scope)) || scope::bytea || int8send(length(key)) || key::bytea) FROM 1 FOR 16)";
    let fill = format!(
        "ALTER TABLE idempotency_keys SET (autovacuum_enabled = off); \
         ALTER TABLE idempotency_accepted SET (autovacuum_enabled = off); \
         CREATE TEMPORARY TABLE filling AS \
             SELECT n, scope, key, set_byte(set_byte(name, 6, get_byte(name, 6) & 15 | 128), 8, get_byte(name, 8) & 63 | 128) AS id \
             FROM (SELECT *, {ID} AS name FROM ( \
                 SELECT n, 'acc-' || n % 1000 AS scope, 'k-' || n AS key FROM generate_series(0, {operations} - 1) AS n) AS n) AS n; \
         INSERT INTO idempotency_keys SELECT id, 'default', 'header:X-Account-Id', scope, key, 'processing', \
             decode(md5(key), 'hex'), 'accepted, queued', nextval('idempotency_claims'), sha256('x'), 'v1', '*', 'POST', '/', 1, 1, 1, \
             t, t, NULL, t + interval '2190000 hours', NULL, t + interval '2190000 hours', NULL, 0, 0 \
             FROM filling, (VALUES (timestamptz '2026-11-30')) AS v (t); \
         INSERT INTO idempotency_accepted SELECT id, decode(md5(key), 'hex'), 'a request', timestamptz '2026-11-30', n % 1000, n / 1000 \
             FROM filling"
    );
    let database = migrated(server).await;
    let raw = Raw::connect_to(&server.url(&database)).await;
    raw.client.batch_execute(&fill).await.expect("filled");
    (database, raw)
}

/// How often the index of turns was asked, and what it gave: what no later version of the server's counts takes back.
const ASKED: &str = "SELECT idx_scan FROM pg_stat_user_indexes WHERE indexrelname = 'idempotency_accepted_turn'";
const GIVEN: &str = "SELECT idx_tup_read FROM pg_stat_user_indexes WHERE indexrelname = 'idempotency_accepted_turn'";

/// Accepting, handing out, starting, putting back and ending, directly and through PgBouncer: no table is read whole, and
/// no more of the queue than is handed out.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_cost_goes_by_what_is_handed_out_not_by_what_waits() {
    const SCANS: &str = "SELECT sum(seq_scan)::bigint FROM pg_stat_user_tables \
        WHERE relname IN ('idempotency_keys', 'idempotency_accepted')";
    const CHANGED: &str = "SELECT n_tup_upd FROM pg_stat_user_tables WHERE relname = 'idempotency_accepted'";
    // A server of its own: while other tests have transactions open on it, it sees later what nobody can look at any more.
    let server = spawn_blocking(|| PostgresServer::start(Release::V15)).await.expect("no panic").expect("starts");
    let pooler = Pooler::start(&server).expect("PgBouncer starts");
    let queued = by_tier(20_000, 100_000);
    for pooled in [false, true] {
        let (database, raw) = backlog(&server, queued).await;
        drop(raw);
        // What a connection did is counted when it is closed, or some seconds later.
        let raw = Raw::connect_to(&server.url(&database)).await;
        raw.until("SELECT n_tup_ins FROM pg_stat_user_tables WHERE relname = 'idempotency_accepted'", queued.into())
            .await;
        let (scans, given) = (raw.count(SCANS).await, raw.count(GIVEN).await);
        let store = open(&if pooled { pooler.url(&database) } else { server.url(&database) }, clock()).await;
        for n in 0..20 {
            granted(&store.accept(accepted("few", &format!("k-{n}")), request()).await);
        }
        for _ in 0..20 {
            let due = store.due(16, RESERVE).await.expect("what is due");
            assert_eq!(due.len(), 16);
            let claim = start(&due[0]);
            granted(&store.claim(claim.clone()).await);
            let again = Again { pause: RESERVE, attempts: 1 };
            assert!(store.postpone(claim.identity.id(), claim.token, again).await.expect("put back"));
            written(&store.record(claim.identity.id(), claim.token, samples::completed("x")).await);
        }
        drop(store);
        raw.until(CHANGED, 20 * 17).await;
        assert_eq!(raw.count(SCANS).await, scans, "scans of a whole table, pooled: {pooled}");
        let given = raw.count(GIVEN).await - given;
        assert!((320..1000).contains(&given), "{given} entries were read to hand out 320, pooled: {pooled}");

        let looking = Raw::connect_to(&server.url(&database)).await;
        looking.client.batch_execute("SELECT max(since) FROM idempotency_accepted").await.expect("looked");
        drop(looking);
        raw.until(SCANS, scans + 1).await;
    }
}

/// Looks until the server has counted another one, and says how many entries the looks read since the last count, each.
async fn read_by_a_look(store: &PostgresStore, raw: &Raw) -> i64 {
    let (asked, given) = (raw.count(ASKED).await, raw.count(GIVEN).await);
    loop {
        assert_eq!(store.due(16, RESERVE).await.expect("nothing").len(), 0);
        let more = raw.count(ASKED).await - asked;
        if more > 0 {
            return (raw.count(GIVEN).await - given) / more;
        }
    }
}

/// While somebody's transaction is open, the server clears nothing away: a look passes over none of what was handed out all
/// the same. The negative control is a process that has seen nothing yet: it passes over all.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_long_transaction_makes_looking_no_dearer() {
    let ((database, raw), clock) = (backlog(&POSTGRES_15, 5000).await, clock());
    let dump = Raw::connect(&database).await;
    dump.client
        .batch_execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM idempotency_keys")
        .await
        .expect("begun");
    let store = open(&POSTGRES_15.url(&database), clock.clone()).await;
    for _ in 0..10 {
        assert_eq!(store.due(500, RESERVE).await.expect("what is due").len(), 500);
    }
    for _ in 0..3 {
        clock.advance(Duration::from_secs(10));
        assert_eq!(store.due(16, RESERVE).await.expect("nothing").len(), 0);
    }
    read_by_a_look(&store, &raw).await;
    assert!(read_by_a_look(&store, &raw).await < 10);

    let fresh = open(&POSTGRES_15.url(&database), clock.clone()).await;
    assert!(read_by_a_look(&fresh, &raw).await > 2500);
    drop(dump);
}

/// Whatever ends an operation takes its request along, in the same commit, by the server's own clock.
#[tokio::test]
async fn no_request_outlives_its_operation() {
    let database = migrated(&POSTGRES_15).await;
    let (store, raw) = (
        PostgresStore::open(options(&POSTGRES_15.url(&database))).await.expect("opens"),
        Raw::connect(&database).await,
    );
    let kept = "SELECT count(*) FROM idempotency_accepted";
    for end in ["completed", "failed", "purged", "resolved", "swept"] {
        granted(&store.accept(accepted("acc-1", end), request()).await);
        let due = store.due(1, RESERVE).await.expect("what is due").pop().expect("it waits");
        let claim = start(&due);
        let id = claim.identity.id();
        granted(&store.claim(claim.clone()).await);
        match end {
            "completed" => _ = written(&store.record(id, claim.token, samples::completed("x")).await),
            "failed" => _ = written(&store.record(id, claim.token, samples::failed()).await),
            _ => {
                written(&store.record(id, claim.token, samples::written_off()).await);
                assert_eq!(raw.count(kept).await, 1, "it may have to be executed again");
            }
        }
        match end {
            "purged" => assert_eq!(store.purge(id).await.expect("an answer"), Purged::Done),
            "resolved" => assert_eq!(store.resolve(id, Resolution::Failed).await.expect("an answer"), Resolved::Done),
            "swept" => {
                let later = due.found.now.after(claim.lifetimes.unknown_ttl + RESERVE);
                assert!(store.sweep(later, 100).await.expect("swept").deleted > 0);
            }
            _ => {}
        }
        assert_eq!(raw.count(kept).await, 0, "{end}");
    }
}

/// An operation whose outcome nobody got to know expires, and its key is used afresh: what was accepted under it before is
/// not the new operation's.
#[tokio::test]
async fn a_request_is_not_the_next_operations() {
    let (database, clock) = (migrated(&POSTGRES_15).await, clock());
    let store = open(&POSTGRES_15.url(&database), clock.clone()).await;
    granted(&store.accept(accepted("acc-1", "k"), request()).await);
    let lost = start(&store.due(1, RESERVE).await.expect("what is due").pop().expect("it waits"));
    granted(&store.claim(lost.clone()).await);
    written(&store.record(lost.identity.id(), lost.token, samples::written_off()).await);
    clock.advance(lost.lifetimes.unknown_ttl);
    let replaces = Replaces { token: lost.token, state: State::Unknown, expired: true };
    granted(&store.claim(samples::retry(&lost.identity, samples::owner(), replaces)).await);
    assert_eq!(store.due(1, RESERVE).await.expect("what is due").len(), 0);
    assert_eq!(store.gauges().await.expect("gauges").backlog, 0, "it was let go of");
}

/// Two hundred at once cost a few commits, and what the server refuses (text with a NUL) fails alone.
#[tokio::test]
async fn acceptances_are_committed_together() {
    let database = migrated(&POSTGRES_15).await;
    let store = Arc::new(open(&POSTGRES_15.url(&database), clock()).await);
    let mut calls = JoinSet::new();
    for n in 0..200 {
        let (store, mut claim) = (store.clone(), accepted("acc-1", &format!("k-{n}")));
        if n % 50 == 7 {
            claim.origin.path = "/a\0b".into();
        }
        calls.spawn(async move { (n % 50 == 7, store.accept(claim, request()).await) });
    }
    for (is_poison, answer) in calls.join_all().await {
        if is_poison {
            assert!(matches!(answer, Err(StoreError::NotApplied(_))), "{answer:?}");
        } else {
            assert_eq!(granted(&answer), 0);
        }
    }
    let raw = Raw::connect(&database).await;
    let together =
        "SELECT count(*) FROM idempotency_accepted AS a JOIN idempotency_keys AS k USING (id) WHERE a.xmin = k.xmin";
    assert_eq!(raw.count(together).await, 196, "a request is committed with its record");
    let commits = raw.count("SELECT count(DISTINCT xmin::text) FROM idempotency_accepted").await;
    assert!(commits <= 50, "{commits} commits for 196 acceptances, four of which stood in the way");
    let turns = "SELECT count(DISTINCT turn) FROM idempotency_accepted";
    assert_eq!(raw.count(turns).await, 196, "each has a turn of its own");
}
