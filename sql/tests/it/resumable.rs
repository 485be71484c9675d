//! Resumable operations, which any of their attempts can complete.

use tokio_postgres::error::SqlState;

use crate::calls::{
    FIRST, SECOND, abandon_call, claim_call, complete, complete_any_attempt_call, finish_call, lease_call,
    operation_id, resumable_call, resume_call,
};
use crate::fixture::{ISOLATION_LEVELS, Shop, Target, test_each_target};
use crate::records::{Effect, State, is_time_of_call};

#[tokio::test]
async fn every_attempt_learns_the_first_token() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let is_granted = format!("result = 'claimed' AND first_token = {FIRST}");
    for _ in ["the call", "its repetition"] {
        db.assert(&format!("{is_granted} FROM {}", resumable_call("k", FIRST))).await;
    }
    db.pass("k", "1 hour").await;
    // After a lost acknowledgement of `resume`, a client may repeat either function.
    for call in [resume_call("k", SECOND), resume_call("k", SECOND), resumable_call("k", SECOND)] {
        db.assert(&format!("{is_granted} FROM {call}")).await;
    }
    for _ in 0..10 {
        db.pass("k", "1 hour").await;
        db.assert(&format!("{is_granted} FROM {}", resume_call("k", "gen_random_uuid()"))).await;
    }
    db.assert_record("k", "attempts = 12").await;
}

#[tokio::test]
async fn at_most_once_operation_is_never_resumed() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.assert(&format!("first_token IS NULL FROM {}", lease_call("k", "order", FIRST))).await;
    db.assert_result(&resume_call("k", FIRST), "in_progress").await;
    db.pass("k", "1 hour").await;
    db.assert_result(&resumable_call("k", SECOND), "unknown").await;
    db.assert_result(&resume_call("k", SECOND), "unknown").await;
    db.assert(&format!("NOT {}", complete_any_attempt_call("k", FIRST, "late"))).await;
}

test_each_target!(first_success_of_any_attempt_completes_the_operation);
async fn first_success_of_any_attempt_completes_the_operation(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    for (index, isolation) in ISOLATION_LEVELS.into_iter().enumerate() {
        for has_second_failed in [false, true] {
            let key = format!("{index}-{has_second_failed}");
            db.lose_resumable(&key).await;
            let second = db.granted(&resume_call(&key, SECOND)).await;
            if has_second_failed {
                db.assert(&format!("oncekey.finish({second}, 'unknown')")).await;
            }
            db.begin(isolation).await;
            db.assert(&complete_any_attempt_call(&key, FIRST, "first")).await;
            db.execute("COMMIT").await;

            db.assert(&format!("NOT {}", complete_any_attempt_call(&key, FIRST, "second"))).await;
            for outcome in ["unknown", "failed", "released"] {
                db.assert(&format!("NOT oncekey.finish({second}, '{outcome}')")).await;
            }
            db.assert(&format!("(status, body) = (201, 'first') FROM {}", claim_call(&key, "order"))).await;
        }
    }
}

#[tokio::test]
async fn late_success_never_changes_a_later_use_of_the_key() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for ending in ["failed", "released", "expired"] {
        for (kind, first_token) in [("resumable", SECOND), ("at-most-once", "NULL")] {
            let key = format!("{ending}-{kind}");
            let claim = db.lose_resumable(&key).await;
            if ending == "expired" {
                db.pass(&key, "31 days").await;
            } else {
                db.assert(&format!("oncekey.finish({claim}, '{ending}')")).await;
            }
            if kind == "resumable" {
                db.granted(&resumable_call(&key, SECOND)).await;
                db.assert_record(&key, "created_at = started_at AND attempts = 1").await;
            } else {
                db.granted(&lease_call(&key, "order", SECOND)).await;
            }
            db.assert(&format!("NOT {}", complete_any_attempt_call(&key, FIRST, "late"))).await;
            db.assert_record(&key, &format!("state = 'processing' AND first_token IS NOT DISTINCT FROM {first_token}"))
                .await;
        }
    }
}

test_each_target!(resume_needs_an_unknown_record_within_the_window);
async fn resume_needs_an_unknown_record_within_the_window(target: Target) {
    let shop = Shop::open(target).await;
    let (db, rival) = (shop.connect().await, shop.connect().await);
    for (key, isolation) in ["a", "b", "c"].into_iter().zip(ISOLATION_LEVELS) {
        let call = resume_call(key, SECOND);
        db.assert_result(&call, "in_progress").await;
        db.granted(&resumable_call(key, FIRST)).await;
        db.assert_result(&call, "in_progress").await;
        db.pass(key, "22 hours").await;
        db.assert_result(&call.replace("'order'", "'another order'"), "in_progress").await;
        db.assert_result(&resume_call(key, "retry_window => '21 hours'"), "unknown").await;

        db.begin(isolation).await;
        db.granted(&call).await;
        rival.assert_result(&resume_call(key, "gen_random_uuid()"), "in_progress").await;
        db.execute("COMMIT").await;
        rival.assert_result(&resume_call(key, "gen_random_uuid()"), "in_progress").await;
        db.assert_record(key, "(attempts, cause) = (2, 'owner lost')").await;

        // The window starts with the first attempt, not with the latest.
        db.pass(key, "1 hour").await;
        db.assert_result(&resume_call(key, "gen_random_uuid()"), "unknown").await;
        db.granted(&resume_call(key, "retry_window => '24 hours'")).await;
    }
}

#[tokio::test]
async fn stale_snapshot_never_resumes_a_completed_operation() {
    let shop = Shop::open(Target::Postgres15).await;
    let (holder, late) = (shop.connect().await, shop.connect().await);
    for (key, isolation) in ["a", "b", "c"].into_iter().zip(ISOLATION_LEVELS) {
        let claim = holder.lose_resumable(key).await;
        late.begin(isolation).await;
        assert_eq!(late.claim(key).await, "unknown");
        holder.execute(&complete(&claim)).await;
        let call = resume_call(key, SECOND);
        if isolation == "READ COMMITTED" {
            late.assert_result(&call, "in_progress").await;
        } else {
            late.assert_error(&format!("SELECT {call}"), &SqlState::T_R_SERIALIZATION_FAILURE).await;
        }
        late.execute("ROLLBACK").await;
    }
}

#[tokio::test]
async fn no_attempt_changes_a_resolved_operation() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    // Version 1 of the schema could also resolve a resumable operation as failed.
    for state in ["failed", "completed"] {
        let claim = db.lose_resumable("k").await;
        db.assert(
            "oncekey.resolve(operation_id, claim_no, 'completed', 'paid', 'ada', 201) FROM oncekey.list_unknown()",
        )
        .await;
        if state == "failed" {
            db.execute(&format!(
                "UPDATE oncekey.idempotency_keys SET state = 'failed', token = uuid_send({FIRST}), \
                 response_status = NULL, response_head = NULL, response_body = NULL"
            ))
            .await;
        }
        let record = async || db.row("SELECT k::text FROM oncekey.idempotency_keys AS k").await.get::<_, String>(0);
        let resolved = record().await;

        db.assert(&format!("NOT {}", complete_any_attempt_call("k", FIRST, "late"))).await;
        for outcome in ["'completed', 201, '{}', 'late'", "'unknown'", "'released'"] {
            db.assert(&format!("NOT oncekey.finish({claim}, {outcome})")).await;
        }
        db.assert(&abandon_call("k", FIRST)).await;
        db.assert_result(&resume_call("k", SECOND), "in_progress").await;
        assert_eq!(record().await, resolved, "{state}");
        db.execute("TRUNCATE oncekey.idempotency_keys, oncekey.idempotency_abandoned").await;
    }
}

#[tokio::test]
async fn retry_gets_a_whole_new_lease_and_keeps_the_history() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.make("k", State::Resumable).await;
    db.pass("k", "5 hours").await;
    db.execute("BEGIN").await;
    db.granted(&format!("oncekey._resume({}, sha256('order'), '2 hours', {SECOND})", operation_id("k"))).await;
    let columns = [
        "(state, transactional, attempts, cause, claim_no) = ('processing', false, 2, 'timeout', 2)",
        &format!("(token, first_token) = (uuid_send({SECOND}), {FIRST})"),
        &is_time_of_call("started_at"),
        "deadline - started_at = '2 hours' AND claim_ttl_micros = 2 * 3600e6",
        "created_at < now() - interval '5 hours'",
        "completed_at IS NULL AND expires_at IS NULL",
    ];
    db.assert_columns("k", &columns).await;
}

#[tokio::test]
async fn operation_that_has_ended_is_not_resumed() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for (outcome, age) in [("'completed', 201", "0"), ("'failed'", "0"), ("'released'", "0"), ("'unknown'", "31 days")]
    {
        db.reset(State::Resumable).await;
        db.assert(&finish_call("k", FIRST, outcome)).await;
        db.pass("k", age).await;
        for token in [FIRST, SECOND] {
            let call = resume_call("k", &format!("{token}, retry_window => '1 year'"));
            let Effect { answer, changes } = db.effect(&call).await;
            assert_eq!((&*answer, &*changes), ("(in_progress,,)", ""), "{outcome}: {token}");
        }
    }
}

#[tokio::test]
async fn late_success_finds_its_own_operation_among_others_with_its_first_token() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for key in ["a", "b"] {
        db.make(key, State::Resumable).await;
        db.granted(&resume_call(key, "gen_random_uuid()")).await;
    }
    for key in ["a", "b"] {
        assert_eq!(db.effect(&complete_any_attempt_call(key, FIRST, "late")).await.changes, format!("{key} completed"));
    }
}

/// After the window, another service may have forgotten the operation, so a retry could repeat it there.
#[tokio::test]
async fn window_that_ends_during_the_transaction_allows_no_retry() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.execute("BEGIN").await;
    db.make("k", State::Resumable).await;
    db.pass("k", "23 hours").await;
    db.assert_result(&resume_call("k", SECOND), "unknown").await;
}
