//! Shadow mode counts, stored in a table that is created on first use.
//!
//! A row is the running total of one node (`owner`) for a route, a day since 1970-01-01 and a `kind`,
//! the outcome that the requests would have had.

use oncekey_core::sql::INSTALL_LOCK;
use oncekey_core::{Namespace, OwnerId};
use oncekey_store::ShadowCount;
use oncekey_store::shadow::first_retained_day;
use tokio_postgres::types::Type;

use crate::connection::Session;
use crate::error::PgError;

const TABLE_EXISTS: &str = "SELECT to_regclass('oncekey.oncekey_shadow_counts') IS NOT NULL";

/// Creates the table if it is missing, which requires the CREATE privilege. Nothing else depends on
/// it, so dropping it is safe while no route is in shadow mode.
pub(crate) async fn ensure_table(session: &Session) -> Result<(), PgError> {
    if table_exists(session).await? {
        return Ok(());
    }
    // The advisory lock serializes nodes that start together.
    let sql = format!(
        "DO $shadow$ BEGIN\n\
         PERFORM pg_advisory_xact_lock({INSTALL_LOCK});\n\
         CREATE TABLE IF NOT EXISTS oncekey.oncekey_shadow_counts (\n\
             day INTEGER NOT NULL,\n\
             namespace TEXT COLLATE \"C\" NOT NULL,\n\
             route TEXT COLLATE \"C\" NOT NULL,\n\
             kind TEXT COLLATE \"C\" NOT NULL,\n\
             owner BYTEA NOT NULL,\n\
             count BIGINT NOT NULL,\n\
             PRIMARY KEY (day, namespace, route, kind, owner)\n\
         );\n\
         END $shadow$"
    );
    session.batch(&sql).await
}

async fn table_exists(session: &Session) -> Result<bool, PgError> {
    let rows = session.read(TABLE_EXISTS, &[]).await?;
    Ok(rows.first().map_or(Ok(false), |row| row.try_get(0))?)
}

/// See [`oncekey_store::ShadowStats::save_shadow_counts`]. Each owner writes its own rows.
pub(crate) async fn save_counts(session: &Session, owner: OwnerId, counts: &[ShadowCount]) -> Result<(), PgError> {
    const UPSERT: &str = "\
        WITH deleted_days AS (DELETE FROM oncekey.oncekey_shadow_counts WHERE day < $1)
        INSERT INTO oncekey.oncekey_shadow_counts AS stored (day, namespace, route, kind, owner, count)
        SELECT day, $4, route, kind, $2, count
        FROM unnest($3::integer[], $5::text[], $6::text[], $7::bigint[]) AS counts (day, route, kind, count)
        ON CONFLICT (day, namespace, route, kind, owner) DO UPDATE SET count = greatest(stored.count, excluded.count)";
    let Some(first) = first_retained_day(counts) else { return Ok(()) };
    let first = day_column(first);
    let owner = &owner.as_bytes()[..];
    let days: Vec<i32> = counts.iter().map(|count| day_column(count.day)).collect();
    let namespace = session.server().namespace().as_str();
    let routes: Vec<&str> = counts.iter().map(|count| &count.route[..]).collect();
    let kinds: Vec<&str> = counts.iter().map(|count| &count.kind[..]).collect();
    let totals: Vec<i64> = counts.iter().map(|count| i64::try_from(count.count).unwrap_or(i64::MAX)).collect();
    let params: &[_] = &[
        (&first as _, Type::INT4),
        (&owner as _, Type::BYTEA),
        (&days as _, Type::INT4_ARRAY),
        (&namespace as _, Type::TEXT),
        (&routes as _, Type::TEXT_ARRAY),
        (&kinds as _, Type::TEXT_ARRAY),
        (&totals as _, Type::INT8_ARRAY),
    ];
    session.query(UPSERT, params).await.map(drop)
}

/// See [`oncekey_store::ShadowStats::load_shadow_counts`].
pub(crate) async fn load_counts(
    session: &Session,
    namespace: &Namespace,
    since: u32,
) -> Result<Vec<ShadowCount>, PgError> {
    const SUMS: &str = "SELECT day, route, kind, sum(count)::bigint FROM oncekey.oncekey_shadow_counts \
        WHERE day >= $1 AND namespace = $2 GROUP BY day, route, kind";
    if !table_exists(session).await? {
        return Ok(Vec::new());
    }
    let rows = session.read(SUMS, &[(&day_column(since), Type::INT4), (&namespace.as_str(), Type::TEXT)]).await?;
    let decode = |row: &tokio_postgres::Row| -> Result<ShadowCount, PgError> {
        Ok(ShadowCount {
            day: u32::try_from(row.try_get::<_, i32>(0)?).unwrap_or(0),
            route: row.try_get(1)?,
            kind: row.try_get(2)?,
            count: u64::try_from(row.try_get::<_, i64>(3)?).unwrap_or(0),
        })
    };
    rows.iter().map(decode).collect()
}

/// Converts a day number to its column value.
fn day_column(day: u32) -> i32 {
    i32::try_from(day).unwrap_or(i32::MAX)
}
