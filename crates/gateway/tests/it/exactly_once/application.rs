//! Starts the examples and the test applications.

use std::net::SocketAddr;
use std::process::Command;

use oncekey_testkit::{
    Client, Process, TEST_TIMEOUT, TestRequest, free_address, node, python_with_oncekey, wait_until,
};

use super::Sql;
use crate::command::oncekey;

const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples");
const TEST_APPS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../testkit/apps");

/// gunicorn imports the application once, so it replaces a killed worker in a fraction of a second.
const GUNICORN: &str = "-m gunicorn --preload --no-control-socket";
const UVICORN_WORKER: &str = "--worker-class uvicorn.workers.UvicornWorker";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Example {
    /// One process, started with `python main.py`.
    FastApi,
    /// A uvicorn worker under gunicorn.
    FastApiInWorker,
    /// Like `FastApiInWorker`, without oncekey.
    UnprotectedFastApi,
    Django,
    Express,
}

impl Example {
    pub(super) fn directory(self) -> String {
        let name = match self {
            Self::FastApi | Self::FastApiInWorker | Self::UnprotectedFastApi => "fastapi",
            Self::Django => "django",
            Self::Express => "express",
        };
        format!("{EXAMPLES}/{name}")
    }

    pub(super) fn read(self, file: &str) -> String {
        std::fs::read_to_string(format!("{}/{file}", self.directory())).expect(file)
    }

    /// Returns the SQL expression for the first item's name in a row of `orders`.
    pub(super) fn sku(self) -> &'static str {
        if self == Self::Django { "items #>> '{0,sku}'" } else { "content::json #>> '{items,0,sku}'" }
    }

    /// Prepares an empty database as the example's README says. The FastAPI example does that itself.
    pub(super) async fn migrate(self, database: &str) {
        match self {
            Self::Django => {
                for arguments in ["manage.py makemigrations --check", "manage.py migrate"] {
                    run(python(arguments).current_dir(self.directory()).env("DATABASE_URL", database)).await;
                }
            }
            Self::Express => {
                run(oncekey().args(["migrate", "--store", database])).await;
                Sql::connect(database).await.execute(&self.read("schema.sql")).await;
            }
            Self::FastApi | Self::FastApiInWorker | Self::UnprotectedFastApi => {}
        }
    }

    pub(super) async fn start(self, database: &str) -> Application {
        self.start_at(free_address().expect("allocate port"), database, &[]).await
    }

    pub(super) async fn start_at(self, address: SocketAddr, database: &str, variables: &[(&str, &str)]) -> Application {
        let mut command = match self {
            Self::FastApi => python("main.py"),
            Self::FastApiInWorker => python(&format!("{GUNICORN} {UVICORN_WORKER} --bind {address} main:app")),
            Self::UnprotectedFastApi => {
                let mut command = python(&format!("{GUNICORN} {UVICORN_WORKER} --bind {address} unprotected_app:app"));
                command.args(["--pythonpath", TEST_APPS]);
                command
            }
            Self::Django => python(&format!("{GUNICORN} --threads 16 --bind {address} shop.wsgi")),
            Self::Express => {
                let mut command = node().expect("Node.js");
                command.arg("app.js");
                command
            }
        };
        command.current_dir(self.directory()).env("PORT", address.port().to_string()).envs(variables.iter().copied());
        Application::start(&mut command, address, database).await
    }
}

/// Returns a Python command. `arguments` are separated by spaces.
fn python(arguments: &str) -> Command {
    let mut command = python_with_oncekey().expect("Python");
    command.arg("-B").args(arguments.split(' '));
    command
}

async fn run(command: &mut Command) {
    let mut process = Process::start(command).expect("start the command");
    assert!(process.wait_for_exit(TEST_TIMEOUT).await.expect("the command should exit").success());
}

/// A running application. Dropping it also kills its workers.
pub(super) struct Application {
    pub(super) process: Process,
    pub(super) address: SocketAddr,
}

impl Application {
    /// Starts `mistakes_app.py`.
    pub(super) async fn with_mistakes(database: &str) -> Self {
        let address = free_address().expect("allocate port");
        let mut command = python(&format!("-m uvicorn mistakes_app:app --port {}", address.port()));
        Self::start(command.current_dir(TEST_APPS), address, database).await
    }

    async fn start(command: &mut Command, address: SocketAddr, database: &str) -> Self {
        let process = Process::start(command.env("DATABASE_URL", database)).expect("start the application");
        let application = Self { process, address };
        application.wait_until_serving().await;
        application
    }

    /// Waits for any response. An open port is not enough, because gunicorn listens before its worker has started.
    pub(super) async fn wait_until_serving(&self) {
        let client = Client::new(self.address);
        wait_until("the application to respond", async || client.call(&TestRequest::get("/")).await.ok()).await;
    }
}

impl Drop for Application {
    fn drop(&mut self) {
        // This fails only if the process has exited already.
        let _ = self.process.kill9_with_children();
    }
}
