//! Which outcomes a leased claim can still get, and what each one stores.

use crate::calls::{
    FIRST, NO_OUTCOME, SECOND, abandon_call, complete_any_attempt_call, finish_call, gateway_claim, operation_id,
};
use crate::fixture::{Shop, Target};
use crate::records::{Effect, State, is_time_of_call};

const OUTCOMES: [&str; 4] = ["'completed', 200", "'failed'", "'unknown'", "'released'"];

#[tokio::test]
async fn holder_can_end_an_open_claim_but_never_undo_a_response() {
    const REFUSED: (&str, &str) = ("false", "");
    const REPEATED: (&str, &str) = ("true", "");
    const OPEN: [(&str, &str); 4] =
        [("true", "k completed"), ("true", "k failed"), ("true", "k unknown"), ("true", "k deleted")];
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (state, effects) in [
        (State::Absent, [REFUSED; 4]),
        (State::Running, OPEN),
        (State::Lapsed, OPEN),
        (State::Swept, OPEN),
        (State::Unknown, OPEN),
        (State::Resumable, OPEN),
        (State::Resumed, OPEN),
        (State::Failed, [("true", "k completed"), REPEATED, REFUSED, REFUSED]),
        (State::Completed, [REPEATED, REFUSED, REFUSED, REFUSED]),
        (State::Error, [REPEATED, REFUSED, REFUSED, REFUSED]),
    ] {
        db.reset(state).await;
        for (outcome, expected) in OUTCOMES.into_iter().zip(effects) {
            let Effect { answer, changes } = db.effect(&finish_call("k", FIRST, outcome)).await;
            assert_eq!((&*answer, &*changes), expected, "{state:?}: {outcome}");
        }
    }
}

#[tokio::test]
async fn claim_without_the_current_token_ends_nothing() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let mut calls = OUTCOMES.map(|outcome| finish_call("k", SECOND, outcome)).to_vec();
    for outcome in ["'completed', 200", "'released'"] {
        calls.push(format!("oncekey.finish('sql:' || {}, {outcome})", operation_id("k")));
    }
    for state in State::ALL {
        db.reset(state).await;
        for call in &calls {
            let Effect { answer, changes } = db.effect(call).await;
            assert_eq!((&*answer, &*changes), ("false", ""), "{state:?}: {call}");
        }
    }
}

/// Releasing the new claim would let the transaction's writes commit without a record.
#[tokio::test]
async fn old_lease_does_not_end_a_claim_of_the_same_transaction() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.make("k", State::Failed).await;
    db.execute("BEGIN").await;
    db.place_order("k").await;
    for outcome in OUTCOMES {
        db.assert(&format!("NOT {}", finish_call("k", FIRST, outcome))).await;
    }
    db.assert(&format!("NOT {}", complete_any_attempt_call("k", FIRST, "late"))).await;
    db.assert_error("COMMIT", NO_OUTCOME).await;
}

#[tokio::test]
async fn outcome_is_kept_for_its_own_lifetime_from_the_moment_of_the_call() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for state in [State::Running, State::Swept] {
        db.reset(state).await;
        for (outcome, lifetime, details) in [
            ("'completed', 201, body => 'a'", "48 hours", "cause IS NULL AND response_body = 'a'"),
            ("'failed', cause => 'timeout'", "48 hours", "cause IS NULL"),
            ("'unknown', cause => 'timeout'", "30 days", "cause = 'timeout'"),
            ("'unknown'", "30 days", "cause = 'unspecified'"),
        ] {
            db.execute("BEGIN").await;
            db.assert(&finish_call("k", FIRST, outcome)).await;
            let expiry = format!("expires_at - completed_at = '{lifetime}'");
            db.assert_columns("k", &[&is_time_of_call("completed_at"), &expiry, details]).await;
            db.execute("ROLLBACK").await;
        }
    }
}

/// An operator can never let a record with this mark run again.
#[tokio::test]
async fn only_an_error_that_is_recorded_after_writes_counts_as_committed() {
    const WRITE: &str = "INSERT INTO orders VALUES ('k')";
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (work, token, status, is_committed) in [
        (WRITE, FIRST, 500, true),
        (WRITE, FIRST, 599, true),
        (WRITE, FIRST, 499, false),
        (WRITE, SECOND, 500, false),
        ("SELECT FROM orders", FIRST, 500, false),
    ] {
        db.reset(State::Running).await;
        db.execute(&format!("{work}; SELECT {}", finish_call("k", token, &format!("'completed', {status}")))).await;
        db.assert_record("k", &format!("transactional = {is_committed}")).await;
    }
}

/// A function that used a default lifetime instead of the claim's would free the key early.
#[tokio::test]
async fn outcome_is_kept_for_a_lifetime_that_is_longer_than_the_default() {
    const LIFETIMES: &str = "lease => '1 hour', ttl => '1000 hours', unknown_ttl => '2000 hours'";
    const RESOLVE: &str =
        "oncekey.resolve(operation_id, claim_no, 'completed', 'order exists', 'ada', 201) FROM oncekey.list_unknown()";
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.granted(&format!("oncekey.claim('acc-1', 'k', sha256('order'), token => {FIRST}, {LIFETIMES})")).await;
    db.pass("k", "1 hour").await;
    for (call, almost, result) in [
        (finish_call("k", FIRST, "'completed', 201").as_str(), "999 hours", "completed"),
        (RESOLVE, "999 hours", "completed"),
        (&finish_call("k", FIRST, "'unknown'"), "1999 hours", "unknown"),
        ("oncekey.sweep() = 0", "1999 hours", "unknown"),
        ("true", "1999 hours", "unknown"),
    ] {
        db.execute("BEGIN").await;
        db.assert(call).await;
        for (time, expected) in [(almost, result), ("2 hours", "claimed")] {
            db.pass("k", time).await;
            assert_eq!(db.claim("k").await, expected, "{call}");
        }
        db.execute("ROLLBACK").await;
    }
}

#[tokio::test]
async fn gateways_response_and_abandoned_retry_keep_the_lifetimes_of_their_record() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (state, call, lifetime) in [
        (State::Gateway, format!("oncekey.finish({}, 'completed', 201)", gateway_claim("k", FIRST)), "1000 hours"),
        (State::Resumed, abandon_call("k", FIRST), "2000 hours"),
    ] {
        db.reset(state).await;
        db.update("k", "ttl_micros = 1000 * 3600e6, unknown_ttl_micros = 2000 * 3600e6").await;
        db.assert(&call).await;
        db.assert_record("k", &format!("expires_at - completed_at = '{lifetime}'")).await;
    }
}
