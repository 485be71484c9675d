//! An orders API that places each order exactly once. See the README for usage.
//!
//! This file sets up the database, the metrics and the server. `api` has the handlers, and `order` the data model.

mod api;
mod order;

use std::error::Error;
use std::time::Duration;

use axum::routing::get;
use metrics_exporter_prometheus::{BuildError, PrometheusBuilder, PrometheusHandle};
use oncekey::Once;
use sqlx::postgres::PgPoolOptions;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

/// The lock keeps `CREATE TABLE` from failing when two processes start at the same time.
const TABLE: &str = "
    SELECT pg_advisory_xact_lock(hashtext('orders'));
    CREATE TABLE IF NOT EXISTS orders (
        order_id TEXT PRIMARY KEY DEFAULT replace(gen_random_uuid()::text, '-', ''),
        account_id TEXT NOT NULL,
        content TEXT NOT NULL -- items, amount and currency, as JSON
    )";

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    tracing_subscriber::fmt().with_max_level(tracing::Level::WARN).init();
    let metrics = install_metrics()?;
    let url = setting("DATABASE_URL", "postgres://postgres@127.0.0.1/orders");
    let port: u16 = setting("PORT", "8000").parse()?;
    let ttl = Duration::from_hours(setting("IDEMPOTENCY_TTL_HOURS", "48").parse()?);

    // While the database is down, an order gets 503 after this timeout. With sqlx's default, it would wait 30 seconds.
    let pool = PgPoolOptions::new().acquire_timeout(Duration::from_secs(5)).connect(&url).await?;
    sqlx::raw_sql(TABLE).execute(&pool).await?;
    let once = Once::new(pool.clone()).ttl(ttl);
    once.install().await?;

    let app = api::router(pool, once).route("/metrics", get(async move || metrics.render()));
    let stop = shutdown_signal()?;
    let listener = TcpListener::bind(("127.0.0.1", port)).await?;
    eprintln!("listening on http://{}", listener.local_addr()?);
    axum::serve(listener, app).with_graceful_shutdown(stop).await?;
    Ok(())
}

fn setting(name: &str, default: &str) -> String {
    std::env::var(name).ok().filter(|value| !value.is_empty()).unwrap_or_else(|| default.to_owned())
}

/// Installs the recorder to which oncekey reports.
fn install_metrics() -> Result<PrometheusHandle, BuildError> {
    // Export durations as histograms. Without buckets they would be summaries, which oncekey's rules cannot read.
    let seconds = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0];
    let handle = PrometheusBuilder::new().set_buckets(&seconds)?.install_recorder()?;

    // Move new measurements into the buckets regularly. Otherwise they would pile up in memory until a scrape.
    let upkeep = handle.clone();
    tokio::spawn(async move {
        loop {
            tokio::time::sleep(Duration::from_secs(5)).await;
            upkeep.run_upkeep();
        }
    });
    Ok(handle)
}

/// Resolves on Ctrl-C or SIGTERM. The server then answers its connected clients before it exits.
fn shutdown_signal() -> std::io::Result<impl Future<Output = ()>> {
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    Ok(async move {
        tokio::select! { _ = interrupt.recv() => {}, _ = terminate.recv() => {} }
    })
}
