//! A call for one operation never reads or changes another.

use crate::calls::{
    FIRST, SECOND, abandon_call, claim_call, claim_or_replay_call, complete, complete_any_attempt_call, finish_call,
    gateway_claim, lookup_call, operation_id, replace_value_call, reserve_call, resumable_call, resume_call,
};
use crate::fixture::{Shop, Target};
use crate::records::State;

/// Returns a call of each function that reads or claims the key `k`.
fn requests() -> Vec<String> {
    let claims = [claim_call("k", "order"), resumable_call("k", SECOND), lookup_call("k", "order")];
    let mut calls = claims.map(|call| format!("(result, status, body) FROM {call}")).to_vec();
    calls.extend([claim_or_replay_call("k", "order", "NULL"), reserve_call("k", "order")]);
    calls
}

/// Returns a call of each function that takes the ID of the key `k` from an application, and needs a record.
fn follow_ups() -> Vec<String> {
    let id = operation_id("k");
    vec![
        // A 5xx in a transaction that has an ID also marks its record as committed.
        format!("{} FROM pg_current_xact_id()", finish_call("k", FIRST, "'completed', 500")),
        finish_call("k", FIRST, "'failed'"),
        finish_call("k", FIRST, "'released'"),
        format!("oncekey.finish('sql:' || {id}, 'released')"),
        abandon_call("k", FIRST),
        resume_call("k", SECOND),
        complete_any_attempt_call("k", FIRST, "late"),
        replace_value_call("k", FIRST, "final"),
        format!("oncekey.resolve({id}, 1, 'completed', 'order exists', 'ada', 201)"),
        format!("oncekey._recipe({id})"),
    ]
}

/// The other records have the same fingerprint, tokens and claim number, so only the ID tells them apart.
#[tokio::test]
async fn call_has_the_same_effect_alone_and_among_similar_records() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for state in State::ALL {
        db.make(&format!("{state:?}"), state).await;
    }
    db.execute("CREATE TABLE others AS TABLE oncekey.idempotency_keys; UPDATE others SET claim_no = 1").await;

    let mut calls = [requests(), follow_ups()].concat();
    calls.push(format!("oncekey.finish({}, 'completed', 201)", gateway_claim("k", FIRST)));
    for state in [State::Absent, State::Running, State::Failed, State::Completed, State::Resumable] {
        db.reset(state).await;
        db.update("k", "claim_no = 1").await;
        let mut alone = Vec::new();
        for call in &calls {
            alone.push(db.effect(call).await);
        }

        // Store the other records first, so that a query that ignores the ID finds one of them.
        db.execute(
            "CREATE TEMP TABLE own ON COMMIT DROP AS TABLE oncekey.idempotency_keys;
             TRUNCATE oncekey.idempotency_keys;
             INSERT INTO oncekey.idempotency_keys TABLE others UNION ALL TABLE own",
        )
        .await;
        for (call, expected) in calls.iter().zip(alone) {
            assert_eq!(db.effect(call).await, expected, "{state:?}: {call}");
        }
    }
}

#[tokio::test]
async fn application_leaves_the_records_of_a_gateway_alone() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for state in [State::Gateway, State::Lapsed, State::Completed, State::Resumable, State::Resumed, State::Value] {
        db.reset(state).await;
        db.update("k", "scope_source = 'header', claim_no = 1").await;
        for call in follow_ups().iter().map(String::as_str).chain(["oncekey.sweep()"]) {
            assert_eq!(db.effect(call).await.changes, "", "{state:?}: {call}");
        }
        db.assert(&format!("oncekey._recipe({}) IS NULL", operation_id("k"))).await;
        db.assert_result(&replace_value_call("k", FIRST, "final"), "gone").await;
    }
}

#[tokio::test]
async fn callers_with_the_same_key_and_request_each_get_their_own_response() {
    const CALLERS: [(&str, &str); 3] = [("default", "alice"), ("default", "bob"), ("other", "alice")];
    let claim = |namespace, scope| format!("oncekey.claim('{scope}', 'k', sha256(''), namespace => '{namespace}')");
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (namespace, scope) in CALLERS {
        let call = claim(namespace, scope);
        db.assert(&format!("oncekey.complete_text(claim, 201, '{{}}', '{namespace} {scope}') FROM {call}")).await;
    }
    for (namespace, scope) in CALLERS {
        let id = format!("oncekey._operation_id('{namespace}', '{scope}', 'k')");
        for replay in [
            format!("body FROM {}", claim(namespace, scope)),
            format!("body FROM oncekey._lookup({id}, sha256(''))"),
            format!("oncekey._reserve({id}, sha256(''), '{namespace}', '1h')"),
            format!(
                "oncekey._claim_or_replay('{scope}', 'k', sha256(''), '1h', '{namespace}', '', '', '', 'v3', '1h', \
                 NULL, {FIRST}, '1h')"
            ),
        ] {
            db.assert(&format!("(SELECT {replay}) LIKE '%{namespace} {scope}'")).await;
        }
    }
}

#[tokio::test]
async fn claims_of_one_transaction_each_get_their_own_outcome() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.execute("BEGIN").await;
    let (a, b, released) = (db.place_order("a").await, db.place_order("b").await, db.place_order("c").await);
    db.assert(&format!("oncekey.release({released})")).await;
    db.assert(&format!("oncekey.complete_text({a}, 201, '{{}}', 'a')")).await;
    db.assert(&format!("oncekey.complete_text({b}, 201, '{{}}', 'b')")).await;
    db.execute("COMMIT").await;
    for key in ["a", "b"] {
        db.assert(&format!("body = '{key}' FROM {}", claim_call(key, "order"))).await;
    }
}

/// PostgreSQL prefers to scan a small table, and a function would keep that plan when the table has grown.
#[tokio::test]
async fn no_call_scans_the_table() {
    const SCANS: &str = "SELECT pg_stat_get_xact_numscans('oncekey.idempotency_keys'::regclass)";
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.make("k", State::Resumable).await;
    db.execute("ANALYZE oncekey.idempotency_keys").await;
    let scans = async |call: &str| {
        db.execute("BEGIN").await;
        let before = db.count(SCANS).await;
        db.execute(&format!("SELECT {call}")).await;
        let after = db.count(SCANS).await;
        db.execute("ROLLBACK").await;
        after - before
    };
    let new = claim_call("new", "order");
    let others = [
        "oncekey.sweep(), oncekey._stats()",
        "oncekey.list_unknown(include_errors => true), oncekey._report_unknown('default')",
        &format!("oncekey._bind_step(operation_id, operation_id, '1 day') FROM {new}"),
        &format!("oncekey._complete_raw(operation_id, NULL, 201, '', '') FROM {new}; SET CONSTRAINTS ALL IMMEDIATE"),
        &format!("oncekey.complete({}, 500, '{{}}', '') FROM pg_current_xact_id()", db.lease("error").await),
    ];
    for call in requests().iter().chain(&follow_ups()).map(String::as_str).chain(others) {
        assert_eq!(scans(call).await, 0, "{call}");
    }
    assert_eq!(scans(&format!("FROM oncekey.idempotency_keys WHERE id = {FIRST}")).await, 1, "the control");
}

/// An ID that trimmed, folded or shortened one of its parts would give a caller the response of another.
#[tokio::test]
async fn nearly_equal_namespaces_scopes_and_keys_never_share_a_response() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for identity in [
        "namespace => 'n', scope => 's', key => 'k'",
        "namespace => 'N', scope => 's', key => 'k'",
        "namespace => 'n', scope => 'S', key => 'k'",
        "namespace => 'n', scope => ' s', key => 'k'",
        "namespace => 'n', scope => 's ', key => 'k'",
        "namespace => lpad('1', 64, 'n'), scope => 's', key => 'k'",
        "namespace => lpad('2', 64, 'n'), scope => 's', key => 'k'",
        "namespace => 'n', scope => lpad('1', 255, 'é'), key => 'k'",
        "namespace => 'n', scope => lpad('2', 255, 'é'), key => 'k'",
        "namespace => 'n', scope => 's', key => lpad('1', 255, 'k')",
        "namespace => 'n', scope => 's', key => lpad('2', 255, 'k')",
    ] {
        db.execute("BEGIN").await;
        let claim = db.granted(&format!("oncekey.claim({identity}, fingerprint => sha256(''))")).await;
        db.execute(&format!("{}; COMMIT", complete(&claim))).await;
    }
}
