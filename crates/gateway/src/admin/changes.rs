//! Manual changes to records. The API and the CLI share this module so that they behave the same.
//!
//! To *resolve* a record is to settle its unknown outcome, as `completed` with a response to replay or
//! as `failed` so that a retry executes. To *purge* a record is to delete it.

use std::collections::HashSet;

use oncekey_core::{RecordId, State};
use oncekey_store::{ActionResult, AdminAction, AdminCommand, Cursor, Filter, Operator, StoreAdmin, StoreError};

use crate::admin::resolution::ResolveRequest;
use crate::admin::view::{BulkResultView, RecordView};

const PAGE_SIZE: u32 = 1000;

/// Maximum number of IDs in a summary. The counts include all records.
const MAX_REPORTED_IDS: usize = 100;

/// Maximum response body size for a bulk resolution, in bytes. Each record stores its own copy.
const MAX_SHARED_BODY: usize = 64 * 1024;

/// An operator's action on one or more records.
#[derive(Clone, Debug)]
pub enum RecordAction {
    /// Resolves records whose outcome is unknown.
    Resolve(ResolveRequest),
    /// Deletes records that are not being executed.
    Purge,
}

impl RecordAction {
    /// Returns `resolve` or `purge`.
    pub const fn verb(&self) -> &'static str {
        match self {
            Self::Resolve(_) => "resolve",
            Self::Purge => "purge",
        }
    }

    /// Describes how the next retry of an affected operation will be handled.
    pub fn retry_message(&self) -> String {
        match self {
            Self::Resolve(ResolveRequest { response: Some(response) }) => {
                format!("The next retry gets the given response (status {}).", response.status.as_u16())
            }
            Self::Resolve(ResolveRequest { response: None }) => {
                "The next retry of the same request executes again.".to_owned()
            }
            Self::Purge => "The next request with a purged key executes as a new operation.".to_owned(),
        }
    }

    /// Returns the state after the action, or `None` if the record is deleted.
    pub fn target_state(&self) -> Option<State> {
        match self {
            Self::Resolve(request) => Some(request.state()),
            Self::Purge => None,
        }
    }

    /// Whether the action applies to a record. A purge applies to queued operations but not to running ones.
    pub fn applies_to(&self, record: &RecordView) -> bool {
        match self {
            Self::Resolve(_) => record.state == State::Unknown.name(),
            Self::Purge => record.state != State::Processing.name() || record.times.started_at.is_none(),
        }
    }

    /// Builds an unfiltered store command. Fails if the system random number generator does.
    pub fn command(&self, operator: Operator) -> Result<AdminCommand, getrandom::Error> {
        let action = match self {
            Self::Resolve(request) => AdminAction::Resolve(request.resolution()?),
            Self::Purge => AdminAction::Purge,
        };
        Ok(AdminCommand { action, filter: None, operator: Some(operator) })
    }

    /// Builds an idempotent store command that affects only records that still match `filter`.
    /// Fails if the system random number generator does.
    pub fn filtered_command(&self, filter: &Filter, operator: Operator) -> Result<AdminCommand, getrandom::Error> {
        Ok(AdminCommand { filter: Some(self.effective_filter(filter)), ..self.command(operator)? })
    }

    /// Restricts a resolution to unknown records.
    fn effective_filter(&self, filter: &Filter) -> Filter {
        let state = if matches!(self, Self::Resolve(_)) { Some(State::Unknown) } else { filter.state };
        Filter { state, ..filter.clone() }
    }

    /// Returns an error message if the action cannot be applied in bulk with `filter`.
    pub fn validation_error(&self, filter: &Filter) -> Option<String> {
        let Self::Resolve(request) = self else { return None };
        if let Some(state) = filter.state.filter(|state| *state != State::Unknown) {
            return Some(format!("Only unknown records can be resolved, not {state} ones."));
        }
        let size = request.response.as_deref()?.body.stored_bytes()?.len();
        (size > MAX_SHARED_BODY).then(|| {
            format!(
                "A bulk resolution allows a body of at most {MAX_SHARED_BODY} bytes, because each record \
                 stores a copy."
            )
        })
    }

    /// Summarizes a bulk change. `ids` are the changed records, or the matched ones in a dry run.
    pub fn summary(&self, matched: usize, changed: usize, skipped: usize, ids: &[RecordId]) -> BulkResultView {
        let ids = ids.iter().take(MAX_REPORTED_IDS).map(RecordId::to_string).collect();
        let skipped = matches!(self, Self::Purge).then_some(skipped);
        BulkResultView { matched, changed, skipped, ids, has_more: false, retry_message: self.retry_message() }
    }

    /// Explains why a record was skipped. Returns `None` if it was changed.
    pub fn skip_reason(&self, id: RecordId, result: ActionResult) -> Option<String> {
        match result {
            ActionResult::Done => None,
            ActionResult::NotFound => Some(format!("There is no record {id}, or it has expired.")),
            ActionResult::Live => {
                Some(format!("{id} is being executed; purging it could let a retry execute it twice."))
            }
            ActionResult::NotUnknown(state) => Some(format!("{id} is {state}; only unknown records can be resolved.")),
            ActionResult::Encrypted => {
                Some(format!("{id} is encrypted; configure the `[encryption]` keys to store a response for it."))
            }
            ActionResult::Unmatched => Some(format!("{id} changed concurrently and no longer matches.")),
        }
    }
}

/// The records that match a filter and are eligible for an action.
#[derive(Clone, Debug, Default)]
pub struct Matches {
    /// The operation IDs, in the order of the store's listing.
    pub ids: Vec<RecordId>,
    /// The number of records that match the filter but are not eligible.
    pub skipped: usize,
    /// Whether the search stopped at the limit.
    pub has_more: bool,
}

/// Finds up to `limit` records that `action` applies to. See [`oncekey_core::effective_state`] for
/// `trust_clock`.
pub async fn find_matches(
    store: &dyn StoreAdmin,
    filter: &Filter,
    action: &RecordAction,
    trust_clock: bool,
    limit: usize,
) -> Result<Matches, StoreError> {
    let filter = action.effective_filter(filter);
    let mut matches = Matches::default();
    let mut seen = HashSet::new();
    let mut cursor: Option<Cursor> = None;
    loop {
        let page = store.list(&filter, cursor.take(), PAGE_SIZE).await?;
        for listed in &page.records {
            let Some(view) = RecordView::from_listed(listed, trust_clock) else { continue };
            if !action.applies_to(&view) {
                matches.skipped += 1;
                continue;
            }
            // Redis can list a record twice.
            if !seen.insert(listed.record.identity.id()) {
                continue;
            }
            if matches.ids.len() == limit {
                matches.has_more = true;
                return Ok(matches);
            }
            matches.ids.push(listed.record.identity.id());
        }
        match page.next {
            Some(next) => cursor = Some(next),
            None => return Ok(matches),
        }
    }
}

/// Counts the records that started running or otherwise changed after they were matched.
pub fn count_skipped(results: &[ActionResult]) -> usize {
    results.iter().filter(|result| matches!(result, ActionResult::Live | ActionResult::Unmatched)).count()
}

/// Describes an operator for the audit log and generates a call ID. `name` is a role or user, and
/// `via` is `api` or `cli`. Fails if the system random number generator does.
pub fn operator(
    name: impl Into<String>,
    via: &str,
    address: Option<String>,
    reason: Option<String>,
) -> Result<Operator, getrandom::Error> {
    let call_id = format!("{:016x}", getrandom::u64()?);
    Ok(Operator { name: name.into(), via: via.to_owned(), address, reason, call_id })
}
