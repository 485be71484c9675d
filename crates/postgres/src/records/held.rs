//! Avoids waiting for rows that an application's transaction has locked, or "holds" (protocol rule
//! X4).
//!
//! A call to `oncekey.complete` locks a running transactional record until the application commits.
//! A statement that waited for that lock would delay every other key on its connection.

use oncekey_core::{Record, RecordId, State};
use tokio_postgres::types::Type;

use crate::connection::Session;
use crate::error::PgError;
use crate::schema::row::{self, PgId};

/// Returns the condition that a statement can change record `k` without waiting for an application. If
/// an application may have locked the row, the condition tries to lock it and is false if that fails.
///
/// `id` is the SQL expression for the ID in the statement's input. If the subquery used `k.id` instead,
/// a table scan would lock unrelated records.
pub(crate) fn is_not_held(id: &str) -> String {
    format!(
        "(NOT k.transactional OR k.status <> 'processing' OR EXISTS (
             SELECT FROM oncekey.idempotency_keys AS unlocked WHERE unlocked.id = {id} FOR UPDATE SKIP LOCKED))"
    )
}

/// Returns whether an application may have locked `record`, in which case [`is_not_held`] skips an
/// otherwise valid write.
pub(crate) fn may_be_held(record: &Record) -> bool {
    record.transactional && record.state == State::Processing
}

/// Returns the IDs for which [`may_be_held`] is true, without decoding the records.
pub(crate) async fn possibly_held_ids(session: &Session, ids: &[RecordId]) -> Result<Vec<RecordId>, PgError> {
    const SELECT: &str =
        "SELECT id FROM oncekey.idempotency_keys WHERE id = ANY ($1) AND transactional AND status = 'processing'";
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    session.read(SELECT, &[(&PgId::array(ids), Type::UUID_ARRAY)]).await?.iter().map(row::first_id).collect()
}
