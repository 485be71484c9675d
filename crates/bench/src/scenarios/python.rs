//! Compares the Python package with other ways to protect the same FastAPI application.

use std::fmt::Write as _;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use oncekey_testkit::{Client, Process, free_address, python};

use crate::compare::{Config, Workload};
use crate::database::{Database, Store};
use crate::format::integer;
use crate::report::Report;
use crate::server::Server;
use crate::target::{Executions, Target};
use crate::{Result, workspace};

const CLIENTS: usize = 32;

/// The arguments of `python -m`, which end with the start of the address.
pub(super) const FASTAPI: &str = "uvicorn fastapi_app:app --no-access-log --timeout-keep-alive=60 --port=";
pub(super) const DJANGO: &str =
    "gunicorn django_app:app --threads=10 --keep-alive=60 --no-control-socket --bind=127.0.0.1:";

const UNPROTECTED: &str = "Unprotected";

/// Each row of the report, and its value of `KEYS` (see `apps/orders.py`).
const VARIANTS: [(&str, &str); 5] = [
    (UNPROTECTED, "none"),
    ("Own table", "own"),
    ("oncekey", "oncekey"),
    ("fastapi-idempotency", "fastapi-idempotency"),
    ("idemgate", "idemgate"),
];

pub(crate) async fn run(config: Config) -> Result<Report> {
    let package = build_package()?;
    let mut targets = Vec::new();
    for (name, keys) in VARIANTS {
        targets.push((name, start(FASTAPI, keys, &package).await?));
    }
    let config = Config { clients: CLIENTS, duration: config.duration / 2, ..config };
    let comparison = Executions::measure(config, &targets, Workload::FirstExecution).await?.comparison;

    let mut text =
        format!("{}\n\n| Protection | Requests/s | Share of unprotected |\n|---|---:|---:|\n", comparison.method());
    for (name, series) in &comparison.series {
        let share = series.throughput_ratios(comparison.get(UNPROTECTED));
        let share = if *name == UNPROTECTED { String::new() } else { share.to_string() };
        writeln!(text, "| {name} | {} | {share} |", integer(series.median().per_second))?;
    }
    Ok(Report::new("python", text))
}

/// Returns a directory with the package's sources and an extension module built with this program's profile.
///
/// The module in `python/oncekey` belongs to the tests, and is a debug build.
pub(super) fn build_package() -> Result<PathBuf> {
    const EXTENSION: &str = "_core.abi3.so";
    let library = workspace::build(&["--package", "oncekey-python"])?.join("lib_core.so");
    fs::remove_dir_all(workspace::output_dir("python")?)?;
    let package = workspace::output_dir("python/oncekey")?;
    fs::copy(library, package.join(EXTENSION))?;
    for entry in fs::read_dir(workspace::root().join("python/oncekey"))? {
        let entry = entry?;
        if entry.file_name() != EXTENSION {
            symlink(entry.path(), package.join(entry.file_name()))?;
        }
    }
    workspace::output_dir("python")
}

/// Starts an application with its own databases, and checks that it replays a retry if it has keys.
pub(super) async fn start(application: &str, keys: &str, package: &Path) -> Result<Target> {
    const ORDER: &str = r#"{"items":[],"amount":1,"currency":"EUR"}"#;
    let (database, address) = (Database::start(Store::Postgres)?, free_address()?);
    let key_store = Database::start(if keys == "idemgate" { Store::Redis } else { Store::Memory })?;
    let mut command = Command::new(python()?);
    command.args(["-B", "-m"]).args(format!("{application}{}", address.port()).split(' '));
    command.current_dir(workspace::root().join("crates/bench/apps"));
    command.env("PYTHONPATH", package).env("DATABASE_URL", database.url()).env("KEYS", keys);
    command.envs(key_store.address().map(|address| ("REDIS_URL", format!("redis://{address}"))));
    let mut process = Process::start(&mut command)?;
    process.wait_until_ready(address, "/health").await?;

    let client = Client::new(address);
    let send = || client.post("/orders", "acc-1", "check", ORDER);
    let (first, retry) = (send().await?, send().await?);
    if retry.status != 201 || (first.body == retry.body) == (keys == "none") {
        return Err(format!("KEYS={keys} answered {first:?}, then {retry:?}: {:#?}", process.stderr().all()).into());
    }
    Ok(Target { server: Server { process, address }, database, _key_store: key_store })
}
