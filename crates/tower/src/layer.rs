//! The tower layer and service, which dispatch each request by its route.

use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::{Request, Response, request};
use http_body::Body;
use oncekey_core::Namespace;
use oncekey_engine::{Engine, ResumeFn};
use tower::{Layer, Service};

use crate::body::budget::MemoryBudget;
use crate::body::{BodyError, RequestBody, ResponseBody};
use crate::request::key::{KeyExtraction, extract_key};
use crate::response::grpc;
use crate::route::Mode;
use crate::route::table::Routes;
use crate::service::keyed::{RequestContext, resume};
use crate::service::operations::{self, OperationQuery};
use crate::service::shadow::{self, ShadowContext};
use crate::service::{Shared, pass_through};
use crate::telemetry::Observers;
use crate::telemetry::metrics::{OutcomeLabel, RouteMetrics};
use crate::telemetry::spans::RequestSpan;

/// Adds idempotency to a service. Clones share the engine, routes and memory budget.
#[derive(Clone)]
pub struct IdempotencyLayer {
    shared: Arc<Shared>,
}

impl IdempotencyLayer {
    /// Creates a layer for a running engine. This registers metrics, so install the metrics recorder first.
    pub fn new(
        engine: Engine<Response<ResponseBody>>,
        namespace: Namespace,
        routes: Routes,
        budget: MemoryBudget,
    ) -> Self {
        Self::with_observers(engine, namespace, routes, budget, Observers::default())
    }

    /// Like [`new`](Self::new), but also reports outcomes to `observers`.
    pub fn with_observers(
        engine: Engine<Response<ResponseBody>>,
        namespace: Namespace,
        routes: Routes,
        budget: MemoryBudget,
        observers: Observers,
    ) -> Self {
        let shared = Shared {
            engine,
            namespace,
            metrics: register_metrics(&routes),
            routes: Arc::new(routes),
            unprotected_metrics: Arc::new(RouteMetrics::unprotected()),
            observers,
            budget,
            operations_path: operations::DEFAULT_PATH.into(),
            before_enqueue: Arc::new(|_: &mut request::Parts| {}),
        };
        Self { shared: Arc::new(shared) }
    }

    /// Sets the path prefix of the operation status endpoints. It must start with a slash and must
    /// not end with one. Defaults to `/oncekey/operations`.
    #[must_use]
    pub fn with_operations_path(self, path: &str) -> Self {
        self.modify(|shared| shared.operations_path = path.into())
    }

    /// Sets a hook that runs once before a request is queued.
    ///
    /// Request extensions are not stored. Use the hook to copy any that the inner service needs into headers.
    #[must_use]
    pub fn before_enqueue(self, before_enqueue: impl Fn(&mut request::Parts) + Send + Sync + 'static) -> Self {
        self.modify(|shared| shared.before_enqueue = Arc::new(before_enqueue))
    }

    fn modify(&self, change: impl FnOnce(&mut Shared)) -> Self {
        let mut shared = Shared::clone(&self.shared);
        change(&mut shared);
        Self { shared: Arc::new(shared) }
    }

    /// Returns a layer with different routes that shares the engine, budget and in-flight operations.
    ///
    /// Services that are already wrapped keep their routes, so a request never sees the routes change.
    #[must_use]
    pub fn with_routes(&self, routes: Routes) -> Self {
        self.modify(|shared| {
            shared.metrics = register_metrics(&routes);
            shared.routes = Arc::new(routes);
        })
    }
}

fn register_metrics(routes: &Routes) -> Arc<[RouteMetrics]> {
    routes.iter().map(|route| RouteMetrics::new(&route.policy.route)).collect()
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
    pub(crate) shared: Arc<Shared>,
    pub(crate) inner: S,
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
        // Use the instance that was polled ready, and leave the clone for the next request.
        let clone = self.inner.clone();
        let inner = std::mem::replace(&mut self.inner, clone);
        let shared = Arc::clone(&self.shared);
        let span = RequestSpan::current(&request, &shared.observers.taps);
        if let Some(query) = OperationQuery::parse(request.method(), request.uri().path(), &shared) {
            shared.unprotected_metrics.record_request(OutcomeLabel::Unguarded, &span);
            let (head, _) = request.into_parts();
            return Box::pin(async move { Ok(shared.serve_operation(head, query).await) });
        }
        let Some(route_index) = shared.routes.find(request.method(), request.uri().path()) else {
            shared.unprotected_metrics.record_request(OutcomeLabel::Unguarded, &span);
            return pass_through(inner, request);
        };
        let route = shared.routes.get(route_index);
        let (head, body) = request.into_parts();
        let extraction = extract_key(&head, &route.rules, &shared.namespace);
        let is_grpc = grpc::is_grpc(&head.headers);
        let request = Request::from_parts(head, body);
        if route.mode == Mode::Shadow {
            shared.metrics[route_index].mark_shadow(&span);
            return shadow::forward(
                inner,
                request,
                extraction,
                ShadowContext { shared, route_index, event: span.event().cloned() },
            );
        }
        match extraction {
            KeyExtraction::NoKey => {
                shared.metrics[route_index].record_request(OutcomeLabel::NoKey, &span);
                pass_through(inner, request)
            }
            KeyExtraction::Rejected(problem, sent) => {
                let rejection = RequestContext { shared, route_index, is_grpc, span }.reject(&problem, sent.as_ref());
                Box::pin(async move { Ok(rejection) })
            }
            KeyExtraction::Keyed { identity, sent } => {
                let context = RequestContext { shared, route_index, is_grpc, span };
                // A ready service may hold a concurrency permit. Release it, since this request may
                // never execute. Readiness is polled again before execution.
                let unready = inner.clone();
                drop(inner);
                Box::pin(async move { Ok(context.handle(unready, request, identity, sent).await) })
            }
        }
    }
}

impl<S, R> Idempotency<S>
where
    S: Service<Request<RequestBody>, Response = Response<R>> + Clone + Send + Sync + 'static,
    S::Future: Send,
    S::Error: Into<BodyError>,
    R: Body<Data = Bytes> + Send + 'static,
    R::Error: Into<BodyError>,
{
    /// Returns the callback for [`Engine::spawn_workers`](oncekey_engine::Engine::spawn_workers).
    /// It runs queued operations on the inner service with this layer's routes.
    pub fn resume(&self) -> ResumeFn<Response<ResponseBody>> {
        let (shared, inner) = (Arc::clone(&self.shared), self.inner.clone());
        Arc::new(move |reserved| resume(&shared, inner.clone(), reserved))
    }
}
