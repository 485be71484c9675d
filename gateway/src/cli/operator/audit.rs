//! The `oncekey records audit` command, which prints the audit log.

use oncekey_store::{AuditFilter, StoreHandle};

use crate::admin::audit::{AuditListView, AuditView};
use crate::admin::session::PAGE_SIZE;
use crate::cli::console::{Console, escape, or_dash, table};
use crate::error::Error;

/// Prints up to `limit` matching audit entries, newest first.
pub(crate) async fn audit(
    store: &StoreHandle,
    filter: &AuditFilter,
    limit: u32,
    console: &mut Console<'_>,
) -> Result<(), Error> {
    let mut entries = Vec::new();
    let mut cursor = None;
    let mut remaining = limit;
    while remaining > 0 {
        let page = store.audit_log(filter, cursor.take(), remaining.min(PAGE_SIZE)).await?;
        remaining = remaining.saturating_sub(u32::try_from(page.entries.len()).unwrap_or(u32::MAX));
        entries.extend(page.entries.into_iter().map(AuditView::new));
        let Some(next) = page.next else { break };
        cursor = Some(next);
    }
    if console.json {
        return console.print_json(&AuditListView { entries, next: None }).map(drop);
    }
    if entries.is_empty() {
        console.note("No audit entries match.");
        return Ok(());
    }
    console.print(&render_table(&entries)).map(drop)
}

/// Formats entries as a table. Free-text columns come last so that they cannot misalign the others.
/// `BEFORE` and `AFTER` are record states. `CALL` is an ID shared by all entries of one command or API
/// call, `VIA` is `cli` or `api`, and `ADDRESS` is the caller's address.
fn render_table(entries: &[AuditView]) -> String {
    let header =
        ["AT", "ACTION", "ID", "BEFORE", "AFTER", "CALL", "VIA", "OPERATOR", "ADDRESS", "REASON"].map(str::to_owned);
    let rows = entries.iter().map(|entry| {
        let swept = entry.deleted.zip(entry.marked_unknown);
        [
            entry.at.clone(),
            entry.action.to_owned(),
            or_dash(entry.id.as_deref()),
            or_dash(entry.before),
            match swept {
                Some((deleted, expired)) => format!("{deleted} deleted, {expired} marked unknown"),
                None => or_dash(entry.after),
            },
            escape(&entry.call_id),
            escape(&entry.via),
            escape(&entry.operator),
            or_dash(entry.address.as_deref()),
            or_dash(entry.reason.as_deref()),
        ]
    });
    table(&std::iter::once(header).chain(rows).collect::<Vec<_>>())
}
