//! Orders that are placed exactly once, with SeaORM and with diesel-async. See the README.

pub mod with_diesel;
pub mod with_sea_orm;

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};

/// The table that both modules use.
pub const TABLE: &str = "CREATE TABLE orders (id SERIAL PRIMARY KEY, item TEXT NOT NULL CHECK (item <> ''))";

/// What a consumer tells its queue.
#[derive(Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The order exists.
    Acknowledge,
    /// Another consumer is handling the same message.
    DeliverAgain,
    /// The message needs a person.
    Reject,
}

/// The application's own error type.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "each variant is named after its source")]
pub enum AppError {
    #[error(transparent)]
    Oncekey(#[from] oncekey_tower::postgres::Error),
    #[error(transparent)]
    SeaOrm(#[from] sea_orm::DbErr),
    #[error(transparent)]
    Diesel(#[from] diesel::result::Error),
    #[error(transparent)]
    Pool(#[from] diesel_async::pooled_connection::deadpool::PoolError),
}

impl IntoResponse for AppError {
    /// After a 5xx without a commit, a retry executes again.
    fn into_response(self) -> Response {
        tracing::error!(error = &self as &dyn std::error::Error, "cannot place the order");
        StatusCode::INTERNAL_SERVER_ERROR.into_response()
    }
}
