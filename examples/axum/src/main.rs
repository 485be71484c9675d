//! A shop that places each order exactly once.

use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Json, Router, routing::post};
use oncekey_tower::postgres::{Claim, Error};
use oncekey_tower::{Oncekey, Route, ScopeExtractor};
use serde::{Deserialize, Serialize};
use sqlx::PgPool;

#[derive(Deserialize)]
struct NewOrder {
    item: String,
}

#[derive(Serialize)]
struct Order {
    id: i32,
    item: String,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    tracing_subscriber::fmt::init();
    let url = std::env::var("DATABASE_URL")?;
    let pool = PgPool::connect(&url).await?;
    sqlx::raw_sql("CREATE TABLE IF NOT EXISTS orders (id SERIAL, item TEXT NOT NULL)").execute(&pool).await?;

    let store = oncekey_tower::postgres::open(&url).await?; // 1. Create oncekey's tables.
    // 2. Each account has its own keys. A real application takes the account from its authentication.
    let oncekey = Oncekey::builder(store, ScopeExtractor::trusted_header("X-Account"))
        .route(Route::post("/orders").transactional())
        .settings(|settings| settings.lease = Duration::from_secs(5))
        .build()
        .await?;

    let app = Router::new().route("/orders", post(create_order).get(list_orders)).with_state(pool);
    let app = app.layer(oncekey.layer()); // 3. Protect the route.

    let listener = tokio::net::TcpListener::bind(std::env::var("ADDRESS")?).await?;
    axum::serve(listener, app).with_graceful_shutdown(async { _ = tokio::signal::ctrl_c().await }).await?;
    oncekey.shutdown().await;
    Ok(())
}

async fn create_order(State(pool): State<PgPool>, claim: Claim, Json(new): Json<NewOrder>) -> Result<Response, Error> {
    let mut tx = pool.begin().await?;
    let insert = sqlx::query_scalar("INSERT INTO orders (item) VALUES ($1) RETURNING id");
    let id = insert.bind(&new.item).fetch_one(&mut *tx).await?;
    tokio::time::sleep(Duration::from_secs(3)).await; // This gives you time to kill the server.

    let response = (StatusCode::CREATED, Json(Order { id, item: new.item })).into_response();
    let response = claim.complete(&mut tx, response).await?; // 4. Save the response in the same transaction.
    tx.commit().await?;
    Ok(response)
}

async fn list_orders(State(pool): State<PgPool>) -> Result<Json<Vec<String>>, Error> {
    Ok(Json(sqlx::query_scalar("SELECT item FROM orders ORDER BY id").fetch_all(&pool).await?))
}
