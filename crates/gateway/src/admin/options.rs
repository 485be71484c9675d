//! Options, shared state and resource limits of the admin server.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use metrics_exporter_prometheus::PrometheusHandle;
use oncekey_core::{RecordId, Timestamp};
use oncekey_store::{StoreAdmin, StoreError};
use serde::Serialize;
use tokio::sync::{Semaphore, watch};
use tokio::time::timeout;
use utoipa::ToSchema;

use crate::admin::access::Access;
use crate::admin::recent_metrics::RecentMetrics;
use crate::admin::response::ApiError;
use crate::admin::view::{Guarantees, ScopeKeyReuse, UnmatchedPath};

/// The number of API calls that run at once. Additional calls wait. Each call may buffer 16 MiB,
/// and admin calls must not starve application traffic.
const MAX_CONCURRENT_CALLS: usize = 16;
/// Time limit for an API call, including waiting for a permit and reading the body.
const CALL_TIMEOUT: Duration = Duration::from_mins(1);

/// Configuration and dependencies of the admin server.
pub struct AdminOptions {
    /// The record store.
    pub store: Arc<dyn StoreAdmin>,
    /// Time limit for one store call. A timeout results in a 503 response.
    pub store_timeout: Duration,
    /// The recorder that `/metrics` shows; see [`crate::admin::install_metrics`].
    pub metrics: PrometheusHandle,
    /// Whether this node accepts traffic.
    pub readiness: watch::Receiver<Readiness>,
    /// The effective guarantee levels.
    pub guarantees: watch::Receiver<Guarantees>,
    /// The access policy.
    pub access: watch::Receiver<Access>,
    /// Recent metric samples.
    pub recent: Arc<RecentMetrics>,
    /// Callbacks into the running node.
    pub node: NodeHooks,
    /// This program's version.
    pub version: String,
    /// Whether this node handles client requests. If not, the dashboard shows only the store.
    pub has_proxy: bool,
}

/// Whether a node accepts traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Readiness {
    /// The node has not finished starting.
    Starting,
    /// The node accepts traffic.
    Ready,
    /// The node is shutting down.
    Draining,
}

/// Callbacks from the admin server into its node.
pub struct NodeHooks {
    /// Evicts a record from the node's replay cache. Called after every attempted change.
    pub invalidate: Box<dyn Fn(RecordId) + Send + Sync>,
    /// Whether the node trusts the store's clock. It stops doing so when that clock jumps ahead. No
    /// records expire or are swept until the clock is trusted again.
    pub trusts_clock: Box<dyn Fn() -> bool + Send + Sync>,
    /// Checks a fresh reading of the store's clock, to detect a jump that the node has not seen yet.
    pub is_store_time_trusted: Box<dyn Fn(Timestamp) -> bool + Send + Sync>,
    /// Returns the scopes that most often reused a key for a different request since startup, highest
    /// count first. The argument is the maximum number of scopes.
    pub key_reuse: Box<dyn Fn(usize) -> Vec<ScopeKeyReuse> + Send + Sync>,
    /// Returns the paths of keyed writes that matched no route, highest count first.
    pub unmatched: Box<dyn Fn() -> Vec<UnmatchedPath> + Send + Sync>,
}

/// State shared by all handlers.
pub(crate) struct AdminState {
    pub(crate) options: AdminOptions,
    permits: Semaphore,
}

impl AdminState {
    pub(crate) fn new(options: AdminOptions) -> Self {
        Self { options, permits: Semaphore::new(MAX_CONCURRENT_CALLS) }
    }

    pub(crate) fn store(&self) -> &dyn StoreAdmin {
        self.options.store.as_ref()
    }

    pub(crate) fn trusts_clock(&self) -> bool {
        (self.options.node.trusts_clock)()
    }

    pub(crate) fn is_store_time_trusted(&self, now: Timestamp) -> bool {
        (self.options.node.is_store_time_trusted)(now)
    }

    /// Awaits a store call for up to `store_timeout` and converts its errors.
    pub(crate) async fn call_store<T>(&self, call: impl Future<Output = Result<T, StoreError>>) -> Result<T, ApiError> {
        self.call_store_with_timeout(self.options.store_timeout, call).await
    }

    /// Like [`Self::call_store`], for a future that makes several store calls.
    pub(crate) async fn call_store_with_timeout<T>(
        &self,
        limit: Duration,
        call: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<T, ApiError> {
        match timeout(limit, call).await {
            Ok(Ok(value)) => Ok(value),
            Ok(Err(error)) => {
                tracing::warn!(%error, "store call failed in admin request");
                Err(map_store_error(&error))
            }
            Err(_) => {
                tracing::warn!("store call timed out in admin request");
                Err(ApiError::new(
                    StatusCode::SERVICE_UNAVAILABLE,
                    "The store timed out. A change may have been applied; check the record before retrying.",
                ))
            }
        }
    }
}

/// Converts a store error to a response. It omits the store's message, which may reveal a host or
/// file name and is only logged.
fn map_store_error(error: &StoreError) -> ApiError {
    match error {
        StoreError::NotApplied(_) => ApiError::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "The store is unavailable and nothing was changed; try again.",
        ),
        StoreError::MayHaveBeenApplied(_) => ApiError::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "The store failed, and the change may have been applied; check the record before retrying.",
        ),
        StoreError::Corrupt(_) => ApiError::new(
            StatusCode::INTERNAL_SERVER_ERROR,
            "The record exists but cannot be read, and is never treated as absent; see the log for details.",
        ),
        StoreError::Misconfigured(_) => ApiError::new(
            StatusCode::INTERNAL_SERVER_ERROR,
            "The store is misconfigured; see the log for details. Retrying will not help.",
        ),
    }
}

/// Limits the concurrency and duration of API calls. Health checks and metrics are exempt so that
/// they respond while the API is busy.
pub(crate) async fn limit_calls(State(admin): State<Arc<AdminState>>, request: Request, next: Next) -> Response {
    let call = async {
        // Acquiring cannot fail because the semaphore is never closed.
        let _permit = admin.permits.acquire().await;
        next.run(request).await
    };
    timeout(CALL_TIMEOUT, call).await.unwrap_or_else(|_| {
        ApiError::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "The call timed out. A change may have been applied; check the records before retrying.",
        )
        .into_response()
    })
}
