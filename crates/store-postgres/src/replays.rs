//! Updates replay counts.

use std::collections::BTreeMap;

use oncekey_core::RecordId;
use tokio_postgres::types::Type;

use crate::error::PgError;
use crate::row::few_rows_hint;
use crate::session::Session;

const MAX_ATTEMPTS: u32 = 5;

/// See [`oncekey_store::Store::add_replays`]. All nodes update the same popular records, so the IDs
/// are sorted to avoid deadlocks. If the server locks in another order and deadlocks anyway, the
/// update is retried.
pub(crate) async fn add_replays(session: &Session, replays: &[(RecordId, u32)]) -> Result<(), PgError> {
    const UPDATE: &str = concat!(
        "UPDATE idempotency_keys AS k SET replays = k.replays + c.replays \
         FROM unnest($1::bytea[], $2::bigint[]) WITH ORDINALITY AS c (id, replays, place)",
        few_rows_hint!(),
        " AND k.id = c.id"
    );
    let mut sums = BTreeMap::<[u8; 16], i64>::new();
    for (id, count) in replays {
        *sums.entry(*id.as_bytes()).or_default() += i64::from(*count);
    }
    let ids: Vec<&[u8]> = sums.keys().map(|id| &id[..]).collect();
    let counts: Vec<i64> = sums.values().copied().collect();
    let params: &[_] = &[(&ids as _, Type::BYTEA_ARRAY), (&counts as _, Type::INT8_ARRAY)];
    for _ in 1..MAX_ATTEMPTS {
        match session.query(UPDATE, params).await {
            Err(failure) if failure.is_transient() => {}
            result => return result.map(drop),
        }
    }
    session.query(UPDATE, params).await.map(drop)
}
