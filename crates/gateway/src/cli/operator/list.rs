//! The `oncekey records list` command, which lists the records that match a filter.

use oncekey_store::{Filter, StoreAdmin};

use crate::admin::view::RecordView;
use crate::cli::console::{Console, escape, table};
use crate::cli::operator::TRUST_STORE_CLOCK;
use crate::error::Error;

/// Records are read and printed page by page to limit memory use.
const PAGE_SIZE: u32 = 1000;

/// The text before and after the records in JSON output, which has the admin API's list format.
const JSON_OPENING: &str = r#"{"records":["#;
const JSON_CLOSING: &str = r#"],"next":null}"#;

/// Prints the matching unexpired records in the store's order, as a table or as a single JSON document.
pub(crate) async fn list(store: &dyn StoreAdmin, filter: &Filter, console: &mut Console<'_>) -> Result<(), Error> {
    let mut pages = Pages::new(store, filter);
    let mut is_first_page = true;
    while let Some(records) = pages.next().await? {
        let text =
            if console.json { render_json(&records, is_first_page)? } else { render_table(&records, is_first_page) };
        is_first_page = false;
        let stdout_is_open = console.print(&text)?;
        if !stdout_is_open {
            return Ok(());
        }
    }
    let is_empty = is_first_page;
    if console.json {
        let opening = if is_empty { JSON_OPENING } else { "" };
        console.print(&format!("{opening}{JSON_CLOSING}\n"))?;
    } else if is_empty {
        // Mention the namespace: the user may be searching the default one by accident.
        console.note(&format!("No record matches in the namespace `{}`.", store.namespace().as_str()));
    }
    Ok(())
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

    pub(super) async fn next(&mut self) -> Result<Option<Vec<RecordView>>, Error> {
        while !self.done {
            let page = self.store.list(self.filter, self.cursor.take(), PAGE_SIZE).await?;
            self.done = page.next.is_none();
            self.cursor = page.next;
            let records: Vec<_> =
                page.records.iter().filter_map(|listed| RecordView::from_listed(listed, TRUST_STORE_CLOCK)).collect();
            if !records.is_empty() {
                return Ok(Some(records));
            }
        }
        Ok(None)
    }
}

fn render_json(records: &[RecordView], is_first_page: bool) -> Result<String, Error> {
    let mut text = String::new();
    for (index, record) in records.iter().enumerate() {
        text.push_str(if is_first_page && index == 0 { JSON_OPENING } else { ",\n" });
        text.push_str(&serde_json::to_string(record).map_err(Error::failed)?);
    }
    Ok(text)
}

/// Formats one page as a table. Client-controlled columns come last so that they cannot misalign
/// the others.
fn render_table(records: &[RecordView], is_first_page: bool) -> String {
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
    let mut lines = if is_first_page { vec![header] } else { Vec::new() };
    lines.extend(rows);
    table(&lines)
}
