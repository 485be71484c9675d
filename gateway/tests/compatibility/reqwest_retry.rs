// The client guide's example for reqwest-retry. A test keeps the two equal.

use reqwest_middleware::{ClientBuilder, ClientWithMiddleware, Result};
use reqwest_retry::{RetryTransientMiddleware, policies::ExponentialBackoff};
use std::time::Duration;

fn with_retries(client: reqwest::Client) -> ClientWithMiddleware {
    let policy = ExponentialBackoff::builder().build_with_max_retries(10);
    ClientBuilder::new(client).with(RetryTransientMiddleware::new_with_policy(policy)).build()
}

async fn post(client: &ClientWithMiddleware, url: &str, key: &str, json: String) -> Result<reqwest::Response> {
    let request = client.post(url).header("Idempotency-Key", key).header("Content-Type", "application/json");
    request.body(json).timeout(Duration::from_secs(15)).send().await
}
