//! The benchmark behind the `sqlite_throughput` and `postgres_throughput` examples.
#![allow(clippy::print_stdout, clippy::disallowed_methods, reason = "a measurement prints, and reads a clock")]
#![allow(clippy::cast_precision_loss, reason = "counts far below 2^52")]

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use oncekey_core::{Event, Identity, OwnerId};
use oncekey_store::{Outcome, StoreHandle};
use tokio::task::JoinSet;

use crate::store::samples::{claim, identity, with_body};

const MEASUREMENT_TIME: Duration = Duration::from_secs(5);

/// The number of records that are created in advance for the `Duplicate` and `Read` workloads.
const PRELOADED: usize = 1000;

#[derive(Clone, Copy, Debug)]
enum Workload {
    Claim,
    ClaimAndRecord,
    /// Claims a key that already has a record.
    Duplicate,
    Read,
}

/// Prints the throughput and latency of claims, outcomes and reads with 1, 32 and 128 tasks.
///
/// `usage` returns a cumulative resource counter, which is reported per call as `unit`. Each run
/// uses new keys, so a database can be reused. Panics if the store fails.
pub async fn throughput(store: &StoreHandle, unit: &str, usage: impl Fn() -> u64) {
    let run_id = std::time::SystemTime::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_micros());
    let next_number = Arc::new(AtomicUsize::new(0));
    for number in 0..PRELOADED {
        store.claim(claim(&preloaded(number), owner())).await.expect("claimed");
    }
    for tasks in [1, 32, 128] {
        for workload in [Workload::Claim, Workload::ClaimAndRecord, Workload::Duplicate, Workload::Read] {
            let started = Instant::now();
            let usage_before = usage();
            let mut running = JoinSet::new();
            for _ in 0..tasks {
                let (store, next_number) = (store.clone(), Arc::clone(&next_number));
                running.spawn(async move {
                    let mut latencies = Vec::new();
                    while started.elapsed() < MEASUREMENT_TIME {
                        let call_started = Instant::now();
                        run_once(&store, workload, next_number.fetch_add(1, Ordering::Relaxed), run_id).await;
                        latencies.push(call_started.elapsed());
                    }
                    latencies
                });
            }
            let mut latencies: Vec<Duration> = running.join_all().await.into_iter().flatten().collect();
            latencies.sort_unstable();
            let percentile = |percent: usize| latencies[latencies.len() * percent / 100];
            println!(
                "{:<14} {tasks:>4} at once: {:>7}/s  p50 {:>9.1?}  p99 {:>9.1?}  max {:>9.1?}  {:>8.2} {unit} each",
                format!("{workload:?}"),
                latencies.len() as u64 / MEASUREMENT_TIME.as_secs(),
                percentile(50),
                percentile(99),
                latencies[latencies.len() - 1],
                (usage() - usage_before) as f64 / latencies.len() as f64,
            );
        }
    }
}

fn preloaded(number: usize) -> Identity {
    identity("known", &format!("known-{}", number % PRELOADED))
}

fn owner() -> OwnerId {
    OwnerId::from_bytes([1; 16])
}

async fn run_once(store: &StoreHandle, workload: Workload, number: usize, run_id: u128) {
    let new_claim = || claim(&identity(&format!("acc-{}", number % 1000), &format!("{run_id}-{number}")), owner());
    match workload {
        Workload::Read => assert!(store.get(preloaded(number).id()).await.expect("read").is_some()),
        Workload::Duplicate => _ = store.claim(claim(&preloaded(number), owner())).await.expect("claim"),
        Workload::Claim => _ = store.claim(new_claim()).await.expect("granted"),
        Workload::ClaimAndRecord => {
            let claim = new_claim();
            let id = claim.identity.id();
            let token = claim.token;
            store.claim(claim).await.expect("granted");
            let response = with_body(Bytes::from_static(&[b'x'; 600]));
            let outcome = Outcome { event: Event::Complete, response: Some(response) };
            store.finish(id, token, outcome).await.expect("record outcome");
        }
    }
}
