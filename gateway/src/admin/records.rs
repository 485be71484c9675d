//! `/api/v1/records`: list, show, resolve and purge.

use axum::Json;
use axum::extract::{Extension, Path};
use http::{StatusCode, Uri};
use oncekey_core::OperationId;
use oncekey_store::{ActionResult, Filter, Operator, State};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::admin::access::Caller;
use crate::admin::changes::{Change, RecordAction, explain};
use crate::admin::options::Admin;
use crate::admin::request::{Body, FilterJson, Params, encode_cursor, parse_json, parse_optional_json};
use crate::admin::resolution::{ResponseJson, TargetState};
use crate::admin::response::{ApiError, ApiResult};
use crate::admin::schema::{RecordState, StatusClass};
use crate::admin::session::MISSING_RECORD;
use crate::admin::view::{ListView, RecordDetail};

/// Lists unexpired records, newest claim first.
///
/// On Redis, completed and failed records come last, in no particular order.
#[utoipa::path(
    get, path = "/api/v1/records", operation_id = "listRecords",
    params(
        FilterJson,
        ("status" = inline(Option<StatusClass>), Query, description = "Only completed records whose response has this status."),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 1000, description = "The page size (default 100)."),
        ("cursor" = Option<String>, Query, description = "The `next` value of the previous page."),
        ("as_of" = Option<String>, Query, description = "The `read_at` value of the first page. Adds `unchanged` to the response."),
    ),
    responses((status = 200, description = "A page of records.", body = ListView)),
)]
pub(crate) async fn list(admin: Admin, uri: Uri) -> ApiResult<ListView> {
    let names = ["scope", "scope_source", "key", "state", "status", "route", "older_than", "limit", "cursor", "as_of"];
    let params = Params::from_query(&uri, &names)?;
    let (cursor, limit) = params.page(uri.path())?;
    let (filter, as_of) = (params.filter()?, params.time("as_of")?);
    let sources = admin.sources.borrow().clone();
    let (records, next) = admin.session().search(&sources, &filter, cursor, limit).await?;
    let next = next.map(|cursor| encode_cursor(uri.path(), &cursor));
    let read_at = records.first().filter(|_| next.is_some()).map(|record| record.read_at.to_string());
    let unchanged = as_of.map(|time| {
        let unchanged = records.iter().filter(|record| record.is_unchanged_since(time, filter.older_than));
        unchanged.map(|record| record.version.clone()).collect()
    });
    Ok(Json(ListView { records, next, read_at, unchanged }))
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
pub(crate) async fn show(admin: Admin, id: IdPath, uri: Uri) -> ApiResult<RecordDetail> {
    let with_response = match uri.query().unwrap_or_default() {
        "" | "body=false" => false,
        "body=true" => true,
        _ => return Err("The only parameter here is `body`; allowed: true, false.".to_owned().into()),
    };
    admin.session().show(parse_id(id)?, with_response).await?.map(Json).ok_or_else(not_found)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ResolveRequest {
    #[serde(rename = "as")]
    state: TargetState,
    /// Required for `completed`, and not allowed for `failed`.
    response: Option<ResponseJson>,
    /// The state that the record must have, or `5xx` for a recorded 5xx. It keeps the call from replacing an outcome
    /// that you have not seen.
    #[schema(pattern = "^(processing|completed|failed|unknown|5xx)$")]
    from: Option<String>,
    /// The `started_at` that the record must have. It keeps the call from resolving an attempt that you have not seen.
    started_at: Option<String>,
    #[schema(max_length = 1000)]
    reason: Option<String>,
    /// The `version` that the record must have. The call changes nothing if the record has changed since you read it.
    version: Option<String>,
}

#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PurgeRequest {
    #[schema(max_length = 1000)]
    reason: Option<String>,
    /// The `version` that the record must have. The call changes nothing if the record has changed since you read it.
    version: Option<String>,
}

fn parse_from(from: &str) -> Result<Filter, String> {
    if from == "5xx" {
        return Ok(Filter { recorded_errors: true, ..Filter::default() });
    }
    let states = State::ALL.map(State::name).join(", ");
    let state = from.parse().map_err(|()| format!("`from` is `{from}`; allowed: {states}, 5xx."))?;
    Ok(Filter { state: Some(state), ..Filter::default() })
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

/// Resolves an unknown outcome or a recorded 5xx as completed or failed, or corrects an earlier resolution.
#[utoipa::path(
    post, path = "/api/v1/records/{id}/resolve", operation_id = "resolveRecord", request_body = ResolveRequest,
    params(("id" = String, Path, format = "uuid", description = "The operation ID.")),
    responses(
        (status = 200, description = "The record was resolved.", body = ActionView),
        (status = 404, description = "The record does not exist or has expired."),
        (status = 409, description = "The record cannot be resolved in its state, it has changed, or this node lacks its keys."),
    ),
)]
pub(crate) async fn resolve(admin: Admin, caller: Extension<Caller>, id: IdPath, body: Body) -> ApiResult<ActionView> {
    let id = parse_id(id)?;
    let shape = r#"{"as":"completed","response":{…}} or {"as":"failed"}, optionally with "version" or "reason""#;
    let request: ResolveRequest = parse_json(body, shape)?;
    let mut change = Change::new(request.state.into_action(request.response)?, vec![id]);
    change.filter = request.from.as_deref().map(parse_from).transpose()?;
    let mut version = request.version;
    if let Some(started_at) = &request.started_at {
        let found = admin.session().show(id, false).await?.ok_or_else(not_found)?;
        if found.record.started_at != *started_at {
            let detail = format!("{id} has had another attempt since you read its record. Nothing was changed.");
            return Err(ApiError::new(StatusCode::CONFLICT, detail));
        }
        // Have the store check this read, because another attempt could otherwise start and end before the write.
        version.get_or_insert(found.record.version);
    }
    change.versions = version.map(|version| [version].into());
    apply(&admin, change, id, caller.operator(request.reason)?).await
}

/// Deletes a record, so that the next request with its key executes as a new operation.
///
/// If the record is unknown, the operation may then take effect twice. Resolve it instead.
#[utoipa::path(
    delete, path = "/api/v1/records/{id}", operation_id = "purgeRecord", request_body = Option<PurgeRequest>,
    params(("id" = String, Path, format = "uuid", description = "The operation ID.")),
    responses(
        (status = 200, description = "The record was deleted.", body = ActionView),
        (status = 404, description = "The record does not exist or has expired."),
        (status = 409, description = "The operation is executing, another record depends on this one, or it has another version."),
    ),
)]
pub(crate) async fn purge(admin: Admin, caller: Extension<Caller>, id: IdPath, body: Body) -> ApiResult<ActionView> {
    let id = parse_id(id)?;
    let request: PurgeRequest = parse_optional_json(body, r#"an empty body or {"version":"…","reason":"…"}"#)?;
    let mut change = Change::new(RecordAction::Purge, vec![id]);
    change.versions = request.version.map(|version| [version].into());
    apply(&admin, change, id, caller.operator(request.reason)?).await
}

async fn apply(admin: &Admin, mut change: Change, id: OperationId, operator: Operator) -> ApiResult<ActionView> {
    let state = change.action.target_state().map(State::name);
    let view = ActionView { id: id.to_string(), state, retry_message: change.action.retry_message() };
    change.apply(admin.session(), &operator, None).await?;
    match change.refused.first() {
        None => Ok(Json(view)),
        Some((_, ActionResult::NotFound)) => Err(not_found()),
        Some(&(_, result)) => Err(ApiError::new(StatusCode::CONFLICT, explain(id, result) + " Nothing was changed.")),
    }
}

type IdPath = Result<Path<String>, axum::extract::rejection::PathRejection>;

/// A malformed ID results in 404, like any other nonexistent one.
fn parse_id(path: IdPath) -> Result<OperationId, ApiError> {
    path.ok().and_then(|text| text.parse().ok()).ok_or_else(not_found)
}

fn not_found() -> ApiError {
    ApiError::new(StatusCode::NOT_FOUND, format!("There is no record with this ID. {MISSING_RECORD}"))
}
