//! Undoing a leased claim whose work never started.

use crate::calls::{FIRST, SECOND, STALE_CLAIM, abandon_call, complete, lease_call, resume_call};
use crate::fixture::{ISOLATION_LEVELS, Shop, Target, targets};

/// Lets a test use a token again.
const FORGET_ABANDONED: &str = "DELETE FROM oncekey.idempotency_abandoned";

#[tokio::test]
async fn abandon_fails_while_the_claim_may_still_commit() {
    for target in targets() {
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
