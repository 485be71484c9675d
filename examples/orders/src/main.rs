//! An orders API that commits each order and its recorded response in one transaction.
//!
//! This file configures oncekey and the server, and `order` defines the data model. `postgres` and
//! `sqlite` are alternative backends; a real application needs only one. See the README for usage.

mod order;
mod postgres;
mod sqlite;

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use axum::{Extension, Router};
use oncekey::protocol::policy::{Policy, Timing};
use oncekey::store::TransactionalStore;
use oncekey::{AsyncMode, Oncekey, Options, RequestRules, Route, Store};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

/// A backend's store, transaction provider and handlers.
type Database = (Arc<dyn Store>, Arc<dyn TransactionalStore>, Router);

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    tracing_subscriber::fmt().with_max_level(tracing_subscriber::filter::LevelFilter::WARN).init();
    let hours = setting("IDEMPOTENCY_TTL_HOURS").map_or(Ok(48), |hours| hours.parse())?;
    let port = setting("PORT").map_or(Ok(8000), |port| port.parse::<u16>())?;
    let (store, transactions, orders): Database = match setting("DATABASE_URL") {
        Some(url) => postgres::open(&url).await?,
        None => sqlite::open("orders.db").await?,
    };

    // Every order needs a key. By default, keys are scoped by `X-Account-Id`.
    let rules = RequestRules { key_required: true, ..RequestRules::default() };
    let timing = Timing { ttl: Duration::from_hours(hours), ..Timing::default() };
    let policy = Arc::new(Policy { route: "/orders".into(), timing, ..Policy::default() });
    // Orders sent with `Prefer: respond-async` are queued and placed by a worker.
    let route =
        Route { rules, policy, ..Route::at("/orders") }.transactional(transactions).async_mode(AsyncMode::Allowed);
    let oncekey = Oncekey::start(store, Options { routes: vec![route], ..Options::default() }).await?;
    let orders = orders.layer(Extension(oncekey.clone()));
    oncekey.spawn_workers(4, orders.clone());

    let listener = TcpListener::bind(("127.0.0.1", port)).await?;
    eprintln!("listening on http://{}", listener.local_addr()?);
    axum::serve(listener, orders.layer(oncekey.layer())).with_graceful_shutdown(shutdown_signal()?).await?;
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
