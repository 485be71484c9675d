//! Looks up records by ID.

use std::collections::HashMap;

use oncekey_core::RecordId;
use oncekey_store::RecordSnapshot;
use tokio_postgres::types::Type;

use crate::error::PgError;
use crate::row::{self, columns, few_rows_hint};
use crate::session::Session;

/// Maximum records per statement. Limits both latency and the memory used by bodies.
pub(crate) const MAX_BATCH: usize = 32;

/// Reads a record and its response.
#[cfg(feature = "tower")]
pub(crate) async fn get(session: &Session, id: RecordId) -> Result<Option<RecordSnapshot>, PgError> {
    get_many(session, &[id]).await?.pop().unwrap_or(Ok(None))
}

/// Reads records and responses in the order of `ids`. A corrupt record does not fail the others.
pub(crate) async fn get_many(
    session: &Session,
    ids: &[RecordId],
) -> Result<Vec<Result<Option<RecordSnapshot>, PgError>>, PgError> {
    const SELECT: &str = concat!(
        "SELECT ",
        columns!(),
        ", k.response_headers, k.response_body \
         FROM idempotency_keys AS k LEFT JOIN idempotency_nodes AS n USING (owner) WHERE k.id = ANY ($2)"
    );
    let now = session.server().clock_override();
    let id_bytes: Vec<&[u8]> = ids.iter().map(|id| &id.as_bytes()[..]).collect();
    let rows = session.read_cached(SELECT, &[(&now, Type::TIMESTAMPTZ), (&id_bytes, Type::BYTEA_ARRAY)]).await?;
    let mut rows_by_id = HashMap::new();
    for row in &rows {
        rows_by_id.insert(row.try_get::<_, &[u8]>(1)?, row);
    }
    Ok(id_bytes.iter().map(|id| rows_by_id.get(id).map(|row| row::decode_with_response(row)).transpose()).collect())
}

/// Reads records without their responses, omitting missing ones.
pub(crate) async fn get_metadata(session: &Session, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, PgError> {
    const SELECT_METADATA: &str = concat!(
        "SELECT ",
        columns!(),
        " FROM unnest($2::bytea[]) WITH ORDINALITY AS wanted (id, place) JOIN idempotency_keys AS k USING (id) \
         LEFT JOIN idempotency_nodes AS n USING (owner)",
        few_rows_hint!()
    );
    let now = session.server().clock_override();
    let ids: Vec<&[u8]> = ids.iter().map(|id| &id.as_bytes()[..]).collect();
    let rows = session.read_cached(SELECT_METADATA, &[(&now, Type::TIMESTAMPTZ), (&ids, Type::BYTEA_ARRAY)]).await?;
    rows.iter().map(|row| Ok(row::decode(row)?.into_snapshot(None))).collect()
}
