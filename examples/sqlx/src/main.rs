//! An axum and sqlx application that commits each order and its response in one transaction. See
//! the README for usage.

use axum::Router;
use axum::http::StatusCode;
use axum::routing::post;
use oncekey::postgres::{SqlxTransaction, SqlxTransactions};
use oncekey::{Oncekey, Route, ScopeExtractor};
use sqlx::PgPool;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments = std::env::args().skip(1);
    let address = arguments.next().unwrap_or_else(|| "127.0.0.1:3000".to_owned());
    let database = arguments.next().unwrap_or_else(|| "postgres://localhost/orders".to_owned());

    let pool = PgPool::connect(&database).await?;
    sqlx::raw_sql(TABLES).execute(&pool).await?;

    let store = oncekey::postgres::open(&database).await?;
    let transactions = SqlxTransactions::new(&store, pool).await?;
    // A real API would take the account from its authentication middleware.
    let scope = ScopeExtractor::trusted_header("X-Account-Id");
    let oncekey =
        Oncekey::builder(store, scope).route(Route::post("/orders").transactional(transactions)).build().await?;
    let app = Router::new().route("/orders", post(place)).layer(oncekey.layer());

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
async fn place(mut tx: SqlxTransaction, sku: String) -> Result<(StatusCode, String), DatabaseError> {
    let id: i64 =
        sqlx::query_scalar("INSERT INTO orders (sku) VALUES ($1) RETURNING id").bind(&sku).fetch_one(&mut *tx).await?;
    let updated = sqlx::query("UPDATE stock SET pieces = pieces - 1 WHERE sku = $1 AND pieces > 0")
        .bind(&sku)
        .execute(&mut *tx)
        .await?;
    if updated.rows_affected() == 0 {
        // oncekey records this 409 and rolls back the insert above.
        return Ok((StatusCode::CONFLICT, format!("there is no {sku}\n")));
    }
    Ok((StatusCode::CREATED, format!("order {id}: {sku}\n")))
}

/// Becomes a 500 response, which rolls back everything so that a retry executes again.
struct DatabaseError(sqlx::Error);

impl From<sqlx::Error> for DatabaseError {
    fn from(error: sqlx::Error) -> Self {
        Self(error)
    }
}

impl axum::response::IntoResponse for DatabaseError {
    fn into_response(self) -> axum::response::Response {
        eprintln!("failed to place order: {}", self.0);
        StatusCode::INTERNAL_SERVER_ERROR.into_response()
    }
}

async fn shutdown_signal() {
    let _ = tokio::signal::ctrl_c().await;
}
