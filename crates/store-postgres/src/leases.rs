//! Renews and releases node leases.

use std::time::Duration;

use oncekey_core::{OwnerId, Timestamp};
use tokio_postgres::types::Type;

use crate::error::PgError;
use crate::row::{PgTimestamp, micros};
use crate::session::Session;

/// See [`oncekey_store::Store::heartbeat`].
pub(crate) async fn heartbeat(session: &Session, owner: OwnerId, lease: Duration) -> Result<Timestamp, PgError> {
    const HEARTBEAT: &str = "\
        WITH clock AS MATERIALIZED (SELECT coalesce($1, clock_timestamp()) AS now) \
        INSERT INTO idempotency_nodes AS n (owner, alive_until) \
        SELECT $2, now + $3 * interval '1 microsecond' FROM clock \
        ON CONFLICT (owner) DO UPDATE SET alive_until = excluded.alive_until \
        RETURNING (SELECT now FROM clock)";
    let (now, owner, lease) = (session.server().clock_override(), &owner.as_bytes()[..], micros(lease));
    let params: &[_] = &[(&now as _, Type::TIMESTAMPTZ), (&owner as _, Type::BYTEA), (&lease as _, Type::INT8)];
    let rows = session.query(HEARTBEAT, params).await?;
    let row = rows.first().ok_or(PgError::Other("heartbeat returned no rows"))?;
    Ok(row.try_get::<_, PgTimestamp>(0)?.0)
}

/// See [`oncekey_store::Store::release_lease`]. The row remains until a sweep has marked the
/// owner's claims unknown.
pub(crate) async fn release_lease(session: &Session, owner: OwnerId) -> Result<(), PgError> {
    const RELEASE: &str = "UPDATE idempotency_nodes SET alive_until = '-infinity' WHERE owner = $1";
    session.query(RELEASE, &[(&&owner.as_bytes()[..], Type::BYTEA)]).await.map(drop)
}
