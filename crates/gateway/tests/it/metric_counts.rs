//! Runs a workload with injected faults on each durable store and compares the metrics with an
//! independent count.
//!
//! Each phase of the workload adds the counts that it should cause to `fixture.expected`.

mod fixture;

use std::time::Duration;

use fixture::{Behavior, Fixture, numbered_key, on_postgres, on_sqlite, record_id};
use oncekey_core::Token;
use oncekey_store::{ActionResult, Resolution, Store};
use oncekey_testkit::store::{Actions as _, Fault, Op, samples};
use tokio::task::JoinSet;

/// Number of keys in each concurrent phase.
const KEYS: u64 = 60;

#[tokio::test]
async fn metrics_match_workload_on_sqlite() {
    let (directory, fixture) = on_sqlite().await;
    check_metrics(fixture).await;
    drop(directory);
}

#[tokio::test]
async fn metrics_match_workload_on_postgres() {
    check_metrics(on_postgres().await).await;
}

async fn check_metrics(mut fixture: Fixture) {
    executions_and_replays(&mut fixture).await;
    waiters(&mut fixture).await;
    store_faults(&mut fixture).await;
    takeovers(&mut fixture).await;
    fenced_outcomes(&mut fixture).await;
    sweep_expired(&mut fixture).await;
    let expected = fixture.expected_metrics();
    assert_eq!(fixture.take_metrics(), expected);

    // Negative control: a request that the test does not count still appears in the metrics.
    fixture.store.fail_next(Op::Claim, Fault::NotApplied);
    fixture.send("/orders", "uncounted", Behavior::Respond(201)).await;
    let actual = fixture.take_metrics();
    assert_eq!(actual.get("oncekey_store_errors_total"), Some(&1), "{actual:?}");
    assert_eq!(actual.get("oncekey_requests_total /orders store_error"), Some(&1), "{actual:?}");
}

async fn executions_and_replays(fixture: &mut Fixture) {
    // (upstream behavior, expected outcome label, expected problem)
    let behaviors = [
        (Behavior::Respond(201), "executed", None),
        (Behavior::Respond(201), "executed", None),
        (Behavior::Respond(429), "failed", None),
        (Behavior::Respond(502), "unknown", None),
        (Behavior::LoseConnection, "unknown", Some("outcome-unknown")),
        (Behavior::RefuseConnection, "failed", Some("upstream-unreachable")),
    ];
    // In the second round, completed operations replay, failed ones run again, and unknown ones stay unknown.
    for round in 0..2 {
        let mut clients = JoinSet::new();
        for n in 0..KEYS {
            let (behavior, outcome, problem) =
                behaviors[usize::try_from(n).expect("index fits in usize") % behaviors.len()];
            let (outcome, problem) = match (round, outcome) {
                (1, "executed") => ("replayed", None),
                (1, "unknown") => ("unknown", Some("outcome-unknown")),
                _ => (outcome, problem),
            };
            fixture.expected.request("/orders", outcome, problem);
            clients.spawn(fixture.send("/orders", &numbered_key(n), behavior));
        }
        clients.join_all().await;
    }
    // Two of the six behaviors fail, so a third of the keys execute twice.
    fixture.expected.executions += KEYS + KEYS / 3;
    for n in 0..5 {
        // Every sixth key used the first behavior and is completed.
        assert_eq!(
            fixture.send_with_body("/orders", &numbered_key(n * 6), Behavior::Respond(201), "{\"other\":1}").await,
            409
        );
        fixture.expected.request("/orders", "key_reused", Some("key-reused"));
        assert_eq!(fixture.send("/orders", "", Behavior::Respond(201)).await, 400);
        fixture.expected.rejected("/orders", "key-invalid");
    }
}

async fn waiters(fixture: &mut Fixture) {
    for n in 0..10 {
        let mut clients = JoinSet::new();
        for _ in 0..4 {
            clients.spawn(fixture.send("/orders", &format!("gated-{n}"), Behavior::WaitForGate));
        }
        fixture.wait_for_execution().await;
        fixture.wait_for_waiters(3).await;
        fixture.open_gate();
        assert!(clients.join_all().await.iter().all(|status| *status == 201));
        fixture.expected.request("/orders", "executed", None);
        for _ in 0..3 {
            fixture.expected.request("/orders", "waited", None);
        }
        fixture.expected.executions += 1;
        fixture.expected.waits += 3;
    }
}

async fn store_faults(fixture: &mut Fixture) {
    for (fault, code) in [(Fault::NotApplied, "store-unavailable"), (Fault::Corrupt, "record-unreadable")] {
        for n in 0..3 {
            fixture.fail(Op::Claim, fault.clone());
            fixture.send("/orders", &format!("{code}-{n}"), Behavior::Respond(201)).await;
            fixture.expected.request("/orders", "store_error", Some(code));
        }
    }
    // The engine retries after each of these faults. They count as store errors, but every request
    // still succeeds and executes once.
    for _ in 0..10 {
        fixture.fail(Op::Claim, Fault::ReplyLost);
        fixture.fail(Op::Claim, Fault::RequestLost);
        fixture.fail(Op::Finish, Fault::ReplyLost);
        fixture.fail(Op::Finish, Fault::NotApplied);
    }
    let mut clients = JoinSet::new();
    for n in 0..KEYS {
        clients.spawn(fixture.send("/orders", &format!("faulty-{n}"), Behavior::Respond(201)));
        fixture.expected.request("/orders", "executed", None);
    }
    assert!(clients.join_all().await.iter().all(|status| *status == 201));
    fixture.expected.executions += KEYS;
}

async fn takeovers(fixture: &mut Fixture) {
    for n in 0..8 {
        let key = format!("taken-{n}");
        assert_eq!(fixture.send("/retried", &key, Behavior::LoseConnection).await, 504);
        fixture.expected.request("/retried", "unknown", Some("outcome-unknown"));
        assert_eq!(fixture.send("/retried", &key, Behavior::Respond(201)).await, 201);
        fixture.expected.request("/retried", "executed", None);
        fixture.expected.takeovers += 1;
        fixture.expected.executions += 2;
    }
}

/// Resolves records while their operations are still executing. The store then rejects each execution's
/// own outcome, which counts as a fenced write.
async fn fenced_outcomes(fixture: &mut Fixture) {
    for n in 0..5_u8 {
        let key = format!("fenced-{n}");
        let mut client = JoinSet::new();
        client.spawn(fixture.send("/orders", &key, Behavior::WaitForGate));
        fixture.wait_for_execution().await;
        let owner = fixture.store.get(record_id(&key)).await.expect("read").expect("record exists").record.owner;
        loop {
            // A running record can be resolved only once its owner has no lease. A heartbeat may renew
            // the lease between the two calls, so repeat until the resolution succeeds.
            fixture.store.release_lease(owner).await.expect("release lease");
            let resolution =
                Resolution::Completed { response: samples::response("settled"), token: Token::from_bytes([n; 16]) };
            if fixture.store.resolve(record_id(&key), resolution).await.expect("resolve record") == ActionResult::Done {
                break;
            }
        }
        fixture.open_gate();
        client.join_all().await;
        // The fenced request receives the resolved response.
        fixture.expected.request("/orders", "waited", None);
        fixture.expected.fenced += 1;
        fixture.expected.executions += 1;
    }
}

async fn sweep_expired(fixture: &mut Fixture) {
    let stored: u64 = fixture.store.handle().count().await.expect("stats").records.values().sum();
    assert!(stored > 2 * KEYS);
    // Advance far enough for every record to expire, including the unknown ones.
    fixture.clock.advance(Duration::from_hours(31 * 24));
    let now = fixture.store.heartbeat(samples::owner(), Duration::from_secs(30)).await.expect("send heartbeat");
    oncekey::engine::sweep(&fixture.engine.store(), now, 50).await.expect("sweep");
    assert_eq!(fixture.store.handle().count().await.expect("stats").records.values().sum::<u64>(), 0);
    fixture.expected.swept += stored;
}
