//! README scenarios and crash tests for each PostgreSQL release, and the tutorial.
//!
//! The gateway's tests run `oncekey verify`, the dashboard, the Prometheus rules and chaos on this example.

mod crashes;
mod database;
mod readme;
mod tutorial;

use oncekey_testkit::{Client, TestRequest, TestResponse, wait_until};

const TEA_ORDER: &str = r#"{"items":[{"sku":"tea","qty":2}],"amount":12.50,"currency":"EUR"}"#;

fn order(account: &str, key: &str) -> TestRequest {
    TestRequest::post("/orders").scope(account).key(key).json(TEA_ORDER)
}

/// Returns whether a response tells the client to retry. On a busy machine, any request can wait too long for its
/// duplicate or for a connection.
fn asks_for_retry(response: &TestResponse) -> bool {
    matches!(response.problem(), Some("in-progress" | "store-unavailable"))
}

async fn send_until_final(client: &Client, request: &TestRequest) -> TestResponse {
    let send = async || Some(client.call(request).await.unwrap()).filter(|response| !asks_for_retry(response));
    wait_until("a final response", send).await
}

fn order_id(response: &TestResponse) -> String {
    response.json()["order_id"].as_str().unwrap().to_owned()
}
