//! Extracts the transaction from a request.

use std::any::Any;
use std::sync::Arc;

use axum_core::extract::FromRequestParts;
use axum_core::response::{IntoResponse, Response};
use http::request::Parts;
use http::{Extensions, StatusCode, header};
use oncekey_store::TransactionHandle;

use super::PgTransaction;
use super::handle::BorrowedClient;

/// A handler could not extract its transaction. This is a programming error and produces a 500 response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoTransactionError {
    /// The request has no transaction.
    #[error("no transaction: the route is not transactional or the request has no key")]
    Absent,
    /// The transaction belongs to a different driver.
    #[error("the handler and the layer use different database drivers")]
    WrongDriver,
    /// The transaction has already been extracted and is still held.
    #[error("the transaction is in use elsewhere in the same request")]
    InUse,
}

/// The response body. Clients cannot fix the error, so the details go only to the log.
const PROBLEM: &str = r#"{"title":"The handler has no transaction","status":500}"#;

impl IntoResponse for NoTransactionError {
    fn into_response(self) -> Response {
        tracing::error!("cannot extract the transaction: {self}");
        let headers = [(header::CONTENT_TYPE, "application/problem+json")];
        (StatusCode::INTERNAL_SERVER_ERROR, headers, PROBLEM).into_response()
    }
}

pub(super) fn downcast_handle<T: Any + Send + Sync>(extensions: &Extensions) -> Result<Arc<T>, NoTransactionError> {
    let handle = extensions.get::<TransactionHandle>().ok_or(NoTransactionError::Absent)?;
    Arc::downcast(Arc::clone(&handle.0)).map_err(|_| NoTransactionError::WrongDriver)
}

impl PgTransaction {
    /// Returns the transaction from a request's extensions, for hyper and tonic handlers.
    pub fn from_extensions(extensions: &Extensions) -> Result<Self, NoTransactionError> {
        downcast_handle::<BorrowedClient>(extensions).map(Self)
    }
}

impl<S: Sync> FromRequestParts<S> for PgTransaction {
    type Rejection = NoTransactionError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, NoTransactionError> {
        Self::from_extensions(&parts.extensions)
    }
}
