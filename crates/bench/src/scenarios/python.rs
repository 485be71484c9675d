//! Compares applications that use the Python package with the same applications storing their own keys.
//!
//! `apps/orders.py` describes the two variants. The latter is the baseline, labeled "own table".

use std::fmt::{self, Write as _};
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use oncekey_testkit::{Process, free_address, python};

use crate::compare::{self, Comparison, Config, Sample, Workload};
use crate::database::{Database, Store};
use crate::format::integer;
use crate::report::Report;
use crate::server::Server;
use crate::target::Target;
use crate::{Result, workspace};

const CLIENTS: usize = 32;

struct Application {
    name: &'static str,
    /// The arguments of `python -m`, which end with the start of the address.
    command: &'static str,
    health_path: &'static str,
    /// The goal for first requests, as a share of the baseline's throughput.
    goal: &'static str,
}

const APPLICATIONS: [Application; 3] = [
    Application {
        name: "FastAPI, asyncpg",
        command: "uvicorn asyncpg_app:app --no-access-log --port=",
        health_path: "/docs",
        goal: "≥ 85%",
    },
    Application {
        name: "FastAPI, SQLAlchemy",
        command: "uvicorn sqlalchemy_app:app --no-access-log --port=",
        health_path: "/docs",
        goal: "",
    },
    Application {
        name: "Django",
        command: "gunicorn django_app:app --threads=10 --no-control-socket --bind=127.0.0.1:",
        health_path: "/health",
        goal: "",
    },
];

/// The values of `KEYS`, for the baseline and for the package.
const VARIANTS: [&str; 2] = ["own", "oncekey"];

const WORKLOADS: [(&str, Workload); 2] = [("first", Workload::FirstExecution), ("replay", Workload::HotReplay)];

/// Identifies a target.
#[derive(Clone, Copy, PartialEq)]
struct Name {
    application: &'static str,
    variant: &'static str,
    requests: &'static str,
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}, {}", self.application, self.variant, self.requests)
    }
}

pub(crate) async fn run(config: Config) -> Result<Report> {
    let config = Config { clients: CLIENTS, cold_keys: 0, ..config };
    let package = build_package()?;
    let mut running = Vec::new();
    for application in &APPLICATIONS {
        for variant in VARIANTS {
            let target = application.start(variant, &package).await?;
            compare::preload(&target.server, &config).await?;
            running.push((application.name, variant, target));
        }
    }

    // Each variant is measured right after its baseline.
    let mut targets = Vec::new();
    for (requests, workload) in WORKLOADS {
        for &(application, variant, ref target) in &running {
            targets.push((Name { application, variant, requests }, (target, workload)));
        }
    }
    let comparison =
        Comparison::run(config, &targets, async |config, &(target, workload)| target.measure(config, workload).await);
    Ok(report(&comparison.await?))
}

/// Returns a directory with the package's sources and an extension module built with this program's profile.
///
/// The module in `python/oncekey` belongs to the tests, and is a debug build.
fn build_package() -> Result<PathBuf> {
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
    async fn start(&self, variant: &str, package: &Path) -> Result<Target> {
        let (database, address) = (Database::start(Store::Postgres)?, free_address()?);
        let mut command = Command::new(python()?);
        command.args(["-B", "-m"]).args(format!("{}{}", self.command, address.port()).split(' '));
        command.current_dir(workspace::root().join("crates/bench/apps"));
        command.env("PYTHONPATH", package).env("DATABASE_URL", database.url()).env("KEYS", variant);
        let mut process = Process::start(&mut command)?;
        process.wait_until_ready(address, self.health_path).await?;
        Ok(Target { server: Server { process, address }, database })
    }
}

fn report(comparison: &Comparison<Name>) -> Report {
    let mut text = format!(
        "{}\n\n\
         | Application | Requests | Own table, requests/s | oncekey, requests/s | Ratio (range) | Goal \
         | Python CPU µs | PostgreSQL CPU µs |\n\
         |---|---|---:|---:|---:|---:|---:|---:|\n",
        comparison.method(),
    );
    for (requests, workload) in WORKLOADS {
        for Application { name: application, goal, .. } in APPLICATIONS {
            let [baseline, package] = VARIANTS.map(|variant| comparison.get(Name { application, variant, requests }));
            let both = |field: fn(Sample) -> f64, separator| {
                [baseline, package].map(|series| integer(field(series.median()))).join(separator)
            };
            let _ = writeln!(
                text,
                "| {application} | {requests} | {} | {} | {} | {} | {} |",
                both(|sample| sample.per_second, " | "),
                package.throughput_ratios(baseline),
                if matches!(workload, Workload::FirstExecution) { goal } else { "" },
                both(|sample| sample.cpu, " → "),
                both(|sample| sample.database_cpu, " → "),
            );
        }
    }
    Report::new("python", text)
}
