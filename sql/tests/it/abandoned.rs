//! Undoing a leased claim whose work never started.

use crate::calls::{FIRST, SECOND, STALE_CLAIM, abandon_call, claim_or_replay_call, complete, lease_call, resume_call};
use crate::fixture::{ISOLATION_LEVELS, Shop, Target, test_each_target};
use crate::records::{Effect, State, is_time_of_call};

/// Lets a test use a token again.
const FORGET_ABANDONED: &str = "DELETE FROM oncekey.idempotency_abandoned";

test_each_target!(abandon_fails_while_the_claim_may_still_commit);
async fn abandon_fails_while_the_claim_may_still_commit(target: Target) {
    let shop = Shop::open(target).await;
    let (lost, db) = (shop.connect().await, shop.connect().await);
    lost.begin("READ COMMITTED").await;
    lost.lease("k").await;
    db.assert(&format!("NOT {}", abandon_call("k", FIRST))).await;
    lost.execute("COMMIT").await;

    db.assert(&abandon_call("k", SECOND)).await;
    assert_eq!(db.claim("k").await, "in_progress", "another token changes nothing");
    db.assert(&abandon_call("k", FIRST)).await;
    db.assert_rows(0, 0).await;
}

#[tokio::test]
async fn abandon_never_forgets_an_earlier_attempt() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.lose("k").await;
    db.execute(&format!("SELECT oncekey.sweep(); SELECT {}", abandon_call("k", FIRST))).await;
    db.assert_rows(0, 0).await;

    db.execute(FORGET_ABANDONED).await;
    db.lose_resumable("k").await;
    let resumed = db.granted(&resume_call("k", SECOND)).await;
    for _ in 0..2 {
        db.assert(&abandon_call("k", SECOND)).await;
        db.assert_record("k", "(state, attempts) = ('unknown', 1)").await;
    }
    db.assert_error(&complete(&resumed), STALE_CLAIM).await;

    db.execute(FORGET_ABANDONED).await;
    db.granted(&resume_call("k", SECOND)).await;
    db.pass("k", "1 hour").await;
    db.execute(&format!("SELECT oncekey.sweep(); SELECT {}", abandon_call("k", SECOND))).await;
    assert_eq!(db.claim("k").await, "unknown");
}

/// Under autocommit, the client cannot hold the commit back, so a claim that it gave up on may still arrive.
#[tokio::test]
async fn claim_that_arrives_after_its_abandonment_is_not_granted() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    let late = shop.connect().await;
    for isolation in ISOLATION_LEVELS {
        db.execute(FORGET_ABANDONED).await;
        late.begin(isolation).await;
        late.execute("SELECT FROM orders").await;
        db.assert(&abandon_call("k", SECOND)).await;
        late.assert(&format!("result = 'in_progress' FROM {}", lease_call("k", "order", SECOND))).await;
        late.execute("COMMIT").await;
    }
    db.assert_rows(0, 0).await;
    db.lose_resumable("k").await;
    db.assert(&format!("result = 'in_progress' FROM {}", resume_call("k", SECOND))).await;

    db.execute("UPDATE oncekey.idempotency_abandoned SET expires_at = now()").await;
    db.assert(&abandon_call("other", FIRST)).await;
    db.assert("count(*) = 1 FROM oncekey.idempotency_abandoned").await;
}

#[tokio::test]
async fn only_a_claim_that_has_reported_no_outcome_is_undone() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    for state in State::ALL {
        db.reset(state).await;
        let expected = match state {
            State::Running | State::Lapsed | State::Swept => "k deleted",
            State::Resumed => "k unknown",
            _ => "",
        };
        for (token, expected) in [(FIRST, expected), (SECOND, "")] {
            let Effect { answer, changes } = db.effect(&abandon_call("k", token)).await;
            assert_eq!((&*answer, &*changes), ("true", expected), "{state:?}: {token}");
        }
    }
}

#[tokio::test]
async fn abandoned_retry_leaves_an_unknown_operation_that_can_be_resumed() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.make("k", State::Resumed).await;
    db.execute("BEGIN").await;
    db.assert(&abandon_call("k", FIRST)).await;
    db.assert_columns("k", &[&is_time_of_call("completed_at"), "expires_at - completed_at = '30 days'"]).await;
    db.assert(&format!("first_token = {SECOND} FROM {}", resume_call("k", "gen_random_uuid()"))).await;
}

#[tokio::test]
async fn token_is_refused_only_for_its_key_and_also_after_other_claims() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.assert(&abandon_call("k", FIRST)).await;
    for isolation in ISOLATION_LEVELS {
        db.begin(isolation).await;
        for (key, token) in [("k", SECOND), ("other", FIRST)] {
            let claim = db.granted(&lease_call(key, "order", token)).await;
            db.assert(&format!("oncekey.release({claim})")).await;
        }
        db.assert_result(&lease_call("k", "order", FIRST), "in_progress").await;
        db.assert(&format!("{} = ''", claim_or_replay_call("k", "order", "'1 hour'"))).await;
        db.execute("COMMIT").await;
    }
}

#[tokio::test]
async fn abandon_and_resume_exclude_each_other() {
    let shop = Shop::open(Target::Postgres15).await;
    let (first, second) = (shop.connect().await, shop.connect().await);
    first.make("k", State::Resumable).await;
    let (abandon, resume) =
        (abandon_call("k", SECOND), format!("result = 'claimed' FROM {}", resume_call("k", SECOND)));
    for (held, refused) in [(&abandon, &resume), (&resume, &abandon), (&abandon, &abandon)] {
        first.execute("BEGIN").await;
        first.assert(held).await;
        assert_eq!(second.effect(refused).await.answer, "false", "{refused}");
        first.execute("ROLLBACK").await;
        assert_eq!(second.effect(refused).await.answer, "true", "{refused}");
    }
}

#[tokio::test]
async fn token_is_remembered_for_a_day() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.assert(&abandon_call("k", FIRST)).await;
    for (time, expected) in [("22 hours", "in_progress"), ("3 hours", "claimed")] {
        db.execute(&format!("UPDATE oncekey.idempotency_abandoned SET expires_at = expires_at - interval '{time}'"))
            .await;
        db.assert(&abandon_call("other", FIRST)).await;
        db.assert_result(&lease_call("k", "order", FIRST), expected).await;
    }
}

#[tokio::test]
async fn concurrent_calls_each_forget_a_batch_of_old_tokens_without_waiting() {
    let shop = Shop::open(Target::Postgres15).await;
    let (first, second) = (shop.connect().await, shop.connect().await);
    let old = format!("SELECT gen_random_uuid(), {FIRST}, now() FROM generate_series(1, 250)");
    first.execute(&format!("INSERT INTO oncekey.idempotency_abandoned {old}")).await;
    for (db, key) in [(&first, "a"), (&second, "b")] {
        db.begin("READ COMMITTED").await;
        db.assert(&abandon_call(key, SECOND)).await;
    }
    first.execute("COMMIT").await;
    second.assert(&format!("count(*) = 50 FROM oncekey.idempotency_abandoned WHERE token = {FIRST}")).await;
}

#[tokio::test]
async fn token_is_not_forgotten_with_an_older_one_of_its_key() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;
    db.assert(&abandon_call("k", FIRST)).await;
    db.execute("UPDATE oncekey.idempotency_abandoned SET expires_at = expires_at - interval '2 days'").await;
    db.assert(&abandon_call("k", SECOND)).await;
    db.assert_result(&lease_call("k", "order", SECOND), "in_progress").await;
    db.granted(&lease_call("k", "order", FIRST)).await;
}
