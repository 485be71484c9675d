//! Compares the Rust library with handwritten tables on two drivers, for new keys and for replays.

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use oncekey_testkit::PostgresServer;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_postgres::NoTls;

use crate::compare::{Comparison, Config, Workload};
use crate::database::{Database, POSTGRES_DATABASE, Store};
use crate::format::{bytes, integer};
use crate::load::{Keys, Load};
use crate::protection::{DRIVERS, Protection};
use crate::report::Report;
use crate::target::Target;
use crate::{Result, axum, link};

const CLIENTS: usize = 64;

/// How many different keys are replayed.
const REPLAYED_KEYS: u64 = 1000;

/// With the relay's own latency, this gives a round trip of about 1 ms.
const LINK_DELAY: Duration = Duration::from_micros(800);

/// Measures throughput and memory, over loopback and over a slower link.
pub(crate) async fn run(config: Config) -> Result<Report> {
    let (program, config) = (axum::build()?, Config { clients: CLIENTS, ..config });
    let mut text = format!("{} Shares are relative to the same driver's handwritten table.\n", config.method());
    for delay in [None, Some(LINK_DELAY)] {
        text += &compare(&program, config, delay).await?;
    }
    Ok(Report::new("drivers", text))
}

async fn compare(program: &Path, config: Config, delay: Option<Duration>) -> Result<String> {
    let replayed = Keys::repeating(REPLAYED_KEYS);
    let (mut targets, mut round_trips) = (Vec::new(), Vec::new());
    for Protection { keys, .. } in DRIVERS {
        let database = Database::start(Store::Postgres)?;
        let direct = database.postgres()?.address();
        let address = delay.map_or(Ok(direct), |delay| link::start(direct, delay))?;
        round_trips.extend(time_round_trips(address).await?);
        let target = axum::start_with(program, keys, database, address).await?;
        Load::execute(replayed, REPLAYED_KEYS).send(target.server.address, CLIENTS).await?;
        targets.push((keys, target));
    }
    let measure = async |workload| {
        let trial =
            async |config: Config, target: &Target| config.measure(&target.server, &target.database, workload).await;
        Comparison::run(config, &targets, trial).await
    };
    let new_keys = measure(Workload::FullLoad).await?;
    let replays = measure(Workload::Replays(replayed)).await?;

    round_trips.sort();
    let mut text = format!(
        "\n{}, with a round trip of {:.2} ms when idle:\n\n\
         | Protection | New keys/s | Share | Replays/s | Share | Peak memory |\n|---|---:|---:|---:|---:|---:|\n",
        if delay.is_some() { "Through a relay" } else { "Over loopback" },
        round_trips[round_trips.len() / 2].as_secs_f64() * 1e3,
    );
    for (Protection { name, keys, compared_with }, (_, target)) in DRIVERS.into_iter().zip(&targets) {
        let operations = REPLAYED_KEYS + new_keys.get(keys).median().requests;
        axum::check_orders(target, operations).await.map_err(|error| format!("{keys}: {error}"))?;
        write!(text, "| {name} |")?;
        for comparison in [&new_keys, &replays] {
            let series = comparison.get(keys);
            let share = compared_with.map(|other| series.throughput_ratios(comparison.get(other)).to_string());
            write!(text, " {} | {} |", integer(series.median().per_second), share.unwrap_or_default())?;
        }
        writeln!(text, " {} |", bytes(target.server.process.memory()?.peak as f64))?;
    }
    Ok(text)
}

/// Returns the durations of a hundred empty queries.
async fn time_round_trips(address: SocketAddr) -> Result<Vec<Duration>> {
    let url = PostgresServer::url_at(address, POSTGRES_DATABASE);
    let (client, connection) = tokio_postgres::connect(&url, NoTls).await?;
    let _task = JoinSet::from_iter([connection]);
    let mut durations = Vec::new();
    for _ in 0..100 {
        let started = Instant::now();
        client.batch_execute("").await?;
        durations.push(started.elapsed());
    }
    Ok(durations)
}
