//! Measures several targets in interleaved rounds.
//!
//! Every round measures each target once, so changes in machine speed affect all targets equally. One
//! such measurement is a trial. Ratios are computed within a round, and reports show medians.

use std::fmt::Display;
use std::time::Duration;

use crate::Result;
use crate::database::Database;
use crate::load::{Clients, Keys, Load};
use crate::server::Server;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Config {
    pub(crate) rounds: usize,
    pub(crate) clients: usize,
    /// The duration of a trial.
    pub(crate) duration: Duration,
    /// How long a target receives requests before each trial.
    pub(crate) warm_up: Duration,
}

/// The configuration for real measurements.
pub(crate) const FULL: Config =
    Config { rounds: 5, clients: 128, duration: Duration::from_secs(2), warm_up: Duration::from_millis(200) };

/// The configuration for a smoke test.
pub(crate) const QUICK: Config =
    Config { rounds: 1, duration: Duration::from_millis(400), warm_up: Duration::from_millis(100), ..FULL };

#[derive(Clone, Copy, Debug)]
pub(crate) enum Workload {
    /// Each client sends its next request as soon as it has a response.
    FullLoad,
    /// An open loop, at this many requests per second.
    AtRate(f64),
    /// Like `FullLoad`, with these keys, which have already executed.
    Replays(Keys),
}

impl Config {
    /// Describes the method of measurement.
    pub(crate) fn method(self) -> String {
        let Self { rounds, clients, duration, .. } = self;
        format!("{clients} clients, medians of {rounds} × {} s.", duration.as_secs_f64())
    }

    /// Runs one trial.
    pub(crate) async fn measure(self, server: &Server, database: &Database, workload: Workload) -> Result<Sample> {
        let mut clients = Clients::connect(server.address, self.clients).await?;
        let warm_up = clients.send(workload.load(self.warm_up)).await?;

        let (cpu_before, database_cpu_before) = (server.process.cpu_time()?, database.cpu_time()?);
        let measured = clients.send(workload.load(self.duration)).await?;
        Ok(Sample {
            per_second: measured.per_second(),
            p50: measured.latency_micros(0.5),
            cpu: measured.micros_per_request(server.process.cpu_time()?.saturating_sub(cpu_before)),
            database_cpu: measured.micros_per_request(database.cpu_time()?.saturating_sub(database_cpu_before)),
            requests: warm_up.requests + measured.requests,
        })
    }
}

impl Workload {
    fn load(self, max_duration: Duration) -> Load {
        let load = match self {
            Self::FullLoad => Load::execute(Keys::fresh(), u64::MAX),
            Self::AtRate(rate) => Load { rate: Some(rate), ..Load::execute(Keys::fresh(), u64::MAX) },
            Self::Replays(keys) => Load::replay(keys, u64::MAX),
        };
        Load { max_duration, ..load }
    }
}

/// The result of one trial. Times are in microseconds.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Sample {
    pub(crate) per_second: f64,
    pub(crate) p50: f64,
    /// The CPU time per request of the process that receives the requests.
    pub(crate) cpu: f64,
    /// The CPU time per request of the database server, or zero if there is none.
    pub(crate) database_cpu: f64,
    /// The number of requests, including the warm-up.
    pub(crate) requests: u64,
}

/// The samples of one target, in round order.
#[derive(Default)]
pub(crate) struct Series(Vec<Sample>);

impl Series {
    /// Returns the median of each field, except that `requests` is the total.
    pub(crate) fn median(&self) -> Sample {
        let median_of = |field: fn(&Sample) -> f64| Spread::of(self.0.iter().map(field)).median;
        Sample {
            per_second: median_of(|sample| sample.per_second),
            p50: median_of(|sample| sample.p50),
            cpu: median_of(|sample| sample.cpu),
            database_cpu: median_of(|sample| sample.database_cpu),
            requests: self.0.iter().map(|sample| sample.requests).sum(),
        }
    }

    /// Subtracts a field of `baseline` from this target's, round by round, and returns the median.
    pub(crate) fn median_difference(&self, baseline: &Self, field: fn(&Sample) -> f64) -> f64 {
        Spread::of(self.0.iter().zip(&baseline.0).map(|(this, other)| field(this) - field(other))).median
    }

    /// Divides this target's throughput by that of `baseline`, round by round.
    pub(crate) fn throughput_ratios(&self, baseline: &Self) -> Spread {
        Spread::of(self.0.iter().zip(&baseline.0).map(|(this, other)| this.per_second / other.per_second))
    }
}

/// A summary of one value per round. It is displayed as percentages.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Spread {
    min: f64,
    /// The upper median, if the number of rounds is even.
    pub(crate) median: f64,
    max: f64,
}

impl Spread {
    pub(crate) fn of(values: impl Iterator<Item = f64>) -> Self {
        let mut values: Vec<_> = values.collect();
        values.sort_by(f64::total_cmp);
        Self { min: values[0], median: values[values.len() / 2], max: values[values.len() - 1] }
    }
}

impl Display for Spread {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:.0}% ({:.0}–{:.0})", self.median * 100.0, self.min * 100.0, self.max * 100.0)
    }
}

/// The results of all targets, which are identified by names of type `N`.
pub(crate) struct Comparison<N = &'static str> {
    config: Config,
    /// In the order of the targets.
    series: Vec<(N, Series)>,
}

impl<N: Copy + Display + PartialEq> Comparison<N> {
    /// Calls `measure` for each round and named target.
    pub(crate) async fn run<T>(
        config: Config,
        targets: &[(N, T)],
        measure: impl AsyncFn(Config, &T) -> Result<Sample>,
    ) -> Result<Self> {
        let mut series: Vec<_> = targets.iter().map(|(name, _)| (*name, Series::default())).collect();
        for round in 0..config.rounds {
            // Rotate the starting target to reduce ordering effects.
            for (index, (name, target)) in targets.iter().enumerate().cycle().skip(round).take(targets.len()) {
                let sample = measure(config, target).await.map_err(|error| format!("{name}: {error}"))?;
                let Sample { per_second, cpu, database_cpu, .. } = sample;
                eprintln!(
                    "round {}: {name}: {per_second:.0} requests/s, CPU {cpu:.0} + {database_cpu:.0} µs",
                    round + 1
                );
                let (_, Series(samples)) = &mut series[index];
                samples.push(sample);
            }
        }
        Ok(Self { config, series })
    }

    pub(crate) fn get(&self, name: N) -> &Series {
        let (_, series) = self.series.iter().find(|(other, _)| *other == name).expect("the target was measured");
        series
    }

    /// Describes the method of measurement.
    pub(crate) fn method(&self) -> String {
        self.config.method()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratios_are_computed_within_each_round() {
        let series =
            |rates: [f64; 3]| Series(rates.map(|per_second| Sample { per_second, ..Sample::default() }).into());
        // Dividing the two medians, which are both 50, would wrongly give 100%.
        let ratios = series([60.0, 30.0, 50.0]).throughput_ratios(&series([100.0, 50.0, 20.0]));
        assert_eq!(ratios.to_string(), "60% (60–250)");
    }
}
