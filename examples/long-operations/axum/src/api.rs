//! The routes and their handlers.

use axum::extract::{FromRequestParts, Path, State};
use axum::http::StatusCode;
use axum::http::header::LOCATION;
use axum::http::request::Parts;
use axum::middleware::from_fn;
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Json, Router};
use oncekey::Once;
use oncekey::axum::{Idempotent, finish_after_disconnect};
use serde::{Deserialize, Serialize};
use sqlx::PgPool;
use uuid::Uuid;

#[derive(Clone)]
struct App {
    once: Once<PgPool>,
    pool: PgPool,
}

pub(crate) fn router(once: Once<PgPool>, pool: PgPool) -> Router {
    Router::new()
        .route("/reports", post(create_report))
        .layer(from_fn(finish_after_disconnect))
        .route("/reports/{id}", get(find_report))
        .with_state(App { once, pool })
}

#[derive(Deserialize)]
struct NewReport {
    topic: String,
}

#[derive(Serialize)]
struct Report {
    id: Uuid,
    status: String,
    content: Option<String>,
}

async fn create_report(State(app): State<App>, user: User, request: Idempotent<Json<NewReport>>) -> Response {
    request
        .run(&app.once, &user.account, async |tx, Json(new)| {
            let sql = "INSERT INTO reports (account, operation_id, topic) VALUES ($1, $2, $3) RETURNING id, status";
            let insert = sqlx::query_as(sql).bind(&user.account).bind(oncekey::current_operation_id()).bind(new.topic);
            let (id, status) = insert.fetch_one(tx).await.map_err(internal_error)?;
            let location = [(LOCATION, format!("/reports/{id}"))];
            Ok::<_, StatusCode>((StatusCode::ACCEPTED, location, Json(Report { id, status, content: None })))
        })
        .await
}

async fn find_report(State(app): State<App>, user: User, Path(id): Path<Uuid>) -> Result<Json<Report>, StatusCode> {
    let select = sqlx::query_as("SELECT status, content FROM reports WHERE id = $1 AND account = $2");
    let row = select.bind(id).bind(user.account).fetch_optional(&app.pool).await.map_err(internal_error)?;
    let (status, content) = row.ok_or(StatusCode::NOT_FOUND)?;
    Ok(Json(Report { id, status, content }))
}

fn internal_error(error: sqlx::Error) -> StatusCode {
    tracing::error!(%error, operation = ?oncekey::current_operation_id(), "a database call failed");
    StatusCode::INTERNAL_SERVER_ERROR
}

/// The caller. A real API must take it from its authentication, because a client that can choose its account can read
/// the reports of others.
struct User {
    account: String,
}

impl<S: Sync> FromRequestParts<S> for User {
    type Rejection = StatusCode;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, StatusCode> {
        let account = parts.headers.get("x-account-id").and_then(|value| value.to_str().ok());
        Ok(Self { account: account.ok_or(StatusCode::UNAUTHORIZED)?.to_owned() })
    }
}
