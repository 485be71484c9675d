//! Calls that overlap. Locks force each order of events.

use crate::calls::{
    FIRST, SECOND, abandon_call, claim_call, claim_or_replay_call, complete, complete_any_attempt_call, finish_call,
    lease_call, lookup_call, reserve_call, resume_call,
};
use crate::fixture::{Shop, SqlClient, Target};
use crate::records::State;

impl SqlClient {
    /// Pauses `rival` just before it tries the lock of its operation, and commits `sql` meanwhile.
    async fn commit_before_the_lock(&self, rival: impl Future<Output = ()>, sql: &str) {
        self.execute(
            "ALTER FUNCTION oncekey._lock_key SET SCHEMA public;
             CREATE FUNCTION oncekey._lock_key(id uuid) RETURNS bigint
                 RETURN (SELECT public._lock_key(id) FROM pg_advisory_xact_lock_shared(1));
             SELECT pg_advisory_lock(1)",
        )
        .await;
        self.overtake(rival, &format!("BEGIN; {sql}; COMMIT; SELECT pg_advisory_unlock(1)")).await;
        self.execute("DROP FUNCTION oncekey._lock_key; ALTER FUNCTION public._lock_key SET SCHEMA oncekey").await;
    }
}

fn late_success() -> String {
    format!("SELECT {}", finish_call("k", FIRST, "'completed', 201, body => 'late'"))
}

fn duplicate() -> String {
    format!("{} FROM {}", complete("claim"), claim_call("k", "order"))
}

#[tokio::test]
async fn retry_does_not_delete_a_late_success() {
    let shop = Shop::open(Target::Postgres15).await;
    let (slow, retry) = (shop.connect().await, shop.connect().await);
    for call in [claim_call("k", "order"), lease_call("k", "order", SECOND)] {
        slow.reset(State::Lapsed).await;
        slow.assert("oncekey.resolve(operation_id, claim_no, 'failed', 'no order', 'ada') FROM oncekey.list_unknown()")
            .await;
        slow.commit_before_the_lock(retry.assert(&format!("body = 'late' FROM {call}")), &late_success()).await;
    }
}

#[tokio::test]
async fn request_that_found_the_key_free_replays_a_faster_duplicate() {
    let shop = Shop::open(Target::Postgres15).await;
    let (fast, slow) = (shop.connect().await, shop.connect().await);
    for state in [State::Absent, State::Expired, State::Failed] {
        for call in [claim_call("k", "order"), lease_call("k", "order", SECOND), lookup_call("k", "order")] {
            fast.reset(state).await;
            fast.commit_before_the_lock(slow.assert(&format!("body = 'order' FROM {call}")), &duplicate()).await;
        }
    }
}

#[tokio::test]
async fn fast_path_does_not_claim_the_key_of_a_faster_duplicate() {
    let shop = Shop::open(Target::Postgres15).await;
    let (fast, slow) = (shop.connect().await, shop.connect().await);
    for condition in [
        format!("{} = ''", claim_or_replay_call("k", "order", "NULL")),
        format!("{} LIKE '%order'", reserve_call("k", "order")),
    ] {
        fast.reset(State::Absent).await;
        fast.commit_before_the_lock(slow.assert(&condition), &duplicate()).await;
    }
}

#[tokio::test]
async fn claim_that_is_abandoned_on_its_way_is_not_granted() {
    let shop = Shop::open(Target::Postgres15).await;
    let (db, delayed) = (shop.connect().await, shop.connect().await);
    db.make("resumed", State::Resumable).await;
    for (key, call) in [("new", lease_call("new", "order", SECOND)), ("resumed", resume_call("resumed", SECOND))] {
        let abandon = format!("SELECT {}", abandon_call(key, SECOND));
        db.commit_before_the_lock(delayed.assert_result(&call, "in_progress"), &abandon).await;
    }
}

#[tokio::test]
async fn nobody_waits_for_a_late_success_or_undoes_it() {
    const REPORTS_NOTHING: &str = "count(*) = 0 FROM oncekey._report_unknown('default')";
    let shop = Shop::open(Target::Postgres15).await;
    let (slow, other) = (shop.connect().await, shop.connect().await);
    let claim = format!("result = 'in_progress' FROM {}", lease_call("k", "order", SECOND));
    let resume = format!("result = 'in_progress' FROM {}", resume_call("k", SECOND));
    for (state, age, condition) in [
        (State::Failed, "0", claim.as_str()),
        (State::Unknown, "31 days", &claim),
        (State::Resumable, "0", &resume),
        (State::Lapsed, "0", "oncekey.sweep() = 0"),
        (State::Unknown, "31 days", "oncekey.sweep() = 0"),
        (State::Lapsed, "0", REPORTS_NOTHING),
        (State::Unknown, "0", REPORTS_NOTHING),
    ] {
        slow.reset(state).await;
        slow.pass("k", age).await;
        slow.execute(&format!("BEGIN; {}", late_success())).await;
        other.begin("READ COMMITTED").await;
        other.assert(condition).await;
        other.execute("COMMIT").await;
        slow.execute("COMMIT").await;
        other.assert(&format!("body = 'late' FROM {}", claim_call("k", "order"))).await;
    }
}

#[tokio::test]
async fn success_of_an_earlier_attempt_is_recorded_while_a_retry_changes_the_token() {
    let shop = Shop::open(Target::Postgres15).await;
    let (slow, retry) = (shop.connect().await, shop.connect().await);
    for (state, first_token, change) in
        [(State::Resumable, FIRST, resume_call("k", SECOND)), (State::Resumed, SECOND, abandon_call("k", FIRST))]
    {
        slow.reset(state).await;
        retry.execute(&format!("BEGIN; SELECT {change}")).await;
        retry.overtake(slow.assert(&complete_any_attempt_call("k", first_token, "late")), "COMMIT").await;
        retry.assert(&format!("body = 'late' FROM {}", claim_call("k", "order"))).await;
    }
}

#[tokio::test]
async fn attempt_cannot_end_the_retry_that_is_replacing_it() {
    let shop = Shop::open(Target::Postgres15).await;
    let (slow, retry) = (shop.connect().await, shop.connect().await);
    for outcome in ["'completed', 500", "'failed'", "'unknown'", "'released'"] {
        slow.reset(State::Resumable).await;
        retry.execute("BEGIN").await;
        retry.granted(&resume_call("k", SECOND)).await;
        retry.overtake(slow.assert(&format!("NOT {}", finish_call("k", FIRST, outcome))), "COMMIT").await;
        assert_eq!(retry.claim("k").await, "in_progress", "{outcome}");
    }
}

#[tokio::test]
async fn lookups_of_a_free_key_keep_claims_out_but_not_each_other() {
    let shop = Shop::open(Target::Postgres15).await;
    let (first, second) = (shop.connect().await, shop.connect().await);
    first.execute("BEGIN").await;
    second.begin("READ COMMITTED").await;
    for db in [&first, &second] {
        db.assert_result(&lookup_call("k", "order"), "free").await;
    }
    assert_eq!(second.claim("k").await, "in_progress");
    first.execute("COMMIT").await;
    assert_eq!(second.claim("k").await, "claimed");
}
