//! Counts what a first request costs a Python application and its PostgreSQL, with callgrind.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;

use crate::callgrind::{self, Profile};
use crate::database::{Database, Store};
use crate::format::integer;
use crate::load::{Clients, Keys, Load};
use crate::protection::{DBOS, HANDWRITTEN_AND_ONCEKEY, MIDDLEWARE, Protection};
use crate::python::{
    self, ASYNCPG, Application, DJANGO, POOL_SIZE, SHOP, SHOP_WITH_NEW_CONNECTIONS, SHOP_WITH_PRELOADING, SQLALCHEMY,
    SQLALCHEMY_ON_DBOS,
};
use crate::report::Report;
use crate::{Result, workspace};

/// How an application is measured.
#[derive(Clone, Copy)]
struct Run {
    /// Enough requests to fill the pools and to prepare every statement.
    warm_up: u64,
    counted: u64,
    /// Lines for `postgresql.conf`.
    settings: &'static str,
}

/// The costs of one request.
struct Counts {
    round_trips: f64,
    python: f64,
    postgres: f64,
}

pub(crate) async fn minimal(quick: bool) -> Result<Report> {
    let run = Run { warm_up: 100, counted: if quick { 20 } else { 300 }, settings: "" };
    let package = python::build_package()?;
    let mut text = "Instructions are in thousands, and round trips are those to PostgreSQL.\n\n\
        | Application | Protection | Round trips | Python | PostgreSQL |\n|---|---|---:|---:|---:|\n"
        .to_owned();
    let variants: [(Application, &[Protection]); _] = [
        (ASYNCPG, &HANDWRITTEN_AND_ONCEKEY),
        (ASYNCPG, &MIDDLEWARE),
        (SQLALCHEMY, &HANDWRITTEN_AND_ONCEKEY),
        (SQLALCHEMY_ON_DBOS, &[DBOS]),
        (DJANGO, &HANDWRITTEN_AND_ONCEKEY),
    ];
    for (application, protections) in variants {
        for Protection { name, keys, .. } in protections {
            let Counts { round_trips, python, postgres } = count(application, keys, &package, run).await?;
            let [python, postgres] = [python / 1e3, postgres / 1e3].map(integer);
            writeln!(text, "| {} | {name} | {round_trips:.0} | {python} | {postgres} |", application.name)?;
        }
    }
    Ok(Report::new("python-instructions", text))
}

pub(crate) async fn realistic(quick: bool) -> Result<Report> {
    let package = python::build_package()?;
    let mut text = "Instructions are in thousands.\n\n\
        | Connections | Protection | Python | PostgreSQL | Total, relative to the handwritten table |\n\
        |---|---|---:|---:|---:|\n"
        .to_owned();
    // A new connection has nothing to warm up, and is slow under Valgrind.
    let variants = [
        (SHOP, 60, 60, ""),
        (SHOP_WITH_NEW_CONNECTIONS, 10, 20, ""),
        (SHOP_WITH_PRELOADING, 10, 20, "shared_preload_libraries = plpgsql"),
    ];
    for (application, warm_up, counted, settings) in variants {
        let run = Run { warm_up, counted: if quick { 5 } else { counted }, settings };
        let mut totals = HashMap::new();
        for Protection { name, keys, compared_with } in HANDWRITTEN_AND_ONCEKEY {
            let Counts { python, postgres, .. } = count(application, keys, &package, run).await?;
            let total = python + postgres;
            totals.insert(keys, total);
            let ratio = compared_with.map_or_default(|other| format!("{:.0}%", 100.0 * total / totals[other]));
            let [python, postgres] = [python / 1e3, postgres / 1e3].map(integer);
            writeln!(text, "| {} | {name} | {python} | {postgres} | {ratio} |", application.name)?;
        }
    }
    Ok(Report::new("python-realistic", text))
}

async fn count(application: Application, keys: &str, package: &Path, run: Run) -> Result<Counts> {
    let python = count_python(application, keys, package, run).await?;
    // The difference between two runs leaves out the cost of starting.
    let short = count_postgres(application, keys, package, Run { counted: 0, ..run }).await?;
    let long = count_postgres(application, keys, package, run).await?;
    let [round_trips, postgres] = [0, 1].map(|index| (long[index] - short[index]) / run.counted as f64);
    eprintln!("{}, {keys}: {python:.0} + {postgres:.0} instructions", application.name);
    Ok(Counts { round_trips, python, postgres })
}

/// Returns the instructions of the worker per request.
async fn count_python(application: Application, keys: &str, package: &Path, run: Run) -> Result<f64> {
    let Run { warm_up, counted, .. } = run;
    let file = workspace::output_dir("callgrind")?.join(format!("{}-{keys}", application.name));
    let mut command = Command::new("valgrind");
    // Otherwise gunicorn's worker takes no commands.
    command.args(callgrind::options(&file)).args(["--instr-atstart=no", "--trace-children=yes"]);
    command.arg(python::interpreter()?).env("COUNTS_INSTRUCTIONS", "1");
    let target = application.start_with(command, Database::start(Store::Postgres)?, keys, package, POOL_SIZE).await?;
    let pid = python::worker_id(&target).await?;

    let mut clients = Clients::connect(target.server.address, 8).await?;
    clients.send(Load::execute(Keys::fresh(), warm_up)).await?;
    callgrind::control(pid, "instrumentation on")?;
    // oncekey closes idle connections, and opening them again must not count.
    clients.send(Load::execute(Keys::fresh(), warm_up / 2)).await?;
    callgrind::control(pid, "zero")?;
    clients.send(Load::execute(Keys::fresh(), counted)).await?;
    callgrind::control(pid, "dump")?;
    Ok(Profile::read(&file.with_added_extension("1"))?.instructions()? as f64 / counted as f64)
}

/// Returns the round trips and the instructions of all connections to a server that handles `run`.
async fn count_postgres(application: Application, keys: &str, package: &Path, run: Run) -> Result<[f64; 2]> {
    let (database, profiles) = callgrind::start_postgres(run.settings)?;
    // A larger pool would open more connections in the longer run, and each costs as much as many requests.
    let target = application.start_with(Command::new(python::interpreter()?), database, keys, package, 1).await?;
    Load::execute(Keys::fresh(), run.warm_up + run.counted).send(target.server.address, 1).await?;
    let mut counts = [0.0; 2];
    for profile in callgrind::stop_postgres(&target.database, &profiles)? {
        // Each of the server's short answers is one write.
        counts[0] += profile.calls(|_, callee| callee == "secure_write") as f64;
        counts[1] += profile.instructions().unwrap_or(0) as f64;
    }
    Ok(counts)
}
