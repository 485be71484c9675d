//! `GET /api/v1/status`: the health of the node, upstream and store, with recent metrics.

use std::collections::VecDeque;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, State};
use serde::Serialize;
use utoipa::ToSchema;

use crate::admin::access::Caller;
use crate::admin::options::{AdminState, Readiness};
use crate::admin::query::validate_params;
use crate::admin::recent_metrics::{DependencyStatus, Sample, TimedState};
use crate::admin::records::QueryParams;
use crate::admin::response::{ApiError, ApiResult};
use crate::admin::schema::CallerRole;
use crate::admin::view::{ScopeKeyReuse, UnmatchedPath};

#[derive(Serialize, ToSchema)]
#[schema(as = Status)]
pub(crate) struct StatusView {
    node: TimedState<Readiness>,
    upstream: TimedState<DependencyStatus>,
    store: TimedState<DependencyStatus>,
    /// The lowest effective guarantee level.
    #[schema(required, value_type = Option<TimedState<String>>)]
    guarantee: Option<TimedState<&'static str>>,
    /// The routes in shadow mode.
    shadow: Vec<String>,
    /// The process start time, in Unix seconds.
    started: u64,
    /// The current time on this node, in Unix seconds.
    now: u64,
    /// The namespace of this node's records.
    namespace: String,
    /// The type and location of the store, without credentials.
    store_description: String,
    version: String,
    /// False for `oncekey dashboard`, which has no routes, upstream or traffic.
    has_proxy: bool,
    /// The caller's role.
    #[schema(value_type = CallerRole)]
    role: &'static str,
    /// Metric samples at five-second intervals, oldest first.
    #[schema(value_type = Vec<Sample>)]
    samples: VecDeque<Sample>,
}

/// Returns this node's health and recent metrics, even while the store is unavailable.
#[utoipa::path(
    get, path = "/api/v1/status",
    params(("samples" = Option<bool>, Query, description = "Set to `false` to leave `samples` empty.")),
    responses((status = 200, description = "The status.", body = StatusView)),
)]
pub(crate) async fn status(
    State(admin): State<Arc<AdminState>>,
    Extension(caller): Extension<Caller>,
    query: QueryParams,
) -> ApiResult<StatusView> {
    let with_samples = match validate_params(query?.0, &["samples"])?.first().map(|(_, value)| value.as_str()) {
        None | Some("true") => true,
        Some("false") => false,
        Some(value) => return Err(ApiError::bad_request(format!("`samples` is `{value}`; allowed: true, false."))),
    };
    let options = &admin.options;
    options.recent.record_status(*options.readiness.borrow(), options.guarantees.borrow().lowest());
    let snapshot = options.recent.snapshot();
    Ok(Json(StatusView {
        node: snapshot.node,
        upstream: snapshot.upstream,
        store: snapshot.store,
        guarantee: snapshot.guarantee,
        shadow: options.guarantees.borrow().shadow().to_vec(),
        started: snapshot.started,
        now: options.recent.unix_seconds(),
        namespace: admin.store().namespace().as_str().to_owned(),
        store_description: admin.store().describe(),
        version: options.version.clone(),
        has_proxy: options.has_proxy,
        role: caller.role.name(),
        samples: if with_samples { snapshot.samples } else { VecDeque::new() },
    }))
}

const MAX_SCOPES: usize = 20;

#[derive(Serialize, ToSchema)]
#[schema(as = KeyReuse)]
pub(crate) struct KeyReuseView {
    scopes: Vec<ScopeKeyReuse>,
}

/// Lists the scopes with the most `key-reused` responses since this node started.
#[utoipa::path(
    get, path = "/api/v1/key-reuse",
    responses((status = 200, description = "The scopes, highest count first.", body = KeyReuseView)),
)]
pub(crate) async fn key_reuse(State(admin): State<Arc<AdminState>>) -> Json<KeyReuseView> {
    Json(KeyReuseView { scopes: (admin.options.node.key_reuse)(MAX_SCOPES) })
}

#[derive(Serialize, ToSchema)]
#[schema(as = Unmatched)]
pub(crate) struct UnmatchedView {
    paths: Vec<UnmatchedPath>,
}

/// Lists the 100 most recent paths of writes that carried a key but matched no route on this node.
#[utoipa::path(
    get, path = "/api/v1/unmatched",
    responses((status = 200, description = "The paths, highest count first.", body = UnmatchedView)),
)]
pub(crate) async fn unmatched(State(admin): State<Arc<AdminState>>) -> Json<UnmatchedView> {
    Json(UnmatchedView { paths: (admin.options.node.unmatched)() })
}
