//! The `oncekey records list` command, which lists the records that match a filter.

use oncekey_store::{Filter, StoreHandle, source_name};

use crate::admin::session::{PAGE_SIZE, Session};
use crate::admin::view::RecordView;
use crate::cli::console::{Console, escape, or_dash, table, to_json};
use crate::cli::operator::show::response_status;
use crate::error::Error;

/// The text before and after the records in JSON output, which has the admin API's list format.
const JSON_OPENING: &str = r#"{"records":["#;
const JSON_CLOSING: &str = "],\"next\":null}\n";

/// Prints the matching unexpired records in the store's order, as a table or as a single JSON document.
/// They are read and printed page by page to limit memory use.
pub(crate) async fn list(store: &StoreHandle, filter: &Filter, console: &mut Console<'_>) -> Result<(), Error> {
    let mut cursor = None;
    loop {
        let is_first_page = cursor.is_none();
        let (records, next) = Session::for_command(store).list(filter, cursor, PAGE_SIZE).await?;
        if is_first_page && records.is_empty() && !console.json {
            console.note("No record matches.");
            return Ok(());
        }
        let text = if console.json {
            render_json(&records, is_first_page)? + if next.is_none() { JSON_CLOSING } else { "" }
        } else {
            render_table(&records, is_first_page, filter)
        };
        let stdout_is_open = console.print(&text)?;
        if !stdout_is_open || next.is_none() {
            return Ok(());
        }
        cursor = next;
    }
}

fn render_json(records: &[RecordView], is_first_page: bool) -> Result<String, Error> {
    let lines = records.iter().map(to_json).collect::<Result<Vec<_>, _>>()?;
    let separator = if records.is_empty() { "" } else { ",\n" };
    Ok([if is_first_page { JSON_OPENING } else { separator }, &lines.join(",\n")].concat())
}

/// Formats one page as a table. Client-controlled columns come last so that they cannot misalign
/// the others.
///
/// A recorded 5xx must be resolved before it expires, so a list of those has that time in place of the start. A search by
/// scope adds each record's source, because the same scope from another source is another caller.
fn render_table(records: &[RecordView], is_first_page: bool, filter: &Filter) -> String {
    let shows_expiry = filter.recorded_errors;
    let time = if shows_expiry { "EXPIRES" } else { "STARTED" };
    let source = |name: &str| if filter.scope.is_some() { escape(name) } else { String::new() };
    let header = ["ID", "STATE", time, "STATUS", "ATTEMPTS", "REPLAYS", "ROUTE", "SCOPE", "KEY", &source("SOURCE")];
    let header = header.map(str::to_owned);
    let rows = records.iter().map(|record| {
        [
            record.id.to_string(),
            record.state.to_string(),
            if shows_expiry { or_dash(record.expires_at.as_ref()) } else { record.started_at.clone() },
            if record.resumable && record.response_status.is_none() {
                "resumable".to_owned()
            } else {
                response_status(record)
            },
            or_dash(record.attempts),
            or_dash(record.replays),
            escape(&record.route),
            escape(&record.scope),
            escape(&record.key),
            source(source_name(&record.scope_source)),
        ]
    });
    table(&is_first_page.then_some(header).into_iter().chain(rows).collect::<Vec<_>>())
}
