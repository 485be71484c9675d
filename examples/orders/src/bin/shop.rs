//! A shop that places each order exactly once.

use std::time::Duration;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::{Json, Router, middleware::from_fn, response::Response, routing::post};
use oncekey::Once;
use oncekey::axum::{Idempotent, finish_after_disconnect};
use serde::{Deserialize, Serialize};
use sqlx::{PgPool, postgres::PgPoolOptions};

#[derive(Clone)]
struct App {
    pool: PgPool,
    once: Once<PgPool>,
}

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
    // Limit the wait for a connection, or a burst of orders would hold up every other request for 30 seconds.
    let pool = PgPoolOptions::new().acquire_timeout(Duration::from_secs(5));
    let pool = pool.connect(&std::env::var("DATABASE_URL")?).await?;
    sqlx::raw_sql("CREATE TABLE IF NOT EXISTS orders (id SERIAL, item TEXT NOT NULL)").execute(&pool).await?;

    // 1. Give oncekey your pool, and let it create its tables.
    let once = Once::new(pool.clone());
    once.install().await?;

    // 2. Let an order finish even if its client times out. axum would otherwise cancel it.
    let app = Router::new()
        .route("/orders", post(create_order).get(list_orders))
        .layer(from_fn(finish_after_disconnect))
        .with_state(App { pool, once });
    let listener = tokio::net::TcpListener::bind(std::env::var("ADDRESS")?).await?;
    Ok(axum::serve(listener, app).await?)
}

// 3. Wrap the body's extractor in `Idempotent`.
async fn create_order(State(app): State<App>, headers: HeaderMap, request: Idempotent<Json<NewOrder>>) -> Response {
    // Each account has its own keys. A real application takes the account from its authentication.
    let account = headers.get("X-Account").and_then(|value| value.to_str().ok()).unwrap_or_default();

    // 4. Write through `tx`. oncekey commits it together with the key and the response.
    request
        .run(&app.once, account, async |tx, Json(new)| {
            let insert = sqlx::query_scalar("INSERT INTO orders (item) VALUES ($1) RETURNING id");
            let id = insert.bind(&new.item).fetch_one(tx).await.map_err(internal_error)?;
            tokio::time::sleep(Duration::from_secs(3)).await; // This gives you time to kill the server.
            Ok::<_, StatusCode>((StatusCode::CREATED, Json(Order { id, item: new.item })))
        })
        .await
}

async fn list_orders(State(app): State<App>) -> Result<Json<Vec<String>>, StatusCode> {
    let select = sqlx::query_scalar("SELECT item FROM orders ORDER BY id");
    Ok(Json(select.fetch_all(&app.pool).await.map_err(internal_error)?))
}

fn internal_error(error: sqlx::Error) -> StatusCode {
    eprintln!("{error}");
    StatusCode::INTERNAL_SERVER_ERROR
}
