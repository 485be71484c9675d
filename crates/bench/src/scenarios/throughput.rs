//! Compares first executions at full load with the floor, the minimal gateway in `floor.rs`.

use std::fmt::Write as _;

use crate::Result;
use crate::compare::{Config, Workload};
use crate::database::Store;
use crate::format::integer;
use crate::report::Report;
use crate::server::Server;
use crate::target::Program::{Baseline, Floor, Oncekey};
use crate::target::{Executions, Programs};

pub(crate) async fn floor(programs: &Programs, config: Config) -> Result<Report> {
    let upstream = Server::upstream().await?;
    let targets = programs.start(&Store::ALL, &[Floor, Oncekey, Baseline], &upstream).await?;
    let results = Executions::measure(config, &targets, Workload::FirstExecution).await?;

    let mut text = format!(
        "{}\n\n\
         | Store | Requests/s | Share of floor | CPU µs (floor) | Bytes per record (floor) |\n\
         |---|---:|---:|---:|---:|\n",
        results.comparison.method(),
    );
    let mut versus_baseline = Vec::new();
    for store in Store::ALL {
        let setups = [Oncekey.on(store), Floor.on(store)];
        let [oncekey, floor] = setups.map(|setup| results.comparison.get(setup));
        let (rate, share) = (integer(oncekey.median().per_second), oncekey.throughput_ratios(floor));
        let cpu = with_floor([oncekey.median().cpu, floor.median().cpu]);
        let size = with_floor(setups.map(|setup| results.usage(setup).size));
        writeln!(text, "| {store} | {rate} | {share} | {cpu} | {size} |")?;
        if let Some(baseline) = results.comparison.find(Baseline.on(store)) {
            versus_baseline.push(format!("{store} {}", oncekey.throughput_ratios(baseline)));
        }
    }
    if !versus_baseline.is_empty() {
        writeln!(text, "\nThroughput relative to the baseline: {}.", versus_baseline.join(", "))?;
    }
    Ok(Report::new("floor", text))
}

fn with_floor([oncekey, floor]: [f64; 2]) -> String {
    if oncekey.is_nan() { String::new() } else { format!("{} ({})", integer(oncekey), integer(floor)) }
}
