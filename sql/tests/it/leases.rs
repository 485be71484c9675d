//! Claims with a lease, which are committed first and finished in a later transaction.

use crate::calls::{
    FIRST, SECOND, STALE_CLAIM, claim_call, complete, lease_call, lookup_call, operation_id, resumable_call,
    resume_call,
};
use crate::fixture::{ISOLATION_LEVELS, Shop, Target, test_each_target};
use crate::records::{State, is_time_of_call};

test_each_target!(only_the_holder_finishes_a_committed_claim);
async fn only_the_holder_finishes_a_committed_claim(target: Target) {
    let shop = Shop::open(target).await;
    let (holder, other) = (shop.connect().await, shop.connect().await);
    for (key, isolation) in ["a", "b", "c"].into_iter().zip(ISOLATION_LEVELS) {
        holder.begin(isolation).await;
        let claim = holder.lease(key).await;
        holder.execute("COMMIT").await;

        let other_token = format!("'lease:' || {} || ':' || {SECOND}", operation_id(key));
        for forged in [&other_token, &format!("'sql:' || {}", operation_id(key))] {
            other.assert_error(&complete(forged), STALE_CLAIM).await;
            other.assert_error(&format!("SELECT oncekey.release({forged})"), STALE_CLAIM).await;
        }
        other.assert(&format!("NOT oncekey.finish({other_token}, 'failed')")).await;
        assert_eq!(other.claim(key).await, "in_progress");

        holder.begin(isolation).await;
        holder.execute(&format!("SELECT oncekey.release({claim}); COMMIT")).await;
        let claim = other.granted(&lease_call(key, "another order", SECOND)).await;
        other.begin(isolation).await;
        other.execute(&format!("{}; COMMIT", complete(&claim))).await;
        other.assert_error(&format!("SELECT oncekey.release({claim})"), STALE_CLAIM).await;
        holder.assert(&format!("body = 'order' FROM {}", claim_call(key, "another order"))).await;
    }
}

#[tokio::test]
async fn unacknowledged_calls_can_be_repeated() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let claim = db.granted(&resumable_call("k", FIRST)).await;
    assert_eq!(db.lease("k").await, claim);
    db.assert_result(&lease_call("k", "order", SECOND), "in_progress").await;
    db.assert_result(&lease_call("k", "another order", FIRST), "key_reused").await;
    db.pass("k", "1 hour").await;
    db.assert_result(&lease_call("k", "order", FIRST), "unknown").await;

    let resumed = db.granted(&resume_call("k", SECOND)).await;
    assert_eq!(db.granted(&resume_call("k", SECOND)).await, resumed);
    db.assert_record("k", "attempts = 2").await;
    db.assert(&format!("oncekey.finish({resumed}, 'unknown')")).await;
    db.assert_result(&resume_call("k", SECOND), "unknown").await;

    for body in ["first", "second"] {
        db.assert(&format!("oncekey.finish({resumed}, 'completed', 201, '{{}}', '{body}')")).await;
    }
    db.assert(&format!("body = 'first' FROM {}", claim_call("k", "order"))).await;
}

test_each_target!(every_caller_honors_all_four_states);
async fn every_caller_honors_all_four_states(target: Target) {
    // The arguments of `finish`, and the results for the same request and for another one.
    let states = [
        (None, "in_progress", "key_reused"),
        (Some("'completed', 201, '{}', 'order'"), "completed", "key_reused"),
        (Some("'failed'"), "claimed", "key_reused"),
        (Some("'unknown'"), "unknown", "key_reused"),
        (Some("'released'"), "claimed", "claimed"),
    ];
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    for (index, (outcome, same, other)) in states.into_iter().enumerate() {
        let key = index.to_string();
        let claim = db.lease(&key).await;
        if let Some(outcome) = outcome {
            db.assert(&format!("oncekey.finish({claim}, {outcome})")).await;
        }
        for (request, expected) in [("order", same), ("another order", other)] {
            db.assert_result(&lookup_call(&key, request), &expected.replace("claimed", "free")).await;
            for isolation in ISOLATION_LEVELS {
                for call in [claim_call(&key, request), lease_call(&key, request, SECOND)] {
                    db.begin(isolation).await;
                    db.assert_result(&call, expected).await;
                    db.execute("ROLLBACK").await;
                }
            }
        }
    }
}

#[tokio::test]
async fn open_transaction_blocks_both_kinds_of_claim() {
    let shop = Shop::open(Target::Postgres15).await;
    let (first, second) = (shop.connect().await, shop.connect().await);
    for call in [claim_call("k", "order"), lease_call("k", "order", FIRST)] {
        first.begin("READ COMMITTED").await;
        first.granted(&call).await;
        second.begin("READ COMMITTED").await;
        for call in [claim_call("k", "order"), lease_call("k", "order", FIRST), lookup_call("k", "order")] {
            second.assert_result(&call, "in_progress").await;
        }
        first.execute("ROLLBACK").await;
        second.assert_result(&lookup_call("k", "order"), "free").await;
        second.execute("COMMIT").await;
    }
}

#[tokio::test]
async fn duplicate_learns_the_age_and_the_rest_of_a_committed_lease() {
    const NO_TIMES: &str = "claim_age_seconds IS NULL AND lease_left_seconds IS NULL";
    let shop = Shop::open(Target::Postgres15).await;
    let (db, open) = (shop.connect().await, shop.connect().await);
    db.lose_resumable("resumed").await;
    db.granted(&resume_call("resumed", SECOND)).await;
    db.assert(&format!("{NO_TIMES} FROM {}", lease_call("first", "order", FIRST))).await;
    for key in ["first", "resumed"] {
        db.pass(key, "10 minutes").await;
        let times = "claim_age_seconds BETWEEN 600 AND 900 AND round(claim_age_seconds + lease_left_seconds) = 3600";
        for call in [claim_call, lookup_call] {
            db.assert(&format!("{times} FROM {}", call(key, "order"))).await;
            db.assert(&format!("{NO_TIMES} FROM {}", call(key, "another order"))).await;
        }
    }

    db.lose("lost").await;
    db.assert(&format!("oncekey.finish({}, 'failed')", db.lease("replaced").await)).await;
    open.begin("READ COMMITTED").await;
    open.place_order("open").await;
    open.place_order("replaced").await;
    for (key, result) in [("lost", "unknown"), ("open", "in_progress"), ("replaced", "in_progress")] {
        for call in [claim_call, lookup_call] {
            db.assert(&format!("result = '{result}' AND {NO_TIMES} FROM {}", call(key, "order"))).await;
        }
    }
}

#[tokio::test]
async fn late_completion_is_accepted_until_the_claim_is_replaced() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (key, meanwhile, is_accepted) in [
        ("lapsed", "SELECT".to_owned(), true),
        ("swept", "SELECT oncekey.sweep()".to_owned(), true),
        ("resumed", format!("SELECT {}", resume_call("resumed", SECOND)), false),
    ] {
        let claim = if is_accepted { db.lose(key).await } else { db.lose_resumable(key).await };
        db.execute(&meanwhile).await;
        db.assert(&format!("oncekey.finish({claim}, 'completed', 201, '{{}}', 'late') = {is_accepted}")).await;
        assert_eq!(db.claim(key).await, if is_accepted { "completed" } else { "in_progress" }, "{key}");
    }
}

#[tokio::test]
async fn lease_stores_its_token_and_lifetimes() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let arguments = format!("'acc-1', 'k', sha256(''), '3h', 'default', '', '', '', 'v3', '1h', '2h', {FIRST}, '4h'");
    for (isolation, function) in
        [("READ COMMITTED", "claim"), ("SERIALIZABLE", "claim"), ("READ COMMITTED", "_claim_or_replay")]
    {
        db.begin(isolation).await;
        db.execute(&format!("SELECT oncekey.{function}({arguments})")).await;
        let columns = [
            &format!("(state, transactional, token) = ('processing', false, uuid_send({FIRST}))"),
            "(claim_ttl_micros, ttl_micros, unknown_ttl_micros) = (2 * 3600e6, 3 * 3600e6, 4 * 3600e6)",
            &is_time_of_call("started_at"),
            "deadline - started_at = '2 hours'",
            "num_nonnulls(completed_at, expires_at, cause, first_token) = 0",
        ];
        db.assert_columns("k", &columns).await;
        db.execute("ROLLBACK").await;
    }
}

#[tokio::test]
async fn duplicate_without_a_token_or_a_lease_is_never_taken_for_the_holder() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.make("resumed", State::Resumable).await;
    let claim = "oncekey.claim('acc-1', 'new', sha256(''), lease => '1 hour')";
    for call in [claim, &resume_call("resumed", "retry_window => '1 hour'")] {
        db.granted(call).await;
        db.assert_result(call, "in_progress").await;
    }
    db.lease("k").await;
    db.assert_result(&format!("oncekey.claim('acc-1', 'k', sha256('order'), token => {FIRST})"), "in_progress").await;
}
