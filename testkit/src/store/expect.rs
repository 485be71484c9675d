//! Helpers that unwrap the expected variant of a store result.

use oncekey_store::{ClaimResult, RecordSnapshot, StoreError, Timestamp, WriteResult};

/// Returns the attempt number. Panics unless the result is `Granted`.
#[track_caller]
pub fn granted(result: &Result<ClaimResult, StoreError>) -> u32 {
    match result {
        Ok(ClaimResult::Granted { attempt, .. }) => *attempt,
        other => panic!("expected Granted, got {other:?}"),
    }
}

/// Returns the existing record. Panics unless the result is `Exists`.
#[track_caller]
pub fn existing_record(result: Result<ClaimResult, StoreError>) -> RecordSnapshot {
    match result {
        Ok(ClaimResult::Exists(found)) => *found,
        other => panic!("expected Exists, got {other:?}"),
    }
}

/// Returns the expiry time. Panics unless the result is `Written`.
#[track_caller]
pub fn written(result: &Result<WriteResult, StoreError>) -> Timestamp {
    match result {
        Ok(WriteResult::Written { expires, .. }) => *expires,
        other => panic!("expected Written, got {other:?}"),
    }
}

/// Returns the current record, if any. Panics unless the result is `Fenced`.
#[track_caller]
pub fn fenced(result: Result<WriteResult, StoreError>) -> Option<RecordSnapshot> {
    match result {
        Ok(WriteResult::Fenced(found)) => found.map(|found| *found),
        other => panic!("expected Fenced, got {other:?}"),
    }
}
