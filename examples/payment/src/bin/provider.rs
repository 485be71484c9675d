//! An in-memory fake payment provider that supports idempotency keys. Special card names trigger
//! failures. With the `ignore-keys` argument, every call creates a charge.
//!
//! - `declined`: always responds with 402.
//! - `fails`: responds to a key's first call with 500, without charging.
//! - `hangs`: charges, but never responds to a key's first call.
//! - `short-delay`: charges, and responds 20 ms later.

use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router, routing::post};
use serde_json::{Value, json};

#[derive(Clone, Default)]
struct Provider {
    ignores_keys: bool,
    ledger: Arc<Mutex<Ledger>>,
}

/// All charges, plus the response and call count for each key.
#[derive(Default)]
struct Ledger {
    charges: Vec<Value>,
    responses: HashMap<String, Value>,
    calls: HashMap<String, u32>,
}

#[tokio::main]
async fn main() -> io::Result<()> {
    let mut arguments = std::env::args().skip(1);
    let address = arguments.next().unwrap_or_else(|| "127.0.0.1:3001".to_owned());
    let provider = Provider { ignores_keys: arguments.next().as_deref() == Some("ignore-keys"), ..Provider::default() };
    let app = Router::new().route("/charges", post(charge).get(charges)).with_state(provider);
    let listener = tokio::net::TcpListener::bind(address).await?;
    eprintln!("listening on http://{}", listener.local_addr()?);
    axum::serve(listener, app).await
}

async fn charge(State(provider): State<Provider>, headers: HeaderMap, Json(order): Json<Value>) -> Response {
    let key = headers.get("idempotency-key").and_then(|key| key.to_str().ok()).unwrap_or_default().to_owned();
    let card = order["card"].as_str().unwrap_or_default().to_owned();
    let is_first = {
        let mut ledger = provider.ledger();
        let calls = ledger.calls.entry(key.clone()).or_default();
        *calls += 1;
        *calls == 1
    };
    if card == "fails" && is_first {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    }
    if card == "declined" {
        return StatusCode::PAYMENT_REQUIRED.into_response();
    }
    let response = provider.ledger().charge(&key, order, provider.ignores_keys);
    // Delay or withhold the response after charging.
    match card.as_str() {
        "short-delay" => tokio::time::sleep(Duration::from_millis(20)).await,
        "hangs" if is_first => std::future::pending().await,
        _ => {}
    }
    (StatusCode::CREATED, Json(response)).into_response()
}

impl Provider {
    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Ledger {
    fn charge(&mut self, key: &str, mut order: Value, ignores_keys: bool) -> Value {
        if let Some(response) = self.responses.get(key)
            && !ignores_keys
        {
            return response.clone();
        }
        let response = json!({ "id": format!("ch_{}", self.charges.len() + 1) });
        order["id"] = response["id"].clone();
        self.charges.push(order);
        self.responses.insert(key.to_owned(), response.clone());
        response
    }
}

/// Lists all charges.
async fn charges(State(provider): State<Provider>) -> Json<Value> {
    Json(json!(provider.ledger().charges))
}
