//! The order model and its validation.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

/// The request body. The amount stays raw JSON (`12.50` or `"12.50"`) to avoid floating-point rounding.
#[derive(Deserialize, Serialize)]
pub(crate) struct Order {
    items: Vec<Item>,
    amount: Box<RawValue>,
    currency: String,
}

#[derive(Deserialize, Serialize)]
struct Item {
    sku: String,
    qty: u32,
}

/// The response body.
#[derive(Serialize)]
pub(crate) struct PlacedOrder {
    order_id: String,
    account_id: String,
    #[serde(flatten)]
    order: Order,
    status: &'static str,
}

impl PlacedOrder {
    pub(crate) fn new(order_id: String, account_id: String, order: Order) -> Self {
        Self { order_id, account_id, order, status: "created" }
    }
}

impl Order {
    /// Fails with the reason why the order is invalid.
    pub(crate) fn validate(&self) -> Result<(), &'static str> {
        if self.items.is_empty() || self.items.iter().any(|item| item.sku.is_empty() || item.qty == 0) {
            Err("an order must have items, each with a sku and a qty of at least 1")
        } else if !is_positive_decimal(self.amount.get().trim_matches('"')) {
            Err("the amount must be a positive decimal number, like 12.50")
        } else if self.currency.len() != 3 || !self.currency.bytes().all(|byte| byte.is_ascii_uppercase()) {
            Err("the currency must be three capital letters, like EUR")
        } else {
            Ok(())
        }
    }

    /// Waits two seconds for the item `made-to-order`, so that you can send a duplicate or kill the server meanwhile.
    /// Real slow work belongs in a job that the order's transaction queues, because this holds a connection.
    pub(crate) async fn prepare(&self) {
        if self.items.iter().any(|item| item.sku == "made-to-order") {
            tokio::time::sleep(Duration::from_secs(2)).await;
        }
    }
}

/// Accepts up to 15 digits on each side of an optional decimal point, unless all are zero.
fn is_positive_decimal(text: &str) -> bool {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let is_digits = |part: &str| (1..=15).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_digit());
    let is_zero = text.bytes().all(|byte| matches!(byte, b'0' | b'.'));
    is_digits(whole) && is_digits(fraction) && !is_zero
}
