//! Measures replays and requests without a key, and compares both with a plain proxy.
//!
//! Replays from memory and requests without a key hardly use the store, so only SQLite runs them.

use std::fmt::{self, Write as _};

use crate::Result;
use crate::compare::{self, Comparison, Config, Sample, Workload};
use crate::database::Store;
use crate::format::integer;
use crate::report::Report;
use crate::server::Server;
use crate::target::Program::{Baseline, Floor, Oncekey};
use crate::target::{Program, Programs};

/// Identifies a row of the report: a kind of request and the program that serves it.
#[derive(Clone, Copy, PartialEq)]
struct Name {
    requests: &'static str,
    program: Program,
}

const PLAIN: Name = Name { requests: "Plain proxy", program: Floor };

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.requests, if self.program == Baseline { ", baseline" } else { "" })
    }
}

pub(crate) async fn run(programs: &Programs, config: Config) -> Result<Report> {
    let upstream = Server::upstream().await?;
    let plain = Server::floor(upstream.address, None).await?;
    let gateways = programs.start(&Store::PERSISTENT, &[Oncekey, Baseline], &upstream).await?;
    for (_, target) in &gateways {
        compare::preload(&target.server, &config).await?;
    }

    let mut targets = vec![(PLAIN, (&plain, Workload::NoKey))];
    for (requests, store, workload) in [
        ("No key", Store::Sqlite, Workload::NoKey),
        ("Replay from memory", Store::Sqlite, Workload::HotReplay),
        ("Replay from SQLite", Store::Sqlite, Workload::ColdReplay),
        ("Replay from PostgreSQL", Store::Postgres, Workload::ColdReplay),
        ("Replay from Redis", Store::Redis, Workload::ColdReplay),
    ] {
        for (setup, target) in gateways.iter().filter(|(setup, _)| setup.store == store) {
            targets.push((Name { requests, program: setup.program }, (&target.server, workload)));
        }
    }
    // The trials are shorter, because these requests are several times faster than first executions.
    let config = Config { duration: config.duration / 2, ..config };
    let comparison =
        Comparison::run(config, &targets, async |config, &(server, workload)| config.measure(server, workload).await);
    Ok(report(&comparison.await?))
}

fn report(comparison: &Comparison<Name>) -> Report {
    let mut text = format!(
        "{}\n\n| Target | Requests/s | Share of plain proxy | CPU µs |\n|---|---:|---:|---:|\n",
        comparison.method(),
    );
    let mut versus_baseline = Vec::new();
    for (name, series) in &comparison.series {
        let Sample { per_second, cpu, .. } = series.median();
        let share =
            if *name == PLAIN { String::new() } else { series.throughput_ratios(comparison.get(PLAIN)).to_string() };
        let _ = writeln!(text, "| {name} | {} | {share} | {} |", integer(per_second), integer(cpu));
        if let (Oncekey, Some(baseline)) = (name.program, comparison.find(Name { program: Baseline, ..*name })) {
            versus_baseline.push(format!("{name} {}", series.throughput_ratios(baseline)));
        }
    }
    if !versus_baseline.is_empty() {
        let _ = writeln!(text, "\nThroughput relative to the baseline: {}.", versus_baseline.join(", "));
    }
    Report::new("replay", text)
}
