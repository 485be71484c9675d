//! Store errors.

use std::error::Error;

/// A failed store call. The variant tells the caller how to recover, and the source gives the cause.
#[derive(Debug, thiserror::Error)]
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
