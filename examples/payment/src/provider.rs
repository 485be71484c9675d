//! The payment provider client.

use std::fmt;
use std::time::Duration;

use axum::http::{StatusCode, header};
use serde::Deserialize;
use serde_json::json;

#[derive(Clone)]
pub(crate) struct Provider {
    client: reqwest::Client,
    charges_url: String,
}

/// The provider's final decision.
#[derive(Deserialize)]
pub(crate) struct Charge {
    /// `None` if the card was declined.
    pub(crate) id: Option<String>,
}

/// The call failed, and the card may or may not have been charged.
pub(crate) struct ProviderError(String);

impl fmt::Display for ProviderError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the provider request failed: {}", self.0)
    }
}

impl From<reqwest::Error> for ProviderError {
    fn from(error: reqwest::Error) -> Self {
        Self(error.to_string())
    }
}

impl Provider {
    pub(crate) fn new(url: &str) -> Result<Self, reqwest::Error> {
        let client = reqwest::Client::builder().timeout(Duration::from_secs(10)).build()?;
        Ok(Self { client, charges_url: format!("{url}/charges") })
    }

    /// Charges a card. Calls with the same key create only one charge.
    pub(crate) async fn charge(
        &self,
        key: &str,
        payment: &str,
        amount: i64,
        card: &str,
    ) -> Result<Charge, ProviderError> {
        let body = json!({ "payment": payment, "amount": amount, "card": card }).to_string();
        let request = self.client.post(&self.charges_url).header("idempotency-key", key).body(body);
        let response = request.header(header::CONTENT_TYPE, "application/json").send().await?;
        match response.status() {
            StatusCode::CREATED => {
                let charge = response.bytes().await?;
                serde_json::from_slice(&charge).map_err(|error| ProviderError(error.to_string()))
            }
            StatusCode::PAYMENT_REQUIRED => Ok(Charge { id: None }),
            status => Err(ProviderError(format!("unexpected status {status}"))),
        }
    }
}
