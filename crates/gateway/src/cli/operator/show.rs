//! The `oncekey records show` command, which prints the details of a record.

use oncekey_core::RecordId;
use oncekey_store::{AuditFilter, Filter, RecordSnapshot, StoreAdmin};

use crate::admin::history;
use crate::admin::view::{BodyView, EventView, RecordDetail, RecordView, ResponseView};
use crate::cli::arguments::RecordSelector;
use crate::cli::console::{Console, escape, escape_lines, table};
use crate::cli::operator::TRUST_STORE_CLOCK;
use crate::cli::operator::list::Pages;
use crate::error::Error;

/// Prints one record. Fails if there is no match or more than one.
pub(crate) async fn show(
    store: &dyn StoreAdmin,
    RecordSelector { id, scope, key }: RecordSelector,
    with_response: bool,
    console: &mut Console<'_>,
) -> Result<(), Error> {
    let id = match id {
        Some(id) => id,
        None => find_unique(store, &Filter { scope, key, ..Filter::default() }).await?,
    };
    let (record, snapshot) = read_record(store, id).await?;
    let filter = AuditFilter { id: Some(id), ..AuditFilter::default() };
    let audit_log = store.audit_log(&filter, None, history::MAX_AUDIT_ENTRIES).await?;
    let history = history::history(&snapshot.record, &record, &audit_log.entries);
    let response = with_response.then(|| snapshot.response.as_deref().map(ResponseView::new));
    let view = RecordDetail { record, history, response };
    if console.json {
        return console.print_json(&view).map(drop);
    }
    let mut text = render_fields(&view.record) + &render_history(&view.history);
    if let Some(response) = &view.response {
        text += &render_response(response.as_ref());
    }
    console.print(&text).map(drop)
}

/// Reads a record in its effective state. An expired record is treated as missing. The effective state
/// applies expiry by the store's clock, even if no sweep has updated the record yet.
pub(super) async fn read_record(store: &dyn StoreAdmin, id: RecordId) -> Result<(RecordView, RecordSnapshot), Error> {
    let not_found = || Error::failed(format_args!("Record {id} does not exist or has expired."));
    let snapshot = store.get(id).await?.ok_or_else(not_found)?;
    let view = RecordView::from_snapshot(&snapshot, TRUST_STORE_CLOCK).ok_or_else(not_found)?;
    Ok((view, snapshot))
}

/// Returns the ID of the only matching record. A scope value and key can match several records,
/// because equal values from different sources are different scopes.
async fn find_unique(store: &dyn StoreAdmin, filter: &Filter) -> Result<RecordId, Error> {
    let mut pages = Pages::new(store, filter);
    let mut ids = Vec::new();
    while let Some(records) = pages.next().await? {
        ids.extend(records.into_iter().map(|record| record.identity.id));
    }
    match ids.as_slice() {
        [] => Err(Error::failed("No unexpired record has this scope and key.")),
        [id] => id.parse().map_err(Error::failed),
        several => Err(Error::failed(format_args!("Several records match; select one by ID: {}", several.join(", ")))),
    }
}

fn render_fields(record: &RecordView) -> String {
    let RecordView { identity, origin, times, .. } = record;
    let or_dash = |value: Option<String>| value.unwrap_or_else(|| "-".to_owned());
    let rows = [
        ("id", identity.id.clone()),
        ("namespace", identity.namespace.clone()),
        ("scope", escape(&identity.scope)),
        ("scope_source", escape(&identity.scope_source)),
        ("key", escape(&identity.key)),
        ("state", record.state.to_owned()),
        ("cause", or_dash(record.cause.clone())),
        ("route", escape(&origin.route)),
        ("method", escape(&origin.method)),
        ("path", escape(&origin.path)),
        ("fingerprint", origin.fingerprint.clone()),
        ("created_at", times.created_at.clone()),
        ("started_at", or_dash(times.started_at.clone())),
        ("completed_at", or_dash(times.completed_at.clone())),
        ("expires_at", or_dash(times.expires_at.clone())),
        ("response_status", or_dash(record.response_status.map(|status| status.to_string()))),
        ("attempts", record.attempts.to_string()),
        ("replays", record.replays.to_string()),
        ("owner", record.owner.clone()),
    ];
    table(&rows.map(|(name, value)| [name.to_owned(), value]))
}

fn render_history(events: &[EventView]) -> String {
    let rows: Vec<_> = events
        .iter()
        .map(|event| {
            [event.at.clone().unwrap_or_else(|| "-".to_owned()), event.event.to_owned(), escape(&event.detail)]
        })
        .collect();
    format!("\n{}", table(&rows))
}

fn render_response(response: Option<&ResponseView>) -> String {
    let Some(response) = response else { return "\nNo response is recorded.\n".to_owned() };
    let format_headers = |lines: &[(String, String)]| -> String {
        lines.iter().map(|(name, value)| [name, ": ", &escape(value), "\n"].concat()).collect()
    };
    let head = format_headers(&response.headers);
    let body = match &response.body {
        BodyView::Body(body) => escape_lines(body),
        BodyView::BodyBase64(body) => format!("(base64) {body}"),
        BodyView::BodyReadable(_) => {
            "(unreadable: the encryption key is missing or the data is corrupt; see the log)".to_owned()
        }
        BodyView::BodyStored(_) => "(the body was not stored)".to_owned(),
    };
    let trailers = match &response.trailers[..] {
        [] => String::new(),
        trailers => format!("\n(trailers)\n{}", format_headers(trailers)),
    };
    format!("\n{}\n{head}\n{body}\n{trailers}", response.status)
}
