//! Kills or pauses the example between the steps of a payment.
//!
//! A payment saves three steps: `intended` inserts its row, `charged` stores the provider's response, and
//! `settled` updates the row. Wherever it is interrupted, the card must be charged once.

use std::time::Duration;

use oncekey_testkit::shared::{POSTGRES_15, POSTGRES_18};
use oncekey_testkit::{Client, Postgres};

use crate::{Counts, Fixture, connect, pay, payment};

/// The `lock` statement blocks the example at this point, and the `reached` query detects that.
struct KillPoint {
    card: &'static str,
    lock: &'static str,
    reached: &'static str,
    /// The number of steps saved before this point.
    saved: i64,
}

const WAITING_ON_LOCK: &str = "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() \
                     AND pid <> pg_backend_pid() AND wait_event_type = 'Lock')";

const POINTS: [KillPoint; 4] = [
    // Blocks the insert of the payment.
    KillPoint { card: "visa", lock: "LOCK TABLE payments IN SHARE MODE", reached: WAITING_ON_LOCK, saved: 0 },
    // The provider charges the card but never responds. No lock is needed, so both statements do
    // nothing.
    KillPoint { card: "hangs", lock: "SELECT", reached: "SELECT true", saved: 1 },
    // Blocks the update that settles the payment.
    KillPoint { card: "visa", lock: "SELECT FROM payments FOR UPDATE", reached: WAITING_ON_LOCK, saved: 2 },
    // Blocks oncekey from recording the response.
    KillPoint {
        card: "visa",
        lock: "SELECT FROM oncekey.idempotency_keys FOR SHARE",
        reached: WAITING_ON_LOCK,
        saved: 3,
    },
];

async fn assert_resumes(server: &Postgres, point: KillPoint) {
    let fixture = Fixture::new(server).await;
    let lease = Duration::from_millis(500);
    let (mut process, address) = fixture.start(lease).await;
    let client = Client::new(address);
    let request = payment("pay-1", point.card);
    let (lock_holder, driver) = connect(&fixture.url).await;
    let take_lock = async || lock_holder.batch_execute(&format!("BEGIN; {}", point.lock)).await.unwrap();
    // A row can be locked only once it exists, so the later points delay the provider's response and
    // take their lock in the meantime.
    if point.saved == 0 {
        take_lock().await;
    } else {
        fixture.proxy.hold_responses();
    }
    let kill = async {
        if point.saved > 0 {
            fixture.wait_for_charge().await;
            take_lock().await;
            fixture.proxy.release();
        }
        fixture.wait_for_sql(point.reached).await;
        process.kill9().await.unwrap();
    };
    let (response, ()) = tokio::join!(client.call(&request), kill);
    response.unwrap_err();
    lock_holder.batch_execute("COMMIT").await.unwrap();
    drop((lock_holder, driver));
    // Wait for PostgreSQL to notice the dead client and end the session that was blocked.
    fixture.wait_for_sql("SELECT count(*) = 1 FROM pg_stat_activity WHERE datname = current_database()").await;
    let steps = "SELECT count(*) FROM oncekey.idempotency_steps";
    let saved_steps = async || fixture.database.query_one(steps, &[]).await.unwrap().get::<_, i64>(0);
    assert_eq!(saved_steps().await, point.saved);

    let (_process, address) = fixture.start(lease).await;
    let response = pay(address, "pay-1", point.card).await;
    assert_eq!(response.status, 201, "{response:?}");
    assert_eq!(fixture.counts().await, Counts::all(1));
    assert_eq!(saved_steps().await, 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn payment_resumes_from_each_kill_point() {
    for point in POINTS {
        assert_resumes(&POSTGRES_15, point).await;
    }
    for point in POINTS {
        assert_resumes(&POSTGRES_18, point).await;
    }
}

/// The first process is paused past its lease during the charge, and a second takes over. After
/// resuming, the first must save nothing and replay the second's response.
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
    let charged = "SELECT count(*) = 1 AND min(attempt) = 2 FROM oncekey.idempotency_steps WHERE name = 'charged'";
    fixture.wait_for_sql(charged).await;
}
