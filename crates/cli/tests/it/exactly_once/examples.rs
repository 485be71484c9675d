//! The FastAPI example's endpoints, and common integration mistakes.
//!
//! The admin API calls a guarantee level a `class`.

use std::process::Command;

use oncekey_testkit::{Client, Process, TEST_TIMEOUT, TestRequest, by_tier, free_address, python, wait_until};

use super::{EXAMPLES, Example, Sql, order};
use crate::gateway::harness::{Gateway, assert_problem};
use crate::server::postgres_url;

#[tokio::test]
async fn one_command_starts_the_orders_api() {
    let [address, admin, application, database] = [(); 4].map(|()| free_address().expect("allocate port"));
    let mut command = Command::new(format!("{EXAMPLES}/fastapi/run.sh"));
    for (name, address) in
        [("PORT", address), ("ADMIN_PORT", admin), ("APP_PORT", application), ("DATABASE_PORT", database)]
    {
        command.env(name, address.port().to_string());
    }
    command.env("GATEWAY", env!("CARGO_BIN_EXE_oncekey")).env("PYTHON", python().expect("Python"));
    let mut script = Process::start(command.env("PYTHONDONTWRITEBYTECODE", "1")).expect("start the script");
    let checks = async {
        script.wait_until_ready(admin, "/readyz").await.expect("the gateway should become ready");
        let stats = Client::new(admin).call(&TestRequest::get("/api/stats")).await.expect("response");
        assert_eq!(stats.json()["class"], "exactly_once");
        check_endpoints(&Client::new(address)).await;
    };
    // Catch a failed assertion, because unwinding would kill the script before it stops its servers.
    let result = futures_util::FutureExt::catch_unwind(std::panic::AssertUnwindSafe(checks)).await;
    script.terminate().expect("SIGTERM");
    assert!(script.wait_for_exit(TEST_TIMEOUT).await.expect("the script should exit").success());
    assert!(result.is_ok());
}

async fn check_endpoints(client: &Client) {
    let send = async |request: TestRequest| client.call(&request).await.expect("response");

    // A retry gets the original response, byte for byte.
    let (first, replay) = (send(order("/orders", "tea")).await, send(order("/orders", "tea")).await);
    assert_eq!(first.status, 201);
    assert!(!first.is_replay());
    assert!(replay.is_replay());
    assert!(first.body.ends_with(br#""amount":12.50,"currency":"EUR","status":"created"}"#), "{first:?}");
    assert_eq!((&replay.body, replay.header("location")), (&first.body, first.header("location")));

    // Only the order's account can read it.
    let location = first.header("location").expect("Location");
    assert_eq!(send(TestRequest::get(location).scope("acc-1")).await.body, first.body);
    assert_eq!(send(TestRequest::get(location).scope("acc-2")).await.status, 404);

    // A validation error is replayed too.
    for is_replay in [false, true] {
        let rejected = send(order("/orders", "invalid").body("{}")).await;
        assert_eq!((rejected.status.as_u16(), rejected.is_replay()), (422, is_replay));
    }

    // A queued order can be read at once, and is created later.
    let accepted = send(order("/orders", "made-to-order").header("prefer", "respond-async")).await;
    assert_eq!(accepted.status, 202);
    let id = accepted.header("oncekey-operation-id").expect("operation ID");
    let status = async || send(TestRequest::get(format!("/orders/{id}")).scope("acc-1")).await.json()["status"].take();
    assert!(matches!(status().await.as_str(), Some("processing" | "created")));
    send(TestRequest::get(format!("/oncekey/operations/{id}")).scope("acc-1").header("prefer", "wait=30")).await;
    wait_until("the queued order", async || (status().await == "created").then_some(())).await;
}

#[tokio::test]
async fn examples_pass_verify() {
    for &example in by_tier(&[Example::Express][..], &[Example::Express, Example::FastApi, Example::Django]) {
        let (store, address) = (postgres_url().await, free_address().expect("allocate port"));
        Sql::connect(&store).await.execute(&example.read("schema.sql")).await;
        let _application = example.start(&store, address).await;
        let gateway = Gateway::on_store(&store, &format!("http://{address}"), &example.read("oncekey.toml")).await;
        crate::verify::assert_verified(&format!("http://{}/orders", gateway.address)).await;
    }
}

#[tokio::test]
async fn mistakes_are_never_reported_as_success() {
    let (store, address) = (postgres_url().await, free_address().expect("allocate port"));
    let sql = Sql::connect(&store).await;
    sql.execute(&Example::FastApi.read("schema.sql")).await;
    let application = Example::FastApiWithMistakes.start(&store, address).await;
    let settings = "[defaults]\ntransactional = true\nrecord_timeout = \"10s\"\n";
    let gateway = Gateway::on_store(&store, &format!("http://{address}"), settings).await;

    // The application ignores an error from `oncekey_complete` and responds with 201, although
    // PostgreSQL has turned its COMMIT into a rollback.
    assert_problem(&gateway.send(&order("/swallowed-completion-error", "a")).await, 504, "outcome-unknown");
    gateway.wait_for_metric("oncekey_integration_errors_total 1").await;

    // The example's `exactly_once` helper rolls back when the handler returns an error response.
    assert_eq!(gateway.send(&order("/error-after-write", "returned")).await.status, 500);
    assert_eq!(sql.count("orders").await, 0);

    // The handler ignores a failed query. That aborts the transaction, so `oncekey_complete` fails.
    assert_eq!(gateway.send(&order("/swallowed-query-error", "b")).await.status, 500);
    application.stderr().wait_for("current transaction is aborted").await.expect("error in the log");
    assert_eq!(sql.count("orders").await, 0);

    // The handler calls `oncekey_complete` outside a transaction. This request may need a retry,
    // because uvicorn closes its connection after the previous exception.
    let response = wait_until("a response from the application", async || {
        Some(gateway.send(&order("/autocommit", "c")).await).filter(|response| response.problem().is_none())
    });
    assert_eq!(response.await.status, 500);
    application.stderr().wait_for("this transaction has written nothing").await.expect("error in the log");
    assert_eq!(sql.count("idempotency_keys WHERE status = 'completed'").await, 0);
}
