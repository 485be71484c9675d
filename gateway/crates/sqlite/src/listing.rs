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
    // The query only prefilters. `Filter::matches` makes the final decision on the decoded record.
    let select_from = |table: &str, has_state: &str| {
        format!(
            "SELECT {RECORD_COLUMNS} FROM {table} LEFT JOIN nodes USING (owner)
             WHERE records.seq < ?2 AND {has_state} AND namespace = ?3
                 AND (?4 IS NULL OR scope = ?4)
                 AND (?5 IS NULL OR key = ?5)
                 AND (?6 IS NULL OR route = ?6)
                 AND (?7 IS NULL OR started <= ?7)
                 AND (NOT ?9 OR response_status >= 500)
                 AND (?10 IS NULL OR instr(scope_source, ?10) = 1 OR substr(scope_source, 1, 64) NOT GLOB '*[^0-9a-f]*')"
        )
    };
    // Processing and unknown records are found through their partial index, which orders each state by row ID.
    let select_open = |state| select_from("records INDEXED BY records_open", &format!("{IS_OPEN} AND state = {state}"));
    let candidates = match filter.state {
        // An expired claim counts as unknown, so merge the rows of both states. With one condition for both, SQLite
        // would sort all of them for every page.
        Some(State::Unknown) => format!("{} UNION ALL {}", select_open("?8"), select_open("'processing'")),
        Some(State::Processing) => select_open("?8"),
        Some(State::Completed | State::Failed) | None => select_from("records", "(?8 IS NULL OR state = ?8)"),
    };
    let mut select = connection.prepare_cached(&format!("{candidates} ORDER BY records.seq DESC"))?;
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
        filter.scope_source,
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

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};

    use oncekey_store::change::{ClaimChange, on_claim};
    use oncekey_testkit::store::{START, samples};

    use super::*;

    /// Returns how many steps SQLite takes for one page, among `count` records that are unknown or whose claims have
    /// expired.
    fn steps_for_page(count: u32, analyze: &str) -> u64 {
        let mut connection = Connection::open_in_memory().unwrap();
        connection.execute_batch(include_str!("schema/tables.sql")).unwrap();
        for n in 0..count {
            let ClaimChange::Put(record) = on_claim(None, &samples::claim_for(&format!("key-{n}")), START) else {
                panic!("a new key can be claimed");
            };
            row::insert(&connection, None, &record).unwrap();
        }
        let end_half = "UPDATE records SET state = 'unknown', ended = started, expires = deadline WHERE seq % 2 = 0";
        connection.execute_batch(&format!("{end_half}; {analyze}")).unwrap();

        let steps = Arc::new(AtomicU64::new(0));
        let counter = Arc::clone(&steps);
        let count_step = move || {
            counter.fetch_add(1, Ordering::Relaxed);
            false
        };
        connection.progress_handler(1, Some(count_step)).unwrap();
        let filter = Filter { state: Some(State::Unknown), ..Filter::default() };
        let page = list(&connection, &Namespace::default(), &filter, i64::from(count / 2), 10, START).unwrap();
        assert_eq!(page.records.len(), 10);
        steps.load(Ordering::Relaxed)
    }

    #[test]
    fn page_of_unknown_records_costs_the_same_however_many_there_are() {
        for analyze in ["", "ANALYZE"] {
            let [few, many] = [100, 1000].map(|count| steps_for_page(count, analyze));
            assert!(many < 2 * few, "{few} and {many} steps {analyze}");
        }
    }
}
