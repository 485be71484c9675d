//! The operations behind [`StoreAdmin`](oncekey_store::StoreAdmin). This module resolves and purges
//! records. A change and its audit entry are written atomically.

pub(crate) mod audit_log;
pub(crate) mod gauges;
pub(crate) mod listing;

use oncekey_core::{Namespace, Record, RecordId, RecordedResponse, State};
use oncekey_store::change::{self, CommandChange};
use oncekey_store::{ActionResult, AdminAction, AdminCommand, AuditChange, AuditEntry, AuditSubject, MAX_ADMIN_BATCH};
use rusqlite::{Connection, OptionalExtension, Row, params};

use crate::connection::erase;
use crate::connection::writer::{Operation, Transaction};
use crate::error::Error;
use crate::queue::discard_for_row;
use crate::records::outcomes::{body_size, write_outcome};

/// See [`oncekey_store::StoreAdmin::apply`].
pub(crate) struct ApplyCommand {
    pub(crate) namespace: Namespace,
    pub(crate) ids: Vec<RecordId>,
    pub(crate) command: AdminCommand,
}

/// The planned change to one record. `seq` is its row ID, and `entry` is for the audit log.
enum PlannedChange {
    Resolve { seq: i64, record: Box<Record>, entry: Option<AuditEntry> },
    Delete { seq: i64, entry: Option<AuditEntry> },
    Skip(ActionResult),
}

impl Operation for ApplyCommand {
    type Output = Vec<ActionResult>;

    fn record_id(&self) -> Option<RecordId> {
        match self.ids[..] {
            [id] => Some(id),
            _ => None,
        }
    }

    fn size(&self) -> usize {
        self.response().map_or(0, body_size).saturating_mul(self.ids.len())
    }

    /// Plans all changes before writing, so that an error cannot leave the command partly applied.
    fn run(&self, transaction: &mut Transaction<'_>) -> Result<Vec<ActionResult>, Error> {
        if self.ids.len() > MAX_ADMIN_BATCH {
            return Err(Error::Rejected("too many records for one admin command"));
        }
        let changes = self.ids.iter().map(|id| self.plan(transaction, *id)).collect::<Result<Vec<_>, _>>()?;
        if changes.iter().any(|planned| !matches!(planned, PlannedChange::Skip(_))) {
            transaction.write(self.record_id(), |connection| {
                changes.iter().try_for_each(|planned| self.apply(connection, planned))
            })?;
        }
        Ok(changes
            .iter()
            .map(|planned| if let PlannedChange::Skip(result) = planned { *result } else { ActionResult::Done })
            .collect())
    }
}

impl ApplyCommand {
    fn response(&self) -> Option<&RecordedResponse> {
        self.command.action.response().map(AsRef::as_ref)
    }

    fn plan(&self, transaction: &Transaction<'_>, id: RecordId) -> Result<PlannedChange, Error> {
        const IS_VISIBLE: &str = "SELECT 1 FROM records WHERE id = ?1 AND namespace = ?2";
        let mut select = transaction.connection().prepare_cached(IS_VISIBLE)?;
        if !select.exists(params![id.as_bytes(), self.namespace.as_str()])? {
            return Ok(PlannedChange::Skip(ActionResult::NotFound));
        }
        if matches!(self.command.action, AdminAction::Purge) && self.command.filter.is_none() {
            return self.plan_purge(transaction, id);
        }
        let now = transaction.now();
        let Some(stored) = transaction.find(id)? else { return Ok(PlannedChange::Skip(ActionResult::NotFound)) };
        Ok(match change::on_command(&stored.record, stored.owner_alive(now), &self.command, now) {
            CommandChange::Put(record, entry) => PlannedChange::Resolve { seq: stored.seq, record, entry },
            CommandChange::Delete(entry) => PlannedChange::Delete { seq: stored.seq, entry },
            CommandChange::Unchanged(result) => PlannedChange::Skip(result),
        })
    }

    /// Reads columns instead of decoding the record, so that operators can purge corrupt records.
    fn plan_purge(&self, transaction: &Transaction<'_>, id: RecordId) -> Result<PlannedChange, Error> {
        let now = transaction.now();
        // The second column is the state for the audit log. A `processing` record that can be purged is either
        // queued (`is_queued`) or has an expired claim, which counts as unknown. The third is true if the
        // claim is still valid, which prevents the purge.
        let mut select = transaction.connection().prepare_cached(
            "SELECT seq, iif(state = ?2 AND NOT is_queued, 'unknown', state), \
             state = ?2 AND deadline > ?3 AND coalesce(alive_until > ?3, FALSE), \
             namespace, scope_source, scope, key, route FROM records LEFT JOIN nodes USING (owner) WHERE id = ?1",
        )?;
        let read = |row: &Row<'_>| {
            let before = row.get_ref(1)?.as_str().ok().and_then(|name| name.parse().ok());
            let subject = AuditSubject {
                id,
                namespace: row.get(3)?,
                scope_source: row.get(4)?,
                scope: row.get(5)?,
                key: row.get(6)?,
                route: row.get(7)?,
            };
            Ok((row.get::<_, i64>(0)?, row.get::<_, bool>(2)?, before, subject))
        };
        let params = params![id.as_bytes(), State::Processing.name(), now.as_micros()];
        Ok(match select.query_row(params, read).optional()? {
            None => PlannedChange::Skip(ActionResult::NotFound),
            Some((_, true, ..)) => PlannedChange::Skip(ActionResult::Live),
            Some((seq, false, before, subject)) => {
                // Like an expired claim, an unreadable state is logged as unknown.
                let before = before.unwrap_or(State::Unknown);
                let change = AuditChange::Record { subject, before, after: None, response_status: None };
                let entry = self.command.operator.clone().map(|operator| AuditEntry { at: now, operator, change });
                PlannedChange::Delete { seq, entry }
            }
        })
    }

    fn apply(&self, connection: &Connection, planned: &PlannedChange) -> Result<(), Error> {
        let entry = match planned {
            PlannedChange::Resolve { seq, record, entry } => {
                write_outcome(connection, *seq, record, self.response())?;
                entry
            }
            PlannedChange::Delete { seq, entry } => {
                erase::enable(connection)?;
                discard_for_row(connection, *seq)?;
                connection.prepare_cached("DELETE FROM records WHERE seq = ?1")?.execute([seq])?;
                entry
            }
            PlannedChange::Skip(_) => return Ok(()),
        };
        entry.as_ref().map_or(Ok(()), |entry| audit_log::append(connection, &self.namespace, entry))
    }
}
