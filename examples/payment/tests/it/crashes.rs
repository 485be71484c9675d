//! Kills two processes of the example at random times, while impatient clients send duplicates to both.
//!
//! Each key has an amount of its own, so the provider's list shows how often each key was charged.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use oncekey_testkit::{Client, TEST_TIMEOUT};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use crate::{Fixture, WITH_TASK, payment};

const CLIENTS: usize = 4;
const CARDS: [&str; 5] = ["short-delay", "short-delay", "short-delay", "fails", "busy"];

#[derive(Default)]
struct Load {
    last_key: Cell<i64>,
    is_over: Cell<bool>,
    /// The charge that each key's clients were told of.
    confirmed: RefCell<BTreeMap<i64, String>>,
    progress: Notify,
}

impl Load {
    /// Makes one payment after another. It gives every third one up after a single try.
    async fn run_client(&self, addresses: [SocketAddr; 2]) {
        while !self.is_over.get() {
            let key = self.last_key.replace(self.last_key.get() + 1) + 1;
            let mut patience = Duration::from_millis(fastrand::u64(5..60));
            loop {
                _ = timeout(patience, join_all(addresses.map(|address| self.send(address, key)))).await;
                if key % 3 == 0 || self.confirmed.borrow().contains_key(&key) {
                    break;
                }
                patience = TEST_TIMEOUT.min(patience * 2);
                sleep(Duration::from_millis(20)).await;
            }
        }
    }

    async fn send(&self, address: SocketAddr, key: i64) {
        let request = payment(&key.to_string(), key, CARDS[key as usize % CARDS.len()]);
        let Ok(response) = Client::new(address).call(&request).await else { return };
        if response.status == 201 {
            let charge = response.json()["charge"].as_str().unwrap().to_owned();
            assert_eq!(*self.confirmed.borrow_mut().entry(key).or_insert(charge.clone()), charge);
            self.progress.notify_waiters();
        } else {
            let is_temporary = response.status.is_server_error() || response.problem() == Some("in-progress");
            assert!(response.status == 202 || is_temporary, "{response:?}");
        }
    }
}

/// Runs the load through `kills` kills. Returns the number of surplus charges, and checks the rest if there are none.
async fn count_double_charges(fixture: &Fixture, kills: usize) -> usize {
    let addresses = [(); 2].map(|()| oncekey_testkit::free_address().unwrap());
    let start = async |index: usize| {
        let port = addresses[index].port().to_string();
        fixture.start(&[WITH_TASK[0], ("PORT", &port)]).await.0
    };
    let (mut processes, load) = ([start(0).await, start(1).await], Load::default());
    tokio::join!(join_all((0..CLIENTS).map(|_| load.run_client(addresses))), async {
        for _ in 0..kills {
            timeout(TEST_TIMEOUT, load.progress.notified()).await.expect("no payment succeeds");
            // Sleep so that the kill is not aligned with any event.
            sleep(Duration::from_millis(fastrand::u64(0..30))).await;
            let index = fastrand::usize(0..2);
            processes[index].kill9().await.unwrap();
            processes[index] = start(index).await;
        }
        load.is_over.set(true);
    });

    // Replace both processes, so that no abandoned request can still save a payment during the checks.
    for process in &mut processes {
        process.kill9().await.unwrap();
    }
    let _process = start(0).await;
    fixture.wait_for_sql("SELECT bool_and(status = 'paid') FROM payments").await;

    let charges = fixture.charges().await;
    let by_key: BTreeMap<_, _> = charges.iter().map(|(key, _, charge)| (key, charge)).collect();
    eprintln!(
        "{} charges for {} keys, of which {} were confirmed",
        charges.len(),
        by_key.len(),
        load.confirmed.borrow().len()
    );
    if charges.len() == by_key.len() {
        assert_eq!(charges, fixture.payments().await);
        assert!(load.confirmed.borrow().iter().all(|(key, charge)| by_key[key] == charge));
    }
    charges.len() - by_key.len()
}

#[tokio::test]
#[ignore = "slow"]
async fn each_key_has_one_charge_and_one_paid_row_after_100_kills() {
    assert_eq!(count_double_charges(&Fixture::new().await, 100).await, 0);
}

#[tokio::test]
#[ignore = "slow"]
async fn control_provider_that_ignores_keys_charges_twice() {
    assert_ne!(count_double_charges(&Fixture::with_provider_args(&["ignore-keys"]).await, 10).await, 0);
}
