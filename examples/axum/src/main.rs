//! An axum application that places each order once. See the README for usage.

use std::sync::atomic::{AtomicU32, Ordering};

use axum::http::StatusCode;
use axum::routing::post;
use axum::{Extension, Router};
use oncekey::{Attempt, Oncekey, Route, ScopeExtractor};

static ORDERS: AtomicU32 = AtomicU32::new(0);

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments = std::env::args().skip(1);
    let address = arguments.next().unwrap_or_else(|| "127.0.0.1:3000".to_owned());
    let database = arguments.next().unwrap_or_else(|| "orders.db".to_owned());

    let store = oncekey::sqlite::open(database)?;
    // A real API would take the account from its authentication middleware.
    let scope = ScopeExtractor::trusted_header("X-Account-Id");
    let oncekey = Oncekey::builder(store, scope).route(Route::post("/orders")).build().await?;
    let app = Router::new().route("/orders", post(place)).layer(oncekey.layer());

    let listener = tokio::net::TcpListener::bind(address).await?;
    eprintln!("listening on http://{}", listener.local_addr()?);
    axum::serve(listener, app).with_graceful_shutdown(shutdown_signal()).await?;
    oncekey.shutdown().await;
    Ok(())
}

/// Places an order. `attempt` is present only if the request has an idempotency key.
async fn place(attempt: Option<Extension<Attempt>>) -> (StatusCode, String) {
    let order = ORDERS.fetch_add(1, Ordering::Relaxed) + 1;
    let attempt = attempt.map(|Extension(attempt)| format!(" by attempt {} of {}", attempt.number, attempt.id));
    (StatusCode::CREATED, format!("order {order} placed{}\n", attempt.unwrap_or_default()))
}

async fn shutdown_signal() {
    let _ = tokio::signal::ctrl_c().await;
}
