//! Compares first executions at full load with the baseline, the minimal gateway in `baseline.rs`.

use std::fmt::{self, Write as _};
use std::path::Path;

use crate::Result;
use crate::compare::{Comparison, Config, Workload};
use crate::database::{Database, Store};
use crate::format::integer;
use crate::report::Report;
use crate::server::Server;
use crate::target::Target;

const PROGRAMS: [&str; 2] = ["oncekey", "baseline"];

/// Identifies a target by its store and its program.
#[derive(Clone, Copy, PartialEq)]
struct Name(Store, &'static str);

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}", self.0, self.1)
    }
}

pub(crate) async fn run(gateway: &Path, config: Config) -> Result<Report> {
    let upstream = Server::upstream().await?;
    let mut targets = Vec::new();
    for store in Store::ALL {
        let [oncekey, baseline] = PROGRAMS.map(|program| Name(store, program));
        let database = Database::start(store)?;
        let server = Server::gateway(gateway, upstream.address, &database.url()).await?;
        targets.push((oncekey, Target::new(server, database)));
        let database = Database::start(store)?;
        let server = Server::baseline(upstream.address, &database.url()).await?;
        targets.push((baseline, Target::new(server, database)));
    }
    let comparison = Comparison::run(config, &targets, async |config, target| {
        config.measure(&target.server, &target.database, Workload::FullLoad).await
    })
    .await?;

    let mut text = format!(
        "{}\n\n\
         | Store | Requests/s | Share of baseline | CPU µs (baseline) |\n\
         |---|---:|---:|---:|\n",
        comparison.method(),
    );
    for store in Store::ALL {
        let [oncekey, baseline] = PROGRAMS.map(|program| comparison.get(Name(store, program)));
        let (rate, share) = (integer(oncekey.median().per_second), oncekey.throughput_ratios(baseline));
        let [cpu, baseline_cpu] = [oncekey.median().cpu, baseline.median().cpu].map(integer);
        writeln!(text, "| {store} | {rate} | {share} | {cpu} ({baseline_cpu}) |")?;
    }
    Ok(Report::new("baseline", text))
}
