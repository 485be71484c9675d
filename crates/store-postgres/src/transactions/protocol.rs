//! Driver-independent SQL for a transaction that holds a claim.
//!
//! Statements without parameters share one simple-protocol message to save round trips. Request and
//! response data is always passed as parameters, which keeps it out of the logged SQL text.
//!
//! A transaction has three stages:
//!
//! - Before the handler, it takes an advisory lock, which serves as the claim, and sets a savepoint.
//!   It stores the claim's token (the *guard*) in the transaction-local setting `oncekey_transaction.claim`.
//! - The handler runs. If it sends its own `COMMIT` or `ROLLBACK`, the savepoint and the guard
//!   disappear, so the next stage fails.
//! - After the handler, it releases or rolls back the savepoint, restores the settings, writes the
//!   record and commits.

use std::sync::LazyLock;
use std::time::Duration;

use oncekey_core::Timestamp;
use oncekey_core::sql::Schema;
use oncekey_store::Claim;
use uuid::Uuid;

use super::error::TransactionError;
use super::record::INSERT;
use super::{Isolation, TransactionOptions};

/// A driver-independent statement parameter.
#[derive(Clone, Copy, Debug)]
pub(super) enum Value<'a> {
    Bytes(Option<&'a [u8]>),
    Text(Option<&'a str>),
    Int(Option<i64>),
    Small(Option<i16>),
    Bool(bool),
}

/// Text rows, as returned by the simple protocol.
pub(super) type Rows = Vec<Vec<Option<String>>>;

/// Generates the SQL for one claim's transaction.
pub(super) struct Script {
    /// Begins the transaction without taking a snapshot.
    pub(super) begin: String,
    /// The advisory lock key. A collision only makes two operations wait for each other.
    pub(super) lock: i64,
    /// Identifies the transaction. `record::INSERT` and `record::REPLACE` check it.
    pub(super) guard: String,
    /// The test clock override. `None` uses the server's clock.
    pub(super) now: Option<Timestamp>,
    pub(super) schema: Schema,
    savepoint: String,
}

impl Script {
    pub(super) fn new(claim: &Claim, options: &TransactionOptions, now: Option<Timestamp>, schema: Schema) -> Self {
        let mut id_prefix = [0; 8];
        id_prefix.copy_from_slice(&claim.identity.id().as_bytes()[..8]);
        let guard = Uuid::from_bytes(*claim.token.as_bytes()).simple().to_string();
        Self {
            // The handler's time limit is also the idle timeout. Without one, a paused process would
            // keep the lock and block retries indefinitely.
            begin: begin(options, claim.lifetimes.run),
            lock: i64::from_be_bytes(id_prefix),
            savepoint: format!("oncekey_{guard}"),
            guard,
            now,
            schema,
        }
    }

    /// Tries to take the lock and returns a row for [`LockResult`].
    pub(super) fn open(&self) -> String {
        open(&self.lock.to_string(), &format!("'{}'", self.guard), &self.clock_override())
    }

    /// Like `open`, for connections that have run [`PREPARE`].
    pub(super) fn open_prepared(&self) -> String {
        format!("EXECUTE oncekey_open({}, '{}', {})", self.lock, self.guard, self.clock_override())
    }

    fn clock_override(&self) -> String {
        self.now.map_or("NULL".to_owned(), |now| now.as_micros().to_string())
    }

    pub(super) fn set_savepoint(&self) -> String {
        format!("SAVEPOINT {}", self.savepoint)
    }

    /// Keeps the handler's changes. Fails if the original transaction has ended or is aborted.
    pub(super) fn release_savepoint(&self) -> String {
        format!("RELEASE SAVEPOINT {}", self.savepoint)
    }

    /// Discards the handler's changes. Fails if the original transaction has ended.
    pub(super) fn roll_back_savepoint(&self) -> String {
        format!("ROLLBACK TO SAVEPOINT {}", self.savepoint)
    }

    /// Rolls back everything. Fails if the original transaction has ended.
    pub(super) fn roll_back(&self) -> String {
        format!("ROLLBACK TO SAVEPOINT {}; ROLLBACK", self.savepoint)
    }

    /// Fault injection: commits the handler's changes and begins a second transaction for the record.
    pub(super) fn split_commit(&self) -> String {
        format!("{}; COMMIT; {}; {}; {}", self.release_savepoint(), self.begin, self.open(), self.set_savepoint())
    }

    /// Terminates backend `$1`, and so its transaction, if it holds lock `$2`. Without that condition,
    /// it could terminate a backend that has moved on to another request. `pg_locks` splits a 64-bit
    /// lock key into `classid` and `objid`, and marks such keys with `objsubid = 1`.
    pub(super) const TERMINATE: &str = "\
        SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory' AND granted AND pid = $1 \
            AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) \
            AND (classid::bigint << 32) | objid::bigint = $2 AND objsubid = 1";

    /// Waits until no transaction holds lock `$1`. The CTE first sets the lock timeout to `$2`.
    pub(super) const WAIT: &str = "\
        WITH timeout_set AS MATERIALIZED (SELECT set_config('lock_timeout', $2, true)) \
        SELECT pg_advisory_xact_lock($1) FROM timeout_set";
}

/// Begins a transaction that the server aborts if it is idle for longer than `idle`.
pub(super) fn begin(options: &TransactionOptions, idle: Duration) -> String {
    let isolation = match options.isolation {
        Isolation::Default => "",
        Isolation::ReadCommitted => " ISOLATION LEVEL READ COMMITTED",
        Isolation::RepeatableRead => " ISOLATION LEVEL REPEATABLE READ",
        Isolation::Serializable => " ISOLATION LEVEL SERIALIZABLE",
    };
    format!(
        "BEGIN{isolation} READ WRITE; SET LOCAL lock_timeout = {}; \
         SET LOCAL idle_in_transaction_session_timeout = {}",
        millis(options.lock_timeout),
        millis(idle),
    )
}

/// Returns SQL that converts `time` to microseconds since the Unix epoch. `date_part` returns a double,
/// which is exact enough in this century and much cheaper than the decimal of `extract`.
pub(super) fn as_micros(time: &str) -> String {
    format!("(date_part('epoch', {time}) * 1000000)::bigint")
}

/// Tries to take the lock, tags the transaction and saves its settings. All columns are text. The
/// statement reads no table, so its plan never becomes stale.
fn open(lock: &str, guard: &str, now: &str) -> String {
    let server_time = as_micros("clock_timestamp()");
    format!(
        "SELECT pg_try_advisory_xact_lock({lock})::text, pg_backend_pid()::text,
             coalesce({now}::bigint, {server_time})::text, set_config('oncekey_transaction.claim', {guard}, true), {SAVE_SETTINGS}"
    )
}

/// Saves the settings that a handler might change.
pub(super) const SAVE_SETTINGS: &str = "\
    set_config('oncekey_transaction.role', current_setting('role'), true), \
    set_config('oncekey_transaction.synchronous_commit', current_setting('synchronous_commit'), true)";

/// Restores the saved settings and sets the lock timeout before the record is written.
///
/// The statement timeout is disabled because an interrupted COMMIT could succeed without reaching a
/// standby. `synchronous_commit` is restored because the record must be durable even if the
/// handler's rows need not be. Unchanged settings are skipped, because setting the role makes the
/// server look it up again.
pub(super) fn restore_settings(lock_timeout: &str) -> String {
    let set = |name: &str, to: &str| {
        format!("CASE WHEN current_setting('{name}') <> {to} THEN set_config('{name}', {to}, true) END")
    };
    let restore = |name: &str| set(name, &format!("current_setting('oncekey_transaction.{name}')"));
    format!(
        "SELECT {}, {}, {}, set_config('lock_timeout', {lock_timeout}, true)",
        restore("role"),
        restore("synchronous_commit"),
        set("statement_timeout", "'0'"),
    )
}

/// Prepares [`Script::open`] as `oncekey_open` and [`restore_settings`] as `oncekey_restore_settings`.
/// Both cost more to plan than to run. SQL-level `PREPARE` lets them share a message with other
/// statements.
pub(super) static PREPARE: LazyLock<String> = LazyLock::new(|| {
    format!(
        "PREPARE oncekey_open (bigint, text, bigint) AS {}; PREPARE oncekey_restore_settings (text) AS {}",
        open("$1", "$2", "$3"),
        restore_settings("$1"),
    )
});

/// Makes the planner use indexes. Until the table is analyzed, the planner may assume that it is
/// small and choose a sequential scan.
pub(super) const FORCE_INDEXES: &str = "\
    SET LOCAL enable_seqscan = off; SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off; \
    SET LOCAL enable_material = off; SET LOCAL jit = off";

/// The statements that write the record at commit.
pub(super) struct Commit<'a> {
    /// Keeps or discards the handler's changes.
    pub(super) savepoint_sql: String,
    /// The lock timeout for `write`, in milliseconds.
    pub(super) lock_timeout: String,
    /// [`INSERT`] or `record::REPLACE`.
    pub(super) write: &'static str,
    pub(super) schema: &'a Schema,
    pub(super) values: Vec<Value<'a>>,
}

impl Commit<'_> {
    /// Returns the SQL that precedes `write`. Set `is_prepared` if the connection has run [`PREPARE`].
    pub(super) fn preamble(&self, is_prepared: bool) -> String {
        let savepoint_sql = &self.savepoint_sql;
        let lock_timeout = format!("'{}'", self.lock_timeout);
        match (is_prepared, self.is_insert()) {
            (true, true) => format!("{savepoint_sql}; EXECUTE oncekey_restore_settings({lock_timeout})"),
            (false, true) => format!("{savepoint_sql}; {}", restore_settings(&lock_timeout)),
            (_, false) => format!("{savepoint_sql}; {}; {FORCE_INDEXES}", restore_settings(&lock_timeout)),
        }
    }

    pub(super) fn is_insert(&self) -> bool {
        self.write == *INSERT
    }
}

/// The result of [`Script::open`].
pub(super) struct LockResult {
    /// Whether the lock was acquired.
    pub(super) locked: bool,
    /// The backend process ID.
    pub(super) pid: i32,
    pub(super) now: Timestamp,
}

impl LockResult {
    pub(super) fn parse(rows: &Rows) -> Result<Self, TransactionError> {
        let cell = |column: usize| rows.first()?.get(column)?.as_deref();
        let parse = || {
            Some(Self {
                locked: cell(0)? == "true",
                pid: cell(1)?.parse().ok()?,
                now: Timestamp::from_micros(cell(2)?.parse().ok()?),
            })
        };
        parse().ok_or(TransactionError::Unexpected)
    }
}

/// Converts to whole milliseconds, clamped to the range of a nonzero timeout setting.
pub(super) fn millis(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX).max(1)
}
