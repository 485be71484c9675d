//! Store errors.

use std::error::Error;

/// A failed store call. The variant tells the caller how to recover, and the source gives the cause.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// Nothing was written. The call can be retried unchanged.
    #[error("store operation was not applied: {0}")]
    NotApplied(#[source] Box<dyn Error + Send + Sync>),
    /// The write may have been applied. Retry with the same token, or read the record and compare tokens.
    #[error("store operation may have been applied: {0}")]
    MayHaveBeenApplied(#[source] Box<dyn Error + Send + Sync>),
    /// The record exists but cannot be read (`record-unreadable`). Never treat it as absent.
    #[error("cannot read record: {0}")]
    Corrupt(#[source] Box<dyn Error + Send + Sync>),
    /// The store is misconfigured. Retries fail until the configuration is fixed.
    #[error("store is misconfigured: {0}")]
    Misconfigured(#[source] Box<dyn Error + Send + Sync>),
}

impl StoreError {
    pub(crate) fn is_out_of_service(&self) -> bool {
        matches!(self, Self::Misconfigured(source) if source.is::<OutOfServiceError>())
    }
}

/// A [copy](crate::transfer) has taken the store out of service.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct OutOfServiceError(pub(crate) String);
