//! Checks that the gateway's memory use and the store's size stay flat under a steady load.
//!
//! All four stores run at once with a short TTL. The mean of the second half of the run is compared
//! with the mean of an earlier period that follows the warm-up.
//!
//! Requests arrive in bursts, which share commits and therefore need little CPU time. There are no
//! replays, because the replay cache would grow toward its size limit for longer than the run lasts.

use std::fmt::Write as _;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use tokio::time::{Instant, MissedTickBehavior, interval};

use crate::Result;
use crate::database::{Database, Store};
use crate::format::{bytes, integer};
use crate::load::{Clients, Keys, Load};
use crate::report::Report;
use crate::server::Server;
use crate::target::Target;

const CLIENTS: usize = 50;
const BURST_SIZE: u64 = 50;
const BURST_INTERVAL: Duration = Duration::from_millis(500);
const SAMPLES: u32 = 180;

/// The periods to compare, as fractions of the run. PostgreSQL needs a warm-up of several minutes,
/// because it reuses space only after autovacuum has run.
const AFTER_WARM_UP: Range<f64> = 1.0 / 6.0..1.0 / 3.0;
const SECOND_HALF: Range<f64> = 0.5..f64::INFINITY;
/// The largest relative growth that counts as flat.
const TOLERANCE: f64 = 0.1;

/// A size over time. Each point is the elapsed time and a number of bytes.
#[derive(Default)]
struct History(Vec<(Duration, f64)>);

impl History {
    fn mean(&self, period: &Range<f64>, duration: Duration) -> f64 {
        let points = self.0.iter().filter(|(time, _)| period.contains(&time.div_duration_f64(duration)));
        points.clone().map(|(_, size)| size).sum::<f64>() / points.count() as f64
    }
}

/// A gateway on one store, with its clients and measurements.
struct Subject {
    store: Store,
    target: Target,
    clients: Clients,
    resident_memory: History,
    /// Empty for the memory store, whose records are part of the gateway's memory.
    store_size: History,
}

pub(crate) async fn run(gateway: &Path, duration: Duration) -> Result<Report> {
    // The run lasts 60 TTLs, and there are six sweeps per TTL.
    let ttl = Duration::from_secs((duration.as_secs() / 60).max(1));
    let (ttl_setting, sweep_setting) = (format!("{}s", ttl.as_secs()), format!("{}ms", (ttl / 6).as_millis()));
    let settings = [("ONCEKEY_TTL", ttl_setting.as_str()), ("ONCEKEY_SWEEP_INTERVAL", sweep_setting.as_str())];
    let upstream = Server::upstream().await?;
    let mut subjects = Vec::new();
    for store in Store::ALL {
        let database = Database::start(store)?;
        let server = Server::gateway(gateway, upstream.address, &database.url(), &settings).await?;
        let clients = Clients::connect(server.address, CLIENTS).await?;
        let (resident_memory, store_size) = Default::default();
        subjects.push(Subject { store, target: Target::new(server, database), clients, resident_memory, store_size });
    }

    let start = Instant::now();
    let mut bursts = interval(BURST_INTERVAL);
    bursts.set_missed_tick_behavior(MissedTickBehavior::Skip);
    let (mut requests, mut next_sample) = (0, Duration::ZERO);
    while start.elapsed() < duration {
        bursts.tick().await;
        let elapsed = start.elapsed();
        let is_sample_due = elapsed >= next_sample;
        for subject in &mut subjects {
            let result = subject.send_burst(is_sample_due.then_some(elapsed)).await;
            result.map_err(|error| format!("{}: {error}", subject.store))?;
        }
        requests += BURST_SIZE;
        if is_sample_due {
            next_sample += duration / SAMPLES;
        }
    }
    let method = format!(
        "Each store received {} requests in {} minutes, with a TTL of {} s.",
        integer(requests as f64),
        duration.as_secs_f64() / 60.0,
        ttl.as_secs(),
    );
    Ok(report(&subjects, duration, &method))
}

impl Subject {
    /// Sends requests, and then records the sizes if `sample_time` is set.
    async fn send_burst(&mut self, sample_time: Option<Duration>) -> Result {
        self.clients.send(Load::execute(Keys::fresh(), BURST_SIZE)).await?;
        let Some(time) = sample_time else { return Ok(()) };
        self.resident_memory.0.push((time, self.target.server.process.memory()?.resident as f64));
        if self.store != Store::Memory {
            self.store_size.0.push((time, self.target.database.usage().await?.size));
        }
        Ok(())
    }
}

fn report(subjects: &[Subject], duration: Duration, method: &str) -> Report {
    let mut text = format!(
        "{method}\n\n| Store | Quantity | After warm-up | Second half | Change | Flat |\n|---|---|---:|---:|---:|---|\n"
    );
    let mut failure = None;
    for Subject { store, resident_memory, store_size, .. } in subjects {
        let quantities = [("Gateway memory", resident_memory), ("Store size", store_size)];
        for (quantity, history) in quantities.into_iter().filter(|(_, history)| !history.0.is_empty()) {
            let (before, after) = (history.mean(&AFTER_WARM_UP, duration), history.mean(&SECOND_HALF, duration));
            let change = after / before - 1.0;
            let is_flat = change <= TOLERANCE;
            if !is_flat {
                failure = Some(format!("a size grew by more than {:.0}%", TOLERANCE * 100.0));
            }
            let (before, after, verdict) = (bytes(before), bytes(after), if is_flat { "yes" } else { "**no**" });
            let _ =
                writeln!(text, "| {store} | {quantity} | {before} | {after} | {:+.1}% | {verdict} |", change * 100.0);
        }
    }
    Report::new("soak", text).failure(failure)
}
