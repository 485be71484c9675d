//! Measures what oncekey adds to a first execution at a moderate load.
//!
//! The gateway is compared with calling the upstream directly, and the Python package with the same
//! application without keys. Requests follow a fixed schedule instead of waiting for earlier responses.

use std::fmt::Write as _;
use std::path::Path;

use crate::Result;
use crate::compare::{Comparison, Config, Sample, Workload};
use crate::database::{Database, Store};
use crate::python::{self, ASYNCPG, Application, DJANGO};
use crate::report::Report;
use crate::server::Server;
use crate::target::Target;

/// Requests per second. One Django worker must keep up on a slow machine, or the latency would be that of its queue.
const RATE: f64 = 100.0;
const CLIENTS: usize = 16;

const UPSTREAM: &str = "Upstream";
const GATEWAYS: [(&str, Store); 4] = [
    ("Gateway, memory", Store::Memory),
    ("Gateway, SQLite", Store::Sqlite),
    ("Gateway, PostgreSQL", Store::Postgres),
    ("Gateway, Redis", Store::Redis),
];
/// The name with the package, the name without it, and the application.
const APPLICATIONS: [(&str, &str, Application); 2] =
    [("Package, FastAPI", "FastAPI", ASYNCPG), ("Package, Django", "Django", DJANGO)];

pub(crate) async fn run(gateway: &Path, config: Config) -> Result<Report> {
    let package = python::build_package()?;
    let upstream = Server::upstream().await?;
    let address = upstream.address;
    let mut targets = vec![(UPSTREAM, Target::new(upstream, Database::Memory))];
    let mut rows = Vec::new();
    for (name, store) in GATEWAYS {
        let database = Database::start(store)?;
        targets.push((name, Target::new(Server::gateway(gateway, address, &database.url()).await?, database)));
        rows.push((name, UPSTREAM));
    }
    for (name, unprotected, application) in APPLICATIONS {
        targets.push((unprotected, application.start("none", &package).await?));
        targets.push((name, application.start("transactional", &package).await?));
        rows.push((name, unprotected));
    }
    let config = Config { clients: CLIENTS, ..config };
    let comparison = Comparison::run(config, &targets, async |config, target| {
        config.measure(&target.server, &target.database, Workload::AtRate(RATE)).await
    })
    .await?;

    let mut text = format!(
        "{RATE} requests/s, {}\n\n\
         | Added by | Median latency ms | CPU ms | Database CPU ms |\n\
         |---|---:|---:|---:|\n",
        comparison.method(),
    );
    for (name, unprotected) in rows {
        let [with, without] = [name, unprotected].map(|name| comparison.get(name));
        let added = |field: fn(&Sample) -> f64| with.median_difference(without, field) / 1e3;
        let (p50, database_cpu) = (added(|s| s.p50), added(|s| s.database_cpu));
        // All of a gateway's work is added, but an application also has its own.
        let cpu = if unprotected == UPSTREAM { with.median().cpu / 1e3 } else { added(|s| s.cpu) };
        let has_server = with.median().database_cpu > 0.0;
        let database_cpu = if has_server { format!("{database_cpu:.2}") } else { String::new() };
        writeln!(text, "| {name} | {p50:.2} | {cpu:.2} | {database_cpu} |")?;
    }
    Ok(Report::new("latency", text))
}
