//! Starts the Python applications in `apps`.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use oncekey_testkit::{Client, Process, TestRequest, free_address, tool_directory};

use crate::database::{Database, Store};
use crate::server::Server;
use crate::target::Target;
use crate::{Result, workspace};

/// The connections of an application, and the threads of Django.
pub(crate) const POOL_SIZE: usize = 10;

/// An application in `apps`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Application {
    pub(crate) name: &'static str,
    /// The arguments of `python -m`, which end with the start of the address.
    arguments: &'static str,
}

pub(crate) const ASYNCPG: Application = Application {
    name: "asyncpg",
    arguments: "uvicorn asyncpg_app:app --no-access-log --timeout-keep-alive=60 --port=",
};
pub(crate) const SQLALCHEMY: Application = Application {
    name: "SQLAlchemy",
    arguments: "uvicorn sqlalchemy_app:app --no-access-log --timeout-keep-alive=60 --port=",
};
pub(crate) const DJANGO: Application = Application {
    name: "Django",
    arguments: "gunicorn django_app:app -k gthread --keep-alive=60 --timeout=0 --no-control-socket --bind=127.0.0.1:",
};
pub(crate) const APPLICATIONS: [Application; 3] = [ASYNCPG, SQLALCHEMY, DJANGO];

/// The SQLAlchemy application, with its handler written as a DBOS workflow.
pub(crate) const SQLALCHEMY_ON_DBOS: Application =
    Application { arguments: "uvicorn dbos_app:app --no-access-log --timeout-keep-alive=60 --port=", ..SQLALCHEMY };

/// The realistic application. Its forms are named after their connections to PostgreSQL.
pub(crate) const SHOP: Application = Application {
    name: "Persistent",
    arguments: "gunicorn shop_app:app -k gthread --keep-alive=60 --timeout=0 --no-control-socket --bind=127.0.0.1:",
};
pub(crate) const SHOP_WITH_NEW_CONNECTIONS: Application = Application {
    name: "New",
    arguments: "gunicorn shop_app:app -k gthread --keep-alive=60 --timeout=0 --no-control-socket \
        --env=NEW_CONNECTIONS=1 --bind=127.0.0.1:",
};
pub(crate) const SHOP_WITH_PRELOADING: Application =
    Application { name: "New, preloaded", ..SHOP_WITH_NEW_CONNECTIONS };

/// Returns the Python of the environment that `cargo xtask bench` installs.
pub(crate) fn interpreter() -> Result<PathBuf> {
    Ok(tool_directory("python-bench")?.join("bin/python"))
}

/// Returns a directory with the package's sources and an extension module built with this program's profile.
///
/// The module in `python/oncekey` belongs to the tests, and is a debug build.
pub(crate) fn build_package() -> Result<PathBuf> {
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

/// Returns the ID of the process that handles an application's requests. Under gunicorn, it is the server's child.
pub(crate) async fn worker_id(target: &Target) -> Result<i32> {
    let response = Client::new(target.server.address).call(&TestRequest::get("/pid")).await?;
    Ok(str::from_utf8(&response.body)?.parse()?)
}

impl Application {
    /// Starts the application with its own databases.
    pub(crate) async fn start(self, keys: &str, package: &Path) -> Result<Target> {
        self.start_with(Command::new(interpreter()?), Database::start(Store::Postgres)?, keys, package, POOL_SIZE).await
    }

    /// `python` runs the interpreter. Checks that the application replays a retry if it has keys.
    pub(crate) async fn start_with(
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
        python.current_dir(workspace::root().join("bench/apps")).env("PYTHONHASHSEED", "0");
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
        let server = Server { process, address };
        let checked = server.check_retry(keys != "none").await;
        checked.map_err(|error| format!("KEYS={keys}: {error}: {:#?}", server.process.stderr().all()))?;
        Ok(Target { server, database, _key_store: key_store })
    }
}
