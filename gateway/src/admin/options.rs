//! The configuration and dependencies of the admin server.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use metrics_exporter_prometheus::PrometheusHandle;
use oncekey_store::StoreHandle;
use tokio::sync::watch;

use crate::admin::access::Access;
use crate::admin::lookup::KnownSources;
use crate::admin::monitor::{Monitor, Readiness};
use crate::admin::session::{NodeHandle, Session};
use crate::admin::view::Guarantees;

/// Extracts the state that all handlers share.
pub(crate) type Admin = State<Arc<AdminOptions>>;

/// Configuration and dependencies of the admin server.
pub struct AdminOptions {
    /// The record store.
    pub store: StoreHandle,
    /// Time limit for one store call, unless it may scan. A timeout results in a 503 response.
    pub store_timeout: Duration,
    /// The recorder that `/metrics` shows; see [`crate::admin::install_metrics`].
    pub metrics: PrometheusHandle,
    /// Whether this node accepts traffic.
    pub readiness: watch::Receiver<Readiness>,
    /// The effective guarantee levels.
    pub guarantees: watch::Receiver<Guarantees>,
    /// The access policy.
    pub access: watch::Receiver<Access>,
    /// The scope sources of the current routes.
    pub sources: watch::Receiver<KnownSources>,
    /// The history of the metrics, and the health derived from it.
    pub monitor: Arc<Monitor>,
    /// The running node.
    pub node: Arc<dyn NodeHandle>,
    /// Whether this node handles client requests. If not, the dashboard shows only the store.
    pub has_proxy: bool,
}

impl AdminOptions {
    pub(crate) fn session(&self) -> Session<'_> {
        Session { store: &self.store, timeout: self.store_timeout, node: Some(&*self.node) }
    }
}
