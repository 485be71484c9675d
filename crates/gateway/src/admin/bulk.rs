//! `POST /api/v1/records/resolve` and `/api/v1/records/purge`: bulk changes by filter.
//!
//! A call finds the matching records and then changes them in batches, one transaction each.
//! Finished batches are not rolled back. Changed records no longer match, so repeating a call
//! resumes it.
//!
//! To *resolve* a record is to settle its unknown outcome, as `completed` with a response to replay or
//! as `failed` so that a retry executes. To *purge* a record is to delete it.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::rejection::BytesRejection;
use axum::extract::{Extension, State};
use oncekey_store::{ActionResult, Filter, MAX_ADMIN_BATCH, Operator};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::time::Instant;
use utoipa::ToSchema;

use crate::admin::access::Caller;
use crate::admin::changes::{Matches, RecordAction, count_skipped, find_matches};
use crate::admin::options::AdminState;
use crate::admin::query::FilterJson;
use crate::admin::records::operator;
use crate::admin::resolution::{ResolveRequest, ResponseJson, TargetState, validate_reason};
use crate::admin::response::{ApiError, ApiResult};
use crate::admin::view::BulkResultView;

/// Maximum number of records changed by one call.
const MAX_RECORDS: usize = 10_000;

/// No new batch starts after this time, which is well below the API timeout.
const TIME_LIMIT: Duration = Duration::from_secs(40);

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = BulkResolveRequest)]
struct BulkResolveJson {
    /// Needs at least one member, unless `all` is set.
    filter: Option<FilterJson>,
    /// Selects all records.
    #[serde(default)]
    all: bool,
    #[serde(rename = "as")]
    state: TargetState,
    /// Required for `completed`, and not allowed for `failed`.
    response: Option<ResponseJson>,
    #[schema(max_length = 1000)]
    reason: Option<String>,
    /// Counts the matches without changing them.
    #[serde(default)]
    dry_run: bool,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = BulkPurgeRequest)]
struct BulkPurgeJson {
    /// Needs at least one member, unless `all` is set.
    filter: Option<FilterJson>,
    /// Selects all records.
    #[serde(default)]
    all: bool,
    #[schema(max_length = 1000)]
    reason: Option<String>,
    /// Counts the matches without changing them.
    #[serde(default)]
    dry_run: bool,
}

struct BulkRequest {
    filter: Filter,
    action: RecordAction,
    dry_run: bool,
    operator: Operator,
}

/// Resolves the unknown records that match a filter.
#[utoipa::path(
    post, path = "/api/v1/records/resolve", operation_id = "resolveRecords", request_body = BulkResolveJson,
    responses((status = 200, description = "The number of records matched and changed.", body = BulkResultView)),
)]
pub(crate) async fn resolve(
    State(admin): State<Arc<AdminState>>,
    Extension(caller): Extension<Caller>,
    body: Result<Bytes, BytesRejection>,
) -> ApiResult<BulkResultView> {
    let request: BulkResolveJson = parse_body(body, r#"{"filter":{…},"as":"completed" or "failed","response":{…}}"#)?;
    let action = RecordAction::Resolve(ResolveRequest::new(request.state, request.response)?);
    let operator = operator(&caller, validate_reason(request.reason)?)?;
    let filter = request.filter.unwrap_or_default().into_filter(request.all)?;
    run(&admin, BulkRequest { filter, action, dry_run: request.dry_run, operator }).await
}

/// Deletes the records that match a filter. Cancels queued operations and skips running ones.
#[utoipa::path(
    post, path = "/api/v1/records/purge", operation_id = "purgeRecords", request_body = BulkPurgeJson,
    responses((status = 200, description = "The number of records matched and changed.", body = BulkResultView)),
)]
pub(crate) async fn purge(
    State(admin): State<Arc<AdminState>>,
    Extension(caller): Extension<Caller>,
    body: Result<Bytes, BytesRejection>,
) -> ApiResult<BulkResultView> {
    let request: BulkPurgeJson = parse_body(body, r#"{"filter":{…}}"#)?;
    let operator = operator(&caller, validate_reason(request.reason)?)?;
    let filter = request.filter.unwrap_or_default().into_filter(request.all)?;
    run(&admin, BulkRequest { filter, action: RecordAction::Purge, dry_run: request.dry_run, operator }).await
}

/// Parses a JSON body. The error message shows `shape` as the expected form.
fn parse_body<T: DeserializeOwned>(body: Result<Bytes, BytesRejection>, shape: &str) -> Result<T, ApiError> {
    serde_json::from_slice(&body?).map_err(|error| {
        ApiError::bad_request(format!(
            "{error}; expected {shape}, optionally with \"reason\" or \"dry_run\": true, or with \"all\": \
             true instead of a filter. Nothing was changed."
        ))
    })
}

/// Finds the matching records and, unless this is a dry run, changes them batch by batch.
async fn run(admin: &AdminState, bulk: BulkRequest) -> ApiResult<BulkResultView> {
    if let Some(reason) = bulk.action.validation_error(&bulk.filter) {
        return Err(ApiError::bad_request(reason));
    }
    let deadline = Instant::now() + TIME_LIMIT;
    let search = find_matches(admin.store(), &bulk.filter, &bulk.action, admin.trusts_clock(), MAX_RECORDS);
    let Matches { ids, mut skipped, mut has_more } = admin.call_store_with_timeout(TIME_LIMIT, search).await?;
    let matched = ids.len();
    if bulk.dry_run {
        return Ok(Json(BulkResultView { has_more, ..bulk.action.summary(matched, 0, skipped, &ids) }));
    }
    let command = bulk.action.filtered_command(&bulk.filter, bulk.operator.clone())?;
    let mut changed = Vec::new();
    for batch in ids.chunks(MAX_ADMIN_BATCH) {
        if Instant::now() >= deadline {
            has_more = true;
            break;
        }
        let results = admin.call_store(admin.store().apply(batch, &command)).await;
        // Evict the records from the replay cache even if the call failed, because it may have been applied.
        for id in batch {
            (admin.options.node.invalidate)(*id);
        }
        let results = results.map_err(|ApiError { status, detail }| {
            let progress = format!("{} of {matched} records were changed", changed.len());
            ApiError::new(status, format!("{detail} Before the error, {progress}; repeat the call to continue."))
        })?;
        skipped += count_skipped(&results);
        let done = batch.iter().zip(results).filter(|(_, result)| *result == ActionResult::Done);
        changed.extend(done.map(|(id, _)| *id));
    }
    tracing::info!(
        change = bulk.action.verb(),
        matched,
        changed = changed.len(),
        call = bulk.operator.call_id,
        "an operator changed records"
    );
    Ok(Json(BulkResultView { has_more, ..bulk.action.summary(matched, changed.len(), skipped, &changed) }))
}
