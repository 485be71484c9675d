//! The SQLite backend. Orders and oncekey's records share one file.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use oncekey::sqlite::rusqlite::{Connection, OptionalExtension, Result, Row};
use oncekey::sqlite::{SqliteStore, SqliteTransaction};
use oncekey::{Oncekey, StoreError};

use crate::Backend;
use crate::order::{Order, PlacedOrder, account, error_response, internal_error, operation_id, pending_or_not_found};

const TABLES: &str = "CREATE TABLE IF NOT EXISTS orders (
    order_id TEXT PRIMARY KEY DEFAULT (lower(hex(randomblob(16)))),
    account_id TEXT NOT NULL,
    operation_id TEXT NOT NULL,
    content TEXT NOT NULL -- items, amount and currency, as JSON
) STRICT";

/// Opens the database and creates missing tables.
pub(crate) async fn open(path: &str) -> std::result::Result<Backend, StoreError> {
    let store = oncekey::sqlite::open(path)?;
    store.create_tables(TABLES).await?;
    let api = Router::new().route("/orders", post(place)).route("/orders/{id}", get(find)).with_state(store.clone());
    Ok(Backend { store: store.clone().into(), transactions: store, api })
}

/// Does the slow work first, then inserts the order in the record's transaction. oncekey commits it
/// before sending the response.
async fn place(transaction: SqliteTransaction, headers: HeaderMap, Json(order): Json<Order>) -> Response {
    if let Some(reason) = order.validation_error() {
        return error_response(StatusCode::UNPROCESSABLE_ENTITY, reason);
    }
    order.prepare().await;
    transaction.run(move |connection| insert(connection, &headers, order).map(PlacedOrder::created))
}

fn insert(connection: &Connection, headers: &HeaderMap, order: Order) -> Result<PlacedOrder> {
    let insert = "INSERT INTO orders (account_id, operation_id, content) VALUES (?1, ?2, ?3) RETURNING order_id";
    let account_id = account(headers);
    let content = serde_json::to_string(&order).expect("an order serializes to JSON");
    let values = [&account_id, &operation_id(headers), &content];
    let order_id = connection.prepare_cached(insert)?.query_row(values, |row| row.get(0))?;
    Ok(PlacedOrder { order_id, account_id, order, status: "created" })
}

/// Looks up an order. Orders of other accounts return 404.
async fn find(
    State(store): State<Arc<SqliteStore>>,
    Extension(oncekey): Extension<Oncekey>,
    Path(id): Path<String>,
    request: Parts,
) -> Response {
    let params = [id.clone(), account(&request.headers)];
    let select =
        "SELECT order_id, account_id, content FROM orders WHERE ?1 IN (order_id, operation_id) AND account_id = ?2";
    let read =
        move |connection: &Connection| connection.prepare_cached(select)?.query_row(params, order_from_row).optional();
    match store.query(read).await {
        Ok(Ok(Some(order))) => Json(order).into_response(),
        Ok(Ok(None)) => pending_or_not_found(&oncekey, &request, &id).await,
        Ok(Err(error)) => internal_error(error),
        Err(error) => internal_error(error),
    }
}

fn order_from_row(row: &Row<'_>) -> Result<PlacedOrder> {
    let order = serde_json::from_str(row.get_ref(2)?.as_str()?).expect("stored content is a valid order");
    Ok(PlacedOrder { order_id: row.get(0)?, account_id: row.get(1)?, order, status: "created" })
}
