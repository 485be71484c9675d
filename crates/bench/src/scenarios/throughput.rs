//! Compares first executions with the floor: on local stores, on slow stores and with large responses.
//!
//! The floor is a minimal gateway that serves as the reference (see `floor.rs`).
//! The peer is a Node.js idempotency library, and the baseline is an optional second build of oncekey.

use std::fmt::Write as _;
use std::time::Duration;

use super::sizing;
use crate::compare::{Comparison, Config, Sample, Workload};
use crate::database::{Store, Usage};
use crate::format::integer;
use crate::load::{Keys, Load};
use crate::report::Report;
use crate::server::Server;
use crate::target::Program::{Baseline, Floor, Oncekey, Peer};
use crate::target::{Program, Programs, Setup, Target};
use crate::upstream::Payload;
use crate::{Result, chart, delay};

/// The lowest acceptable throughput, as a share of the floor's.
const THROUGHPUT_GOALS: [(Store, f64); 4] =
    [(Store::Memory, 0.80), (Store::Sqlite, 0.75), (Store::Postgres, 0.80), (Store::Redis, 0.65)];
/// The largest acceptable record, as a multiple of the floor's. SQLite records must not grow beyond
/// the 606 bytes that they had when the floor's had 484.
const SIZE_GOALS: [(Store, f64); 3] = [(Store::Sqlite, 1.26), (Store::Postgres, 1.5), (Store::Redis, 1.5)];
/// The lowest acceptable throughput on Redis, as a multiple of the peer's.
const PEER_GOAL: f64 = 1.5;

const STORE_DELAY: Duration = Duration::from_millis(2);

/// The number of requests that a store receives before its initial size is measured.
const INITIAL_REQUESTS: u64 = 200;

struct Results {
    comparison: Comparison<Setup>,
    /// The growth of each target's store per request.
    usage: Vec<(Setup, Usage)>,
}

pub(crate) async fn floor(programs: &Programs, config: Config) -> Result<Report> {
    let upstream = Server::upstream(Payload::Order).await?;
    let setups = Setup::combinations(&Store::ALL, &[Floor, Oncekey, Baseline, Peer]);
    let results = Results::measure(config, &programs.start(&setups, &upstream, None).await?).await?;

    // With one client, no two writes share a transaction, which changes how PostgreSQL fills its pages.
    let setups = Setup::combinations(&[Store::Postgres], &[Floor, Oncekey]);
    let one_client = Config { rounds: 1, clients: 1, duration: 5 * config.duration, ..config };
    let one_client = Results::measure(one_client, &programs.start(&setups, &upstream, None).await?).await?;

    let sizes = results.usage.iter().map(|&(setup, usage)| (setup, usage.size));
    let rates = results.comparison.series.iter().map(|(setup, series)| (*setup, series.median().per_second));
    Ok(Report::new("goals", goals_table(&results, &one_client))
        .chart("throughput", chart::bars("First executions (higher is better)", "Requests per second", rates)?)
        .section("floor", results.table())
        .chart("record-size", chart::bars("Storage per record (lower is better)", "Bytes", sizes)?)
        .section("sizing", sizing::storage_table(|store| results.usage(Oncekey.on(store)))))
}

pub(crate) async fn slow_store(programs: &Programs, config: Config) -> Result<Report> {
    let added_time = delay::measure_added_time(STORE_DELAY)?;
    let upstream = Server::upstream(Payload::Order).await?;
    let setups = Setup::combinations(&[Store::Postgres, Store::Redis], &[Floor, Oncekey, Peer]);
    let results = Results::measure(config, &programs.start(&setups, &upstream, Some(STORE_DELAY)).await?).await?;
    let added = format!("Without load, the proxy added {:.2} ms per round trip.", added_time.as_secs_f64() * 1e3);
    Ok(Report::new("slow-store", format!("{added} {}", results.table())))
}

pub(crate) async fn large(programs: &Programs, config: Config) -> Result<Report> {
    let upstream = Server::upstream(Payload::Large).await?;
    let setups = Setup::combinations(&Store::ALL, &[Floor, Oncekey]);
    // The trials are shorter, because the stores grow by hundreds of megabytes per second.
    let config = Config { duration: config.duration / 4, warm_up: config.warm_up / 2, ..config };
    let results = Results::measure(config, &programs.start(&setups, &upstream, None).await?).await?;
    Ok(Report::new("large", results.table()))
}

impl Results {
    async fn measure(config: Config, targets: &[(Setup, Target)]) -> Result<Self> {
        let mut initial_usage = Vec::new();
        for (_, target) in targets {
            // A store allocates some space only once, which must not count as the size of records.
            Load::execute(Keys::fresh(), INITIAL_REQUESTS).send(target.server.address, config.clients).await?;
            initial_usage.push(target.database.usage().await?);
        }
        let comparison = Comparison::run(config, targets, async |config, target| {
            target.measure(config, Workload::FirstExecution).await
        })
        .await?;
        let mut usage = Vec::new();
        for ((setup, target), initial) in targets.iter().zip(initial_usage) {
            let requests = comparison.get(*setup).median().requests;
            usage.push((*setup, target.database.usage().await?.per_request(initial, requests)));
        }
        Ok(Self { comparison, usage })
    }

    fn usage(&self, setup: Setup) -> Usage {
        let (_, usage) = self.usage.iter().find(|(other, _)| *other == setup).expect("the target was measured");
        *usage
    }

    fn table(&self) -> String {
        let mut text = format!(
            "{}\n\n\
             | Target | Requests/s | Share of floor | CPU µs | Database CPU µs | Bytes per record | Log bytes |\n\
             |---|---:|---:|---:|---:|---:|---:|\n",
            self.comparison.method(),
        );
        let mut versus_baseline = Vec::new();
        for (setup, series) in &self.comparison.series {
            let Sample { per_second, cpu, database_cpu, .. } = series.median();
            let Usage { size, log } = self.usage(*setup);
            let ratios = |program: Program| {
                let other = self.comparison.find(program.on(setup.store)).filter(|_| program != setup.program);
                other.map(|other| series.throughput_ratios(other).to_string())
            };
            let share = ratios(Floor).unwrap_or_default();
            let database_cpu = if database_cpu > 0.0 { integer(database_cpu) } else { String::new() };
            let [per_second, cpu, size, log] = [per_second, cpu, size, log].map(integer);
            let _ = writeln!(text, "| {setup} | {per_second} | {share} | {cpu} | {database_cpu} | {size} | {log} |");
            if let (Oncekey, Some(ratios)) = (setup.program, ratios(Baseline)) {
                versus_baseline.push(format!("{} {ratios}", setup.store));
            }
        }
        if !versus_baseline.is_empty() {
            let _ = writeln!(text, "\nThroughput relative to the baseline: {}.", versus_baseline.join(", "));
        }
        text
    }
}

fn goals_table(results: &Results, one_client: &Results) -> String {
    let comparison = &results.comparison;
    let verdict = |is_met| if is_met { "met" } else { "**missed**" };
    let mut text = format!(
        "{}\n\n| Store | Floor requests/s | oncekey requests/s | Share | Goal |\n|---|---:|---:|---:|---|\n",
        comparison.method(),
    );
    for (store, goal) in THROUGHPUT_GOALS {
        let (floor, oncekey) = (comparison.get(Floor.on(store)), comparison.get(Oncekey.on(store)));
        let share = oncekey.throughput_ratios(floor);
        let [floor, oncekey] = [floor, oncekey].map(|series| integer(series.median().per_second));
        let goal = format!("≥ {:.0}%, {}", goal * 100.0, verdict(share.median >= goal));
        let _ = writeln!(text, "| {store} | {floor} | {oncekey} | {share} | {goal} |");
    }

    text.push_str("\n| oncekey on Redis compared with | Their requests/s | Ratio | Goal |\n|---|---:|---:|---|\n");
    for (other, goal) in
        [(Setup::PEER, PEER_GOAL), (Oncekey.on(Store::Postgres), 1.0), (Oncekey.on(Store::Sqlite), 1.0)]
    {
        let ratio = comparison.get(Oncekey.on(Store::Redis)).throughput_ratio(comparison.get(other));
        let rate = integer(comparison.get(other).median().per_second);
        let _ = writeln!(text, "| {other} | {rate} | {ratio:.2}× | ≥ {goal}×, {} |", verdict(ratio >= goal));
    }

    text.push_str(
        "\n| Store | Floor bytes per record | oncekey bytes per record | Ratio | Goal |\n|---|---:|---:|---:|---|\n",
    );
    for (store, goal) in SIZE_GOALS {
        let mut runs = vec![(store.to_string(), results)];
        if store == Store::Postgres {
            runs.push((format!("{store}, one client"), one_client));
        }
        for (name, run) in runs {
            let [floor, oncekey] = [Floor, Oncekey].map(|program| run.usage(program.on(store)).size);
            let ratio = oncekey / floor;
            let [floor, oncekey] = [floor, oncekey].map(integer);
            let _ = writeln!(
                text,
                "| {name} | {floor} | {oncekey} | {ratio:.2}× | ≤ {goal}×, {} |",
                verdict(ratio <= goal)
            );
        }
    }
    text
}
