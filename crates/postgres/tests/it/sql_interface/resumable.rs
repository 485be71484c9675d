//! Resumable operations, which any of their attempts can complete.

use oncekey_store::{ActionResult, Resolution};
use oncekey_testkit::store::{Actions as _, samples};

use super::leases::{FIRST, SECOND, lease_call, only_id, operation_id, resumable_call, resume_call};
use super::{ISOLATION_LEVELS, Shop, TARGETS, claim_call};
use crate::fixture::{Target, open_with_server_clock};

pub(super) fn complete_any_attempt_call(key: &str, first_token: &str, body: &str) -> String {
    format!("oncekey._complete_any_attempt({}, {first_token}, 201, '', '{body}')", operation_id(key))
}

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

#[tokio::test]
async fn first_success_of_any_attempt_completes_the_operation() {
    for target in TARGETS {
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

#[tokio::test]
async fn no_attempt_changes_a_resolved_operation() {
    let shop = Shop::open(Target::Postgres15).await;
    let (db, store) = (shop.connect().await, open_with_server_clock(&shop.url).await);
    let completed = Resolution::Completed { response: samples::response("resolved"), token: samples::token() };
    for (resolution, arguments) in
        [(Resolution::Failed, "'failed', 'no order', 'ada'"), (completed, "'completed', 'order exists', 'ada', 201")]
    {
        for resolver in ["store", "sql"] {
            let claim = db.lose_resumable("k").await;
            if resolver == "store" {
                assert_eq!(store.resolve(only_id(&store).await, resolution.clone()).await.unwrap(), ActionResult::Done);
            } else {
                db.assert(&format!("oncekey.resolve(operation_id, claim_no, {arguments}) FROM oncekey.list_unknown()"))
                    .await;
            }
            let record = async || db.row("SELECT k::text FROM oncekey.idempotency_keys AS k").await.get::<_, String>(0);
            let resolved = record().await;

            db.assert(&format!("NOT {}", complete_any_attempt_call("k", FIRST, "late"))).await;
            for outcome in ["'completed', 201, '{}', 'late'", "'unknown'", "'released'"] {
                db.assert(&format!("NOT oncekey.finish({claim}, {outcome})")).await;
            }
            db.execute(&format!("SELECT oncekey._abandon({}, {FIRST})", operation_id("k"))).await;
            db.assert_result(&resume_call("k", SECOND), "in_progress").await;
            assert_eq!(record().await, resolved, "{resolver}: {arguments}");
            db.execute("TRUNCATE oncekey.idempotency_keys, oncekey.idempotency_abandoned").await;
        }
    }
}
