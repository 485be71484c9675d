//! The Express example's `once`, used as a reader would use it in a larger application.

use oncekey_testkit::{Client, Process, TestRequest, free_address, node};

use super::application::Example;
use super::{Sql, order};
use crate::server::postgres_url;

const ROUTERS: &str = r#"
    for (const name of ["charges", "refunds"]) {
      const handle = async (request, response) => send(response, await once("acc-1", request, () => json(201, name)));
      app.use(`/${name}`, express.Router().post("/", express.json(), handle));
    }
    // Like a multipart parser, this one keeps the file outside `request.body`.
    const files = (request, response, next) => request.resume().on("end", () => ((request.body = {}), next()));
    const parsers = { raw: express.raw({ type: "*/*" }), text: express.text(), json: express.json(), none: [], files };
    for (const [name, parser] of Object.entries(parsers)) {
      const handle = async (request, response) => send(response, await once("acc-1", request, () => json(201, name)));
      app.post(`/uploads/${name}`, parser, handle);
    }
    app.post("/status", async (request, response) => send(response, await once("acc-1", request, async (client) => {
      await client.query("INSERT INTO orders (account_id, content) VALUES ('acc-1', '')");
      const [status, outcome] = request.get("X-Status").split("-");
      return json(Number(status), {}, outcome && { "Oncekey-Outcome": outcome });
    })));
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
async fn different_upload_is_never_replayed() {
    let (_process, client) = start(&postgres_url().await).await;
    for (parser, expected) in [
        ("raw", [201, 201, 409]),
        ("text", [201, 201, 409]),
        ("json", [415; 3]),
        ("none", [415; 3]),
        ("files", [415; 3]),
    ] {
        let upload = TestRequest::post(format!("/uploads/{parser}")).key(parser).header("content-type", "text/plain");
        for (body, status) in ["first", "first", "second"].into_iter().zip(expected) {
            let response = client.call(&upload.clone().body(body)).await.expect("response");
            assert_eq!(response.status, status, "{parser}: {body}");
        }
    }
}

#[tokio::test]
async fn reply_decides_what_commits_and_what_is_replayed() {
    let database = postgres_url().await;
    let (_process, client) = start(&database).await;
    let sql = Sql::connect(&database).await;
    // Each case has the handler's first status and outcome, the status of the retry, and the rows that both leave.
    for (first, retry, rows) in [
        ("503", 201, 1),
        ("500", 201, 1),
        ("429", 201, 1),
        ("403", 201, 1),
        ("422", 422, 0),
        ("303", 303, 1),
        ("402-completed", 402, 1),
        ("403-completed", 403, 1),
    ] {
        let request = |status| TestRequest::post("/status").key(first).header("x-status", status);
        assert_eq!(client.call(&request(first)).await.expect("response").status.as_str(), &first[..3]);
        assert_eq!(client.call(&request("201")).await.expect("response").status, retry, "{first}");
        assert_eq!(sql.count("orders").await, rows, "{first}");
        sql.execute("DELETE FROM orders").await;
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
