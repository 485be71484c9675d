//! `/api/v1/records`: list, show, resolve and purge. Each change is logged, audited and evicted from
//! this node's replay cache.
//!
//! To *resolve* a record is to settle its unknown outcome, as `completed` with a response to replay or
//! as `failed` so that a retry executes. To *purge* a record is to delete it.

use std::sync::Arc;

use axum::Json;
use axum::body::Bytes;
use axum::extract::rejection::{BytesRejection, QueryRejection};
use axum::extract::{Extension, FromRequestParts, Path, Query, State};
use http::StatusCode;
use http::request::Parts;
use oncekey_core::RecordId;
use oncekey_store::{ActionResult, AuditFilter, Operator};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::admin::access::Caller;
use crate::admin::changes::{self, RecordAction};
use crate::admin::history;
use crate::admin::options::AdminState;
use crate::admin::query::{CURSOR_KIND, FilterJson, ListQuery, encode_cursor};
use crate::admin::resolution::{ResolveJson, ResolveRequest, validate_reason};
use crate::admin::response::{ApiError, ApiResult};
use crate::admin::schema::RecordState;
use crate::admin::view::{ListView, RecordDetail, RecordView, ResponseView};

pub(crate) type QueryParams = Result<Query<Vec<(String, String)>>, QueryRejection>;

/// Lists unexpired records, newest claim first.
///
/// On Redis, completed and failed records come last, in no particular order.
#[utoipa::path(
    get, path = "/api/v1/records", operation_id = "listRecords",
    params(
        FilterJson,
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 1000, description = "The page size (default 100)."),
        ("cursor" = Option<String>, Query, description = "The `next` value of the previous page."),
    ),
    responses((status = 200, description = "A page of records.", body = ListView)),
)]
pub(crate) async fn list(State(admin): State<Arc<AdminState>>, query: QueryParams) -> ApiResult<ListView> {
    let mut params = ListQuery::parse(query?.0)?;
    let trust_clock = admin.trusts_clock();
    let mut records = Vec::new();
    // The store also lists expired records, which `from_listed` drops. One read could therefore give a
    // short or empty page, so keep reading until the page is full.
    let next = loop {
        let cursor = params.cursor.take();
        let page = admin.call_store(admin.store().list(&params.filter, cursor, params.limit)).await?;
        let before = records.len();
        records.extend(page.records.iter().filter_map(|listed| RecordView::from_listed(listed, trust_clock)));
        let added = u32::try_from(records.len() - before).unwrap_or(u32::MAX);
        params.limit = params.limit.saturating_sub(added);
        match page.next {
            Some(next) if params.limit > 0 => params.cursor = Some(next),
            next => break next,
        }
    };
    Ok(Json(ListView { records, next: next.as_ref().map(|cursor| encode_cursor(CURSOR_KIND, cursor)) }))
}

/// Returns a record and its history.
#[utoipa::path(
    get, path = "/api/v1/records/{id}", operation_id = "showRecord",
    params(
        ("id" = String, Path, format = "uuid", description = "The operation ID."),
        ("body" = Option<bool>, Query, description = "Includes the recorded response."),
    ),
    responses(
        (status = 200, description = "The record.", body = RecordDetail),
        (status = 404, description = "The record does not exist or has expired."),
    ),
)]
pub(crate) async fn show(
    State(admin): State<Arc<AdminState>>,
    Id(id): Id,
    query: QueryParams,
) -> ApiResult<RecordDetail> {
    let with_response = parse_body_param(&query?.0)?;
    let snapshot = admin.call_store(admin.store().get(id)).await?.ok_or_else(ApiError::record_not_found)?;
    let record = RecordView::from_snapshot(&snapshot, admin.trusts_clock()).ok_or_else(ApiError::record_not_found)?;
    let filter = AuditFilter { id: Some(id), ..AuditFilter::default() };
    let audit_log = admin.call_store(admin.store().audit_log(&filter, None, history::MAX_AUDIT_ENTRIES)).await?;
    let history = history::history(&snapshot.record, &record, &audit_log.entries);
    let response = with_response.then(|| snapshot.response.as_deref().map(ResponseView::new));
    Ok(Json(RecordDetail { record, history, response }))
}

#[derive(Serialize, ToSchema)]
#[schema(as = ActionResult)]
pub(crate) struct ActionView {
    #[schema(format = "uuid")]
    id: String,
    /// Null if the record was purged.
    #[schema(required, value_type = Option<RecordState>)]
    state: Option<&'static str>,
    /// Describes how the next retry will be handled.
    retry_message: String,
}

/// Resolves an unknown outcome as completed or failed.
#[utoipa::path(
    post, path = "/api/v1/records/{id}/resolve", operation_id = "resolveRecord", request_body = ResolveJson,
    params(("id" = String, Path, format = "uuid", description = "The operation ID.")),
    responses(
        (status = 200, description = "The record was resolved.", body = ActionView),
        (status = 404, description = "The record does not exist or has expired."),
        (status = 409, description = "The record is not unknown, or this node lacks its encryption keys."),
    ),
)]
pub(crate) async fn resolve(
    State(admin): State<Arc<AdminState>>,
    Extension(caller): Extension<Caller>,
    Id(id): Id,
    body: Result<Bytes, BytesRejection>,
) -> ApiResult<ActionView> {
    let (request, reason) = ResolveRequest::parse(&body?)?;
    apply(&admin, &RecordAction::Resolve(request), id, operator(&caller, reason)?).await
}

/// Deletes a record, so that the next request with its key executes as a new operation.
#[utoipa::path(
    delete, path = "/api/v1/records/{id}", operation_id = "purgeRecord", request_body = Option<ReasonJson>,
    params(("id" = String, Path, format = "uuid", description = "The operation ID.")),
    responses(
        (status = 200, description = "The record was deleted.", body = ActionView),
        (status = 404, description = "The record does not exist or has expired."),
        (status = 409, description = "The operation is executing."),
    ),
)]
pub(crate) async fn purge(
    State(admin): State<Arc<AdminState>>,
    Extension(caller): Extension<Caller>,
    Id(id): Id,
    body: Result<Bytes, BytesRejection>,
) -> ApiResult<ActionView> {
    let reason = parse_reason(body)?;
    apply(&admin, &RecordAction::Purge, id, operator(&caller, reason)?).await
}

async fn apply(admin: &AdminState, action: &RecordAction, id: RecordId, operator: Operator) -> ApiResult<ActionView> {
    let command = action.command(operator.clone())?;
    let results = admin.call_store(admin.store().apply(&[id], &command)).await;
    // Evict the record from the replay cache before checking the result. A call that failed may still
    // have been applied, and this node would then keep replaying the old response.
    (admin.options.node.invalidate)(id);
    match results?.first() {
        Some(ActionResult::Done) => {
            tracing::info!(operation_id = %id, change = action.verb(), call = operator.call_id, "an operator changed a record");
            let state = action.target_state().map(oncekey_core::State::name);
            Ok(Json(ActionView { id: id.to_string(), state, retry_message: action.retry_message() }))
        }
        Some(ActionResult::NotUnknown(state)) => Err(ApiError::new(
            StatusCode::CONFLICT,
            format!("The record is {state}; only unknown records can be resolved. Nothing was changed."),
        )),
        Some(ActionResult::Live) => Err(ApiError::new(
            StatusCode::CONFLICT,
            "The operation is being executed; purging it could let a retry execute it twice. Nothing was changed.",
        )),
        Some(ActionResult::Encrypted) => Err(ApiError::new(
            StatusCode::CONFLICT,
            "The record is encrypted, but this gateway has no keys to encrypt the response. Nothing was changed.",
        )),
        Some(ActionResult::NotFound | ActionResult::Unmatched) | None => Err(ApiError::record_not_found()),
    }
}

/// Describes the caller for the audit log.
pub(crate) fn operator(caller: &Caller, reason: Option<String>) -> Result<Operator, ApiError> {
    let address = caller.address.map(|address| address.to_string());
    Ok(changes::operator(caller.role.name(), "api", address, reason)?)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Reason)]
pub(crate) struct ReasonJson {
    #[schema(max_length = 1000)]
    reason: Option<String>,
}

/// Parses an optional body that contains only a reason.
pub(crate) fn parse_reason(body: Result<Bytes, BytesRejection>) -> Result<Option<String>, ApiError> {
    let body = body?;
    if body.trim_ascii().is_empty() {
        return Ok(None);
    }
    let request: ReasonJson = serde_json::from_slice(&body).map_err(|error| {
        ApiError::bad_request(format!("{error}; expected an empty body or {{\"reason\":\"…\"}}. Nothing was changed."))
    })?;
    Ok(validate_reason(request.reason)?)
}

/// Extracts the `{id}` path parameter. A malformed ID results in 404, like any other nonexistent one.
pub(crate) struct Id(RecordId);

impl<S: Send + Sync> FromRequestParts<S> for Id {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        let text = Path::<String>::from_request_parts(parts, state).await.ok();
        text.and_then(|Path(text)| text.parse().ok()).map(Self).ok_or_else(ApiError::record_not_found)
    }
}

fn parse_body_param(pairs: &[(String, String)]) -> Result<bool, ApiError> {
    match pairs {
        [] => Ok(false),
        [(name, value)] if name == "body" && (value == "true" || value == "false") => Ok(value == "true"),
        _ => Err(ApiError::bad_request("The only parameter here is `body`; allowed: true, false.")),
    }
}
