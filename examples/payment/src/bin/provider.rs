//! A fake payment provider, which keeps its charges in memory and makes one for each idempotency key. The README lists
//! the cards that make it fail. With the argument `ignore-keys`, every call creates a charge.

use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::{Json, Router, routing::post};
use serde_json::{Value, json};

type Answer = (StatusCode, Json<Value>);

#[derive(Clone, Default)]
struct Provider {
    ignores_keys: bool,
    ledger: Arc<Mutex<Ledger>>,
}

#[derive(Default)]
struct Ledger {
    charges: Vec<Value>,
    /// The result of each key's first call, and when that call ends.
    results: HashMap<String, (Answer, Instant)>,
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

async fn charge(State(provider): State<Provider>, headers: HeaderMap, Json(order): Json<Value>) -> Answer {
    let key = headers.get("idempotency-key").and_then(|key| key.to_str().ok()).unwrap_or_default();
    let card = order["card"].as_str().unwrap_or_default().to_owned();
    let delay = Duration::from_millis(if card == "short-delay" { 20 } else { 0 });
    let key_in_use = error(StatusCode::CONFLICT, "key in use");
    let result = {
        let mut ledger = provider.ledger();
        match ledger.results.get(key) {
            Some(_) if provider.ignores_keys => return ledger.charge(&card, order),
            Some((_, end)) if Instant::now() < *end => return key_in_use,
            Some((result, _)) => return result.clone(),
            None => {}
        }
        let result = ledger.charge(&card, order);
        ledger.results.insert(key.to_owned(), (result.clone(), Instant::now() + delay));
        result
    };
    // Delay or hide the result of a key's first call, although the card has already been charged or declined.
    tokio::time::sleep(delay).await;
    match card.as_str() {
        "hangs" => std::future::pending().await,
        "fails" | "declined-later" => error(StatusCode::INTERNAL_SERVER_ERROR, "internal error"),
        "changed" => error(StatusCode::BAD_REQUEST, "key used with other parameters"),
        "busy" => key_in_use,
        _ => result,
    }
}

/// Lists all charges.
async fn charges(State(provider): State<Provider>) -> Json<Value> {
    Json(json!(provider.ledger().charges))
}

fn error(status: StatusCode, message: &str) -> Answer {
    (status, Json(json!({ "error": message })))
}

impl Provider {
    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Ledger {
    fn charge(&mut self, card: &str, mut order: Value) -> Answer {
        if card == "invalid" {
            return error(StatusCode::BAD_REQUEST, "invalid_card");
        }
        if card.starts_with("declined") {
            return error(StatusCode::PAYMENT_REQUIRED, "card declined");
        }
        order["id"] = format!("ch_{}", self.charges.len() + 1).into();
        self.charges.push(order.clone());
        (StatusCode::CREATED, Json(order))
    }
}
