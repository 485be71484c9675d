//! Builds the service stack: the idempotency layer on top of the upstream client. Each reload
//! builds a new stack that shares the engine, memory budget and drain state.

use std::sync::{Arc, Once};

use http::header::COOKIE;
use oncekey::engine::{Engine, NotExecuted};
use oncekey::{Idempotency, IdempotencyLayer, Observers, Routes};
use oncekey_proxy::server::{ErrorResponses, Handler, SharedHandler};
use oncekey_proxy::tls::Tls;
use oncekey_proxy::upstream::{
    Endpoint, HostHeader, HttpVersion, ProtectedHeaders, TraceHooks, Upstream, UpstreamOptions,
};
use oncekey_proxy::{Drain, upstream};
use oncekey_store::{Clock, SystemClock};
use tower::Layer;

use crate::config::{Config, RouteConfig, UpstreamHost, UpstreamHttp, UpstreamUrl};
use crate::error::Error;
use crate::jwt::JwtVerifier;
use crate::options::body_budget;
use crate::traces::{self, Traced};
use crate::{auth, scopes};

/// The gateway's service stack.
pub(crate) type Service = Traced<Idempotency<Upstream>>;

/// Builds service stacks from the state that persists across reloads.
pub(crate) struct ServiceFactory {
    layer: IdempotencyLayer,
    clock: Arc<dyn Clock>,
    drain: Drain,
    workers_started: Once,
}

impl ServiceFactory {
    pub(crate) fn new(
        engine: Engine,
        config: &Config,
        clock: Arc<dyn Clock>,
        drain: Drain,
        observers: Observers,
    ) -> Self {
        let layer = IdempotencyLayer::new(engine, body_budget(config))
            .with_observers(observers)
            .with_operations_path(&config.operations_path)
            .before_enqueue(upstream::persist_client_info);
        Self { layer, clock, drain, workers_started: Once::new() }
    }

    /// Starts the queue workers, unless they are already running. Each operation runs on the
    /// service that is current when a worker reserves it.
    pub(crate) fn spawn_workers(&self, engine: &Engine, workers: usize, current: &SharedHandler<Service>) {
        let current = current.clone();
        self.workers_started.call_once(|| {
            let rebuild_call = move |operation: &_| {
                // `resume` returns the function with which the layer rebuilds a call from a queued request.
                let resume = current.get().service.inner.resume();
                resume(operation)
            };
            engine.spawn_workers(workers, Arc::new(rebuild_call));
        });
    }

    /// Returns whether the queue workers have started. They start once a route is asynchronous, or if
    /// the store already holds queued operations at startup.
    pub(crate) fn has_workers(&self) -> bool {
        self.workers_started.is_completed()
    }

    /// Builds the service for `config` and registers the metrics of its routes.
    pub(crate) fn build(
        &self,
        config: &Config,
        verifier: Option<&Arc<JwtVerifier>>,
        tls: &Tls,
    ) -> Result<Handler<Service>, Error> {
        let routes = config.routes.iter().map(|route_config| scopes::route(route_config, verifier)).collect();
        let routes = Routes::new(routes).map_err(Error::usage)?;
        let errors = error_responses(config)?;
        let upstream = build_upstream(config, &config.upstream.urls, tls, Arc::clone(&self.clock), self.drain.clone());
        let auth = config.auth.as_ref().map(auth::forward_auth).transpose()?;
        let service = self
            .layer
            .with_forward_auth(auth)
            .with_access_log(config.access_log)
            .with_cors(config.cors.clone())
            .with_routes(routes)
            .map_err(Error::usage)?
            .layer(upstream);
        Ok(Handler { service: Traced { inner: service }, errors })
    }
}

/// Builds the settings for errors that the proxy server generates outside the layer. The server needs
/// the routes only if one of them has a different profile, the preset that selects the error format.
fn error_responses(config: &Config) -> Result<ErrorResponses, Error> {
    let routes: Vec<_> = config.routes.iter().map(|route_config| route_config.route.clone()).collect();
    let profile = config.response_options.format().profile;
    let profiles_differ = routes.iter().any(|route| route.get_response_options().format().profile != profile);
    let routes = profiles_differ.then(|| Routes::new(routes)).transpose().map_err(Error::usage)?;
    Ok(ErrorResponses {
        response_options: config.response_options.clone(),
        retry_after: config.retry_after,
        cors: config.cors.clone(),
        routes: routes.map(Arc::new),
    })
}

/// Connects to one upstream, including the TLS handshake, but sends no request.
pub(crate) async fn check_upstream(config: &Config, url: &UpstreamUrl, tls: &Tls) -> Result<(), NotExecuted> {
    build_upstream(config, std::slice::from_ref(url), tls, Arc::new(SystemClock), Drain::new()).check_connection().await
}

fn build_upstream(config: &Config, urls: &[UpstreamUrl], tls: &Tls, clock: Arc<dyn Clock>, drain: Drain) -> Upstream {
    let endpoints = urls.iter().map(|url| match url {
        UpstreamUrl::Http(url) => {
            Endpoint::Tcp { authority: url.authority.clone(), tls: tls.upstream.clone().filter(|_| url.secure) }
        }
        UpstreamUrl::Unix(path) => Endpoint::Unix(path.clone()),
    });
    // A client can make a proxy strip a header by naming it in `Connection`. Exempt the credentials, or
    // the upstream could see a different caller than the authentication service did.
    let credentials = config.auth.iter().flat_map(|auth| auth.headers.iter().cloned().chain([COOKIE]));
    let options = UpstreamOptions {
        host: match &config.upstream.host {
            UpstreamHost::Preserve => HostHeader::Preserve,
            UpstreamHost::Upstream => HostHeader::Endpoint,
            UpstreamHost::Fixed(host) => HostHeader::Fixed(host.clone()),
        },
        http: match config.upstream.http {
            UpstreamHttp::Auto => HttpVersion::Auto,
            UpstreamHttp::Http1 => HttpVersion::Http1,
            UpstreamHttp::Http2 => HttpVersion::Http2,
        },
        traces: TraceHooks { inject: traces::inject, execution_context: traces::execution_context },
        idle_timeout: config.upstream.idle_timeout,
        connect_timeout: config.upstream.connect_timeout,
        protected: ProtectedHeaders::new(
            config.routes.iter().flat_map(RouteConfig::identity_headers).chain(credentials),
        ),
        ..UpstreamOptions::new(endpoints.collect())
    };
    Upstream::new(options, clock, drain)
}
