//! An axum and sqlx application that commits each order and its response in one transaction. See
//! the README for usage.

use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use oncekey::postgres::{Claim, Error};
use oncekey::{Oncekey, Route, ScopeExtractor, Settings};
use sqlx::PgPool;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    tracing_subscriber::fmt().with_max_level(tracing_subscriber::filter::LevelFilter::WARN).init();
    let mut arguments = std::env::args().skip(1);
    let address = arguments.next().unwrap_or_else(|| "127.0.0.1:3000".to_owned());
    let database = arguments.next().unwrap_or_else(|| "postgres://localhost/orders".to_owned());

    let pool = PgPool::connect(&database).await?;
    sqlx::raw_sql(TABLES).execute(&pool).await?;

    let store = oncekey::postgres::open(&database).await?;
    // A real API would take the account from its authentication middleware.
    let scope = ScopeExtractor::trusted_header("X-Account-Id");
    // After a crash, a retry executes once the old process's lease has expired.
    let settings = Settings { lease: Duration::from_secs(5), ..Settings::default() };
    let route = Route::post("/orders").transactional();
    let oncekey = Oncekey::builder(store, scope).route(route).settings(settings).build().await?;
    let app = Router::new().route("/orders", post(place)).with_state(pool).layer(oncekey.layer());

    let listener = tokio::net::TcpListener::bind(address).await?;
    eprintln!("listening on http://{}", listener.local_addr()?);
    axum::serve(listener, app).with_graceful_shutdown(shutdown_signal()).await?;
    oncekey.shutdown().await;
    Ok(())
}

const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS stock (sku TEXT PRIMARY KEY, pieces INT NOT NULL CHECK (pieces >= 0));
    INSERT INTO stock VALUES ('tea', 2), ('coffee', 100) ON CONFLICT DO NOTHING;
    CREATE TABLE IF NOT EXISTS orders (id BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, sku TEXT NOT NULL);
";

/// Orders one item. On success, the rows commit together with the recorded response.
async fn place(State(pool): State<PgPool>, claim: Claim, sku: String) -> Result<Response, Error> {
    let mut tx = pool.begin().await?;
    let id: i64 =
        sqlx::query_scalar("INSERT INTO orders (sku) VALUES ($1) RETURNING id").bind(&sku).fetch_one(&mut *tx).await?;
    let updated = sqlx::query("UPDATE stock SET pieces = pieces - 1 WHERE sku = $1 AND pieces > 0")
        .bind(&sku)
        .execute(&mut *tx)
        .await?;
    if updated.rows_affected() == 0 {
        // Dropping the transaction rolls back the insert above, and oncekey records the 409.
        return Ok((StatusCode::CONFLICT, format!("there is no {sku}\n")).into_response());
    }
    claim.commit(tx, (StatusCode::CREATED, format!("order {id}: {sku}\n")).into_response()).await
}

async fn shutdown_signal() {
    let _ = tokio::signal::ctrl_c().await;
}
