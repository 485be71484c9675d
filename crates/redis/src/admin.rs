//! The operations behind [`StoreAdmin`](oncekey_store::StoreAdmin). This module resolves and purges
//! records. Each record is changed by its own compare-and-set, together with its audit entry.

pub(crate) mod audit_log;
pub(crate) mod gauges;
mod index_scan;
pub(crate) mod listing;

use std::sync::OnceLock;

use futures_util::future::join_all;
use oncekey_core::{RecordId, State};
use oncekey_store::change::{self, CommandChange};
use oncekey_store::{ActionResult, AdminAction, AdminCommand, AuditChange, AuditEntry, MAX_ADMIN_BATCH};

use crate::connection::RedisClient;
use crate::error::Error;
use crate::records::StoredRecord;
use crate::records::update::{Plan, Purpose, Write, update_existing};
use crate::schema::record::Payload;

/// See [`oncekey_store::StoreAdmin::apply`].
pub(crate) async fn apply(
    client: &RedisClient,
    ids: &[RecordId],
    command: &AdminCommand,
) -> Result<Vec<ActionResult>, Error> {
    if ids.len() > MAX_ADMIN_BATCH {
        return Err(Error::InvalidArgument("too many records for one admin command"));
    }
    join_all(ids.iter().map(|id| apply_one(client, *id, command))).await.into_iter().collect()
}

/// Applies `command` to the attempt that it reads first, and never to a later one.
///
/// A write whose reply is lost is sent again. If the first copy purged the record and its key has been
/// reused, planning again would purge the new record too, and its operation could run a second time.
async fn apply_one(client: &RedisClient, id: RecordId, command: &AdminCommand) -> Result<ActionResult, Error> {
    let first_token = OnceLock::new();
    update_existing(client, id, ActionResult::NotFound, |found| {
        let token = found.value.header().ok().map(|header| header.token);
        if *first_token.get_or_init(|| token) == token {
            plan(found, command)
        } else {
            Ok(Plan::Return(ActionResult::Live))
        }
    })
    .await
}

/// Decides how `command` changes a record.
fn plan<'a>(found: &StoredRecord, command: &'a AdminCommand) -> Result<Plan<'a, ActionResult>, Error> {
    let change = match found.value.decode() {
        Ok((record, _)) => change::on_command(&record, found.owner_alive, command, found.now),
        // A corrupt record blocks its key, so operators must be able to purge it.
        Err(_) if matches!(command.action, AdminAction::Purge) && command.filter.is_none() => {
            purge_corrupt(found, command)
        }
        Err(error) => return Err(error),
    };
    let (write, audit) = match change {
        CommandChange::Unchanged(result) => return Ok(Plan::Return(result)),
        CommandChange::Delete(audit) => (Write::delete(Purpose::Takeover), audit),
        CommandChange::Put(record, audit) => {
            let payload = command.action.response().map_or(Payload::None, |response| Payload::Response(response));
            (Write::put(Purpose::Takeover, record, payload), audit)
        }
    };
    Ok(Plan::Write(Write { audit: audit.map(Box::new), ..write }, ActionResult::Done))
}

/// Deletes a record that cannot be decoded, unless it has a valid claim.
fn purge_corrupt(found: &StoredRecord, command: &AdminCommand) -> CommandChange {
    if found.is_live() {
        return CommandChange::Unchanged(ActionResult::Live);
    }
    let subject = found.value.audit_subject();
    let change = AuditChange::Record { subject, before: State::Unknown, after: None, response_status: None };
    CommandChange::Delete(command.operator.clone().map(|operator| AuditEntry { at: found.now, operator, change }))
}
