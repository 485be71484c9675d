//! README scenarios and crash tests for each database.

#![expect(clippy::unwrap_used, reason = "test helpers may panic")]

mod crashes;
mod database;
mod readme;

use oncekey_testkit::{Client, TestRequest, TestResponse};

const TEA: &str = r#"{"items":[{"sku":"tea","qty":2}],"amount":12.50,"currency":"EUR"}"#;

fn order(account: &str, key: &str) -> TestRequest {
    TestRequest::post("/orders").scope(account).key(key).json(TEA)
}

/// Repeats a request while it returns 202. No backoff is needed, because the server waits a second
/// before each 202.
async fn send_until_final(client: &Client, call: &TestRequest) -> TestResponse {
    loop {
        let response = client.call(call).await.unwrap();
        if response.status != 202 {
            return response;
        }
    }
}

fn id(response: &TestResponse) -> String {
    response.json()["order_id"].as_str().unwrap().to_owned()
}
