//! The PostgreSQL backend. Orders and oncekey's records share one database.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use deadpool_postgres::{Manager, Pool, PoolError};
use oncekey::Oncekey;
use oncekey::postgres::{PgTransaction, PgTransactionError, PgTransactions, TransactionOptions};

use crate::Backend;
use crate::order::{Order, PlacedOrder, account, error_response, internal_error, operation_id, pending_or_not_found};

/// The lock prevents `CREATE TABLE` from failing when two processes start at the same time.
const TABLES: &str = "SELECT pg_advisory_xact_lock(hashtext('orders'));
CREATE TABLE IF NOT EXISTS orders (
    order_id TEXT PRIMARY KEY DEFAULT replace(gen_random_uuid()::text, '-', ''),
    account_id TEXT NOT NULL,
    operation_id TEXT NOT NULL,
    content TEXT NOT NULL -- items, amount and currency, as JSON
)";

/// Connects and creates missing tables. oncekey runs its transactions on the application's pool.
pub(crate) async fn open(url: &str) -> Result<Backend, Box<dyn std::error::Error>> {
    let pool = Pool::builder(Manager::new(url.parse()?, tokio_postgres::NoTls)).max_size(10).build()?;
    pool.get().await?.batch_execute(TABLES).await?;
    let store = oncekey::postgres::open(url).await?;
    let transactions = PgTransactions::with_pool(&store, pool.clone(), TransactionOptions::default()).await?;
    let api = Router::new().route("/orders", post(place)).route("/orders/{id}", get(find)).with_state(pool);
    Ok(Backend { store: store.into(), transactions: Arc::new(transactions), api })
}

/// Runs in the record's transaction. oncekey commits it before sending the response.
async fn place(transaction: PgTransaction, headers: HeaderMap, Json(order): Json<Order>) -> Response {
    if let Some(reason) = order.validation_error() {
        return error_response(StatusCode::UNPROCESSABLE_ENTITY, reason);
    }
    order.prepare().await;
    insert(&transaction, &headers, order).await.map_or_else(internal_error, PlacedOrder::created)
}

async fn insert(tx: &PgTransaction, headers: &HeaderMap, order: Order) -> Result<PlacedOrder, PgTransactionError> {
    let insert = "INSERT INTO orders (account_id, operation_id, content) VALUES ($1, $2, $3) RETURNING order_id";
    let account_id = account(headers);
    let content = serde_json::to_string(&order).expect("an order serializes to JSON");
    let row = tx.query_one(&tx.prepare_cached(insert).await?, &[&account_id, &operation_id(headers), &content]).await?;
    Ok(PlacedOrder { order_id: row.try_get(0)?, account_id, order, status: "created" })
}

/// Looks up an order. Orders of other accounts return 404.
async fn find(
    State(pool): State<Pool>,
    Extension(oncekey): Extension<Oncekey>,
    Path(id): Path<String>,
    request: Parts,
) -> Response {
    match select(&pool, &id, &account(&request.headers)).await {
        Ok(Some(order)) => Json(order).into_response(),
        Ok(None) => pending_or_not_found(&oncekey, &request, &id).await,
        Err(error) => internal_error(error),
    }
}

async fn select(pool: &Pool, id: &str, account_id: &str) -> Result<Option<PlacedOrder>, PoolError> {
    let select =
        "SELECT order_id, account_id, content FROM orders WHERE $1 IN (order_id, operation_id) AND account_id = $2";
    let client = pool.get().await?;
    let row = client.query_opt(&client.prepare_cached(select).await?, &[&id, &account_id]).await?;
    let Some(row) = row else { return Ok(None) };
    let order = serde_json::from_str(row.try_get(2)?).expect("stored content is a valid order");
    Ok(Some(PlacedOrder { order_id: row.try_get(0)?, account_id: row.try_get(1)?, order, status: "created" }))
}
