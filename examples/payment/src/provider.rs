//! The client of the payment provider.

use std::time::Duration;

use axum::BoxError;
use axum::http::{StatusCode, header};
use serde::Deserialize;
use serde_json::json;
use uuid::Uuid;

/// How long a key can safely be sent again: an hour less than the 24 hours for which many providers remember one.
pub(crate) const KEY_LIFETIME: Duration = Duration::from_hours(23);

#[derive(Clone)]
pub(crate) struct Provider {
    client: reqwest::Client,
    charges_url: String,
}

/// The provider's final answer.
pub(crate) enum Decision {
    /// Holds the ID of the charge.
    Charged(String),
    Declined,
}

#[derive(Deserialize)]
struct Charge {
    id: String,
}

#[derive(Deserialize)]
struct Refusal {
    error: String,
}

impl Provider {
    pub(crate) fn new(url: &str, timeout: Duration) -> Result<Self, reqwest::Error> {
        let client = reqwest::Client::builder().timeout(timeout).build()?;
        Ok(Self { client, charges_url: format!("{url}/charges") })
    }

    /// Charges a card, with the payment's ID as the idempotency key.
    ///
    /// After an error, such as a timeout, a 5xx or a 409 for a key that is in use, the card may have been charged.
    pub(crate) async fn charge(&self, payment: Uuid, amount: i64, card: &str) -> Result<Decision, BoxError> {
        let body = json!({ "payment": payment, "amount": amount, "card": card }).to_string();
        let request = self.client.post(&self.charges_url).header("idempotency-key", payment.to_string()).body(body);
        let response = request.header(header::CONTENT_TYPE, "application/json").send().await?;
        match response.status() {
            StatusCode::CREATED => {
                Ok(Decision::Charged(serde_json::from_slice::<Charge>(&response.bytes().await?)?.id))
            }
            StatusCode::PAYMENT_REQUIRED => Ok(Decision::Declined),
            // Treat only the errors that rule out a charge as final. Another 400, such as the one for a key with changed
            // parameters, can follow a charge.
            StatusCode::BAD_REQUEST => {
                match serde_json::from_slice::<Refusal>(&response.bytes().await?)?.error.as_str() {
                    "invalid_card" => Ok(Decision::Declined),
                    error => Err(format!("the provider answered 400: {error}").into()),
                }
            }
            status => Err(format!("the provider answered {status}").into()),
        }
    }
}
