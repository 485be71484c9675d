//! `GET /api/v1/audit`: the audit log of operator actions.
//!
//! To *resolve* a record is to settle its unknown outcome, as `completed` with a response to replay or
//! as `failed` so that a retry executes. To *purge* a record is to delete it.

use std::fmt;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use oncekey_store::{AuditChange, AuditEntry, AuditFilter, Cursor};
use serde::Serialize;
use utoipa::ToSchema;

use crate::admin::options::AdminState;
use crate::admin::query;
use crate::admin::records::QueryParams;
use crate::admin::response::{ApiError, ApiResult};
use crate::admin::schema::{AuditAction, AuditSource, RecordState};

const PARAMETERS: [&str; 5] = ["id", "scope", "key", "limit", "cursor"];

/// Distinguishes audit cursors from record cursors.
const CURSOR_KIND: &str = "audit";

/// An audit log entry. Fields that do not apply are null, such as the record fields of a sweep.
#[derive(Clone, Default, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = AuditEntry)]
pub struct AuditView {
    /// The time of the action, from the store's clock.
    #[schema(format = DateTime)]
    pub at: String,
    /// `resolve`, `purge` or `sweep`.
    #[schema(value_type = AuditAction)]
    pub action: &'static str,
    /// The record's operation ID.
    #[schema(required, format = "uuid")]
    pub id: Option<String>,
    /// The record's namespace.
    #[schema(required)]
    pub namespace: Option<String>,
    /// The record's scope value.
    #[schema(required)]
    pub scope: Option<String>,
    /// The source of the scope.
    #[schema(required)]
    pub scope_source: Option<String>,
    /// The record's key.
    #[schema(required)]
    pub key: Option<String>,
    /// The record's route.
    #[schema(required)]
    pub route: Option<String>,
    /// The effective state before the action.
    #[schema(required, value_type = Option<RecordState>)]
    pub before: Option<&'static str>,
    /// The state after the action. Null for a purge.
    #[schema(required, value_type = Option<RecordState>)]
    pub after: Option<&'static str>,
    /// The status of the response that the operator supplied for replay.
    #[schema(required)]
    pub response_status: Option<u16>,
    /// Expired records that a sweep deleted.
    #[schema(required)]
    pub deleted: Option<u64>,
    /// Expired claims that a sweep marked `unknown`.
    #[schema(required)]
    pub marked_unknown: Option<u64>,
    /// The API role, or the user who ran the command.
    pub operator: String,
    /// `api` or `cli`.
    #[schema(value_type = AuditSource)]
    pub via: String,
    /// The peer address of an API call.
    #[schema(required)]
    pub address: Option<String>,
    /// The reason given by the operator.
    #[schema(required)]
    pub reason: Option<String>,
    /// An ID shared by all entries from the same call or command.
    pub call_id: String,
}

impl fmt::Debug for AuditView {
    /// Omits the scope and key to keep them out of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "AuditView({} {})", self.action, self.id.as_deref().unwrap_or("-"))
    }
}

impl AuditView {
    /// Creates the view of an entry.
    pub fn new(entry: AuditEntry) -> Self {
        let operator = entry.operator;
        let base = Self {
            at: entry.at.to_string(),
            operator: operator.name,
            via: operator.via,
            address: operator.address,
            reason: operator.reason,
            call_id: operator.call_id,
            ..Self::default()
        };
        match entry.change {
            AuditChange::Sweep { deleted, marked_unknown } => {
                Self { action: "sweep", deleted: Some(deleted), marked_unknown: Some(marked_unknown), ..base }
            }
            AuditChange::Record { subject, before, after, response_status } => Self {
                action: if after.is_some() { "resolve" } else { "purge" },
                id: Some(subject.id.to_string()),
                namespace: Some(subject.namespace),
                scope: Some(subject.scope),
                scope_source: Some(subject.scope_source),
                key: Some(subject.key),
                route: Some(subject.route),
                before: Some(before.name()),
                after: after.map(oncekey_core::State::name),
                response_status,
                ..base
            },
        }
    }
}

/// A page of the audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = AuditList)]
pub struct AuditListView {
    /// The entries, newest first.
    #[serde(rename = "audit")]
    pub entries: Vec<AuditView>,
    /// The cursor for the next page. Null on the last page.
    #[schema(required)]
    pub next: Option<String>,
}

/// Lists operator actions, newest first.
#[utoipa::path(
    get, path = "/api/v1/audit", operation_id = "listAudit",
    params(
        ("id" = Option<String>, Query, description = "The operation ID."),
        ("scope" = Option<String>, Query),
        ("key" = Option<String>, Query),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 1000, description = "The page size (default 100)."),
        ("cursor" = Option<String>, Query, description = "The `next` value of the previous page."),
    ),
    responses((status = 200, description = "A page of the audit log.", body = AuditListView)),
)]
pub(crate) async fn list(State(admin): State<Arc<AdminState>>, query: QueryParams) -> ApiResult<AuditListView> {
    let AuditQuery { filter, cursor, limit } = parse_query(query?.0)?;
    let page = admin.call_store(admin.store().audit_log(&filter, cursor, limit)).await?;
    let entries = page.entries.into_iter().map(AuditView::new).collect();
    let next = page.next.as_ref().map(|cursor| query::encode_cursor(CURSOR_KIND, cursor));
    Ok(Json(AuditListView { entries, next }))
}

/// The parsed query of `GET /api/v1/audit`.
struct AuditQuery {
    filter: AuditFilter,
    cursor: Option<Cursor>,
    limit: u32,
}

fn parse_query(pairs: Vec<(String, String)>) -> Result<AuditQuery, ApiError> {
    let mut filter = AuditFilter::default();
    let mut cursor = None;
    let mut limit = query::DEFAULT_LIMIT;
    for (name, value) in query::validate_params(pairs, &PARAMETERS)? {
        match name.as_str() {
            "id" => {
                let invalid = |_| {
                    ApiError::bad_request("`id` must be an operation ID like 0f0e0d0c-0b0a-8908-8706-050403020100.")
                };
                filter.id = Some(value.parse().map_err(invalid)?);
            }
            "scope" => filter.scope = Some(value),
            "key" => filter.key = Some(value),
            "limit" => limit = query::parse_limit(&value)?,
            "cursor" => cursor = Some(query::decode_cursor(CURSOR_KIND, &value)?),
            _ => return Err(query::unknown_parameter(&name, &PARAMETERS)),
        }
    }
    Ok(AuditQuery { filter, cursor, limit })
}
