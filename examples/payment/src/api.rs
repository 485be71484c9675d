//! The routes and their handlers.

use axum::extract::{Path, State};
use axum::http::header::{CACHE_CONTROL, LOCATION, RETRY_AFTER};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use oncekey::Once;
use oncekey::axum::Idempotent;
use serde_json::json;
use sqlx::PgPool;
use uuid::Uuid;

use crate::payments::{self, Order, Payment, Payments, Status};

#[derive(Clone)]
struct App {
    once: Once<PgPool>,
    payments: Payments,
}

pub(crate) fn router(once: Once<PgPool>, payments: Payments) -> Router {
    Router::new().route("/payments", post(pay)).route("/payments/{id}", get(find)).with_state(App { once, payments })
}

/// Saves a pending payment once for each key. Every attempt then tries to finish it, until one answers 201 or 402.
async fn pay(State(app): State<App>, headers: HeaderMap, request: Idempotent<Json<Order>>) -> Response {
    let account = account(&headers);
    request
        .run_then(
            &app.once,
            account,
            async |tx, Json(order)| {
                order.validate().map_err(ApiError::Invalid)?;
                Ok::<_, ApiError>(payments::insert_pending(tx, account, &order).await?)
            },
            async |id| {
                let payment = app.payments.finish(id).await?;
                // Mark a decline as final, so that oncekey replays the 402. A client may try another card with a new
                // key only after a replayed 4xx.
                let outcome = (payment.status == Status::Declined).then_some([("Oncekey-Outcome", "completed")]);
                Ok((outcome, respond(payment, StatusCode::CREATED)))
            },
        )
        .await
}

/// Looks up a payment. The payments of other accounts are not found.
async fn find(State(app): State<App>, headers: HeaderMap, Path(id): Path<Uuid>) -> Result<impl IntoResponse, ApiError> {
    let payment = app.payments.find(id).await?.filter(|payment| payment.account == account(&headers));
    Ok(([(CACHE_CONTROL, "no-store")], respond(payment.ok_or(ApiError::NotFound)?, StatusCode::OK)))
}

/// Answers 202 with a URL to poll while a payment is pending, and then `if_paid` or 402.
fn respond(payment: Payment, if_paid: StatusCode) -> Response {
    let location = [(LOCATION, format!("/payments/{}", payment.id))];
    match payment.status {
        Status::Pending => (StatusCode::ACCEPTED, location, [(RETRY_AFTER, "1")], Json(payment)).into_response(),
        Status::Paid => (if_paid, location, Json(payment)).into_response(),
        Status::Declined => (StatusCode::PAYMENT_REQUIRED, Json(payment)).into_response(),
    }
}

/// Returns the caller's account. A real API must take it from its authentication, because a client that can choose its
/// account can read the payments of others.
///
/// Without the header, the account is empty. Lookups then find nothing, and oncekey rejects new payments.
fn account(headers: &HeaderMap) -> &str {
    headers.get("x-account-id").and_then(|value| value.to_str().ok()).unwrap_or_default()
}

enum ApiError {
    Invalid(&'static str),
    NotFound,
    Database(sqlx::Error),
}

impl From<sqlx::Error> for ApiError {
    fn from(error: sqlx::Error) -> Self {
        Self::Database(error)
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let (status, reason) = match self {
            Self::Invalid(reason) => (StatusCode::UNPROCESSABLE_ENTITY, reason),
            Self::NotFound => (StatusCode::NOT_FOUND, "no such payment"),
            Self::Database(error) => {
                tracing::error!(%error, "a database call failed");
                (StatusCode::INTERNAL_SERVER_ERROR, "internal error")
            }
        };
        (status, Json(json!({ "error": reason }))).into_response()
    }
}
