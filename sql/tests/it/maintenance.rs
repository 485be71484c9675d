//! Sweeps and statistics.

use crate::calls::{claim_or_replay_call, lookup_call, reserve_call};
use crate::fixture::{Shop, Target, test_each_target};
use crate::records::State;

test_each_target!(sweep_deletes_expired_records_in_batches);
async fn sweep_deletes_expired_records_in_batches(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    db.commit_order("kept").await;
    for key in ["a", "b", "c"] {
        db.commit_order(key).await;
        db.expire(key).await;
    }
    for deleted in [2, 1, 0] {
        db.assert(&format!("oncekey.sweep(2) = {deleted}")).await;
    }
    db.assert_rows(4, 1).await;
    assert_eq!(db.claim("kept").await, "completed");
}

test_each_target!(stats_cover_open_claims_and_records);
async fn stats_cover_open_claims_and_records(target: Target) {
    let shop = Shop::open(target).await;
    let (db, running) = (shop.connect().await, shop.connect().await);
    let figures = "(open_claims, oldest_claim_age_seconds, completed_records, sweep_lag_seconds)";
    db.assert(&format!("{figures} = (0, 0, 0, 0) AND size_bytes > 0 FROM oncekey._stats()")).await;
    db.commit_order("done").await;
    db.expire("done").await;
    running.begin("READ COMMITTED").await;
    running.place_order("open").await;
    let busy =
        "open_claims = 1 AND oldest_claim_age_seconds < 60 AND completed_records = 1 AND sweep_lag_seconds >= 60";
    db.assert(&format!("{busy} FROM oncekey._stats()")).await;
    db.assert("(open_claims, completed_records) = (0, 0) FROM oncekey._stats('other')").await;
    running.execute("ROLLBACK").await;
    db.assert("open_claims = 0 FROM oncekey._stats()").await;
}

test_each_target!(sweep_and_stats_follow_the_lease);
async fn sweep_and_stats_follow_the_lease(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    db.lease("live").await;
    db.pass("live", "10 minutes").await;
    db.lose("lost").await;
    db.assert(&format!("oncekey.finish({}, 'failed')", db.lease("failed").await)).await;
    let figures = "(open_claims, unknown_records, failed_records)";
    for _ in ["before a sweep", "after it"] {
        let age = "oldest_claim_age_seconds BETWEEN 600 AND 900";
        db.assert(&format!("{figures} = (1, 1, 1) AND {age} FROM oncekey._stats()")).await;
        db.assert(&format!("{figures} = (0, 0, 0) FROM oncekey._stats('other')")).await;
        db.assert("oncekey.sweep() = 0").await;
    }
    db.assert_record("live", "state = 'processing'").await;
    db.assert_record("lost", "(state, cause) = ('unknown', 'owner lost')").await;

    // An unknown record expires, whether or not a sweep has marked it.
    for key in ["live", "lost"] {
        db.pass(key, "31 days").await;
        db.assert_result(&lookup_call(key, "another order"), "free").await;
    }
    db.assert("oncekey.sweep() = 2").await;
}

#[tokio::test]
async fn sweep_changes_only_lapsed_and_expired_records() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for state in State::ALL {
        db.make(&format!("{state:?}"), state).await;
    }
    assert_eq!(db.effect("oncekey.sweep()").await.changes, "Lapsed unknown, Expired deleted");
    db.assert("oncekey.sweep() = 1").await;
    db.assert_record("Lapsed", "completed_at = deadline AND expires_at - deadline = '30 days'").await;

    // Every deadline has now passed, and the finished records are about to expire.
    for state in State::ALL {
        db.pass(&format!("{state:?}"), "47 hours 55 minutes").await;
    }
    assert_eq!(db.effect("oncekey.sweep()").await.changes, "Resumed unknown, Running unknown");
}

#[tokio::test]
async fn sweep_starts_with_the_oldest_records() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for state in [State::Lapsed, State::Expired] {
        for hours in [1, 3, 2] {
            let key = format!("{state:?}-{hours}");
            db.make(&key, state).await;
            db.pass(&key, &format!("{hours} hours")).await;
        }
    }
    assert_eq!(db.effect("oncekey.sweep(1)").await.changes, "Lapsed-3 unknown, Expired-3 deleted");
}

#[tokio::test]
async fn stats_count_each_record_under_its_state() {
    const COUNTS: &str = "(open_claims, unknown_records, completed_records, failed_records) FROM oncekey._stats()";
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for state in State::ALL {
        db.reset(state).await;
        let expected = match state {
            State::Absent | State::Resumable | State::Gateway => "(0,0,0,0)",
            State::Running => "(1,0,0,0)",
            State::Resumed => "(1,1,0,0)",
            State::Lapsed | State::Swept | State::Unknown => "(0,1,0,0)",
            State::Completed | State::Error | State::Expired | State::Value => "(0,0,1,0)",
            State::Failed => "(0,0,0,1)",
        };
        assert_eq!(db.effect(COUNTS).await.answer, expected, "{state:?}");
    }
}

#[tokio::test]
async fn stats_find_uncommitted_claims_among_other_locks() {
    let shop = Shop::open(Target::Postgres15).await;
    let (db, running) = (shop.connect().await, shop.connect().await);
    let neighbor = Shop::open(Target::Postgres15).await;
    let elsewhere = neighbor.connect().await;
    elsewhere.execute("BEGIN").await;
    elsewhere.place_order("k").await;
    // In `pg_locks`, the upper half of this key looks like the first key of a claim's lock.
    running.execute("BEGIN; SELECT pg_advisory_xact_lock(hashtext('oncekey.default')::bigint << 32)").await;
    db.assert("open_claims = 0 FROM oncekey._stats()").await;

    running.execute(&format!("SELECT {}", reserve_call("k", "order"))).await;
    db.assert("open_claims = 1 AND oldest_claim_age_seconds < 300 FROM oncekey._stats()").await;

    // Two claims of the same second must both count.
    let started: String = db.row("SELECT (now() - interval '10 minutes')::text").await.get(0);
    db.execute("BEGIN").await;
    for session in [&running, &db] {
        session.assert(&format!("oncekey._announce_claim('default', '{started}')")).await;
    }
    db.assert("open_claims = 3 AND oldest_claim_age_seconds BETWEEN 599 AND 900 FROM oncekey._stats()").await;
}

#[tokio::test]
async fn stats_give_the_age_of_the_oldest_lease_and_the_oldest_expired_record() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for state in [State::Running, State::Expired] {
        for minutes in [10, 30] {
            let key = format!("{state:?}-{minutes}");
            db.make(&key, state).await;
            db.pass(&key, &format!("{minutes} minutes")).await;
        }
    }
    for age in ["oldest_claim_age_seconds", "sweep_lag_seconds"] {
        db.assert(&format!("{age} BETWEEN 1800 AND 2100 FROM oncekey._stats()")).await;
    }
}

#[tokio::test]
async fn transaction_sees_what_has_expired_since_it_began() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.execute("BEGIN").await;
    db.make("lapsed", State::Lapsed).await;
    db.make("expired", State::Expired).await;
    for condition in [
        &format!("{} = ''", claim_or_replay_call("expired", "order", "NULL")),
        &format!("{} = ''", reserve_call("expired", "order")),
        "count(*) = 1 FROM oncekey.list_unknown()",
        "count(*) = 1 FROM oncekey._report_unknown('default')",
        "unknown_records = 1 FROM oncekey._stats()",
        "oncekey.sweep() = 1",
    ] {
        db.assert(condition).await;
    }
}
