//! Removes purged responses from the database file and the write-ahead log.
//!
//! The writer normally uses `secure_delete = FAST`, which adds no I/O but leaves freed pages intact.
//! A batch that deletes sensitive data switches to `ON`, which overwrites them too. The log still
//! holds earlier versions of those pages, so it is truncated afterwards.
//!
//! A batch is one transaction of the writer thread.

use std::time::Duration;

use rusqlite::Connection;

use crate::connection::set_busy_timeout;

/// The minimum time between truncations, each of which costs a checkpoint.
pub(crate) const TRUNCATE_INTERVAL: Duration = Duration::from_secs(1);

/// How long a truncation waits for readers. It blocks all writes meanwhile.
const READER_TIMEOUT: Duration = Duration::from_millis(10);

/// Overwrites everything that the rest of the current batch deletes.
pub(crate) fn enable(connection: &Connection) -> rusqlite::Result<()> {
    connection.pragma_update(None, "secure_delete", "ON")
}

/// Undoes [`enable`] after a batch. Returns whether the batch had called it.
pub(crate) fn reset(connection: &Connection) -> rusqlite::Result<bool> {
    // The pragma reports 0 for OFF, 1 for ON and 2 for FAST.
    let was_enabled = connection.pragma_query_value(None, "secure_delete", |row| row.get::<_, i64>(0))? == 1;
    if was_enabled {
        connection.pragma_update(None, "secure_delete", "FAST")?;
    }
    Ok(was_enabled)
}

/// Checkpoints and empties the log. Returns `false` if another connection is still using it.
pub(crate) fn truncate_log(connection: &mut Connection, busy_timeout: Duration) -> rusqlite::Result<bool> {
    set_busy_timeout(connection, READER_TIMEOUT)?;
    let is_busy = connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get::<_, bool>(0));
    set_busy_timeout(connection, busy_timeout)?;
    Ok(!is_busy?)
}
