//! The `oncekey records list` command, which lists the records that match a filter.

use oncekey_admin::view::RecordView;
use oncekey_store::{Filter, StoreAdmin};

use crate::console::{Console, escape, table};
use crate::exit::CliError;

/// Records are read and printed page by page to limit memory use.
const PAGE_SIZE: u32 = 1000;

/// Prints the matching unexpired records in the store's order, as a table or as a single JSON document.
pub(crate) async fn list(store: &dyn StoreAdmin, filter: &Filter, console: &mut Console<'_>) -> Result<(), CliError> {
    let mut pages = Pages::new(store, filter);
    let mut printed = 0;
    while let Some(records) = pages.next().await? {
        let text =
            if console.json { render_json(&records, printed == 0)? } else { render_table(&records, printed == 0) };
        printed += records.len();
        if !console.print(&text)? {
            return Ok(());
        }
    }
    match (console.json, printed) {
        (true, 0) => console.print("{\"records\":[],\"next\":null}\n").map(drop),
        (true, _) => console.print("],\"next\":null}\n").map(drop),
        (false, 0) => {
            // Mention the namespace: the user may be searching the default one by accident.
            let suffix =
                filter.namespace.as_ref().map(|name| format!(" in the namespace `{name}`")).unwrap_or_default();
            console.note(&format!("No record matches{suffix}."));
            Ok(())
        }
        (false, _) => Ok(()),
    }
}

/// Iterates over the non-empty pages of a listing.
pub(super) struct Pages<'a> {
    store: &'a dyn StoreAdmin,
    filter: &'a Filter,
    cursor: Option<oncekey_store::Cursor>,
    done: bool,
}

impl<'a> Pages<'a> {
    pub(super) fn new(store: &'a dyn StoreAdmin, filter: &'a Filter) -> Self {
        Self { store, filter, cursor: None, done: false }
    }

    pub(super) async fn next(&mut self) -> Result<Option<Vec<RecordView>>, CliError> {
        while !self.done {
            let page = self.store.list(self.filter, self.cursor.take(), PAGE_SIZE).await?;
            self.done = page.next.is_none();
            self.cursor = page.next;
            // `true` trusts the store's clock to decide which records have expired.
            let records: Vec<_> =
                page.records.iter().filter_map(|listed| RecordView::from_listed(listed, true)).collect();
            if !records.is_empty() {
                return Ok(Some(records));
            }
        }
        Ok(None)
    }
}

fn render_json(records: &[RecordView], first: bool) -> Result<String, CliError> {
    let mut text = String::new();
    for (index, record) in records.iter().enumerate() {
        text.push_str(if first && index == 0 { "{\"records\":[" } else { ",\n" });
        text.push_str(&serde_json::to_string(record).map_err(CliError::failed)?);
    }
    Ok(text)
}

/// Formats one page as a table. Client-controlled columns come last so that they cannot misalign
/// the others.
fn render_table(records: &[RecordView], first: bool) -> String {
    let header =
        ["ID", "STATE", "STARTED", "STATUS", "ATTEMPTS", "REPLAYS", "ROUTE", "SCOPE", "KEY"].map(str::to_owned);
    let rows = records.iter().map(|record| {
        [
            record.identity.id.clone(),
            record.state.to_owned(),
            record.times.started_at.clone().unwrap_or_else(|| "-".to_owned()),
            record.response_status.map_or_else(|| "-".to_owned(), |status| status.to_string()),
            record.attempts.to_string(),
            record.replays.to_string(),
            escape(&record.origin.route),
            escape(&record.identity.scope),
            escape(&record.identity.key),
        ]
    });
    table(&first.then_some(header).into_iter().chain(rows).collect::<Vec<_>>())
}
