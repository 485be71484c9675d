//! Startup and shutdown of oncekey inside an application.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::engine::{Engine, Settings};
use http::request;
use oncekey_core::OperationId;
use oncekey_store::{State, StoreError, StoreHandle, SystemClock};

use crate::layer::IdempotencyLayer;
use crate::request::auth::ForwardAuth;
use crate::response::cors::Cors;
use crate::route::Route;
use crate::route::scope::ScopeExtractor;
use crate::route::table::{RouteError, Routes};
use crate::service::operations;

const DEFAULT_MAX_BUFFER_SIZE: u64 = 256 * 1024 * 1024;
const DEFAULT_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(70);

/// A running oncekey instance. Clones share it.
///
/// Dropping it does not stop anything: its layers and the heartbeat keep working until the runtime
/// stops. This is as safe as a crash, where interrupted operations become `unknown` after the lease
/// expires. Call [`Oncekey::shutdown`] to let them finish instead.
///
/// ```
/// use std::time::Duration;
///
/// use axum::{Router, routing::post};
/// # use oncekey_tower::*;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), BodyError> {
/// let oncekey = Oncekey::builder(MemoryStore::default(), ScopeExtractor::authorization())
///     .route(Route::post("/orders").require_key().ttl(Duration::from_hours(24)))
///     .build()
///     .await?;
/// let app: Router = Router::new().route("/orders", post(async || "created")).layer(oncekey.layer());
///
/// // After the server has stopped:
/// oncekey.shutdown().await;
/// # Ok(()) }
/// ```
#[must_use = "call `shutdown` before exiting, or running operations become unknown"]
#[derive(Clone, Debug)]
pub struct Oncekey {
    layer: IdempotencyLayer,
    shutdown_timeout: Duration,
}

impl Oncekey {
    /// Starts configuring an instance that keeps its records in `store`.
    ///
    /// `scope` identifies the caller. It has no default because it separates tenants: callers with
    /// the same scope can receive each other's responses.
    pub fn builder(store: impl Into<StoreHandle>, scope: ScopeExtractor) -> OncekeyBuilder {
        OncekeyBuilder {
            store: store.into(),
            scope,
            auth: None,
            routes: Vec::new(),
            settings: Settings::default(),
            max_buffer_size: DEFAULT_MAX_BUFFER_SIZE,
            shutdown_timeout: DEFAULT_SHUTDOWN_TIMEOUT,
            cors: None,
            accepts_best_effort: false,
            operations_path: operations::DEFAULT_PATH.to_owned(),
        }
    }

    /// Returns the tower layer. All layers from one instance share their state.
    ///
    /// Authentication must run before this layer, because a replay does not reach the inner service.
    ///
    /// If a request passes through two oncekey layers with the same store, namespace and scope, only the outer layer
    /// claims the key, so the outer layer's route options apply.
    pub fn layer(&self) -> IdempotencyLayer {
        self.layer.clone()
    }

    /// Returns the state of an operation, for use in a custom status endpoint.
    ///
    /// The caller's scope is extracted from `request`. Returns `None` if the operation does not
    /// exist, has expired or belongs to another scope or namespace. Fails if the store cannot be read.
    /// This method does not call [`ForwardAuth`], so it cannot find an operation whose scope comes from the
    /// authentication service.
    ///
    /// ```
    /// use axum::extract::{Path, State};
    /// use axum::http::{StatusCode, request::Parts};
    /// # use oncekey_tower::Oncekey;
    ///
    /// async fn status(
    ///     State(oncekey): State<Oncekey>,
    ///     Path(id): Path<String>,
    ///     request: Parts,
    /// ) -> Result<&'static str, StatusCode> {
    ///     let id = id.parse().map_err(|_| StatusCode::NOT_FOUND)?;
    ///     match oncekey.operation_state(&request, id).await {
    ///         Ok(Some(state)) => Ok(state.name()),
    ///         Ok(None) => Err(StatusCode::NOT_FOUND),
    ///         Err(_) => Err(StatusCode::SERVICE_UNAVAILABLE),
    ///     }
    /// }
    /// ```
    pub async fn operation_state(
        &self,
        request: &request::Parts,
        id: OperationId,
    ) -> Result<Option<State>, StoreError> {
        self.layer.shared.operation_state(request, id).await
    }

    /// Waits up to the [drain timeout](OncekeyBuilder::shutdown_timeout) for running operations, marks
    /// the rest unknown and stops all tasks. Returns the number of interrupted operations.
    ///
    /// Call this after the server stops accepting requests. Later keyed requests are rejected as
    /// `overloaded` unless an existing record can serve them. It is safe to call again, including
    /// after the future was dropped.
    pub async fn shutdown(&self) -> usize {
        self.layer.shared.engine.shutdown(self.shutdown_timeout).await
    }
}

/// Configures an [`Oncekey`] instance. Created by [`Oncekey::builder`].
///
/// ```
/// # use std::time::Duration;
/// # use oncekey_tower::*;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), BodyError> {
/// let oncekey = Oncekey::builder(MemoryStore::default(), ScopeExtractor::authorization())
///     .route(Route::post("/invoices").require_key())
///     .route(Route::delete("/invoices/{id}"))
///     .shutdown_timeout(Duration::from_secs(20))
///     .build()
///     .await?;
/// # Ok(()) }
/// ```
#[must_use = "call `build` to start oncekey"]
pub struct OncekeyBuilder {
    store: StoreHandle,
    scope: ScopeExtractor,
    auth: Option<ForwardAuth>,
    routes: Vec<Route>,
    settings: Settings,
    max_buffer_size: u64,
    shutdown_timeout: Duration,
    cors: Option<Cors>,
    accepts_best_effort: bool,
    operations_path: String,
}

impl OncekeyBuilder {
    /// Adds a route. Requests that match no route pass through unprotected. If no route is added,
    /// [`Route::all`] applies.
    pub fn route(mut self, mut route: Route) -> Self {
        if route.scope.is_unset() {
            route.scope = self.scope.clone();
        }
        self.routes.push(route);
        self
    }

    /// Checks the caller with an authentication service before each claim, replay and poll.
    pub fn forward_auth(self, auth: ForwardAuth) -> Self {
        Self { auth: Some(auth), ..self }
    }

    /// Edits the lease, store timeout and concurrency limits, which all routes share.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use oncekey_tower::{MemoryStore, Oncekey, ScopeExtractor};
    /// # let builder = Oncekey::builder(MemoryStore::default(), ScopeExtractor::authorization());
    /// let builder = builder.settings(|settings| settings.node_lease = Duration::from_secs(5));
    /// ```
    pub fn settings(mut self, edit: impl FnOnce(&mut Settings)) -> Self {
        edit(&mut self.settings);
        self
    }

    /// Limits the total memory for buffered request and response bodies. Defaults to 256 MiB.
    pub fn max_buffer_size(self, bytes: u64) -> Self {
        Self { max_buffer_size: bytes, ..self }
    }

    /// Adds CORS headers to replays and generated responses, which bypass any middleware inside the layer.
    pub fn cors(self, cors: Cors) -> Self {
        Self { cors: Some(cors), ..self }
    }

    /// Sets how long [`Oncekey::shutdown`] waits for running operations. Defaults to 70 seconds.
    pub fn shutdown_timeout(self, shutdown_timeout: Duration) -> Self {
        Self { shutdown_timeout, ..self }
    }

    /// Sets the path prefix under which clients poll the operations of routes with a
    /// [`response_timeout`](Route::response_timeout). It must start with a slash and must not end with one. Defaults to
    /// `/oncekey/operations`.
    ///
    /// Inside a nested axum router, clients poll `REQUEST_PATH?oncekey-operation=ID` instead.
    pub fn operations_path(self, path: impl Into<String>) -> Self {
        Self { operations_path: path.into(), ..self }
    }

    /// Accepts a store whose settings make a restart or an eviction lose records, such as Redis without
    /// `appendfsync always`. Retries then execute again. This is the gateway's `min_guarantee = "best_effort"`.
    pub fn accept_best_effort(self) -> Self {
        Self { accepts_best_effort: true, ..self }
    }

    /// Validates the configuration, registers this process with the store and starts the
    /// background tasks. See [`BuildError`] for the possible failures.
    ///
    /// If you use a metrics recorder, install it first. The recorder must use `metrics` 0.25, as
    /// `metrics-exporter-prometheus` 0.19 does.
    ///
    /// Requires a Tokio runtime. Dropping the future may leave the heartbeat running until the runtime stops.
    pub async fn build(mut self) -> Result<Oncekey, BuildError> {
        if self.routes.is_empty() {
            self = self.route(Route::all());
        }
        let routes = Routes::new(self.routes)?;
        routes.check_store(&self.store)?;
        if self.auth.is_none() && routes.iter().any(|route| route.scope.auth_headers().next().is_some()) {
            return Err(BuildError::NoForwardAuth);
        }
        if !operations::is_valid_path(&self.operations_path) {
            return Err(BuildError::OperationsPath(self.operations_path));
        }
        if !self.accepts_best_effort && !routes.iter().all(Route::is_shadow) {
            let losses = self.store.guarantee().await?.losses;
            if !losses.is_empty() {
                return Err(BuildError::BestEffort(losses.join("; ")));
            }
        }

        let engine = Engine::start(self.store, Arc::new(SystemClock), self.settings).await?;
        let layer = IdempotencyLayer::new(engine, self.max_buffer_size)
            .with_operations_path(&self.operations_path)
            .with_forward_auth(self.auth)
            .with_cors(self.cors)
            .with_routes(routes)?;
        Ok(Oncekey { layer, shutdown_timeout: self.shutdown_timeout })
    }
}

impl fmt::Debug for OncekeyBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OncekeyBuilder")
            .field("store", &self.store)
            .field("routes", &self.routes)
            .finish_non_exhaustive()
    }
}

/// An error from [`OncekeyBuilder::build`]. No background tasks are left running.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BuildError {
    /// A route is invalid, conflicts with another, or is not supported by the store.
    #[error(transparent)]
    Route(#[from] RouteError),
    /// A route uses [`ScopeExtractor::auth_header`] without [`OncekeyBuilder::forward_auth`].
    #[error("an `auth:` scope needs an authentication service; call `forward_auth`")]
    NoForwardAuth,
    /// The value of [`OncekeyBuilder::operations_path`] is invalid.
    #[error("invalid operations path {0:?}; use an ASCII path that starts with `/` and does not end with `/`")]
    OperationsPath(String),
    /// The store's settings lose records, and [`OncekeyBuilder::accept_best_effort`] was not called.
    #[error("the store can lose records, so retries could run again: {0}. Change that, or call `accept_best_effort`")]
    BestEffort(String),
    /// The store is unavailable or misconfigured.
    #[error(transparent)]
    Store(#[from] StoreError),
}
