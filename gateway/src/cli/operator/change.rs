//! Commands that change records: `oncekey records resolve` and `oncekey records purge`.

use oncekey_core::OperationId;
use oncekey_store::{ActionResult, Operator, State, StoreError, StoreHandle};

use crate::admin::changes::{Change, RecordAction, explain};
use crate::admin::session::Session;
use crate::admin::view::RecordView;
use crate::cli::arguments::{ChangeArguments, Selection};
use crate::cli::console::{Console, escape};
use crate::error::Error;

/// Resolves or purges records and explains how the next request with their keys will be handled.
///
/// A filter skips records that the action does not apply to. Selecting one of them by ID is an error.
pub(crate) async fn change(
    store: &StoreHandle,
    Selection { id, filter, .. }: Selection,
    action: RecordAction,
    options: &ChangeArguments,
    operator: &Operator,
    console: &mut Console<'_>,
) -> Result<(), Error> {
    let session = Session::for_command(store);
    let mut change = if let Some(id) = id {
        Change::new(action, vec![id])
    } else {
        // Collect the IDs first, so that only the records the user confirmed are changed.
        let filter = action.bulk_filter(filter.into()).map_err(Error::usage)?;
        Change::find(session, action, filter, usize::MAX).await?.map_err(Error::usage)?
    };
    let (count, retry_message) = (format_count(change.matched.len()), change.action.retry_message());
    let target_state = change.action.target_state();

    if options.dry_run {
        if let Some(id) = id {
            // Fail with the same message as the real command.
            match store.predict(id, &change.command(operator)).await? {
                ActionResult::Done => {}
                result => return Err(Error::failed(explain(id, result))),
            }
        }
        print_ids(&change, true, console)?;
        let as_state = target_state.map_or_else(String::new, |state| format!(" as {state}"));
        let verb = change.action.verb();
        console.note(&format!("Would {verb} {count}{as_state}; nothing was changed. If applied: {retry_message}"));
        return Ok(());
    }

    let verb = if target_state.is_some() { "Resolve" } else { "Purge" };
    let question = match id {
        _ if options.yes || change.matched.is_empty() => None,
        None => Some(format!("{verb} {count}?")),
        Some(id) if target_state.is_none() && is_unknown(session, id).await? => Some(format!(
            "The outcome of {id} is unknown, so a retry after the purge could make the operation take effect \
             twice. Purge it?"
        )),
        Some(id) if target_state.is_some() => {
            if store.predict(id, &change.command(operator)).await? == ActionResult::Done {
                confirm_correction(session, id, console).await?;
            }
            None
        }
        Some(_) => None,
    };
    if let Some(question) = question
        && !console.confirm(&question)?
    {
        return Err(Error::failed("Nothing was changed."));
    }
    let result = change.apply(session, operator, None).await;
    let mut refusals = change.refused.iter().map(|&(id, result)| explain(id, result));
    if id.is_some() && change.changed.is_empty() {
        result?;
        return Err(Error::failed(refusals.next().unwrap_or_default()));
    }
    // After a store error, earlier batches are already applied, so report them before failing.
    refusals.for_each(|refusal| console.note(&refusal));
    print_ids(&change, false, console)?;
    if change.matched.len() != 1 || change.changed.len() != 1 {
        console.note(&format!("{} of {count} changed.", change.changed.len()));
    }
    if !change.changed.is_empty() {
        let done = target_state.map_or_else(|| "Purged.".to_owned(), |state| format!("Resolved as {state}."));
        console.note(&format!("{done} {retry_message}"));
    }
    Ok(result?)
}

async fn is_unknown(session: Session<'_>, id: OperationId) -> Result<bool, StoreError> {
    match session.show(id, false).await {
        // Only a purge can free the key of an unreadable record.
        Err(StoreError::Corrupt(_)) => Ok(false),
        found => Ok(found?.is_some_and(|found| found.record.state == State::Unknown)),
    }
}

/// Asks before resolving a record that has been resolved before, because the operator may be working from an old list.
async fn confirm_correction(session: Session<'_>, id: OperationId, console: &mut Console<'_>) -> Result<(), Error> {
    let Some(seen) = session.show(id, false).await? else { return Ok(()) };
    let Some(earlier) = seen.history.iter().rfind(|event| event.event == "resolved") else { return Ok(()) };
    console.note(&escape(&earlier.detail));
    if !console.confirm(&format!("{id} has been resolved before. Resolve it again?"))? {
        return Err(Error::failed("Nothing was changed."));
    }
    let version = |record: RecordView| (record.state, record.started_at, record.completed_at);
    if session.show(id, false).await?.map(|found| version(found.record)) != Some(version(seen.record)) {
        return Err(Error::failed(format_args!("{id} has changed in the meantime. Nothing was changed.")));
    }
    Ok(())
}

/// Prints the affected IDs one per line, or the JSON summary.
fn print_ids(change: &Change, is_dry_run: bool, console: &mut Console<'_>) -> Result<(), Error> {
    let summary = change.summary(is_dry_run);
    if console.json {
        console.print_json(&summary)?;
    } else {
        console.print(&change.ids(is_dry_run).iter().map(|id| id.to_string() + "\n").collect::<String>())?;
    }
    if let Some(skipped @ 1..) = summary.skipped {
        console.note(&format!("{} skipped: still in use, or changed in the meantime.", format_count(skipped)));
    }
    Ok(())
}

fn format_count(records: usize) -> String {
    if records == 1 { "1 record".to_owned() } else { format!("{records} records") }
}
