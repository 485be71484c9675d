//! The routes and their handlers.

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::from_fn;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use oncekey::Once;
use oncekey::axum::{Idempotent, finish_after_disconnect};
use serde_json::json;
use sqlx::PgPool;

use crate::order::{Order, PlacedOrder};

#[derive(Clone)]
struct App {
    pool: PgPool,
    once: Once<PgPool>,
}

pub(crate) fn router(pool: PgPool, once: Once<PgPool>) -> Router {
    Router::new()
        .route("/orders", post(place))
        .route("/orders/{id}", get(find))
        .layer(from_fn(finish_after_disconnect))
        .with_state(App { pool, once })
}

/// Places an order. Its key, its row and its response commit together, so a retry gets the same order.
async fn place(State(app): State<App>, headers: HeaderMap, request: Idempotent<Json<Order>>) -> Response {
    let account = account(&headers);
    request
        .run(&app.once, &account, async |tx, Json(order)| {
            order.validate().map_err(ApiError::Invalid)?;
            order.prepare().await;

            // Write through `tx`. A write through the pool would be repeated by a retry after a crash.
            let insert = "INSERT INTO orders (account_id, content) VALUES ($1, $2) RETURNING order_id";
            let content = serde_json::to_string(&order)?;
            let id: String = sqlx::query_scalar(insert).bind(&account).bind(content).fetch_one(tx).await?;

            let location = [(header::LOCATION, format!("/orders/{id}"))];
            Ok::<_, ApiError>((StatusCode::CREATED, location, Json(PlacedOrder::new(id, account.clone(), order))))
        })
        .await
}

/// Looks up an order. The orders of other accounts are not found.
async fn find(
    State(app): State<App>,
    headers: HeaderMap,
    Path(id): Path<String>,
) -> Result<Json<PlacedOrder>, ApiError> {
    let account = account(&headers);
    let select = sqlx::query_scalar("SELECT content FROM orders WHERE order_id = $1 AND account_id = $2");
    let content: String = select.bind(&id).bind(&account).fetch_optional(&app.pool).await?.ok_or(ApiError::NotFound)?;
    Ok(Json(PlacedOrder::new(id, account, serde_json::from_str(&content)?)))
}

/// Returns the caller's account. A real API must take it from its authentication, because a client that can choose its
/// account can read the orders of others.
///
/// Without the header, the account is empty. Lookups then find nothing, and oncekey rejects new orders.
fn account(headers: &HeaderMap) -> String {
    headers.get("x-account-id").and_then(|value| value.to_str().ok()).unwrap_or_default().to_owned()
}

/// Any error rolls an order back. A 4xx is then replayed to retries, whereas a 5xx lets a retry run again.
enum ApiError {
    Invalid(&'static str),
    NotFound,
    Internal(Box<dyn std::error::Error + Send + Sync>),
}

impl<E: std::error::Error + Send + Sync + 'static> From<E> for ApiError {
    fn from(error: E) -> Self {
        Self::Internal(error.into())
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let (status, reason) = match self {
            Self::Invalid(reason) => (StatusCode::UNPROCESSABLE_ENTITY, reason),
            Self::NotFound => (StatusCode::NOT_FOUND, "no such order"),
            Self::Internal(error) => {
                tracing::error!(%error, "the request failed");
                (StatusCode::INTERNAL_SERVER_ERROR, "internal error")
            }
        };
        (status, Json(json!({ "error": reason }))).into_response()
    }
}
