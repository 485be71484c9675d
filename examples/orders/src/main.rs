//! An orders API that commits each order and its recorded response in one transaction.
//!
//! This file configures oncekey and the server. `order` defines the data model, and `postgres` has
//! the handlers. See the README for usage.

mod order;
mod postgres;

use std::error::Error;
use std::time::Duration;

use axum::Extension;
use oncekey_tower::{Oncekey, Route, ScopeExtractor, Settings};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    tracing_subscriber::fmt().with_max_level(tracing_subscriber::filter::LevelFilter::WARN).init();
    let hours = setting("IDEMPOTENCY_TTL_HOURS").map_or(Ok(48), |hours| hours.parse())?;
    let port = setting("PORT").map_or(Ok(8000), |port| port.parse::<u16>())?;
    let lease = Duration::from_millis(setting("LEASE_MS").map_or(Ok(5000), |lease| lease.parse())?);
    let url = setting("DATABASE_URL").unwrap_or_else(|| "postgres://postgres@127.0.0.1/orders".to_owned());
    let api = postgres::api(&url).await?;
    let store = oncekey_tower::postgres::open(&url).await?;

    // The short wait suits clients that retry after a 202. Remove it if yours treat every 2xx as success.
    let route =
        Route::post("/orders").transactional().ttl(Duration::from_hours(hours)).duplicate_wait(Duration::from_secs(1));
    // A real API would take the account from its authentication middleware.
    let scope = ScopeExtractor::trusted_header("X-Account-Id");
    // After a crash, a retry executes once the old process's lease has expired.
    let set_lease = |settings: &mut Settings| settings.lease = lease;
    let oncekey = Oncekey::builder(store, scope).route(route).settings(set_lease).build().await?;
    let app = api.layer(Extension(oncekey.clone())).layer(oncekey.layer());

    let listener = TcpListener::bind(("127.0.0.1", port)).await?;
    eprintln!("listening on http://{}", listener.local_addr()?);
    axum::serve(listener, app).with_graceful_shutdown(shutdown_signal()?).await?;
    oncekey.shutdown().await;
    Ok(())
}

#[expect(clippy::disallowed_methods, reason = "all environment access goes through this function")]
fn setting(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// Resolves on Ctrl-C or SIGTERM. Running requests then finish before the server exits.
fn shutdown_signal() -> std::io::Result<impl Future<Output = ()>> {
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    Ok(async move {
        tokio::select! { _ = interrupt.recv() => {}, _ = terminate.recv() => {} }
    })
}
