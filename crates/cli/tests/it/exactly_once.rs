//! Transactional gateway routes, whose applications commit through `oncekey.complete`.
//!
//! `oncekey.complete` is a SQL function that records the response inside the application's own
//! transaction. See `docs/guides/exactly-once.md`.

mod crashes;
mod dashboard;
mod examples;
mod protocol;
mod sql_records;

use std::net::SocketAddr;
use std::process::Command;

use oncekey_testkit::{Process, TestRequest, node, python, wait_until};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_postgres::NoTls;

const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples");

/// Builds an order that all examples accept. Its item is named after its key.
fn order(path: &str, key: &str) -> TestRequest {
    let body = format!(r#"{{"items":[{{"sku":"{key}","qty":2}}],"amount":12.50,"currency":"EUR"}}"#);
    TestRequest::post(path).scope("acc-1").key(key).json(body)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Example {
    FastApi,
    /// The FastAPI example plus the deliberately incorrect endpoints of `mistakes_app.py`.
    FastApiWithMistakes,
    Django,
    Express,
}

impl Example {
    fn directory(self) -> String {
        let name = match self {
            Self::FastApi | Self::FastApiWithMistakes => "fastapi",
            Self::Django => "django",
            Self::Express => "express",
        };
        format!("{EXAMPLES}/{name}")
    }

    fn read(self, file: &str) -> String {
        std::fs::read_to_string(format!("{}/{file}", self.directory())).expect(file)
    }

    /// Starts the application as a single process and waits until it listens.
    async fn start(self, database: &str, address: SocketAddr) -> Process {
        let port = address.port().to_string();
        let mut command =
            if self == Self::Express { node().expect("Node.js") } else { Command::new(python().expect("Python")) };
        let uvicorn = |application| ["-B", "-m", "uvicorn", application, "--no-access-log", "--port", &port];
        match self {
            Self::FastApi => command.args(uvicorn("main:app")),
            Self::FastApiWithMistakes => {
                command.args(uvicorn("mistakes_app:app")).env("PYTHONPATH", "../../crates/testkit/apps")
            }
            Self::Django => command.args(["-B", "app.py", "runserver", "--noreload", &port]),
            Self::Express => command.arg("app.js").env("PORT", &port),
        };
        command.current_dir(self.directory()).env("DATABASE_URL", database);
        let process = Process::start(&mut command).expect("start the application");
        wait_until("the application to listen", async || TcpStream::connect(address).await.ok()).await;
        process
    }
}

/// A database connection that can keep a transaction open.
struct Sql {
    client: tokio_postgres::Client,
    _driver: JoinSet<Result<(), tokio_postgres::Error>>,
}

impl Sql {
    async fn connect(url: &str) -> Self {
        let (client, connection) = tokio_postgres::connect(url, NoTls).await.expect("connect");
        Self { client, _driver: JoinSet::from_iter([connection]) }
    }

    async fn execute(&self, sql: &str) {
        self.client.batch_execute(sql).await.expect(sql);
    }

    /// Runs `SELECT count(*) FROM {rows}`. `rows` is a table name with an optional `WHERE` clause.
    async fn count(&self, rows: &str) -> i64 {
        let result = self.client.query_typed(&format!("SELECT count(*) FROM {rows}"), &[]).await.expect(rows);
        result[0].get(0)
    }

    async fn wait_for_any(&self, rows: &str) {
        wait_until(rows, async || (self.count(rows).await > 0).then_some(())).await;
    }
}
