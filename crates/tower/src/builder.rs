//! Startup and shutdown of oncekey inside an application.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response};
use http_body::Body;
use oncekey_core::{Namespace, RecordId, State};
use oncekey_engine::{Engine, Settings};
use oncekey_store::{StoreError, StoreHandle, SystemClock, TransactionalStore, change};
use tower::{Layer as _, Service};

use crate::body::budget::MemoryBudget;
use crate::body::{BodyError, RequestBody, ResponseBody};
use crate::layer::IdempotencyLayer;
use crate::route::Route;
use crate::route::table::{RouteError, Routes};

/// Options for [`Oncekey::start`]. The defaults protect every POST, PUT, PATCH and DELETE that has a key.
#[derive(Debug)]
pub struct Options {
    /// Separates the records of services that share a store.
    pub namespace: Namespace,
    /// The routes to protect.
    pub routes: Vec<Route>,
    /// Enables transactional mode for every route that does not set [`Route::transactions`].
    pub transactions: Option<Arc<dyn TransactionalStore>>,
    /// Engine settings, shared by all routes.
    pub settings: Settings,
    /// The memory limit for buffered request and response bodies, in bytes.
    pub max_buffered: u64,
    /// How long [`Oncekey::shutdown`] waits for running operations.
    pub drain: Duration,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            namespace: Namespace::default(),
            routes: vec![Route::default()],
            transactions: None,
            settings: Settings::default(),
            max_buffered: 256 * 1024 * 1024,
            drain: Duration::from_secs(70),
        }
    }
}

/// An error from [`Oncekey::start`]. No background tasks are left running.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// A route is invalid or conflicts with another.
    #[error(transparent)]
    Routes(#[from] RouteError),
    /// The first heartbeat failed, or the store cannot hold the counts for a shadow route.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// A running oncekey instance.
///
/// Dropping it does not stop anything: its layers and the heartbeat keep working until the runtime
/// stops. This is as safe as a crash, where interrupted operations become `unknown` after the lease
/// expires. Call [`Oncekey::shutdown`] to let them finish instead.
#[must_use = "call `shutdown` before exiting, or running operations become unknown"]
#[derive(Clone)]
pub struct Oncekey {
    layer: IdempotencyLayer,
    engine: Engine<Response<ResponseBody>>,
    drain: Duration,
}

impl Oncekey {
    /// Registers this process with the store and starts the heartbeat, sweeper and metrics tasks.
    ///
    /// Requires a Tokio runtime. If you use a metrics recorder, install it first.
    pub async fn start(store: impl Into<StoreHandle>, options: Options) -> Result<Self, StartError> {
        let Options { namespace, mut routes, transactions, settings, max_buffered, drain } = options;
        for route in &mut routes {
            route.transactions = route.transactions.take().or_else(|| transactions.clone());
        }
        let routes = Routes::new(routes)?;
        let engine = Engine::start(store, Arc::new(SystemClock), settings).await?;
        if routes.has_shadow_route()
            && let Err(error) = engine.prepare_shadow().await
        {
            engine.shutdown(Duration::ZERO).await;
            return Err(error.into());
        }
        let layer = IdempotencyLayer::new(engine.clone(), namespace, routes, MemoryBudget::new(max_buffered));
        Ok(Self { layer, engine, drain })
    }

    /// Returns the tower layer. All layers from one instance share their state.
    pub fn layer(&self) -> IdempotencyLayer {
        self.layer.clone()
    }

    /// Starts executing queued operations, at most `workers` at a time.
    ///
    /// Pass the application's `service` without the oncekey layer. If any route is
    /// [asynchronous](Route::async_mode), call this once in each process that should run its
    /// operations.
    pub fn spawn_workers<S, R>(&self, workers: usize, service: S)
    where
        S: Service<Request<RequestBody>, Response = Response<R>> + Clone + Send + Sync + 'static,
        S::Future: Send,
        S::Error: Into<BodyError>,
        R: Body<Data = Bytes> + Send + 'static,
        R::Error: Into<BodyError>,
    {
        self.engine.spawn_workers(workers, self.layer.layer(service).resume());
    }

    /// Returns the state of an operation, for use in a custom status endpoint.
    ///
    /// Returns `None` if `scope` has no such operation. Only the scope's value is compared, not its source.
    pub async fn operation_state(&self, scope: &str, id: RecordId) -> Result<Option<State>, StoreError> {
        let snapshot = self.engine.store().get(id).await?;
        let visible = snapshot.filter(|snapshot| snapshot.record.identity.scope().value() == scope);
        Ok(visible.and_then(|snapshot| change::current_state(&snapshot.record, snapshot.owner_alive, snapshot.now)))
    }

    /// Waits up to [`Options::drain`] for running operations, marks the rest unknown and stops all
    /// tasks. Returns the number of interrupted operations.
    ///
    /// Call this after the server stops accepting requests. Later keyed requests are rejected as
    /// `overloaded` unless an existing record can serve them. It is safe to call again, including
    /// after the future was dropped.
    pub async fn shutdown(&self) -> usize {
        self.engine.shutdown(self.drain).await
    }
}
