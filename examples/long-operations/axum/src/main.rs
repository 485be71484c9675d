//! An API that accepts a report with 202, and a worker that writes it. See the README for usage.
//!
//! This file sets up the database and the server. `api` has the handlers, and `worker` the job.

mod api;
mod worker;

use std::env;
use std::error::Error;
use std::time::Duration;

use oncekey::Once;
use sqlx::PgPool;
use sqlx::postgres::PgPoolOptions;
use tokio::net::TcpListener;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    tracing_subscriber::fmt().with_max_level(tracing::Level::WARN).init();
    let url = env::var("DATABASE_URL").map_err(|_| "set DATABASE_URL")?;
    let pool = PgPoolOptions::new().acquire_timeout(Duration::from_secs(5)).connect(&url).await?;
    match env::args().nth(1).as_deref() {
        Some("serve") => serve(pool).await,
        Some("work") => worker::work(&pool).await,
        _ => Err("the argument must be `serve` or `work`".into()),
    }
}

async fn serve(pool: PgPool) -> Result<(), Box<dyn Error>> {
    sqlx::raw_sql(include_str!("tables.sql")).execute(&pool).await?;
    let once = Once::new(pool.clone());
    once.install().await?;

    let port = env::var("PORT").map_or(Ok(8000), |port| port.parse())?;
    let listener = TcpListener::bind(("127.0.0.1", port)).await?;
    eprintln!("listening on http://{}", listener.local_addr()?);
    Ok(axum::serve(listener, api::router(once, pool)).await?)
}
