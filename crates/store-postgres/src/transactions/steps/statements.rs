//! The statements that read and save steps.
//!
//! A *step*, or recovery point, is a named value that a handler saves so that its next attempt can
//! resume. `READ` takes the first four of these parameters, and `SAVE` takes all of them:
//!
//! - `$1`: the record ID.
//! - `$2`: the attempt's token.
//! - `$3`: the states in which the record accepts steps, separated by spaces.
//! - `$4`: the step's name.
//! - `$5`: the step's value.
//! - `$6`: a test's simulated time, or NULL to use the server's clock.
//! - `$7`: whether the step is saved in a transaction with the handler's own writes.

use std::sync::LazyLock;
use std::time::Duration;

use oncekey_core::{Event, Timestamp};
use oncekey_store::Fence;
use serde::Serialize;
use tokio_postgres::types::Type;

use super::error::{self, PgStepsError};
use crate::connection::{Param, Server};
use crate::records::outcomes::states_accepting;
use crate::schema::row::{PgId, PgTimestamp};
use crate::sql::Statement;
use crate::transactions::error::TransactionError;
use crate::transactions::pooled::PooledClient;
use crate::transactions::protocol::{FORCE_INDEXES, SAVE_SETTINGS, millis, restore_settings};

const MAX_NAME_BYTES: usize = 64;
const MAX_VALUE_BYTES: usize = 64 * 1024;

/// Limits how long a paused process can hold row locks.
pub(super) const IDLE_TIMEOUT: Duration = Duration::from_mins(1);

/// Runs after BEGIN. Sets a transaction-local marker and a savepoint. If either is gone at commit, the
/// handler ended the transaction itself.
pub(super) static SETUP: LazyLock<String> = LazyLock::new(|| {
    format!("SELECT set_config('oncekey_transaction.step', 'open', true), {SAVE_SETTINGS}; SAVEPOINT oncekey_step")
});

/// The states in which a record accepts this attempt's outcome, and therefore its steps.
static OPEN_STATES: LazyLock<String> = LazyLock::new(|| states_accepting(Event::Complete));

/// Whether this attempt still owns record `k`.
const OWNS_RECORD: &str = "k.id = $1 AND k.token = $2 AND k.status = ANY (string_to_array($3, ' '))";

/// Reads a step's value. Returns no row if another attempt has taken over, and NULL if the step was
/// never saved.
pub(super) static READ: Statement = Statement::new(|| {
    format!(
        "SELECT step.value
         FROM oncekey.idempotency_keys AS k LEFT JOIN oncekey.idempotency_steps AS step
             ON step.id = k.id AND step.record_created_at = k.created_at AND step.name = $4
         WHERE {OWNS_RECORD}"
    )
});

/// Saves a step and locks the record until commit, so that a later attempt sees the step.
///
/// `COMMIT` is pipelined after this statement, so the statement must fail if the attempt no longer owns
/// the record. In that case `owned` is empty, and the NULL `record_created_at` aborts the transaction.
/// With `$7` set, this also happens if the handler ended the transaction.
pub(super) static SAVE: Statement = Statement::new(|| {
    format!(
        "WITH owned AS MATERIALIZED (
             SELECT k.created_at, k.attempts FROM oncekey.idempotency_keys AS k
             WHERE {OWNS_RECORD} AND (NOT $7 OR current_setting('oncekey_transaction.step', true) = 'open')
             FOR SHARE
         )
         INSERT INTO oncekey.idempotency_steps (id, record_created_at, name, attempt, value, created_at)
         VALUES ($1, (SELECT created_at FROM owned), $4, coalesce((SELECT attempts FROM owned), 0), $5,
             coalesce($6, statement_timestamp()))"
    )
});

/// Identifies a step by its record and name, with the token of the attempt that reads or saves it.
pub(super) struct StepId<'a> {
    id: PgId,
    token: &'a [u8],
    name: &'a str,
}

impl<'a> StepId<'a> {
    pub(super) fn new(fence: &'a Fence, name: &'a str) -> Self {
        Self { id: PgId(fence.id), token: fence.token.as_bytes(), name }
    }

    /// The parameters of [`READ`].
    pub(super) fn params(&self) -> [Param<'_>; 4] {
        [(&self.id, Type::UUID), (&self.token, Type::BYTEA), (&*OPEN_STATES, Type::TEXT), (&self.name, Type::TEXT)]
    }
}

/// A validated step that is ready to be saved.
pub(super) struct PendingStep<'a> {
    id: StepId<'a>,
    value: String,
    now: Option<PgTimestamp>,
}

impl<'a> PendingStep<'a> {
    /// Fails if the name or value is invalid.
    pub(super) fn new<T: Serialize + ?Sized>(
        id: StepId<'a>,
        value: &T,
        now: Option<Timestamp>,
    ) -> Result<Self, PgStepsError> {
        let value = serde_json::to_string(value)?;
        if id.name.is_empty() || id.name.len() > MAX_NAME_BYTES || id.name.contains('\0') {
            return Err(PgStepsError::InvalidName);
        }
        if value.len() > MAX_VALUE_BYTES {
            return Err(PgStepsError::TooLarge);
        }
        Ok(Self { id, value, now: now.map(PgTimestamp) })
    }

    pub(super) fn value(&self) -> &str {
        &self.value
    }

    /// The parameters of [`SAVE`] outside a transaction.
    pub(super) fn params(&self) -> [Param<'_>; 7] {
        self.params_with(&false)
    }

    fn params_with<'p>(&'p self, in_transaction: &'p bool) -> [Param<'p>; 7] {
        let [id, token, states, name] = self.id.params();
        let value: Param<'p> = (&self.value, Type::TEXT);
        let now: Param<'p> = (&self.now, Type::TIMESTAMPTZ);
        [id, token, states, name, value, now, (in_transaction, Type::BOOL)]
    }

    /// Saves the step and commits. The statements are pipelined, so the record is never locked
    /// during a round trip. If one fails, later ones have no effect.
    pub(super) async fn commit(&self, connection: &PooledClient, server: &Server) -> Result<(), PgStepsError> {
        let client = connection.get().map_err(TransactionError::not_applied)?;
        let restore = restore_settings(&format!("'{}'", millis(server.options().lock_timeout)));
        let preamble = format!("RELEASE SAVEPOINT oncekey_step; {restore}; {FORCE_INDEXES}");
        let (save, params) = (server.qualify(&SAVE), self.params_with(&true));
        let (preamble_result, saved, committed) = tokio::join!(
            client.batch_execute(&preamble),
            client.query_typed(&save, &params),
            client.batch_execute("COMMIT")
        );
        preamble_result.map_err(|failure| preamble_error(failure.into()))?;
        saved.map_err(|failure| error::from_save_error(failure.into()))?;
        committed.map_err(|failure| TransactionError::from(failure).into_write_error())?;
        Ok(())
    }
}

/// Converts a failure of the statements that precede [`SAVE`]. The handler may have aborted the
/// transaction, or ended it and possibly committed its own writes.
fn preamble_error(error: TransactionError) -> oncekey_store::StoreError {
    if error.is_aborted() {
        TransactionError::Aborted.not_applied()
    } else if error.is_ended_by_handler() {
        oncekey_store::StoreError::MayHaveBeenApplied(TransactionError::EndedByHandler.into())
    } else {
        error.into_write_error()
    }
}
