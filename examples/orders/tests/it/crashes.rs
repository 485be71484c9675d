//! Kills two processes that share a database at random times under load, and periodically crashes PostgreSQL. The
//! numbers of orders, completed records and distinct responses must agree.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use oncekey_testkit::{Client, PostgresServer, Release, TEST_TIMEOUT, by_tier};
use tokio::sync::Semaphore;
use tokio::task::{JoinSet, block_in_place};
use tokio::time::timeout;

use crate::database::{Backend, Counts, TestDatabase};
use crate::{asks_for_retry, order, order_id, send_until_final};

/// Clients per process.
const CLIENTS: usize = 4;

/// Rounds between PostgreSQL crashes.
const CRASH_INTERVAL: u32 = 8;

/// Each key that was sent, with the order IDs that clients received for it.
#[derive(Default)]
struct ClientLog {
    order_ids: BTreeMap<String, BTreeSet<String>>,
}

impl ClientLog {
    fn record(&mut self, key: String, order_id: Option<String>) {
        self.order_ids.entry(key).or_default().extend(order_id);
    }

    fn pending_keys(&self) -> Vec<String> {
        self.order_ids.iter().filter(|(_, order_ids)| order_ids.is_empty()).map(|(key, _)| key.clone()).collect()
    }

    /// Counts the orders that clients received, and checks that they are distinct.
    fn confirmed_orders(&self) -> i64 {
        let distinct: BTreeSet<_> = self.order_ids.values().flatten().collect();
        assert_eq!(distinct.len(), self.order_ids.values().flatten().count(), "two keys received the same order");
        to_i64(distinct.len())
    }
}

/// Sends `retries` and then new orders until the process dies, adding a `progress` permit per
/// response. Each new key is sent twice, usually by different clients and half of the time to
/// different processes.
async fn run_client(
    address: SocketAddr,
    retries: Vec<String>,
    next_key: Arc<AtomicU32>,
    progress: Arc<Semaphore>,
    allow_errors: bool,
) -> Vec<(String, Option<String>)> {
    let client = Client::new(address);
    let mut sent = Vec::new();
    let mut retries = retries.into_iter();
    loop {
        let key = retries.next().unwrap_or_else(|| format!("order-{}", next_key.fetch_add(1, Ordering::Relaxed) / 2));
        let Ok(response) = client.call(&order("acc-1", &key)).await else {
            sent.push((key, None));
            // Keys that were not retried stay pending.
            return sent;
        };
        let expected =
            response.status == 201 || asks_for_retry(&response) || (allow_errors && response.status.is_server_error());
        assert!(expected, "{response:?}");
        sent.push((key, (response.status == 201).then(|| order_id(&response))));
        progress.add_permits(1);
    }
}

struct CrashTest {
    database: TestDatabase,
    server: PostgresServer,
    sent: ClientLog,
    next_key: Arc<AtomicU32>,
}

impl CrashTest {
    async fn new(backend: Backend) -> Self {
        let release = match backend {
            Backend::Postgres15 => Release::V15,
            Backend::Postgres18 => Release::V18,
        };
        let server = block_in_place(|| PostgresServer::start(release)).unwrap();
        let database = TestDatabase::on(&server).await;
        Self { database, server, sent: ClientLog::default(), next_key: Arc::default() }
    }

    /// Performs `kills` kills and returns the first inconsistency.
    async fn run(&mut self, kills: u32) -> Result<(), String> {
        for n in 0..kills.div_ceil(2) {
            self.round(n).await;
            let Counts { orders, records } = self.database.committed_counts().await;
            let confirmed = self.sent.confirmed_orders();
            if orders != records || confirmed > orders {
                return Err(format!("after round {n}: {orders} orders, {records} records, {confirmed} confirmed"));
            }
        }
        // Retry every key. If it returns another order than before, there are more confirmed orders than keys.
        let (_process, address) = self.database.start().await;
        let client = Client::new(address);
        for key in self.sent.order_ids.keys().cloned().collect::<Vec<_>>() {
            let response = send_until_final(&client, &order("acc-1", &key)).await;
            self.sent.record(key, Some(order_id(&response)));
        }
        let Counts { orders, records } = self.database.committed_counts().await;
        let confirmed = self.sent.confirmed_orders();
        let keys = to_i64(self.sent.order_ids.len());
        if [orders, records, confirmed] == [keys; 3] {
            Ok(())
        } else {
            Err(format!("{keys} keys, {orders} orders, {records} records, {confirmed} confirmed"))
        }
    }

    /// Runs two processes under load. Kills the first at a random time, and the second shortly after.
    async fn round(&mut self, n: u32) {
        let responses_before_kill = 1 + random_byte() % 64;
        let delay = Duration::from_micros(40) * random_byte();
        let ((mut first, first_address), (mut second, second_address)) =
            tokio::join!(self.database.start(), self.database.start());

        let crashes_server = n % CRASH_INTERVAL == CRASH_INTERVAL - 1;
        let progress = Arc::new(Semaphore::new(0));
        let pending_keys = self.sent.pending_keys();
        let mut clients = JoinSet::new();
        for client in 0..2 * CLIENTS {
            // Each pending key goes to both processes.
            let retries = pending_keys.iter().skip(client / 2).step_by(CLIENTS).cloned().collect();
            let address = [first_address, second_address][client % 2];
            clients.spawn(run_client(address, retries, self.next_key.clone(), progress.clone(), crashes_server));
        }
        drop(timeout(TEST_TIMEOUT, progress.acquire_many(responses_before_kill)).await.unwrap().unwrap());
        // Sleep so that the kill is not aligned with any event.
        tokio::time::sleep(delay).await;
        if crashes_server {
            block_in_place(|| self.server.crash()).unwrap();
        }
        first.kill9().await.unwrap();
        tokio::time::sleep(delay).await;
        second.kill9().await.unwrap();
        for (key, received) in clients.join_all().await.into_iter().flatten() {
            self.sent.record(key, received);
        }
    }
}

fn to_i64(n: usize) -> i64 {
    i64::try_from(n).unwrap()
}

/// Returns a number from 0 to 255.
fn random_byte() -> u32 {
    getrandom::u32().unwrap() % 256
}

/// Returns the number of kills. The default is enough for one crash of PostgreSQL.
fn kills() -> u32 {
    std::env::var("ONCEKEY_TEST_KILLS").ok().map_or(by_tier(2 * CRASH_INTERVAL, 32), |kills| kills.parse().unwrap())
}

crate::database::test_all_backends! {
    orders_records_and_responses_agree_after_kills
}

async fn orders_records_and_responses_agree_after_kills(backend: Backend) {
    assert_eq!(CrashTest::new(backend).await.run(kills()).await, Ok(()));
}

/// Negative control: the test must fail if an order commits without its record.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn control_order_without_record_is_detected() {
    const LOSE_RECORDS: &str = "
        CREATE FUNCTION lose_record() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN DELETE FROM oncekey.idempotency_keys WHERE id = NEW.id; RETURN NULL; END';
        CREATE TRIGGER lose_record AFTER INSERT OR UPDATE ON oncekey.idempotency_keys
        FOR EACH ROW WHEN (NEW.response_status = 201) EXECUTE FUNCTION public.lose_record()";
    let mut test = CrashTest::new(Backend::Postgres15).await;
    // The example installs oncekey's schema when it starts.
    drop(test.database.start().await);
    sqlx::raw_sql(LOSE_RECORDS).execute(&mut test.database.connect().await).await.unwrap();
    let error = test.run(kills()).await.unwrap_err();
    assert!(error.contains(" 0 records"), "{error}");
}
