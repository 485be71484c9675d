//! Kills or pauses the example during a payment. Wherever it is interrupted, the card must be charged once.

use std::time::Duration;

use oncekey_testkit::shared::{POSTGRES_15, POSTGRES_18};
use oncekey_testkit::{Client, Postgres};

use crate::{Counts, Fixture, connect, pay, payment};

/// The `lock` statement blocks the example at this point, and the `reached` query detects that.
struct KillPoint {
    card: &'static str,
    lock: &'static str,
    reached: &'static str,
}

const WAITING_ON_LOCK: &str = "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() \
                     AND pid <> pg_backend_pid() AND wait_event_type = 'Lock')";

const POINTS: [KillPoint; 3] = [
    // The provider charges the card but never responds. No lock is needed, so both statements do
    // nothing.
    KillPoint { card: "hangs", lock: "SELECT", reached: "SELECT true" },
    // Blocks the insert of the payment.
    KillPoint { card: "visa", lock: "LOCK TABLE payments IN SHARE MODE", reached: WAITING_ON_LOCK },
    // Blocks the recording of the response.
    KillPoint { card: "visa", lock: "SELECT FROM oncekey.idempotency_keys FOR SHARE", reached: WAITING_ON_LOCK },
];

async fn assert_recovers(server: &Postgres, point: KillPoint) {
    let fixture = Fixture::new(server).await;
    let lease = Duration::from_millis(500);
    let (mut process, address) = fixture.start(lease).await;
    let client = Client::new(address);
    let request = payment("pay-1", point.card);
    let (lock_holder, driver) = connect(&fixture.url).await;
    // The record can be locked only once it exists, so delay the provider's response and take the lock
    // in the meantime.
    fixture.proxy.hold_responses();
    let kill = async {
        fixture.wait_for_charge().await;
        lock_holder.batch_execute(&format!("BEGIN; {}", point.lock)).await.unwrap();
        fixture.proxy.release();
        fixture.wait_for_sql(point.reached).await;
        process.kill9().await.unwrap();
    };
    let (response, ()) = tokio::join!(client.call(&request), kill);
    response.unwrap_err();
    lock_holder.batch_execute("COMMIT").await.unwrap();
    drop((lock_holder, driver));
    // Wait for PostgreSQL to notice the dead client and end the session that was blocked.
    fixture.wait_for_sql("SELECT count(*) = 1 FROM pg_stat_activity WHERE datname = current_database()").await;
    assert_eq!(fixture.counts().await, Counts { charges: 1, ..Counts::all(0) });

    let (_process, address) = fixture.start(lease).await;
    let response = pay(address, "pay-1", point.card).await;
    assert_eq!(response.status, 201, "{response:?}");
    assert_eq!(fixture.counts().await, Counts::all(1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn payment_recovers_from_each_kill_point() {
    for point in POINTS {
        assert_recovers(&POSTGRES_15, point).await;
    }
    for point in POINTS {
        assert_recovers(&POSTGRES_18, point).await;
    }
}

/// The first process is paused past its lease during the charge, and a second takes over. After
/// resuming, the first must commit nothing and replay the second's response.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn superseded_process_changes_nothing() {
    let fixture = Fixture::new(&POSTGRES_18).await;
    let lease = Duration::from_millis(500);
    let (mut process, address) = fixture.start(lease).await;
    let (_other, other_address) = fixture.start(lease).await;
    let client = Client::new(address);
    let request = payment("pay-1", "visa");
    fixture.proxy.hold_responses();
    let takeover = async {
        fixture.wait_for_charge().await;
        process.pause().unwrap();
        fixture.proxy.release();
        let response = pay(other_address, "pay-1", "visa").await;
        process.resume().unwrap();
        response
    };
    let (first, second) = tokio::join!(client.call(&request), takeover);
    let first = first.unwrap();
    assert_eq!(second.status, 201);
    assert_eq!(first.status, 201);
    assert_eq!(first.body, second.body);
    assert!(first.is_replay(), "expected a replay of the second process's response: {first:?}");
    assert_eq!(fixture.counts().await, Counts::all(1));
}
