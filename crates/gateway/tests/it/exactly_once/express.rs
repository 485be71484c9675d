//! The Express example's `once`, used as a reader would use it in a larger application.

use oncekey_testkit::{Client, Process, free_address, node};

use super::application::Example;
use super::{Sql, order};
use crate::server::postgres_url;

const ROUTERS: &str = r#"
    for (const name of ["charges", "refunds"]) {
      const handle = async (request, response) => send(response, await once("acc-1", request, () => json(201, name)));
      app.use(`/${name}`, express.Router().post("/", express.json(), handle));
    }
    app.get("/ready", (request, response) => response.end());
"#;

/// Starts the example with [`ROUTERS`] on an empty database.
async fn start(database: &str) -> (Process, Client) {
    Example::Express.migrate(database).await;
    let address = free_address().expect("allocate port");
    let mut command = node().expect("Node.js");
    command.arg("--eval").arg(Example::Express.read("app.js") + ROUTERS);
    command.env("DATABASE_URL", database).env("PORT", address.port().to_string());
    let mut process = Process::start(&mut command).expect("start Node.js");
    process.wait_until_ready(address, "/ready").await.expect("the application should become ready");
    (process, Client::new(address))
}

#[tokio::test]
async fn key_of_one_router_is_not_replayed_by_another() {
    let (_process, client) = start(&postgres_url().await).await;
    for (path, status, is_replay) in [("/charges", 201, false), ("/refunds", 409, false), ("/charges", 201, true)] {
        let response = client.call(&order(path, "k")).await.expect("response");
        assert_eq!((response.status.as_u16(), response.is_replay()), (status, is_replay), "{path}");
    }
}

#[tokio::test]
async fn record_without_a_response_is_reported_and_not_executed() {
    let database = postgres_url().await;
    let (_process, client) = start(&database).await;
    let sql = Sql::connect(&database).await;
    assert_eq!(client.call(&order("/orders", "k")).await.expect("response").status, 201);
    for (change, status) in [("response_body = NULL", 409), ("state = 'unknown'", 504)] {
        sql.execute(&format!("UPDATE oncekey.idempotency_keys SET {change}")).await;
        assert_eq!(client.call(&order("/orders", "k")).await.expect("response").status, status);
    }
    assert_eq!(sql.count("orders").await, 1);
}
