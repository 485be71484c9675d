//! What a transaction that holds a claim can commit, and when its key is free again.

use oncekey_testkit::wait_until;

use crate::calls::{NO_OUTCOME, STALE_CLAIM, claim_call, complete};
use crate::fixture::{ISOLATION_LEVELS, Shop, SqlClient, Target, test_each_target};

async fn wait_until_free(db: &SqlClient, key: &str) {
    let is_free = async || {
        db.begin("READ COMMITTED").await;
        let result = db.claim(key).await;
        db.execute("ROLLBACK").await;
        (result == "claimed").then_some(())
    };
    wait_until("the key to be free", is_free).await;
}

test_each_target!(claim_without_an_outcome_cannot_commit);
async fn claim_without_an_outcome_cannot_commit(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    let error = db.assert_error(&format!("SELECT {}", claim_call("k", "order")), NO_OUTCOME).await;
    assert!(error.message().contains("oncekey.complete"), "autocommit: {error}");
    for isolation in ISOLATION_LEVELS {
        for mistake in [
            "COMMIT",
            "COMMIT AND CHAIN",
            "SAVEPOINT inner_block; COMPLETE; ROLLBACK TO inner_block; COMMIT",
            "SAVEPOINT inner_block; SELECT oncekey.release(CLAIM); ROLLBACK TO inner_block; COMMIT",
            "SAVEPOINT inner_block; COMPLETE; SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK TO inner_block; COMMIT",
            "SET CONSTRAINTS ALL IMMEDIATE",
            // The outcome of one claim does not stand in for another's.
            "COMPLETE; SELECT oncekey.claim('acc-1', 'second', sha256('')); COMMIT",
        ] {
            db.begin(isolation).await;
            let claim = db.place_order("k").await;
            db.assert_error(&mistake.replace("COMPLETE", &complete("CLAIM")).replace("CLAIM", &claim), NO_OUTCOME)
                .await;
            db.execute("ROLLBACK").await;
            db.assert_rows(0, 0).await;
        }
    }
}

test_each_target!(rollback_and_lost_connection_free_the_key);
async fn rollback_and_lost_connection_free_the_key(target: Target) {
    let shop = Shop::open(target).await;
    let (first, second) = (shop.connect().await, shop.connect().await);
    first.begin("READ COMMITTED").await;
    let claim = first.place_order("rolled-back").await;
    first.execute(&format!("{}; ROLLBACK", complete(&claim))).await;
    second.commit_order("rolled-back").await;

    first.execute("BEGIN; SAVEPOINT inner_block").await;
    first.place_order("in-savepoint").await;
    first.execute("ROLLBACK TO inner_block").await;
    second.commit_order("in-savepoint").await;

    first.place_order("terminated").await;
    let pid: i32 = first.row("SELECT pg_backend_pid()").await.get(0);
    second.assert(&format!("pg_terminate_backend({pid}, 60000)")).await;
    second.commit_order("terminated").await;

    let crashing = shop.connect().await;
    crashing.begin("READ COMMITTED").await;
    crashing.place_order("disconnected").await;
    drop(crashing);
    wait_until_free(&second, "disconnected").await;
    second.assert_rows(3, 3).await;
}

test_each_target!(released_claim_commits_without_a_record);
async fn released_claim_commits_without_a_record(target: Target) {
    let shop = Shop::open(target).await;
    let db = shop.connect().await;
    for isolation in ISOLATION_LEVELS {
        db.begin(isolation).await;
        let claim = db.place_order("k").await;
        db.assert(&format!("oncekey.release({claim})")).await;
        db.execute("COMMIT").await;
    }
    db.assert_rows(3, 0).await;
}

test_each_target!(claim_has_one_outcome_in_its_own_transaction);
async fn claim_has_one_outcome_in_its_own_transaction(target: Target) {
    let shop = Shop::open(target).await;
    let (db, other) = (shop.connect().await, shop.connect().await);
    let calls = |claim: &str| [complete(claim), format!("SELECT oncekey.release({claim})")];
    for (first, second) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
        db.begin("READ COMMITTED").await;
        let calls = calls(&db.place_order("k").await);
        other.assert_error(&calls[first], STALE_CLAIM).await;
        db.execute(&calls[first]).await;
        db.assert_error(&calls[second], STALE_CLAIM).await;
        db.execute("ROLLBACK").await;
    }
    db.begin("READ COMMITTED").await;
    let calls = calls(&db.place_order("k").await);
    db.execute(&format!("{}; COMMIT", calls[0])).await;
    for call in &calls {
        db.assert_error(call, STALE_CLAIM).await;
    }
    db.assert_rows(1, 1).await;
}

test_each_target!(frozen_client_loses_its_key_after_the_idle_timeout);
async fn frozen_client_loses_its_key_after_the_idle_timeout(target: Target) {
    let shop = Shop::open(target).await;
    let (frozen, retry) = (shop.connect().await, shop.connect().await);
    let call = "oncekey.claim('acc-1', 'k', sha256('order'), idle_timeout => '50 ms')";
    frozen.execute("BEGIN").await;
    let claim: String = frozen.row(&format!("SELECT quote_literal(claim) FROM {call}")).await.get(0);
    let is_ended = "SELECT open_claims = 0 FROM oncekey._stats()";
    wait_until("the timeout", async || retry.row(is_ended).await.get::<_, bool>(0).then_some(())).await;
    wait_until_free(&retry, "k").await;
    frozen.client.batch_execute(&complete(&claim)).await.expect_err("the server closed the connection");
}
