//! README scenarios and crash tests for each PostgreSQL release.

#![expect(clippy::unwrap_used, reason = "test helpers may panic")]

mod crashes;
mod database;
mod readme;

use oncekey_testkit::{Client, TestRequest, TestResponse};

const TEA_ORDER: &str = r#"{"items":[{"sku":"tea","qty":2}],"amount":12.50,"currency":"EUR"}"#;

fn order(account: &str, key: &str) -> TestRequest {
    TestRequest::post("/orders").scope(account).key(key).json(TEA_ORDER)
}

/// Repeats a request while it returns 202. No backoff is needed, because the server waits a second
/// before each 202.
async fn send_until_final(client: &Client, request: &TestRequest) -> TestResponse {
    loop {
        let response = client.call(request).await.unwrap();
        if response.status != 202 {
            return response;
        }
    }
}

fn order_id(response: &TestResponse) -> String {
    response.json()["order_id"].as_str().unwrap().to_owned()
}
