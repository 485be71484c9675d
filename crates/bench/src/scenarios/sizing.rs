//! Extrapolates measured sizes to the tables of the sizing guide.

use std::fmt::Write as _;

use crate::database::{Store, Usage};
use crate::format::{bytes, integer};

/// Requests per second.
const RATES: [f64; 4] = [100.0, 1000.0, 10_000.0, 100_000.0];
const TTL_SECONDS: f64 = 48.0 * 3600.0;
const DAY_SECONDS: f64 = 24.0 * 3600.0;

/// Returns the table of storage needs by request rate. `usage` gives a store's growth per request.
pub(super) fn storage_table(usage: impl Fn(Store) -> Usage) -> String {
    let [sqlite, postgres, redis] = Store::PERSISTENT.map(usage);
    let sizes = [sqlite.size, postgres.size, redis.size];
    let logs = [postgres.log, redis.log];
    let mut text = format!(
        "Only the first row is measured. The *italic* values are extrapolated.\n\n\
         | Requests/s | Records | SQLite disk | PostgreSQL disk | Redis memory | PostgreSQL WAL | Redis AOF |\n\
         |---:|---:|---:|---:|---:|---:|---:|\n\
         | One request | 1 | {} B | {} B |\n",
        sizes.map(integer).join(" B | "),
        logs.map(integer).join(" B | "),
    );
    for rate in RATES {
        let records = rate * TTL_SECONDS;
        let sizes = sizes.map(|size| format!("*{}*", bytes(size * records))).join(" | ");
        let logs = logs.map(|log| format!("*{}/s*", bytes(log * rate))).join(" | ");
        let _ = writeln!(text, "| {} | {} million | {sizes} | {logs} |", integer(rate), integer(records / 1e6));
    }
    text
}

/// Returns the table of PostgreSQL's write-ahead log (WAL) volume by request rate. `wal` is the number of
/// bytes per request in a database with this many `records`.
pub(super) fn wal_table(records: u64, wal: f64) -> String {
    let mut text = format!(
        "With {} records, a request wrote {} bytes of WAL just after a checkpoint. The *italic* values are \
         extrapolated.\n\n| Requests/s | WAL per second | WAL per day |\n|---:|---:|---:|\n",
        integer(records as f64),
        integer(wal),
    );
    for rate in RATES {
        let _ =
            writeln!(text, "| {} | *{}* | *{}* |", integer(rate), bytes(wal * rate), bytes(wal * rate * DAY_SECONDS));
    }
    text
}
