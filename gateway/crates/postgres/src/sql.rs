//! SQL fragments that several statements share, and the conventions that all statements follow.
//!
//! `sql/tables.sql` in `oncekey-core` describes the tables.
//!
//! - Objects are named `oncekey.NAME`. `Server::qualify` replaces that prefix if the store uses another
//!   schema, so the text `oncekey.` must not occur for any other purpose.
//! - The alias `k` is a record in `idempotency_keys`, and `lease` is a row of `idempotency_nodes`.
//! - A batch is passed as one array per column. Its `ordinal` column numbers the rows from 1.
//! - In a statement that needs the time, `$1` is the *clock override*: a test's simulated time, or
//!   NULL to use the server's clock.
//! - A statement that uses fragments is a `static` of type [`Statement`], which is formatted once.

use std::sync::LazyLock;

use oncekey_store::{OwnerId, Record, State};

/// The text of a statement that is assembled from fragments on first use.
pub(crate) type Statement = LazyLock<String>;

/// The time of a statement. It precedes the commit, so a claim may expire early but never late.
pub(crate) const NOW: &str = "coalesce($1, statement_timestamp())";

/// Converts a number of microseconds to an interval by multiplication.
pub(crate) const MICROSECOND: &str = "interval '1 microsecond'";

/// The owner of a claim that an application made with `oncekey.claim`. It counts as alive without a lease.
pub(crate) const APPLICATION: &str = r"E'\\x00000000000000000000000000000000'::bytea";
const _: () = assert!(u128::from_be_bytes(*OwnerId::APPLICATION.as_bytes()) == 0, "must match `APPLICATION`");

/// Whether a node has claimed record `k` and not finished it. The claim may have expired.
///
/// This is the condition of the index `idempotency_keys_running`. Statements that look up records by
/// ID must not use it, or the planner could choose that index instead of the primary key.
pub(crate) const IS_RUNNING: &str = "(k.state = 'processing' AND k.expires_at IS NULL)";

/// The opposite of [`IS_RUNNING`], and the condition of the index `idempotency_keys_not_running`.
pub(crate) const IS_NOT_RUNNING: &str = "k.state <> 'processing'";

/// The SQL form of [`oncekey_store::Record::is_safe_to_retry`] for record `k`.
pub(crate) const IS_SAFE_TO_RETRY: &str = "(k.transactional AND k.cause IS NULL)";

/// An always-true condition that lowers the planner's row estimate for a batch.
///
/// The planner assumes that a range matches 1 in 200 rows of a function. Without the hint, it would
/// scan an unanalyzed table, or one of tens of megabytes, instead of looking up a few hundred IDs.
pub(crate) const FEW_ROWS_HINT: &str = "ordinal BETWEEN 1 AND 1000000000";

/// An always-true condition that makes the server send its warnings until the statement has committed, which
/// [`Session::commit`](crate::connection::Session::commit) relies on. A session setting would not work behind a pooler.
pub(crate) const SHOW_WARNINGS: &str = "(SELECT set_config('client_min_messages', 'warning', true)) IS NOT NULL";

/// The always-true condition of every statement that writes claims or outcomes. It sets the lock timeout to `$2` and
/// evaluates [`SHOW_WARNINGS`], once and before the first row.
pub(crate) static SET_UP_WRITE: Statement =
    Statement::new(|| format!("(SELECT set_config('lock_timeout', $2, true)) IS NOT NULL AND {SHOW_WARNINGS}"));

/// Returns the condition that a statement can change record `k` without waiting for an application. If
/// an application may have locked the row, the condition tries to lock it and is false if that fails.
///
/// A call to `oncekey.complete` locks, or *holds*, a running transactional record until the application
/// commits. Waiting for that would delay every other key on the connection (protocol rule X4).
///
/// `id` is the SQL expression for the ID in the statement's input. If the subquery used `k.id` instead,
/// a table scan would lock unrelated records.
pub(crate) fn is_not_held(id: &str) -> String {
    format!(
        "(NOT k.transactional OR k.state <> 'processing' OR EXISTS (
             SELECT FROM oncekey.idempotency_keys AS unlocked WHERE unlocked.id = {id} FOR UPDATE SKIP LOCKED))"
    )
}

/// Returns whether an application may have locked `record`, in which case [`is_not_held`] skips an
/// otherwise valid write.
pub(crate) fn may_be_held(record: &Record) -> bool {
    record.transactional && record.state == State::Processing
}
