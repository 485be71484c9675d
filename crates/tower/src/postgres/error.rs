//! The error of the calls that run in an application's transaction.

pub(super) type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// An error from a [`Claim`](super::Claim) or an [`Operation`](super::Operation). Roll the transaction back.
///
/// An axum handler can return it, which logs it with `tracing` and responds with 500. On a transactional route, the
/// client then gets the committed response if there is one. Otherwise it gets the 500, and its retry executes again.
/// Errors of sqlx and tokio-postgres convert to this type, so that such a handler can use `?` throughout.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The request has no claim.
    #[error("the request has no claim; put the handler behind the layer, on a route with `Route::transactional`")]
    NoClaim,
    /// The [`Transaction`](super::Transaction) is a pool, or a connection outside a transaction.
    #[error("oncekey was given a pool, or a connection outside a transaction; begin a transaction and pass that")]
    NotInTransaction,
    /// The rows of a route's handler cannot commit together with its response, because they are not in this transaction.
    #[error(
        "oncekey was not given a transaction that has written anything; pass the one that writes your rows, \
         or call `Claim::allow_empty` if the request needs no writes"
    )]
    NoWrites,
    /// The response cannot be stored, for example because its body failed or is too large.
    #[error("cannot record the response: {0}")]
    InvalidResponse(#[source] BoxError),
    /// A statement failed. The source is the database library's error, which `downcast_ref` returns.
    ///
    /// Its SQLSTATE is `55000` if the claim is no longer current, `22023` for an invalid argument, and `40001` if the
    /// transaction can be run again.
    #[error("a database call failed: {0}")]
    Database(#[source] BoxError),
}

impl Error {
    /// Wraps an error of any database library, as in `pool.get().await.map_err(Error::database)?`.
    pub fn database(error: impl Into<BoxError>) -> Self {
        Self::Database(error.into())
    }
}

impl From<tokio_postgres::Error> for Error {
    fn from(error: tokio_postgres::Error) -> Self {
        Self::database(error)
    }
}

#[cfg(feature = "sqlx")]
impl From<sqlx::Error> for Error {
    fn from(error: sqlx::Error) -> Self {
        Self::database(error)
    }
}

#[cfg(feature = "axum")]
impl axum_core::response::IntoResponse for Error {
    fn into_response(self) -> axum_core::response::Response {
        tracing::error!(error = &self as &dyn std::error::Error, "the handler's transaction failed");
        http::StatusCode::INTERNAL_SERVER_ERROR.into_response()
    }
}
