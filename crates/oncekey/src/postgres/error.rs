//! The error of the calls that run in an application's transaction.

pub(super) type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// An error from [`Claim`](super::Claim), [`Operation`](super::Operation) or [`sweep`](super::sweep).
///
/// Drop the transaction afterwards. Only after [`Error::Commit`] may it have committed. If you call the
/// driver's `commit` yourself, wrap its error in that variant, because `?` gives [`Error::Database`].
///
/// Errors of the drivers convert to this type. An axum handler can return it, which logs it and
/// responds with 500. On a transactional route, the client then gets the committed response if there
/// is one. Otherwise it gets the 500, and its retry executes again.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The request has no claim.
    #[error("the request has no claim; put the handler behind the layer, on a route with `Route::transactional`")]
    NoClaim,
    /// The response's body failed, or one of its header values is not UTF-8.
    #[error("cannot record the response")]
    InvalidResponse(#[source] BoxError),
    /// A statement failed, or no connection was available. The source is the driver's error.
    #[error("a database call failed")]
    Database(#[source] BoxError),
    /// `COMMIT` failed or was not acknowledged. The source is the driver's error.
    #[error("the commit was not confirmed")]
    Commit(#[source] BoxError),
}

impl Error {
    /// Returns the SQLSTATE code if the server reported the error. For example, `40001` means that the
    /// transaction can be run again, and `55000` that the claim is no longer current.
    pub fn sqlstate(&self) -> Option<String> {
        let (Self::Database(source) | Self::Commit(source)) = self else { return None };
        #[cfg(feature = "sqlx")]
        if let Some(error) = source.downcast_ref::<sqlx::Error>() {
            return Some(error.as_database_error()?.code()?.into_owned());
        }
        Some(source.downcast_ref::<tokio_postgres::Error>()?.code()?.code().to_owned())
    }
}

impl From<tokio_postgres::Error> for Error {
    fn from(error: tokio_postgres::Error) -> Self {
        Self::Database(error.into())
    }
}

impl From<deadpool_postgres::PoolError> for Error {
    fn from(error: deadpool_postgres::PoolError) -> Self {
        Self::Database(error.into())
    }
}

#[cfg(feature = "sqlx")]
impl From<sqlx::Error> for Error {
    fn from(error: sqlx::Error) -> Self {
        Self::Database(error.into())
    }
}

#[cfg(feature = "axum")]
impl axum_core::response::IntoResponse for Error {
    fn into_response(self) -> axum_core::response::Response {
        tracing::error!(error = &self as &dyn std::error::Error, "the handler's transaction failed");
        http::StatusCode::INTERNAL_SERVER_ERROR.into_response()
    }
}
