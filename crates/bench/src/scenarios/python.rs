//! Compares the throughput of the Python package with other ways to protect the same applications.

use std::fmt::Write as _;
use std::fs;
use std::net::SocketAddr;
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

/// The connections of an application, and the threads of Django.
pub(super) const POOL_SIZE: usize = 10;

/// An application in `apps`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Application {
    pub(super) name: &'static str,
    /// The arguments of `python -m`, which end with the start of the address.
    arguments: &'static str,
    /// The first rows of [`PROTECTIONS`] that it has.
    pub(super) protections: usize,
}

pub(super) const ASYNCPG: Application = Application {
    name: "asyncpg",
    arguments: "uvicorn asyncpg_app:app --no-access-log --timeout-keep-alive=60 --port=",
    protections: 7,
};
const SQLALCHEMY: Application = Application {
    name: "SQLAlchemy",
    arguments: "uvicorn sqlalchemy_app:app --no-access-log --timeout-keep-alive=60 --port=",
    protections: 7,
};
pub(super) const DJANGO: Application = Application {
    name: "Django",
    arguments: "gunicorn django_app:app -k gthread --keep-alive=60 --timeout=0 --no-control-socket --bind=127.0.0.1:",
    protections: 5,
};
pub(super) const APPLICATIONS: [Application; 3] = [ASYNCPG, SQLALCHEMY, DJANGO];

/// The realistic application. Its two forms are named after their connections to PostgreSQL.
pub(super) const SHOP: Application = Application {
    name: "Persistent",
    arguments: "gunicorn shop_app:app -k gthread --keep-alive=60 --timeout=0 --no-control-socket --bind=127.0.0.1:",
    protections: 5,
};
pub(super) const SHOP_WITH_NEW_CONNECTIONS: Application = Application {
    name: "New",
    arguments: "gunicorn shop_app:app -k gthread --keep-alive=60 --timeout=0 --no-control-socket \
        --env=NEW_CONNECTIONS=1 --bind=127.0.0.1:",
    ..SHOP
};

/// A way to protect an application.
#[derive(Clone, Copy, Debug)]
pub(super) struct Protection {
    pub(super) name: &'static str,
    /// The value of `KEYS` (see `apps/orders.py`).
    pub(super) keys: &'static str,
    /// The `keys` of the handwritten table that it is compared with.
    pub(super) baseline: Option<&'static str>,
}

pub(super) const PROTECTIONS: [Protection; 7] = [
    Protection { name: "None", keys: "none", baseline: None },
    Protection { name: "Own table, transactional", keys: "own-transactional", baseline: None },
    Protection { name: "**oncekey, transactional**", keys: "transactional", baseline: Some("own-transactional") },
    Protection { name: "Own table, at-most-once", keys: "own-at-most-once", baseline: None },
    Protection { name: "**oncekey, at-most-once**", keys: "at-most-once", baseline: Some("own-at-most-once") },
    Protection { name: "fastapi-idempotency", keys: "fastapi-idempotency", baseline: Some("own-at-most-once") },
    Protection { name: "idemgate", keys: "idemgate", baseline: Some("own-at-most-once") },
];

pub(crate) async fn run(config: Config) -> Result<Report> {
    let package = build_package()?;
    // oncekey closes idle connections between trials, so the warm-up has to open them and prepare its statements.
    let config = Config { clients: CLIENTS, duration: config.duration / 2, warm_up: config.duration / 4, ..config };
    let mut comparisons = Vec::new();
    for application in APPLICATIONS {
        let mut targets = Vec::new();
        for Protection { keys, .. } in &PROTECTIONS[..application.protections] {
            targets.push((*keys, application.start(keys, &package).await?));
        }
        comparisons.push(Executions::measure(config, &targets, Workload::FirstExecution).await?.comparison);
    }

    let mut text = format!(
        "{} Requests per second, and their share of the own table's.\n\n| Protection | {} |\n|---|---:|---:|---:|\n",
        comparisons[0].method(),
        APPLICATIONS.map(|application| application.name).join(" | ")
    );
    for Protection { name, keys, baseline } in PROTECTIONS {
        write!(text, "| {name} |")?;
        for comparison in &comparisons {
            if let Some(series) = comparison.find(keys) {
                write!(text, " {}", integer(series.median().per_second))?;
                if let Some(baseline) = baseline {
                    write!(text, ", {}", series.throughput_ratios(comparison.get(baseline)))?;
                }
            }
            text.push_str(" |");
        }
        text.push('\n');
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

impl Application {
    /// Starts the application with its own databases.
    pub(super) async fn start(self, keys: &str, package: &Path) -> Result<Target> {
        self.start_with(Command::new(python()?), Database::start(Store::Postgres)?, keys, package, POOL_SIZE).await
    }

    /// `python` runs the interpreter. Checks that the application replays a retry if it has keys.
    pub(super) async fn start_with(
        self,
        mut python: Command,
        database: Database,
        keys: &str,
        package: &Path,
        pool_size: usize,
    ) -> Result<Target> {
        let address = free_address()?;
        let key_store = Database::start(if keys == "idemgate" { Store::Redis } else { Store::Memory })?;
        python.args(["-B", "-m"]).args(format!("{}{}", self.arguments, address.port()).split(' '));
        python.current_dir(workspace::root().join("crates/bench/apps")).env("PYTHONHASHSEED", "0");
        python.env("PYTHONPATH", package).env("DATABASE_URL", database.url()).env("KEYS", keys);
        python.env("POOL_SIZE", pool_size.to_string()).env("GUNICORN_CMD_ARGS", format!("--threads={pool_size}"));
        python.envs(key_store.address().map(|address| ("REDIS_URL", format!("redis://{address}"))));
        let mut process = Process::start(&mut python)?;
        // Under Valgrind, starting can take longer than one wait.
        for _ in 0..4 {
            if process.wait_until_ready(address, "/pid").await.is_ok() {
                break;
            }
        }
        check_replay(address, keys)
            .await
            .map_err(|error| format!("KEYS={keys}: {error}: {:#?}", process.stderr().all()))?;
        Ok(Target { server: Server { process, address }, database, _key_store: key_store })
    }
}

async fn check_replay(address: SocketAddr, keys: &str) -> Result {
    let client = Client::new(address);
    let send = || client.post("/orders", "acc-1", "check", r#"{"items":[],"amount":1,"currency":"EUR"}"#);
    let (first, retry) = (send().await?, send().await?);
    if retry.status != 201 || (first.body == retry.body) == (keys == "none") {
        return Err(format!("it answered {first:?}, then {retry:?}").into());
    }
    Ok(())
}
