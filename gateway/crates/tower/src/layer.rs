//! The tower layer and service, which dispatch each request by its route.

use std::fmt;
use std::sync::Arc;
use std::task::{Context, Poll};

use crate::engine::Engine;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::header::ORIGIN;
use http::{Request, Response};
use http_body::Body;
use oncekey_core::problem::is_navigation;
use tower::{Layer, Service};

use crate::body::budget::MemoryBudget;
use crate::body::{BodyError, InnerBody, RequestBody, ResponseBody};
use crate::future::pin_in_place;
use crate::request::auth::{ForwardAuth, WithoutForgedTrailers, remove_forged_headers};
use crate::request::key::{has_body_key, is_keyed_write, needs_body, read_head_key};
use crate::request::uri::{find_route, original_uri};
use crate::response::cors::Cors;
use crate::response::show_problem_as_page;
use crate::route::table::{RouteError, Routes};
use crate::service::keyed::KeyedExchange;
use crate::service::operations::{self, OperationQuery};
use crate::service::shadow;
use crate::service::{InnerService, LayerState, MatchedRoute, pass_through};
use crate::telemetry::access_log::AccessLogEntry;
use crate::telemetry::metrics::{OutcomeLabel, RouteMetrics, UnmatchedKeys};
use crate::telemetry::observers::Observers;
use crate::telemetry::spans::RequestSpan;

/// Adds idempotency to a service. Clones share the engine, routes and memory budget.
///
/// Applications get one from [`Oncekey::layer`](crate::Oncekey::layer).
#[derive(Clone)]
pub struct IdempotencyLayer {
    pub(crate) shared: Arc<LayerState>,
}

/// For the gateway, which manages its own engine and replaces routes at run time.
#[doc(hidden)]
impl IdempotencyLayer {
    /// Creates a layer without routes that buffers at most `max_buffer_size` bytes of bodies. This
    /// registers metrics, so install the metrics recorder first.
    ///
    /// ```
    /// # use std::sync::Arc;
    /// # use oncekey_tower::internal::{Engine, Routes};
    /// # use oncekey_store::{MemoryStore, StoreHandle, SystemClock};
    /// # use oncekey_tower::*;
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), BodyError> {
    /// # let store = StoreHandle::from(MemoryStore::default());
    /// let engine = Engine::start(store, Arc::new(SystemClock), Settings::default()).await?;
    /// let routes = Routes::new(vec![Route::all().scope(ScopeExtractor::authorization())])?;
    /// let layer = IdempotencyLayer::new(engine, 64 * 1024 * 1024).with_routes(routes)?;
    /// # Ok(()) }
    /// ```
    pub fn new(engine: Engine, max_buffer_size: u64) -> Self {
        let shared = LayerState {
            namespace: engine.store().namespace().clone(),
            engine,
            routes: Arc::default(),
            auth: None,
            metrics: Arc::default(),
            unprotected_metrics: Arc::new(RouteMetrics::unprotected()),
            unmatched_keys: Arc::new(UnmatchedKeys::new()),
            webhook_differences: metrics::counter!("oncekey_webhook_differences_total"),
            observers: Observers::default(),
            access_log: false,
            cors: None,
            budget: MemoryBudget::new(max_buffer_size),
            bodies: Arc::default(),
            session_calls: Arc::default(),
            shadow_history: Arc::default(),
            operations_path: operations::DEFAULT_PATH.into(),
        };
        Self { shared: Arc::new(shared) }
    }

    /// Also reports request outcomes to `observers`.
    #[must_use]
    pub fn with_observers(self, observers: Observers) -> Self {
        self.modify(|shared| shared.observers = observers)
    }

    /// Logs one line for each request, with the target `oncekey::access`.
    #[must_use]
    pub fn with_access_log(self, enabled: bool) -> Self {
        self.modify(|shared| shared.access_log = enabled)
    }

    /// See [`OncekeyBuilder::cors`](crate::OncekeyBuilder::cors). `None` adds no CORS headers.
    #[must_use]
    pub fn with_cors(self, cors: Option<Cors>) -> Self {
        self.modify(|shared| shared.cors = cors)
    }

    /// See [`OncekeyBuilder::operations_path`](crate::OncekeyBuilder::operations_path).
    #[must_use]
    pub fn with_operations_path(self, path: &str) -> Self {
        self.modify(|shared| shared.operations_path = path.into())
    }

    /// See [`OncekeyBuilder::forward_auth`](crate::OncekeyBuilder::forward_auth).
    #[must_use]
    pub fn with_forward_auth(&self, auth: Option<ForwardAuth>) -> Self {
        self.modify(|shared| shared.auth = auth)
    }

    fn modify(&self, change: impl FnOnce(&mut LayerState)) -> Self {
        let mut shared = LayerState::clone(&self.shared);
        change(&mut shared);
        Self { shared: Arc::new(shared) }
    }

    /// Returns a layer with different routes that shares the engine, budget and in-flight operations.
    ///
    /// Services that are already wrapped keep their routes, so a request never sees the routes change.
    ///
    /// Fails if the store does not support a route. The caller must give every route a [scope](crate::Route::scope).
    pub fn with_routes(&self, routes: Routes) -> Result<Self, RouteError> {
        routes.check_store(&self.shared.engine.store())?;
        Ok(self.modify(|shared| {
            let count = routes.iter().count();
            shared.metrics = routes.iter().map(|route| RouteMetrics::new(route, count)).collect();
            shared.routes = Arc::new(routes);
        }))
    }
}

impl fmt::Debug for IdempotencyLayer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("IdempotencyLayer").field("namespace", &self.shared.namespace).finish_non_exhaustive()
    }
}

impl<S> Layer<S> for IdempotencyLayer {
    type Service = Idempotency<S>;

    fn layer(&self, inner: S) -> Idempotency<S> {
        Idempotency { shared: Arc::clone(&self.shared), inner }
    }
}

/// The service produced by [`IdempotencyLayer`].
#[derive(Clone)]
pub struct Idempotency<S> {
    shared: Arc<LayerState>,
    inner: S,
}

impl<S: fmt::Debug> fmt::Debug for Idempotency<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Idempotency").field("inner", &self.inner).finish_non_exhaustive()
    }
}

impl<S, B, R> Service<Request<B>> for Idempotency<S>
where
    S: Service<Request<RequestBody>, Response = Response<R>> + Clone + Send + 'static,
    S::Future: Send,
    S::Error: Into<BodyError>,
    B: Body<Data = Bytes> + Send + 'static,
    B::Error: Into<BodyError>,
    R: Body<Data = Bytes> + Send + 'static,
    R::Error: Into<BodyError>,
{
    type Response = Response<ResponseBody>;
    type Error = S::Error;
    type Future = BoxFuture<'static, Result<Self::Response, Self::Error>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        let access = self.shared.access_log.then(|| Arc::new(AccessLogEntry::new(request.method())));
        let cors = self.shared.cors.clone();
        let wants_page = is_navigation(request.headers());
        if access.is_none() && cors.is_none() && !wants_page {
            return self.route_request(request, None);
        }
        let origin = request.headers().get(ORIGIN).cloned();
        let routes = Arc::clone(&self.shared.routes);
        let response = self.route_request(request, access.clone());
        Box::pin(async move {
            let mut response = response.await?;
            if wants_page {
                show_problem_as_page(&mut response);
            }
            if let Some(cors) = cors {
                cors.update(origin.as_ref(), &routes, &mut response);
            }
            if let Some(access) = access {
                access.set_status(response.status());
            }
            Ok(response)
        })
    }
}

impl<S> Idempotency<S> {
    fn route_request<B: InnerBody>(
        &mut self,
        request: Request<B>,
        access: Option<Arc<AccessLogEntry>>,
    ) -> BoxFuture<'static, Result<Response<ResponseBody>, S::Error>>
    where
        S: InnerService,
    {
        // Use the instance that was polled ready, and leave the clone for the next request.
        let clone = self.inner.clone();
        let inner = std::mem::replace(&mut self.inner, clone);
        let shared = Arc::clone(&self.shared);
        let (mut head, body) = request.into_parts();
        let index = find_route(&shared.routes, &head);
        let is_unmatched_write = index.is_none() && is_keyed_write(&head, &shared.routes);
        remove_forged_headers(&mut head.headers, &shared.routes, index.map(|index| shared.routes.get(index)));
        let body = WithoutForgedTrailers::new(body, Arc::clone(&shared.routes));
        let path = original_uri(&head).path();
        let span = RequestSpan::current(access);
        if let Some(query) = OperationQuery::parse(&head, &shared) {
            shared.unprotected_metrics.record_request(OutcomeLabel::Unmatched, &span);
            return Box::pin(async move { Ok(shared.serve_operation(head, query).await) });
        }
        let Some(index) = index else {
            shared.unprotected_metrics.record_request(OutcomeLabel::Unmatched, &span);
            if let Some(response) = shared.answer_preflight(&head) {
                return Box::pin(async move { Ok(response) });
            }
            if is_unmatched_write {
                shared.unmatched_keys.record(&head.method, path);
                shared.observers.record_unmatched(&head.method, path);
            }
            return pass_through(inner, Request::from_parts(head, body));
        };
        let route = MatchedRoute { layer: shared, index };
        if route.is_shadow() {
            span.finish(route.name(), "shadow");
            return Box::pin(shadow::handle(route, inner, head, body));
        }
        // A key in the body is read later, once the body has arrived.
        let key = if has_body_key(&route) {
            None
        } else {
            route.tolerate_unreadable(read_head_key(&head, &route)).transpose()
        };
        if key.is_none() && !has_body_key(&route) {
            route.metrics().record_request(OutcomeLabel::NoKey, &span);
            return pass_through(inner, Request::from_parts(head, body));
        }
        // A ready service may hold a concurrency permit, which would block other requests while this one
        // uploads or waits for a duplicate. A clone holds none, and is polled for readiness when it is needed.
        let key = key.filter(|_| !needs_body(&route));
        let exchange = KeyedExchange::new(route, &head, span);
        let (inner, head) = (inner.clone(), Box::new(head));
        pin_in_place(|| exchange.handle(inner, head, body, key))
    }
}
