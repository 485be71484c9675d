//! Writes benchmark results to `target/bench/results.json`, `target/bench/results.md` and stdout.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use serde_json::{Value, json};

use super::gateway::{Config, Target};
use super::load::Measurement;
use crate::{Result, workspace};

/// The results of one benchmark as JSON and Markdown.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) json: Value,
    pub(super) markdown: String,
}

/// Writes both files, and the tables to stdout.
pub(super) fn write(outcomes: &[Outcome]) -> Result {
    let json: Vec<_> = outcomes.iter().map(|outcome| &outcome.json).collect();
    let markdown: Vec<_> = outcomes.iter().map(|outcome| outcome.markdown.as_str()).collect();
    let markdown = markdown.join("\n");
    let dir = workspace::target("bench");
    std::fs::create_dir_all(&dir)?;
    std::fs::write(dir.join("results.json"), serde_json::to_string_pretty(&json)?)?;
    std::fs::write(dir.join("results.md"), &markdown)?;
    print!("{markdown}");
    Ok(())
}

/// One target, measured once.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub(super) per_second: f64,
    /// Microseconds.
    pub(super) p50: f64,
    pub(super) p99: f64,
    /// Microseconds of CPU time of the measured process, per request.
    pub(super) cpu: f64,
}

impl Sample {
    /// Returns `None` if no request completed.
    #[expect(clippy::cast_precision_loss, reason = "counts and microseconds far below 2^52")]
    pub(super) fn new(measured: &Measurement, cpu: Duration) -> Option<Self> {
        let requests = measured.requests as f64;
        (measured.requests > 0).then(|| Self {
            per_second: requests / measured.elapsed.as_secs_f64(),
            p50: measured.latency.value_at_quantile(0.5) as f64,
            p99: measured.latency.value_at_quantile(0.99) as f64,
            cpu: cpu.as_secs_f64() * 1e6 / requests,
        })
    }
}

/// All samples: by number of clients, by target, one per round.
#[derive(Debug)]
pub(super) struct Report<'a> {
    config: &'a Config,
    samples: BTreeMap<usize, Vec<(Target, Vec<Sample>)>>,
}

/// A target at a number of clients: medians over the rounds.
struct Row {
    target: Target,
    clients: usize,
    median: Sample,
    /// Requests per second, as a share of the plain proxy's in the same round.
    ratio_to_plain: f64,
}

impl<'a> Report<'a> {
    pub(super) fn new(config: &'a Config) -> Self {
        Self { config, samples: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, target: Target, clients: usize, sample: Sample) {
        let targets = self.samples.entry(clients).or_insert_with(|| Target::ALL.map(|it| (it, Vec::new())).to_vec());
        for (_, samples) in targets.iter_mut().filter(|(other, _)| *other == target) {
            samples.push(sample);
        }
    }

    pub(super) fn outcome(&self) -> Outcome {
        Outcome { json: self.json(), markdown: self.markdown() }
    }

    fn rows(&self) -> impl Iterator<Item = Row> {
        self.samples.iter().flat_map(|(clients, targets)| {
            let plain = targets.iter().find(|(target, _)| *target == Target::Plain).map_or(&[][..], |(_, it)| it);
            targets.iter().map(move |(target, samples)| {
                let median_of = |field: fn(&Sample) -> f64| median(samples.iter().map(field));
                let (per_second, p50, p99) =
                    (median_of(|it| it.per_second), median_of(|it| it.p50), median_of(|it| it.p99));
                let ratios = samples.iter().zip(plain).map(|(sample, plain)| sample.per_second / plain.per_second);
                let median_sample = Sample { per_second, p50, p99, cpu: median_of(|it| it.cpu) };
                Row { target: *target, clients: *clients, median: median_sample, ratio_to_plain: median(ratios) }
            })
        })
    }

    fn markdown(&self) -> String {
        let mut text = self.introduction();
        text.push_str("\n| clients | target | requests/s | vs. plain proxy | p50 ms | p99 ms | CPU µs/request |\n");
        text.push_str("|---:|---|---:|---:|---:|---:|---:|\n");
        for Row { target, clients, median: Sample { per_second, p50, p99, cpu }, ratio_to_plain } in self.rows() {
            let (name, share, p50, p99) = (target.name(), ratio_to_plain * 100.0, p50 / 1e3, p99 / 1e3);
            let _ = writeln!(
                text,
                "| {clients} | {name} | {per_second:.0} | {share:.0} % | {p50:.2} | {p99:.2} | {cpu:.1} |"
            );
        }
        text
    }

    fn introduction(&self) -> String {
        let Config { rounds, duration, .. } = self.config;
        let warning = if cfg!(debug_assertions) { " **Debug build: these results are not meaningful.**" } else { "" };
        format!(
            "`{}`: closed-loop HTTP/1.1 clients in one process send POST /orders with a JSON body and receive \
             {} bytes of JSON. SQLite store on disk; {} CPUs shared by load, proxy and upstream. Medians of \
             {rounds} interleaved rounds of {} s per cell. Ratios compare with the plain hyper proxy in the \
             same round. CPU time is that of the target process.{warning}\n",
            command_line(),
            super::plain::ORDER.len(),
            cpus(),
            duration.as_secs_f64(),
        )
    }

    fn json(&self) -> Value {
        let rows =
            self.rows().map(|Row { target, clients, median: Sample { per_second, p50, p99, cpu }, ratio_to_plain }| {
                let samples =
                    self.samples[&clients].iter().find(|(other, _)| *other == target).map(|(_, samples)| samples);
                let rates: Vec<_> = samples.into_iter().flatten().map(|sample| sample.per_second).collect();
                json!({
                    "target": target.name(), "clients": clients, "requests_per_second": per_second,
                    "share_of_plain_proxy": ratio_to_plain, "p50_us": p50, "p99_us": p99, "cpu_us_per_request": cpu,
                    "requests_per_second_by_round": rates,
                })
            });
        json!({
            "benchmark": "gateway", "command": command_line(), "release_build": !cfg!(debug_assertions),
            "compared_with": Target::Plain.name(), "rounds": self.config.rounds,
            "seconds_per_cell": self.config.duration.as_secs_f64(), "cpus": cpus(), "results": rows.collect::<Vec<_>>(),
        })
    }
}

pub(super) fn command_line() -> String {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    format!("cargo xtask {}", arguments.join(" "))
}

pub(super) fn cpus() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Returns the upper median, or NaN if there are no values.
pub(super) fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<_> = values.collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}

#[cfg(test)]
mod tests {
    use super::super::gateway::QUICK;
    use super::*;

    fn sample(per_second: f64) -> Sample {
        Sample { per_second, p50: 1000.0, p99: 2000.0, cpu: 10.0 }
    }

    #[test]
    fn ratios_are_computed_per_round() {
        let mut report = Report::new(&QUICK);
        // The machine halves its speed after the first round, which must not change the ratio.
        for speed in [1.0, 0.5, 0.5] {
            for target in Target::ALL {
                let rate = if target == Target::First { 60.0 } else { 100.0 };
                report.add(target, 32, sample(rate * speed));
            }
        }
        let rows: Vec<_> = report.rows().collect();
        let first = rows.iter().find(|row| row.target == Target::First).unwrap();
        assert!((first.ratio_to_plain - 0.6).abs() < 1e-9);
        assert!((first.median.per_second - 30.0).abs() < 1e-9);
        assert_eq!(rows.len(), Target::ALL.len());
    }

    #[test]
    fn reports_include_every_target() {
        let mut report = Report::new(&QUICK);
        for target in Target::ALL {
            report.add(target, 1, sample(100.0));
        }
        let (table, file) = (report.markdown(), report.json());
        for (number, target) in Target::ALL.into_iter().enumerate() {
            assert!(table.contains(target.name()));
            assert_eq!(file["results"][number]["target"], target.name());
        }
        assert!(table.contains("| 1 | plain proxy | 100 | 100 % | 1.00 | 2.00 | 10.0 |"), "{table}");
    }

    #[test]
    fn median_returns_middle_value_or_nan() {
        assert!((median([3.0, 1.0, 2.0].into_iter()) - 2.0).abs() < 1e-9);
        assert!(median(std::iter::empty()).is_nan());
    }
}
