//! The demo's in-memory orders API. Every POST creates an order or a payment and prints a line, which shows how
//! often the gateway lets a request execute.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::rejection::BytesRejection;
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::simulation::DELAY_HEADER;

/// The oldest order is evicted beyond this limit.
const MAX_ORDERS: usize = 10_000;
const MAX_ORDER_BYTES: usize = 64 * 1024;
const MAX_ITEMS: usize = 100;

/// How long the imaginary bank takes to approve a payment.
pub(super) const PAYMENT_TIME: Duration = Duration::from_secs(10);

pub(super) fn router() -> Router {
    Router::new()
        .route("/orders", post(create))
        .route("/orders/{id}", get(read))
        .route("/payments", post(pay))
        .layer(DefaultBodyLimit::max(MAX_ORDER_BYTES))
        .with_state(Arc::default())
}

type Orders = Arc<Mutex<OrderBook>>;

#[derive(Debug, Default)]
struct OrderBook {
    /// Oldest first.
    orders: VecDeque<Arc<Order>>,
    runs: u64,
}

impl OrderBook {
    /// Adds an order and returns the number of its run.
    fn add(&mut self, order: Arc<Order>) -> u64 {
        if self.orders.len() == MAX_ORDERS {
            self.orders.pop_front();
        }
        self.orders.push_back(order);
        self.count_run()
    }

    /// Counts an execution and returns its number.
    fn count_run(&mut self) -> u64 {
        self.runs += 1;
        self.runs
    }
}

/// The request body. The amount is kept as raw JSON to avoid floating-point rounding.
#[derive(Debug, Deserialize)]
struct NewOrder {
    items: Vec<Item>,
    amount: Box<RawValue>,
    currency: String,
}

#[derive(Debug, Deserialize, Serialize)]
struct Item {
    sku: String,
    qty: u32,
}

#[derive(Debug, Serialize)]
#[expect(clippy::struct_field_names, reason = "field names are part of the JSON API")]
struct Order {
    order_id: String,
    account_id: String,
    amount: Box<RawValue>,
    currency: String,
    items: Vec<Item>,
    status: &'static str,
}

type ApiResult = Result<Response, ApiError>;

struct ApiError(StatusCode, String);

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        (self.0, Json(serde_json::json!({ "error": self.1 }))).into_response()
    }
}

fn unprocessable(error: impl Into<String>) -> ApiError {
    ApiError(StatusCode::UNPROCESSABLE_ENTITY, error.into())
}

async fn create(State(orders): State<Orders>, headers: HeaderMap, body: Result<Bytes, BytesRejection>) -> ApiResult {
    let body = body.map_err(|rejection| ApiError(rejection.status(), rejection.body_text()))?;
    let order = Arc::new(new_order(&headers, &body)?);
    // Generated orders are neither stored nor printed, so that the user's own orders stay visible.
    if !headers.contains_key(DELAY_HEADER) {
        let run = orders.lock().add(Arc::clone(&order));
        eprintln!(
            "orders API, run {run}: created {} for {}, {} {}",
            order.order_id, order.account_id, order.amount, order.currency
        );
    }
    let location = format!("/orders/{}", order.order_id);
    Ok((StatusCode::CREATED, [(header::LOCATION, location)], Json(&*order)).into_response())
}

async fn pay(State(orders): State<Orders>, headers: HeaderMap) -> ApiResult {
    let account_id = account(&headers)?;
    let payment_id = format!("pay_{:016x}", fastrand::u64(..));
    let run = orders.lock().count_run();
    eprintln!("orders API, run {run}: started {payment_id} for {account_id}");
    tokio::time::sleep(PAYMENT_TIME).await;
    Ok((StatusCode::CREATED, Json(serde_json::json!({ "payment_id": payment_id, "status": "paid" }))).into_response())
}

async fn read(State(orders): State<Orders>, headers: HeaderMap, Path(id): Path<String>) -> ApiResult {
    let account = account(&headers)?;
    match orders.lock().orders.iter().find(|order| order.order_id == id && order.account_id == account) {
        Some(order) => Ok(Json(&**order).into_response()),
        None => Err(ApiError(StatusCode::NOT_FOUND, "this account has no such order".to_owned())),
    }
}

fn new_order(headers: &HeaderMap, body: &[u8]) -> Result<Order, ApiError> {
    let account_id = account(headers)?;
    let new: NewOrder =
        serde_json::from_slice(body).map_err(|error| ApiError(StatusCode::BAD_REQUEST, error.to_string()))?;
    if new.items.is_empty() || new.items.len() > MAX_ITEMS {
        return Err(unprocessable(format!("an order has 1 to {MAX_ITEMS} items")));
    }
    if new.items.iter().any(|item| item.sku.is_empty() || item.qty == 0) {
        return Err(unprocessable("an item needs a sku and a qty of at least 1"));
    }
    if !new.amount.get().starts_with(|c: char| c.is_ascii_digit()) {
        return Err(unprocessable("amount must be a non-negative number"));
    }
    if new.currency.len() != 3 || !new.currency.bytes().all(|byte| byte.is_ascii_uppercase()) {
        return Err(unprocessable("currency must be three letters, like EUR"));
    }
    let number = getrandom::u64().map_err(|error| ApiError(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()))?;
    Ok(Order {
        order_id: format!("ord_{number:016x}"),
        account_id,
        amount: new.amount,
        currency: new.currency,
        items: new.items,
        status: "created",
    })
}

fn account(headers: &HeaderMap) -> Result<String, ApiError> {
    let value = headers.get("x-account-id").and_then(|value| value.to_str().ok()).map(str::trim);
    match value {
        Some(account) if !account.is_empty() => Ok(account.to_owned()),
        _ => Err(ApiError(StatusCode::BAD_REQUEST, "X-Account-Id is missing".to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use axum::http::Request;
    use http_body_util::BodyExt as _;
    use tower::ServiceExt as _;

    use super::*;

    const ORDER: &str = r#"{"items":[{"sku":"A","qty":2}],"amount":1200.10,"currency":"EUR"}"#;

    async fn send(
        router: &Router,
        method: &str,
        path: &str,
        account: &str,
        body: &str,
    ) -> (StatusCode, HeaderMap, String) {
        let request = Request::builder().method(method).uri(path).header("X-Account-Id", account);
        let request = request.body(Body::from(body.to_owned())).expect("valid request");
        let response = router.clone().oneshot(request).await.expect("infallible");
        let (head, body) = response.into_parts();
        let body = body.collect().await.expect("read body").to_bytes();
        (head.status, head.headers, String::from_utf8(body.to_vec()).expect("UTF-8"))
    }

    #[tokio::test]
    async fn order_round_trips_with_exact_amount() {
        let router = router();
        for amount in ["1200.10", "1.2e3", "9007199254740993", "0.30000000000000000000000001"] {
            let order = ORDER.replace("1200.10", amount);
            let (status, headers, created) = send(&router, "POST", "/orders", "acc-1", &order).await;
            assert_eq!(status, StatusCode::CREATED);
            let location = headers["location"].to_str().expect("ASCII").to_owned();
            let id = location.strip_prefix("/orders/").expect("path should be valid").to_owned();
            let expected = format!(
                r#"{{"order_id":"{id}","account_id":"acc-1","amount":{amount},"currency":"EUR","items":[{{"sku":"A","qty":2}}],"status":"created"}}"#
            );
            assert_eq!(created, expected);
            let (status, _, read) = send(&router, "GET", &location, "acc-1", "").await;
            assert_eq!((status, read), (StatusCode::OK, created));
            let (status, _, _) = send(&router, "GET", &location, "acc-2", "").await;
            assert_eq!(status, StatusCode::NOT_FOUND);
        }
    }

    #[tokio::test]
    async fn every_post_creates_order() {
        let router = router();
        let (_, _, first) = send(&router, "POST", "/orders", "acc-1", ORDER).await;
        let (_, _, second) = send(&router, "POST", "/orders", "acc-1", ORDER).await;
        assert_ne!(first, second);
    }

    #[tokio::test]
    async fn invalid_order_returns_json_error() {
        let router = router();
        let large = ORDER.replace("EUR", &"E".repeat(MAX_ORDER_BYTES));
        let cases = [
            ("not json", 400),
            ("{}", 400),
            (&ORDER.replace("2}", "-2}"), 400),
            (&ORDER.replace("2}", "0}"), 422),
            (&ORDER.replace(r#"{"sku":"A","qty":2}"#, ""), 422),
            (&ORDER.replace("1200.10", "\"1200.10\""), 422),
            (&ORDER.replace("1200.10", "-1"), 422),
            (&ORDER.replace("EUR", "euro"), 422),
            (&large, 413),
        ];
        for (body, expected) in cases {
            let (status, headers, response) = send(&router, "POST", "/orders", "acc-1", body).await;
            assert_eq!(status.as_u16(), expected, "{response}");
            assert_eq!(headers["content-type"], "application/json");
            assert!(response.starts_with("{\"error\":"), "{response}");
        }
        let (status, _, _) = send(&router, "POST", "/orders", " ", ORDER).await;
        assert_eq!(status, StatusCode::BAD_REQUEST);
    }

    #[test]
    fn oldest_order_is_evicted_at_capacity() {
        let mut headers = HeaderMap::new();
        headers.insert("x-account-id", "acc-1".parse().unwrap());
        let mut book = OrderBook::default();
        let mut first = None;
        for _ in 0..=MAX_ORDERS {
            let order = Arc::new(new_order(&headers, ORDER.as_bytes()).ok().expect("valid order"));
            first.get_or_insert_with(|| order.order_id.clone());
            book.add(order);
        }
        assert_eq!(book.orders.len(), MAX_ORDERS);
        assert!(book.orders.iter().all(|order| Some(&order.order_id) != first.as_ref()));
    }
}
