//! Lists records and namespaces. This can scan the table, so it runs on a separate thread.
//!
//! Every claim inserts a new row, so listing by descending row ID (`seq`) puts the newest claim
//! first.

use oncekey_core::Namespace;
use oncekey_store::{Cursor, Filter, Page, State, Timestamp};
use rusqlite::{Connection, params};

use crate::error::Error;
use crate::row::{self, IS_OPEN, RECORD_COLUMNS, micros};

/// Lists matching records whose row IDs are below `before`.
pub(crate) fn list(
    connection: &Connection,
    namespace: &Namespace,
    filter: &Filter,
    before: i64,
    limit: u32,
    now: Timestamp,
) -> Result<Page, Error> {
    // Processing and unknown records are rare, and are found through their partial index. A search for
    // `unknown` also reads `processing` rows, because an expired claim counts as unknown.
    let (index, has_state) = match filter.state {
        Some(State::Processing | State::Unknown) => {
            ("INDEXED BY records_open", format!("{IS_OPEN} AND (state = ?8 OR state = 'processing')"))
        }
        Some(State::Completed | State::Failed) | None => ("", "(?8 IS NULL OR state = ?8)".to_owned()),
    };
    // The query only prefilters. `Filter::matches` makes the final decision on the decoded record.
    let mut select = connection.prepare_cached(&format!(
        "SELECT {RECORD_COLUMNS} FROM records {index} LEFT JOIN nodes USING (owner)
         WHERE records.seq < ?2 AND {has_state} AND namespace = ?3
             AND (?4 IS NULL OR scope = ?4)
             AND (?5 IS NULL OR key = ?5)
             AND (?6 IS NULL OR route = ?6)
             AND (?7 IS NULL OR started <= ?7)
             AND (NOT ?9 OR response_status >= 500)
         ORDER BY records.seq DESC"
    ))?;
    let params = params![
        now.as_micros(),
        before,
        namespace.as_str(),
        filter.scope,
        filter.key,
        filter.route,
        filter.older_than.map(|age| now.as_micros().saturating_sub(micros(age))),
        filter.state.map(State::name),
        filter.recorded_errors,
    ];
    let rows = select.query_and_then(params, row::decode)?;
    let matching = rows.filter(|row| !row.as_ref().is_ok_and(|(_, found)| !filter.matches(found)));
    Cursor::paginate(matching, limit).map(|(records, next)| Page { records, next })
}

/// See [`oncekey_store::transfer::Transfer::namespaces`].
pub(crate) fn namespaces(connection: &Connection) -> Result<Vec<Namespace>, Error> {
    let mut select =
        connection.prepare("SELECT namespace FROM records UNION SELECT namespace FROM audit ORDER BY 1")?;
    let names = select.query_map([], |row| row.get::<_, String>(0))?;
    names.map(|name| name?.parse().map_err(|_| Error::Rejected("a record has an invalid namespace"))).collect()
}
