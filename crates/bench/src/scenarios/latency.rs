//! Measures the latency of first executions at half of capacity. Requests follow a fixed schedule
//! instead of waiting for earlier responses.
//!
//! The floor, a minimal gateway, receives the same rate as oncekey on the same store, so their latencies
//! are comparable. The peer, a Node.js library, receives half of its own capacity.

use std::fmt::Write as _;

use crate::compare::{Comparison, Config, Sample, Workload};
use crate::database::Store;
use crate::format::integer;
use crate::report::Report;
use crate::server::Server;
use crate::target::Program::{Floor, Oncekey, Peer};
use crate::target::{Programs, Setup};
use crate::upstream::Payload;
use crate::{Result, chart};

pub(crate) async fn run(programs: &Programs, config: Config) -> Result<Report> {
    let upstream = Server::upstream(Payload::Order).await?;
    // Each floor follows the gateway whose rate it shares.
    let setups = Setup::combinations(&Store::ALL, &[Oncekey, Floor, Peer]);
    let mut targets = Vec::new();
    let mut rate = 0.0;
    for (setup, target) in programs.start(&setups, &upstream, None).await? {
        // The floor is also run at capacity, so that it has as many open connections as the gateway.
        let capacity = target.measure(config, Workload::FirstExecution).await?.per_second;
        if setup.program != Floor {
            rate = capacity / 2.0;
        }
        targets.push((setup, (target, rate)));
    }
    let comparison = Comparison::run(config, &targets, async |config, (target, rate)| {
        target.measure(config, Workload::AtRate(*rate)).await
    })
    .await?;

    let mut text = format!(
        "{}\n\n| Target | Scheduled requests/s | Completed requests/s | p50 ms | p99 ms |\n|---|---:|---:|---:|---:|\n",
        comparison.method(),
    );
    for (setup, (_, rate)) in &targets {
        let Sample { per_second, p50, p99, .. } = comparison.get(*setup).median();
        let [scheduled, completed] = [*rate, per_second].map(integer);
        let _ = writeln!(text, "| {setup} | {scheduled} | {completed} | {:.2} | {:.2} |", p50 / 1e3, p99 / 1e3);
    }
    let p99 = comparison.series.iter().map(|(setup, series)| (*setup, series.median().p99 / 1e3));
    let chart = chart::bars("p99 latency at half of capacity (lower is better)", "Milliseconds", p99)?;
    Ok(Report::new("latency", text).chart("latency", chart))
}
