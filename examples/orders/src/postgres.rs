//! The handlers. Orders and oncekey's records share one database.

use axum::extract::{Path, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use deadpool_postgres::{Manager, Pool, PoolError};
use oncekey_tower::Oncekey;
use oncekey_tower::postgres::{Claim, Error};

use crate::order::{Order, PlacedOrder, account, error_response, internal_error, pending_or_not_found};

/// The lock prevents `CREATE TABLE` from failing when two processes start at the same time.
const TABLES: &str = "SELECT pg_advisory_xact_lock(hashtext('orders'));
CREATE TABLE IF NOT EXISTS orders (
    order_id TEXT PRIMARY KEY DEFAULT replace(gen_random_uuid()::text, '-', ''),
    account_id TEXT NOT NULL,
    operation_id TEXT NOT NULL,
    content TEXT NOT NULL -- items, amount and currency, as JSON
)";

/// Connects and creates missing tables.
pub(crate) async fn api(url: &str) -> Result<Router, Box<dyn std::error::Error>> {
    let pool = Pool::builder(Manager::new(url.parse()?, tokio_postgres::NoTls)).max_size(10).build()?;
    pool.get().await?.batch_execute(TABLES).await?;
    Ok(Router::new().route("/orders", post(place)).route("/orders/{id}", get(find)).with_state(pool))
}

/// Commits the order together with its response. After an error, a retry executes again.
async fn place(
    State(pool): State<Pool>,
    claim: Claim,
    headers: HeaderMap,
    Json(order): Json<Order>,
) -> Result<Response, Error> {
    if let Some(reason) = order.validation_error() {
        return Ok(error_response(StatusCode::UNPROCESSABLE_ENTITY, reason));
    }
    order.prepare().await;

    let account_id = account(&headers);
    // An asynchronous client receives the operation ID before the order exists, and can use it to look
    // the order up.
    let operation_id = claim.operation_id().to_string();
    let content = serde_json::to_string(&order).expect("an order serializes to JSON");

    let mut client = pool.get().await.map_err(Error::database)?;
    let mut transaction = client.transaction().await?;
    let insert = "INSERT INTO orders (account_id, operation_id, content) VALUES ($1, $2, $3) RETURNING order_id";
    let insert = transaction.prepare_cached(insert).await?;
    let order_id = transaction.query_one(&insert, &[&account_id, &operation_id, &content]).await?.try_get(0)?;
    let response = PlacedOrder { order_id, account_id, order, status: "created" }.created();
    let response = claim.complete(&mut *transaction, response).await?;
    transaction.commit().await?;
    Ok(response)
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
