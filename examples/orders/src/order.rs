//! The order model, validation and shared responses.

use std::fmt::Display;
use std::time::Duration;

use axum::Json;
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use oncekey_tower::{Oncekey, State};
use serde::{Deserialize, Serialize};
use serde_json::json;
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
    pub(crate) order_id: String,
    pub(crate) account_id: String,
    #[serde(flatten)]
    pub(crate) order: Order,
    pub(crate) status: &'static str,
}

impl Order {
    /// Returns why the order is invalid, if it is. oncekey records and replays the resulting 422.
    pub(crate) fn validation_error(&self) -> Option<&'static str> {
        if self.items.is_empty() || self.items.iter().any(|item| item.sku.is_empty() || item.qty == 0) {
            Some("an order must have items, each with a sku and a qty of at least 1")
        } else if !is_positive_decimal(self.amount.get().trim_matches('"')) {
            Some("the amount must be a positive decimal number, like 12.50")
        } else if self.currency.len() != 3 || !self.currency.bytes().all(|byte| byte.is_ascii_uppercase()) {
            Some("the currency must be three capital letters, like EUR")
        } else {
            None
        }
    }

    /// Simulates slow work for `made-to-order` items.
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

impl PlacedOrder {
    pub(crate) fn created(self) -> Response {
        (StatusCode::CREATED, [(header::LOCATION, format!("/orders/{}", self.order_id))], Json(self)).into_response()
    }
}

pub(crate) fn error_response(status: StatusCode, reason: &str) -> Response {
    (status, Json(json!({ "error": reason }))).into_response()
}

/// Logs a database error and returns 500.
pub(crate) fn internal_error(error: impl Display) -> Response {
    tracing::error!(%error, "database query failed");
    error_response(StatusCode::INTERNAL_SERVER_ERROR, "database query failed")
}

/// Responds for an order that has no row: `processing` if its operation is pending, otherwise 404.
pub(crate) async fn pending_or_not_found(oncekey: &Oncekey, request: &Parts, order_id: &str) -> Response {
    let Ok(id) = order_id.parse() else { return error_response(StatusCode::NOT_FOUND, "no such order") };
    match oncekey.operation_state(request, id).await {
        Ok(Some(State::Processing)) => Json(json!({ "order_id": order_id, "status": "processing" })).into_response(),
        Ok(_) => error_response(StatusCode::NOT_FOUND, "no such order"),
        Err(error) => internal_error(error),
    }
}

/// Returns the caller's account. A real API would take it from a session or token. Without the
/// header, lookups find nothing and oncekey rejects new orders.
pub(crate) fn account(headers: &HeaderMap) -> String {
    headers.get("x-account-id").map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned()).unwrap_or_default()
}
