//! Listings and statistics. These can scan the table, so they run on a separate thread.
//!
//! Every claim inserts a new row, so listing by descending row ID (`seq`) puts the newest claim
//! first.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use oncekey_core::{Namespace, State, Timestamp};
use oncekey_store::{Cursor, Filter, ListedRecord, Page, Stats};
use rusqlite::{Connection, params};

use crate::error::Error;
use crate::schema::row::{self, RECORD_COLUMNS, micros};
use crate::sql::{IS_OPEN, Statement};

/// Returns the query for the records of `source` that satisfy `state_condition`. It only prefilters.
/// `Filter::matches` makes the final decision on the decoded record.
fn list_sql(source: &str, state_condition: &str) -> String {
    format!(
        "SELECT {RECORD_COLUMNS} FROM {source} LEFT JOIN nodes USING (owner)
         WHERE records.seq < ?1 AND {state_condition} AND namespace = ?2
             AND (?3 IS NULL OR scope = ?3)
             AND (?4 IS NULL OR key = ?4)
             AND (?5 IS NULL OR route = ?5)
             AND (?6 IS NULL OR started <= ?6)
         ORDER BY records.seq DESC"
    )
}

/// Lists all records in table order, newest claim first.
static LIST: Statement = Statement::new(|| list_sql("records", "(?7 IS NULL OR state = ?7)"));

/// Lists processing and unknown records, which are rare, through their partial index. A search for
/// `unknown` also reads `processing` rows, because an expired claim counts as unknown.
static LIST_OPEN: Statement = Statement::new(|| {
    list_sql("records INDEXED BY records_open", &format!("{IS_OPEN} AND (state = ?7 OR state = 'processing')"))
});

/// See [`oncekey_store::StoreAdmin::list`].
pub(crate) fn list(
    connection: &Connection,
    namespace: &Namespace,
    filter: &Filter,
    cursor: Option<Cursor>,
    limit: u32,
    now: Timestamp,
) -> Result<Page, Error> {
    let before = cursor.map_or(Ok(i64::MAX), |cursor| parse_cursor(&cursor))?;
    let is_open = matches!(filter.state, Some(State::Processing | State::Unknown));
    let mut statement = connection.prepare_cached(if is_open { &LIST_OPEN } else { &LIST })?;
    let mut rows = statement.query(params![
        before,
        namespace.as_str(),
        filter.scope,
        filter.key,
        filter.route,
        filter.older_than.map(|age| now.as_micros().saturating_sub(micros(age))),
        filter.state.map(State::name),
    ])?;
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut page = Page { records: Vec::new(), next: None };
    let mut last = None;
    while let Some(row) = rows.next()? {
        let stored = row::decode(row)?;
        let owner_alive = stored.owner_alive(now);
        if !filter.matches(&stored.record, owner_alive, now) {
            continue;
        }
        if page.records.len() == limit {
            page.next = last.map(|seq: i64| Cursor(seq.to_string()));
            break;
        }
        last = Some(stored.seq);
        page.records.push(ListedRecord { record: stored.record, owner_alive, now });
    }
    Ok(page)
}

/// Returns the row ID of the last item on the previous page.
pub(crate) fn parse_cursor(cursor: &Cursor) -> Result<i64, Error> {
    cursor.0.parse().ok().filter(|seq| *seq >= 0).ok_or(Error::Rejected("invalid cursor for this store"))
}

/// Returns the size and the counts by state. Expired claims count as unknown even before a sweep.
pub(crate) fn stats(
    connection: &Connection,
    namespace: &Namespace,
    path: &Path,
    now: Timestamp,
) -> Result<Stats, Error> {
    // The three branches count finished records, queued records and claims. A claim
    // counts as unknown once its deadline or its node's lease (`alive_until`) has passed.
    static COUNT: Statement = Statement::new(|| {
        format!(
            "SELECT state, count(*) FROM records INDEXED BY records_expiry
             WHERE expires IS NOT NULL AND namespace = ?2 GROUP BY state
             UNION ALL
             SELECT state, count(*) FROM records INDEXED BY records_open
             WHERE {IS_OPEN} AND state = 'processing' AND is_queued = 1 AND namespace = ?2 GROUP BY state
             UNION ALL
             SELECT iif(deadline > ?1 AND alive_until > ?1, 'processing', 'unknown'), count(*)
             FROM records INDEXED BY records_open LEFT JOIN nodes USING (owner)
             WHERE {IS_OPEN} AND state = 'processing' AND is_queued = 0 AND namespace = ?2 GROUP BY 1"
        )
    });
    let mut records: BTreeMap<_, _> = State::ALL.map(|state| (state.name(), 0)).into();
    let mut select = connection.prepare_cached(&COUNT)?;
    let mut rows = select.query(params![now.as_micros(), namespace.as_str()])?;
    while let Some(row) = rows.next()? {
        let state = row.get_ref(0)?.as_str().ok().and_then(|name| name.parse::<State>().ok());
        let count = u64::try_from(row.get::<_, i64>(1)?).unwrap_or(0);
        if let Some(state) = state {
            *records.entry(state.name()).or_default() += count;
        }
    }
    Ok(Stats { records, bytes: size(connection, path)? })
}

/// Returns the size of the database and its write-ahead log in bytes.
pub(crate) fn size(connection: &Connection, path: &Path) -> Result<u64, Error> {
    let number = |pragma| connection.pragma_query_value(None, pragma, |row| row.get::<_, i64>(0));
    let database = u64::try_from(number("page_count")?.saturating_mul(number("page_size")?)).unwrap_or(0);
    let mut wal = path.as_os_str().to_owned();
    wal.push("-wal");
    Ok(database + fs::metadata(wal).map_or(0, |metadata| metadata.len()))
}
