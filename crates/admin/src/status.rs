//! `GET /api/status`: the health of the node, upstream and store, with recent metrics.

use std::collections::VecDeque;
use std::sync::Arc;

use axum::extract::{Extension, State};
use axum::response::Response;
use serde::Serialize;

use crate::access::Caller;
use crate::options::{AdminState, Readiness};
use crate::recent_metrics::{DependencyStatus, Sample, TimedState};
use crate::response::json;
use crate::view::ScopeMismatches;

#[derive(Serialize)]
struct StatusView {
    node: TimedState<Readiness>,
    upstream: TimedState<DependencyStatus>,
    store: TimedState<DependencyStatus>,
    /// The lowest effective guarantee level.
    #[serde(rename = "class")]
    guarantee: Option<TimedState<&'static str>>,
    /// The routes in shadow mode.
    shadow: Vec<String>,
    /// The process start time, in Unix seconds.
    started: u64,
    version: String,
    /// The caller's role.
    role: &'static str,
    /// Metric samples at five-second intervals, oldest first.
    samples: VecDeque<Sample>,
}

/// Reports on this node from memory, so it works while the store is unavailable.
pub(crate) async fn status(State(admin): State<Arc<AdminState>>, Extension(caller): Extension<Caller>) -> Response {
    let options = &admin.options;
    options.recent.record_status(*options.readiness.borrow(), options.guarantees.borrow().lowest());
    let snapshot = options.recent.snapshot();
    json(&StatusView {
        node: snapshot.node,
        upstream: snapshot.upstream,
        store: snapshot.store,
        guarantee: snapshot.guarantee,
        shadow: options.guarantees.borrow().shadow().to_vec(),
        started: snapshot.started,
        version: options.version.clone(),
        role: caller.role.name(),
        samples: snapshot.samples,
    })
}

const MAX_SCOPES: usize = 20;

#[derive(Serialize)]
struct MismatchesView {
    scopes: Vec<ScopeMismatches>,
}

/// `GET /api/mismatches`: the scopes with the most `key-reused` responses on this node since startup.
pub(crate) async fn mismatches(State(admin): State<Arc<AdminState>>) -> Response {
    json(&MismatchesView { scopes: (admin.options.node.mismatches)(MAX_SCOPES) })
}
