//! The value that the Rust library's `run_then` commits, and the response that replaces it (protocol rule Q15).

use crate::calls::{FIRST, SECOND, claim_call, lookup_call, replace_value_call};
use crate::fixture::{Shop, Target, test_each_target};
use crate::records::{Effect, State, is_time_of_call};

const FIRST_RESPONSE: &str = r#"(result, status, headers, body) = ('completed', 201, '{"link": "/a"}', 'first')"#;

#[tokio::test]
async fn value_is_not_offered_as_a_response() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.make("k", State::Value).await;
    let is_value = format!("(result, headers ->> 'oncekey-value', body) = ('in_progress', {FIRST}, 'k')");
    for call in [claim_call, lookup_call] {
        db.assert(&format!("{is_value} FROM {}", call("k", "order"))).await;
        db.assert(&format!("result = 'key_reused' AND body IS NULL FROM {}", call("k", "another order"))).await;
    }
}

test_each_target!(every_attempt_gets_the_first_final_response);
async fn every_attempt_gets_the_first_final_response(target: Target) {
    let shop = Shop::open(target).await;
    let (first, second) = (shop.connect().await, shop.connect().await);
    first.make("k", State::Value).await;
    first.execute("BEGIN").await;
    first.assert_result(&replace_value_call("k", FIRST, "first"), "replaced").await;
    let lifetime = "expires_at - completed_at = '3 hours' AND ttl_micros = 3 * 3600e6";
    first.assert_columns("k", &[&is_time_of_call("completed_at"), lifetime]).await;

    let loses = format!("{FIRST_RESPONSE} FROM {}", replace_value_call("k", FIRST, "second"));
    first.overtake(second.assert(&loses), "COMMIT").await;
    second.assert(&loses).await;
    second.assert(&format!("{FIRST_RESPONSE} FROM {}", claim_call("k", "order"))).await;
}

#[tokio::test]
async fn attempt_whose_value_is_gone_neither_changes_nor_sees_a_later_use_of_the_key() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let assert_gone = async |nonce, state: State| {
        let Effect { answer, changes } = db.effect(&replace_value_call("k", nonce, "late")).await;
        assert_eq!((&*answer, &*changes), ("(gone,,,)", ""), "{state:?}");
    };
    for state in State::ALL {
        db.reset(state).await;
        assert_gone(SECOND, state).await;
    }
    // The nonce matches in these two cases, but the value has expired, and a running claim has no response.
    for (state, age) in [(State::Value, "49 hours"), (State::Running, "0")] {
        db.reset(state).await;
        db.pass("k", age).await;
        assert_gone(FIRST, state).await;
    }
}
