//! A payment API that charges each card once, through crashes and timeouts. See the README for usage.
//!
//! This file sets up the database and the server. `api` has the handlers, `payments` the life of a payment, and
//! `provider` the client of the payment provider.

mod api;
mod payments;
mod provider;

use std::error::Error;
use std::time::Duration;

use axum::routing::get;
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use oncekey::Once;
use sqlx::postgres::PgPoolOptions;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

use crate::payments::Payments;
use crate::provider::Provider;

/// The bounds of the histograms, in seconds. Without them, the exporter writes summaries, which the alerts cannot read.
const BUCKETS: [f64; 8] = [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10.0, 60.0];

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    tracing_subscriber::fmt().with_max_level(tracing::Level::WARN).init();
    let metrics = PrometheusBuilder::new().set_buckets(&BUCKETS)?.install_recorder()?;
    tokio::spawn(keep_up(metrics.clone()));
    let port: u16 = setting("PORT", "3000").parse()?;
    let url = setting("DATABASE_URL", "postgres://postgres@127.0.0.1/payments");
    let provider_timeout = Duration::from_millis(setting("PROVIDER_TIMEOUT_MS", "10000").parse()?);
    let retry_interval = Duration::from_millis(setting("RETRY_INTERVAL_MS", "5000").parse()?);

    let pool = PgPoolOptions::new().acquire_timeout(Duration::from_secs(5)).connect(&url).await?;
    sqlx::raw_sql(payments::TABLE).execute(&pool).await?;
    let once = Once::new(pool.clone());
    once.install().await?;

    let provider = Provider::new(&setting("PROVIDER_URL", "http://127.0.0.1:3001"), provider_timeout)?;
    let payments = Payments { pool, provider };
    // A shutdown need not wait for this task. A payment that it leaves pending is finished by the next process.
    tokio::spawn(payments.clone().finish_abandoned(retry_interval));

    let mut sigterm = signal(SignalKind::terminate())?;
    let stop = async move {
        tokio::select! { _ = sigterm.recv() => {}, _ = tokio::signal::ctrl_c() => {} }
    };
    let listener = TcpListener::bind(("127.0.0.1", port)).await?;
    eprintln!("listening on http://{}", listener.local_addr()?);
    let router = api::router(once, payments).route("/metrics", get(async move || metrics.render()));
    axum::serve(listener, router).with_graceful_shutdown(stop).await?;
    Ok(())
}

/// Moves new measurements into the histograms. Otherwise they would pile up in memory until a scrape.
async fn keep_up(metrics: PrometheusHandle) {
    loop {
        tokio::time::sleep(Duration::from_secs(5)).await;
        metrics.run_upkeep();
    }
}

fn setting(name: &str, default: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| default.to_owned())
}
