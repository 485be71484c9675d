//! Kills or pauses the example during a payment. Wherever it is interrupted, the card must be charged once.

use oncekey_testkit::Client;

use crate::{Fixture, pay, payment};

const WAITING_ON_LOCK: &str =
    "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock')";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn payment_recovers_from_each_kill_point() {
    // The example is killed while it waits for the provider, saves the charge, and records its response.
    for (card, lock, is_reached) in [
        ("hangs", "SELECT", "SELECT true"),
        ("visa", "SELECT FROM payments FOR SHARE", WAITING_ON_LOCK),
        ("visa", "SELECT FROM oncekey.idempotency_keys FOR SHARE", WAITING_ON_LOCK),
    ] {
        let fixture = Fixture::new().await;
        let (mut process, address) = fixture.start(&[]).await;
        let (client, request) = (Client::new(address), payment(card, 1250, card));
        // Delay the provider's response, and take the lock meanwhile. A row can be locked only once it exists.
        fixture.proxy.hold_responses();
        let (response, ()) = tokio::join!(client.call(&request), async {
            fixture.wait_for_charge().await;
            let mut lock_holder = fixture.pool.begin().await.unwrap();
            sqlx::raw_sql(lock).execute(&mut *lock_holder).await.unwrap();
            fixture.proxy.release();
            fixture.wait_for_sql(is_reached).await;
            process.kill9().await.unwrap();
        });
        response.unwrap_err();

        let (_process, address) = fixture.start(&[]).await;
        let retry = pay(address, card).await;
        assert_eq!((retry.status.as_u16(), retry.is_replay()), (201, false), "{lock}");
        fixture.assert_paid(1).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn paused_process_replays_the_response_of_the_one_that_finished() {
    let fixture = Fixture::new().await;
    let (mut process, address) = fixture.start(&[]).await;
    let (_other, other_address) = fixture.start(&[]).await;
    fixture.proxy.hold_responses();
    let (first, second) = tokio::join!(pay(address, "visa"), async {
        fixture.wait_for_charge().await;
        process.pause().unwrap();
        fixture.proxy.release();
        let response = pay(other_address, "visa").await;
        process.resume().unwrap();
        response
    });
    assert_eq!((second.status.as_u16(), second.is_replay()), (201, false));
    assert_eq!((first.status.as_u16(), first.is_replay(), first.body), (201, true, second.body));
    fixture.assert_paid(1).await;
}

#[tokio::test]
async fn charge_of_a_payment_that_an_operator_has_declined_is_logged() {
    let fixture = Fixture::new().await;
    let (process, address) = fixture.start(&[]).await;
    fixture.proxy.hold_responses();
    tokio::join!(pay(address, "visa"), async {
        fixture.wait_for_charge().await;
        sqlx::query("UPDATE payments SET status = 'declined'").execute(&fixture.pool).await.unwrap();
        fixture.proxy.release();
    });
    process.stdout().wait_for("refund the charge").await.unwrap();
}
