//! Commands that change records: `oncekey records resolve` and `oncekey records purge`.

use oncekey_core::RecordId;
use oncekey_store::{ActionResult, Filter, MAX_ADMIN_BATCH, Operator, StoreAdmin};

use crate::admin::changes::{Matches, RecordAction, count_skipped, find_matches};
use crate::cli::console::Console;
use crate::cli::operator::TRUST_STORE_CLOCK;
use crate::cli::operator::show::read_record;
use crate::error::Error;

/// The records to change.
#[derive(Clone, Debug)]
pub(crate) enum Selection {
    /// The record with this operation ID.
    Id(RecordId),
    /// All records that match the filter.
    Matching(Filter),
}

/// Options for changing records.
#[derive(Clone, Debug)]
pub(crate) struct ChangeOptions {
    /// Only show what would be changed.
    pub(crate) dry_run: bool,
    /// Skip the confirmation prompt for filters. Selecting by ID never prompts.
    pub(crate) yes: bool,
    /// The operator and reason to record in the audit log.
    pub(crate) operator: Operator,
}

/// Resolves or purges records and explains how the next request with their keys will be handled.
///
/// A filter skips records that the action does not apply to. Selecting one of them by ID is an error.
pub(crate) async fn change(
    store: &dyn StoreAdmin,
    selection: &Selection,
    action: &RecordAction,
    options: &ChangeOptions,
    console: &mut Console<'_>,
) -> Result<(), Error> {
    match selection {
        Selection::Id(id) if options.dry_run => dry_run_one(store, *id, action, console).await,
        Selection::Id(id) => change_one(store, *id, action, options, console).await,
        Selection::Matching(filter) => {
            if let Some(reason) = action.validation_error(filter) {
                return Err(Error::usage(reason));
            }
            // Collect the IDs first, so that only the records the user confirmed are changed.
            let matches = find_matches(store, filter, action, TRUST_STORE_CLOCK, usize::MAX).await?;
            let Matches { ids, skipped, .. } = &matches;
            if options.dry_run {
                return report_dry_run(action, ids, *skipped, console);
            }
            if ids.is_empty() || options.yes || console.confirm(&prompt(action, ids))? {
                return change_all(store, filter, &matches, action, options, console).await;
            }
            Err(Error::failed("Nothing was changed."))
        }
    }
}

fn prompt(action: &RecordAction, ids: &[RecordId]) -> String {
    let verb = match action {
        RecordAction::Resolve(_) => "Resolve",
        RecordAction::Purge => "Purge",
    };
    format!("{verb} {}?", format_count(ids.len()))
}

async fn dry_run_one(
    store: &dyn StoreAdmin,
    id: RecordId,
    action: &RecordAction,
    console: &mut Console<'_>,
) -> Result<(), Error> {
    let (record, _) = read_record(store, id).await?;
    if action.applies_to(&record) {
        return report_dry_run(action, &[id], 0, console);
    }
    // Derive the result that the store would return, so that a dry run fails with the same message as
    // the real command.
    let result = match (record.state.parse(), action) {
        (Ok(state), RecordAction::Resolve(_)) => ActionResult::NotUnknown(state),
        (Ok(_), RecordAction::Purge) => ActionResult::Live,
        (Err(()), _) => ActionResult::NotFound,
    };
    Err(Error::failed(action.skip_reason(id, result).unwrap_or_default()))
}

async fn change_one(
    store: &dyn StoreAdmin,
    id: RecordId,
    action: &RecordAction,
    options: &ChangeOptions,
    console: &mut Console<'_>,
) -> Result<(), Error> {
    let command = action.command(options.operator.clone()).map_err(Error::failed)?;
    let result = store.apply(&[id], &command).await?;
    if let Some(reason) = action.skip_reason(id, result.first().copied().unwrap_or(ActionResult::NotFound)) {
        return Err(Error::failed(reason));
    }
    log_change(action, 1, options);
    report(action, 1, &[id], 0, console)
}

async fn change_all(
    store: &dyn StoreAdmin,
    filter: &Filter,
    matches: &Matches,
    action: &RecordAction,
    options: &ChangeOptions,
    console: &mut Console<'_>,
) -> Result<(), Error> {
    let command = action.filtered_command(filter, options.operator.clone()).map_err(Error::failed)?;
    let mut changed = Vec::new();
    let mut skipped = matches.skipped;
    let mut store_error = None;
    for batch in matches.ids.chunks(MAX_ADMIN_BATCH) {
        match store.apply(batch, &command).await {
            Ok(result) => {
                skipped += count_skipped(&result);
                for (id, result) in batch.iter().zip(result) {
                    match action.skip_reason(*id, result) {
                        None => changed.push(*id),
                        Some(reason) => console.note(&reason),
                    }
                }
            }
            // Earlier batches are already applied, so report them before failing.
            Err(error) => {
                store_error = Some(Error::from(error));
                break;
            }
        }
    }
    log_change(action, changed.len(), options);
    report(action, matches.ids.len(), &changed, skipped, console)?;
    store_error.map_or(Ok(()), Err)
}

/// Logs the change. The reason is free text and is escaped to prevent log injection.
fn log_change(action: &RecordAction, changed: usize, options: &ChangeOptions) {
    let operator = &options.operator;
    tracing::info!(
        change = action.verb(),
        changed,
        call = operator.call_id,
        reason = ?operator.reason.as_deref().unwrap_or_default(),
        "an operator changed records"
    );
}

/// Prints the changed records to stdout and describes the effect on stderr.
fn report(
    action: &RecordAction,
    matched: usize,
    changed: &[RecordId],
    skipped: usize,
    console: &mut Console<'_>,
) -> Result<(), Error> {
    print_ids(action, matched, changed.len(), skipped, changed, console)?;
    if matched != 1 || changed.len() != 1 {
        console.note(&format!("{} of {} changed.", changed.len(), format_count(matched)));
    }
    if !changed.is_empty() {
        let done = action.target_state().map_or_else(|| "Purged.".to_owned(), |state| format!("Resolved as {state}."));
        console.note(&format!("{done} {}", action.retry_message()));
    }
    Ok(())
}

fn report_dry_run(
    action: &RecordAction,
    ids: &[RecordId],
    skipped: usize,
    console: &mut Console<'_>,
) -> Result<(), Error> {
    print_ids(action, ids.len(), 0, skipped, ids, console)?;
    let as_state = action.target_state().map_or_else(String::new, |state| format!(" as {state}"));
    let verb = action.verb();
    let count = format_count(ids.len());
    console
        .note(&format!("Would {verb} {count}{as_state}; nothing was changed. After that: {}", action.retry_message()));
    Ok(())
}

/// Prints `ids` one per line, or the JSON summary.
fn print_ids(
    action: &RecordAction,
    matched: usize,
    changed: usize,
    skipped: usize,
    ids: &[RecordId],
    console: &mut Console<'_>,
) -> Result<(), Error> {
    if console.json {
        console.print_json(&action.summary(matched, changed, skipped, ids))?;
    } else {
        let lines: String = ids.iter().flat_map(|id| [id.to_string(), "\n".to_owned()]).collect();
        console.print(&lines)?;
    }
    if skipped > 0 && matches!(action, RecordAction::Purge) {
        console.note(&format!("{} skipped: running, or changed in the meantime.", format_count(skipped)));
    }
    Ok(())
}

fn format_count(records: usize) -> String {
    if records == 1 { "1 record".to_owned() } else { format!("{records} records") }
}
