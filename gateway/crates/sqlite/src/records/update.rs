//! Changes records with a compare-and-set, together with their audit entries.

use oncekey_core::Namespace;
use oncekey_store::{Expected, FullRecord, Timestamp, Update};
use rusqlite::{Connection, OptionalExtension, params};

use crate::connection::erase;
use crate::error::Error;
use crate::{audit_log, row};

/// Selects the row ID of the record `?1`, and whether it may be changed: it is in the namespace `?2`, has
/// the token `?3`, state `?4` and end time `?6` unless the token is NULL, and has no live claim at the time `?5`. It
/// reads columns instead of decoding the record, so that operators can purge corrupt records.
const COMPARE: &str = "\
    SELECT seq, namespace = ?2 AND (?3 IS NULL OR token = ?3 AND state = ?4 AND ended IS ?6)
        AND NOT (state = 'processing' AND deadline > ?5 AND ifnull(alive_until > ?5, FALSE))
    FROM records LEFT JOIN nodes USING (owner) WHERE id = ?1";

/// See [`oncekey_store::Store::update`].
pub(crate) fn apply(
    connection: &Connection,
    namespace: &Namespace,
    update: &Update,
    now: Timestamp,
) -> Result<bool, Error> {
    let Update { id, expected, put, audit, .. } = update;
    let (token, state) = expected.version().map(|(token, state, _)| (token.as_bytes(), state.name())).unzip();
    let ended = expected.version().and_then(|(.., ended)| ended).map(Timestamp::as_micros);
    let params = params![id.as_bytes(), namespace.as_str(), token, state, now.as_micros(), ended];
    let found = connection.prepare_cached(COMPARE)?.query_row(params, |row| <(i64, bool)>::try_from(row)).optional()?;
    match (expected, found, put) {
        (Expected::Absent, None, None) => {}
        (Expected::Absent, None, Some(full)) => insert_oldest(connection, full)?,
        (Expected::Absent, Some(_), _) | (_, None | Some((_, false)), _) => return Ok(false),
        (_, Some((seq, true)), Some(full)) => row::finish(connection, seq, &full.record, full.response.as_deref())?,
        (_, Some((seq, true)), None) => {
            erase::enable(connection)?;
            row::delete(connection, seq)?;
        }
    }
    if let Some(entry) = audit {
        audit_log::append(connection, namespace, entry)?;
    }
    Ok(true)
}

fn insert_oldest(connection: &Connection, FullRecord { record, response }: &FullRecord) -> Result<(), Error> {
    let mut select = connection.prepare_cached("SELECT ifnull(min(seq), 0) - 1 FROM records")?;
    let seq = select.query_row([], |row| row.get(0))?;
    row::insert(connection, Some(seq), record)?;
    row::write_response(connection, seq, response.as_deref())
}
