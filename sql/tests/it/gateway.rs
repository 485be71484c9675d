//! Completing a claim that a gateway has made. The tests of `oncekey-postgres` do so with claims of the real store.

use tokio_postgres::error::SqlState;

use crate::calls::{FIRST, SECOND, STALE_CLAIM, gateway_claim};
use crate::fixture::{Shop, Target};
use crate::records::{Effect, State, is_time_of_call};

#[tokio::test]
async fn response_is_recorded_by_the_rules_of_the_route() {
    const HEADERS: &str = r#"'{"Set-Cookie": "a", "X-Secret": "b", "X-Trace": "c"}'"#;
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.make("k", State::Gateway).await;
    db.update("k", "cause = 'an earlier attempt was lost'").await;
    for (function, status, body, kind, stored) in [
        ("complete(CLAIM", 200, "12345678", "stored", "= '12345678'"),
        ("complete_text(CLAIM", 599, "a", "stored", "= 'a'"),
        ("complete(CLAIM", 204, "a", "stored", "= ''"),
        ("complete(CLAIM", 304, "a", "stored", "= ''"),
        ("finish(CLAIM, 'completed'", 201, "123456789", "not-stored", "IS NULL"),
    ] {
        db.execute("BEGIN; INSERT INTO orders VALUES ('k')").await;
        let call = function.replace("CLAIM", &gateway_claim("k", FIRST));
        db.assert(&format!("oncekey.{call}, {status}, {HEADERS}, '{body}')")).await;
        let columns = [
            "state = 'completed' AND cause IS NULL",
            &is_time_of_call("completed_at"),
            "expires_at - completed_at = '48 hours'",
            &format!(r"response_head = E'1 {status} {kind}\nset-cookie:a\n\n'"),
            &format!("response_status = {status} AND response_body {stored}"),
        ];
        db.assert_columns("k", &columns).await;
        db.execute("ROLLBACK").await;
    }
}

#[tokio::test]
async fn only_the_unchanged_claim_of_a_running_transactional_attempt_completes() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let claim = gateway_claim("k", FIRST);
    let call = |claim: &str| format!("SELECT oncekey.complete({claim}, 201, '{{}}', '', true)");
    for change in ["state = 'completed'", "state = 'failed'", "state = 'unknown'", "transactional = false"] {
        db.reset(State::Gateway).await;
        db.update("k", change).await;
        db.assert_error(&call(&claim), STALE_CLAIM).await;
    }
    db.reset(State::Gateway).await;
    for forged in [
        gateway_claim("k", SECOND),
        format!("replace({claim}, ':8:', ':9:')"),
        format!("replace({claim}, 'x-secret/', '')"),
    ] {
        db.assert_error(&call(&forged), STALE_CLAIM).await;
    }
    db.execute(&call(&claim)).await;
}

/// A handler in autocommit mode would commit its writes and its response separately.
#[tokio::test]
async fn response_needs_a_write_in_its_transaction_unless_the_handler_says_otherwise() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for function in ["complete", "complete_text"] {
        db.reset(State::Gateway).await;
        let arguments = format!("{}, 201, '{{}}', ''", gateway_claim("k", FIRST));
        db.assert_error(&format!("SELECT oncekey.{function}({arguments})"), &SqlState::INVALID_TRANSACTION_STATE).await;
        db.assert(&format!("oncekey.{function}({arguments}, allow_empty => true)")).await;
    }
}

#[tokio::test]
async fn release_leaves_the_claim_to_the_gateway() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.make("k", State::Gateway).await;
    let Effect { answer, changes } = db.effect(&format!("oncekey.release({})", gateway_claim("k", FIRST))).await;
    assert_eq!((&*answer, &*changes), ("false", ""));
}

#[tokio::test]
async fn invalid_calls_are_rejected() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.make("k", State::Gateway).await;
    for arguments in [
        "NULL, 201, '{}', '', true",
        "'forged', 201, '{}', '', true",
        "CLAIM, NULL, '{}', '', true",
        "CLAIM, 199, '{}', '', true",
        "CLAIM, 600, '{}', '', true",
        "CLAIM, 201, NULL, '', true",
        "CLAIM, 201, '[]', '', true",
        r#"CLAIM, 201, '{"a b": "c"}', '', true"#,
        r#"CLAIM, 201, '{"": "c"}', '', true"#,
        r#"CLAIM, 201, '{"a": "b\nc: d"}', '', true"#,
        r#"CLAIM, 201, '{"a": null}', '', true"#,
        r#"CLAIM, 201, '{"a": ["b", 1]}', '', true"#,
        "CLAIM, 201, jsonb_build_object('a', repeat('b', 65536)), '', true",
        "CLAIM, 201, '{}', NULL, true",
        "CLAIM, 201, '{}', 'too large', true",
        "CLAIM, 201, '{}', '', NULL",
        "'0' || CLAIM, 201, '{}', '', true",
        "CLAIM || '0', 201, '{}', '', true",
        "replace(CLAIM, ':8:', ':x:'), 201, '{}', '', true",
    ] {
        let call = format!("SELECT oncekey.complete({})", arguments.replace("CLAIM", &gateway_claim("k", FIRST)));
        db.assert_error(&call, &SqlState::INVALID_PARAMETER_VALUE).await;
    }
}

#[tokio::test]
async fn handler_needs_only_the_right_to_call_complete() {
    let shop = Shop::open(Target::Postgres15).await;
    let (owner, handler) = (shop.connect().await, shop.connect().await);
    let role = format!("{}_shop", shop.name);
    owner.execute(&format!("CREATE ROLE {role}; GRANT USAGE ON SCHEMA oncekey TO {role}")).await;
    owner.make("k", State::Gateway).await;
    let claim: String = owner.row(&format!("SELECT {}", gateway_claim("k", FIRST))).await.get(0);
    let call = format!("SELECT oncekey.complete('{claim}', 201, '{{}}', '', true)");

    // The caller's temporary table must not hide the real one from the function.
    handler.execute(&format!("SET ROLE {role}; CREATE TEMP TABLE idempotency_keys ()")).await;
    handler.assert_error(&call, &SqlState::INSUFFICIENT_PRIVILEGE).await;
    owner.execute(&format!("GRANT EXECUTE ON FUNCTION oncekey.complete TO {role}")).await;
    handler.execute(&call).await;
    owner.assert_record("k", "state = 'completed'").await;
}
