//! Commands that change records: `oncekey records resolve` and `oncekey records purge`.

use oncekey_core::OperationId;
use oncekey_store::{ActionResult, Operator, State, StoreError, StoreHandle};

use crate::admin::changes::{Change, Position, RESUMABLE_ADVICE, RecordAction, explain};
use crate::admin::session::Session;
use crate::admin::view::RecordDetail;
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
        // Collect the IDs and versions first, so that only the records the user confirmed are changed.
        let filter = action.bulk_filter(filter.into()).map_err(Error::usage)?;
        Change::find(session, action, filter, usize::MAX, Position::default()).await?.map_err(Error::usage)?
    };
    let (count, retry_message) = (format_count(change.matched.len()), change.action.retry_message());
    let target_state = change.action.target_state();
    let seen = match id {
        Some(id) if options.dry_run || !options.yes => read_if_possible(session, id).await?,
        _ => None,
    };
    if let Some(seen) = &seen {
        change.note_seen(&seen.record);
    }
    let (including, sources) = (describe_dangers(&change), describe_sources(&change));

    if options.dry_run {
        if let Some(id) = id {
            // Fail with the same message as the real command.
            match store.predict(id, &change.command(operator)).await? {
                ActionResult::Done => {}
                result => return Err(Error::failed(explain(id, result) + " Nothing was changed.")),
            }
        }
        print_ids(&change, true, console)?;
        let as_state = target_state.map_or_else(String::new, |state| format!(" as {state}"));
        let verb = change.action.verb();
        console.note(&format!(
            "Would {verb} {count}{sources}{as_state}{including}; nothing was changed. If applied: {retry_message}"
        ));
        return Ok(());
    }

    let verb = if target_state.is_some() { "Resolve" } else { "Purge" };
    let question = match seen {
        Some(seen) => question_for_record(session, &seen, &change, operator).await?,
        None if id.is_some() || options.yes || change.matched.is_empty() => None,
        None => Some(format!("{verb} {count}{sources}{including}?")),
    };
    if let Some(question) = &question
        && !console.confirm(question)?
    {
        return Err(Error::failed("Nothing was changed."));
    }
    let result = change.apply(session, operator, None).await;
    let mut refusals = change.refused.iter().map(|&(id, result)| explain(id, result));
    if id.is_some() && change.changed.is_empty() {
        result?;
        return Err(Error::failed(refusals.next().unwrap_or_default() + " Nothing was changed."));
    }
    // After a store error, earlier batches are already applied, so report them before failing.
    refusals.for_each(|refusal| console.note(&refusal));
    print_ids(&change, false, console)?;
    if change.has_found_nothing() {
        console.note("No record matches. A scope and a key must be exact, so check for spaces and quotes.");
    } else if result.is_err() {
        console.note(&format!("{} of {count} changed for certain, and others may have too.", change.changed.len()));
    } else if change.matched.len() != 1 || change.changed.len() != 1 {
        console.note(&format!("{} of {count} changed.", change.changed.len()));
    }
    if !change.changed.is_empty() {
        let done = target_state.map_or_else(|| "Purged.".to_owned(), |state| format!("Resolved as {state}."));
        console.note(&format!("{done} {retry_message}"));
    }
    result?;
    if question.is_some() {
        report_left(session, change, console).await?;
    }
    Ok(())
}

/// Searches again after a bulk change that has waited for its confirmation. The operator would otherwise take an account
/// to be erased, although it has sent another request in the meantime.
async fn report_left(session: Session<'_>, change: Change, console: &mut Console<'_>) -> Result<(), StoreError> {
    let Some(filter) = change.filter else { return Ok(()) };
    let left = match Change::find(session, change.action, filter, usize::MAX, Position::default()).await? {
        Ok(again) => match again.matched.len() + again.summary(true).skipped.unwrap_or(0) {
            0 => return Ok(()),
            count => format_count(count),
        },
        Err(_) => "the records of several callers".to_owned(),
    };
    console.note(&format!(
        "The filter still matches {left}. A change leaves out records that are running, or new or changed since the \
         question, so repeat the command."
    ));
    Ok(())
}

/// Returns `None` for an unreadable record too. A purge must still be possible, because nothing else can free its key.
async fn read_if_possible(session: Session<'_>, id: OperationId) -> Result<Option<RecordDetail>, StoreError> {
    match session.show(id, false).await {
        Err(StoreError::Corrupt(_)) => Ok(None),
        result => result,
    }
}

/// Names the scope sources of the records. Account 42 and partner 42 would otherwise look like one caller.
fn describe_sources(change: &Change) -> String {
    let names: Vec<_> = change.sources.iter().map(|source| escape(source)).collect();
    if names.is_empty() { String::new() } else { format!(" (scope source: {})", names.join(", ")) }
}

/// Counts the records whose purge could repeat an operation that its client is still retrying.
fn describe_dangers(change: &Change) -> String {
    let plural = if change.unfinished == 1 { "" } else { "s" };
    let dangers = [
        (change.unknown, "with an unknown outcome".to_owned()),
        (change.unfinished, format!("unfinished operation{plural} of run_then")),
    ];
    let present: Vec<_> =
        dangers.iter().filter(|(count, _)| *count > 0).map(|(count, kind)| format!("{count} {kind}")).collect();
    if matches!(change.action, RecordAction::Purge) && !present.is_empty() {
        format!(", including {}", present.join(" and "))
    } else {
        String::new()
    }
}

/// Returns the question to ask before changing one record, if there is any.
async fn question_for_record(
    session: Session<'_>,
    seen: &RecordDetail,
    change: &Change,
    operator: &Operator,
) -> Result<Option<String>, StoreError> {
    let (id, sources) = (seen.record.id, describe_sources(change));
    if matches!(change.action, RecordAction::Purge) {
        let doubt = match seen.record.state {
            State::Unknown => format!("The outcome of {id} is unknown"),
            _ if seen.record.unfinished => format!("{id} is an operation of run_then that has no final response"),
            _ => return Ok(None),
        };
        return Ok(Some(format!(
            "{doubt}, so a retry after the purge could make the operation take effect twice. Purge it{sources}?"
        )));
    }
    // Ask before resolving a record again, because the operator may be working from an old list.
    let Some(earlier) = seen.history.iter().rfind(|event| event.event == "resolved") else { return Ok(None) };
    let question = format!("{}\n{id} has been resolved before. Resolve it again{sources}?", escape(&earlier.detail));
    Ok((session.store.predict(id, &change.command(operator)).await? == ActionResult::Done).then_some(question))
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
    if let Some(count) = summary.unattributed {
        console.note(&format!(
            "{} left out, whose scope source cannot be told because the path is too long. Such a record may belong to \
             another caller, so check it with `records show`, and change it by its ID:",
            format_count(count)
        ));
        change.unattributed.iter().for_each(|id| console.note(&id.to_string()));
    }
    if let Some(count) = summary.resumable {
        console.note(&format!("{} left out, which cannot become failed. {RESUMABLE_ADVICE}", format_count(count)));
        change.resumable.iter().for_each(|id| console.note(&id.to_string()));
    }
    if let Some(count) = summary.steps {
        console.note(&format!(
            "{} of steps left out. A step's result is erased when its resumable operation is purged.",
            format_count(count)
        ));
    }
    Ok(())
}

fn format_count(records: usize) -> String {
    if records == 1 { "1 record".to_owned() } else { format!("{records} records") }
}
