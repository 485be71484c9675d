//! Lists and counts records. These queries can be slow and use a separate connection.
//!
//! A record's *effective state* is its stored state adjusted for time: an expired claim normally
//! counts as `unknown`, and an expired record as absent. `claim_no` increases with each claim and
//! serves as the page cursor.

use std::collections::BTreeMap;

use oncekey_core::State;
use oncekey_store::{Cursor, Filter, ListedRecord, Page, Stats};
use tokio_postgres::types::Type;

use crate::connection::{Param, Session};
use crate::error::PgError;
use crate::schema::row::{self, RECORD_COLUMNS, micros};
use crate::sql::{IS_NOT_RUNNING, IS_QUEUED, IS_RUNNING, IS_SAFE_TO_RETRY, MICROSECOND, NOW, Statement};

/// Prefilters record `k`. `Filter::matches` makes the final decision on each decoded record. The
/// parameters follow the order of `params` in [`list`].
static MATCHES_FILTER: Statement = Statement::new(|| {
    format!(
        "namespace = $3
         AND ($4 IS NULL OR k.account_id = $4)
         AND ($5 IS NULL OR k.idempotency_key = $5)
         AND ($6 IS NULL OR k.route = $6)
         AND ($7 IS NULL OR k.started_at <= {NOW} - $7 * {MICROSECOND})"
    )
});

/// Selects the IDs of all running claims. The `ORDER BY` and the `LIMIT`, which is NULL and so limits
/// nothing, make the planner use the index of running claims even without table statistics.
pub(crate) static RUNNING_IDS: Statement = Statement::new(|| {
    format!(
        "SELECT id FROM oncekey.idempotency_keys AS k WHERE {IS_RUNNING} ORDER BY deadline LIMIT (SELECT NULL::bigint)"
    )
});

/// Lists all records, or those in the state `$8`, newest claim first. Running claims are not in the
/// index that has this order, so they are selected separately.
///
/// `CASE` and the subquery hide the filter and the limit from the planner. Without table statistics, it
/// would expect few matches and sort the whole table.
static LIST: Statement = Statement::new(|| {
    format!(
        "WITH page AS (
             (SELECT * FROM oncekey.idempotency_keys AS k
              WHERE {IS_NOT_RUNNING} AND k.claim_no < $2
                  AND CASE WHEN ($8 IS NULL OR k.status = $8) AND {matches_filter} THEN true END
              ORDER BY k.claim_no DESC LIMIT (SELECT $9))
             UNION ALL
             SELECT * FROM oncekey.idempotency_keys AS k
             WHERE $8 IS NULL AND k.id = ANY (ARRAY({running_ids})) AND k.claim_no < $2 AND {matches_filter}
         )
         SELECT {RECORD_COLUMNS} FROM page AS k LEFT JOIN oncekey.idempotency_nodes AS lease USING (owner)
         ORDER BY k.claim_no DESC LIMIT $9",
        matches_filter = *MATCHES_FILTER,
        running_ids = *RUNNING_IDS
    )
});

/// Lists the few records whose effective state may be `$8`, which is `processing` or `unknown`. A running
/// claim can have either state, and a queued operation is never unknown.
static LIST_PROCESSING_OR_UNKNOWN: Statement = Statement::new(|| {
    format!(
        "WITH candidates AS MATERIALIZED (
             ({running_ids})
             UNION SELECT id FROM oncekey.idempotency_keys WHERE $8 = 'unknown' AND status = 'unknown'
             UNION SELECT id FROM oncekey.idempotency_queue WHERE $8 = 'processing'
         )
         SELECT {RECORD_COLUMNS}
         FROM oncekey.idempotency_keys AS k LEFT JOIN oncekey.idempotency_nodes AS lease USING (owner)
         WHERE k.id = ANY (ARRAY(SELECT id FROM candidates)) AND k.claim_no < $2 AND {matches_filter}
         ORDER BY k.claim_no DESC LIMIT $9",
        matches_filter = *MATCHES_FILTER,
        running_ids = *RUNNING_IDS
    )
});

/// Maximum rows per query, balancing memory use against round trips.
const MAX_CHUNK_ROWS: i64 = 500;

/// See [`oncekey_store::StoreAdmin::list`].
pub(crate) async fn list(
    session: &Session,
    filter: &Filter,
    cursor: Option<Cursor>,
    limit: u32,
) -> Result<Page, PgError> {
    let mut before = cursor.map_or(Ok(i64::MAX), |cursor| parse_cursor(&cursor))?;
    let sql = if matches!(filter.state, Some(State::Processing | State::Unknown)) {
        &LIST_PROCESSING_OR_UNKNOWN
    } else {
        &LIST
    };
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    // One extra row shows whether there is another page.
    let chunk_rows = i64::try_from(limit).unwrap_or(MAX_CHUNK_ROWS).saturating_add(1).min(MAX_CHUNK_ROWS);
    let mut page = Page { records: Vec::new(), next: None };
    let mut last = None;
    loop {
        let now = session.server().clock_override();
        let params: [Param<'_>; 9] = [
            (&now, Type::TIMESTAMPTZ),
            (&before, Type::INT8),
            (&session.server().namespace().as_str(), Type::TEXT),
            (&filter.scope, Type::TEXT),
            (&filter.key, Type::TEXT),
            (&filter.route, Type::TEXT),
            (&filter.older_than.map(micros), Type::INT8),
            (&filter.state.map(State::name), Type::TEXT),
            (&chunk_rows, Type::INT8),
        ];
        let rows = session.read(sql, &params).await?;
        for row in &rows {
            let stored = row::decode(row)?;
            before = stored.claim_no;
            if !filter.matches(&stored.record, stored.owner_alive, stored.now) {
                continue;
            }
            if page.records.len() == limit {
                page.next = last.map(|claim_no: i64| Cursor(claim_no.to_string()));
                return Ok(page);
            }
            last = Some(stored.claim_no);
            page.records.push(ListedRecord { record: stored.record, owner_alive: stored.owner_alive, now: stored.now });
        }
        if i64::try_from(rows.len()).is_ok_and(|read| read < chunk_rows) {
            return Ok(page);
        }
    }
}

/// Returns the sequence number after which a page starts.
pub(crate) fn parse_cursor(cursor: &Cursor) -> Result<i64, PgError> {
    cursor.0.parse().ok().filter(|claim_no| *claim_no >= 0).ok_or(PgError::Other("invalid cursor"))
}

/// Tables up to this many pages are counted exactly (400 MB, read in a second or two).
const EXACT_PAGES: f64 = 50_000.0;

/// Returns record counts and storage size. Counts are estimated for large tables.
pub(crate) async fn stats(session: &Session) -> Result<Stats, PgError> {
    Ok(count(session, EXACT_PAGES).await?.0)
}

/// Returns counts by effective state, the size of tables and indexes, and whether the counts are
/// exact. A table larger than `max_pages` is sampled down to about that size.
pub(crate) async fn count(session: &Session, max_pages: f64) -> Result<(Stats, bool), PgError> {
    const SIZE: &str = "\
        SELECT pg_relation_size('oncekey.idempotency_keys') / current_setting('block_size')::bigint, \
               pg_total_relation_size('oncekey.idempotency_keys') + pg_total_relation_size('oncekey.idempotency_nodes') \
               + pg_total_relation_size('oncekey.idempotency_audit') + pg_total_relation_size('oncekey.idempotency_queue')";
    static COUNT: Statement = Statement::new(|| {
        format!(
            "SELECT CASE
                 WHEN k.status <> 'processing' OR {IS_QUEUED} OR {IS_SAFE_TO_RETRY} THEN k.status
                 WHEN k.deadline > {NOW} AND lease.alive_until > {NOW} THEN 'processing'
                 ELSE 'unknown'
             END AS effective_state, count(*)
             FROM oncekey.idempotency_keys AS k TABLESAMPLE SYSTEM ($2) LEFT JOIN oncekey.idempotency_nodes AS lease USING (owner)
             WHERE namespace = $3
             GROUP BY effective_state"
        )
    });
    let sizes = session.read(SIZE, &[]).await?;
    let size = sizes.first().ok_or(PgError::Other("size query returned no rows"))?;
    let (pages, bytes): (i64, i64) = (size.try_get(0)?, size.try_get(1)?);
    #[expect(clippy::cast_precision_loss, reason = "the sample size is approximate")]
    let fraction = (max_pages / (pages.max(1) as f64)).min(1.0);
    #[expect(clippy::cast_possible_truncation, reason = "a percentage")]
    let percent = (fraction * 100.0) as f32;
    let mut records: BTreeMap<_, _> = State::ALL.map(|state| (state.name(), 0)).into();
    let now = session.server().clock_override();
    let namespace = session.server().namespace().as_str();
    for row in
        session.read(&COUNT, &[(&now, Type::TIMESTAMPTZ), (&percent, Type::FLOAT4), (&namespace, Type::TEXT)]).await?
    {
        let state = row.try_get::<_, &str>(0)?.parse::<State>().ok();
        let count: i64 = row.try_get(1)?;
        #[expect(
            clippy::cast_precision_loss,
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "a count"
        )]
        let count = if fraction < 1.0 { (count as f64 / fraction) as u64 } else { u64::try_from(count).unwrap_or(0) };
        if let Some(state) = state {
            *records.entry(state.name()).or_default() += count;
        }
    }
    Ok((Stats { records, bytes: u64::try_from(bytes).unwrap_or(0) }, fraction >= 1.0))
}
