//! Builds the service stack: the idempotency layer on top of the upstream client. Each reload
//! builds a new stack that shares the engine, memory budget and drain state.

use std::sync::Arc;

use http::header::COOKIE;
use oncekey_proxy::server::{ErrorResponses, HttpHandler};
use oncekey_proxy::tls::Tls;
use oncekey_proxy::upstream::{Endpoint, ProtectedHeaders, TraceHooks, Upstream, UpstreamOptions};
use oncekey_proxy::{Drain, ProxyService};
use oncekey_store::SystemClock;
use oncekey_tower::internal::Observers;
use oncekey_tower::internal::{Engine, NotExecuted};
use oncekey_tower::{Cors, IdempotencyLayer};

use crate::config::{Config, RouteConfig, Settings, UpstreamUrl};
use crate::error::Error;
use crate::jwt::JwtVerifier;
use crate::options::body_budget;
use crate::traces::{self, Traced};
use crate::{auth, scopes};

/// Builds service stacks from the state that persists across reloads.
pub(crate) struct ServiceFactory {
    layer: IdempotencyLayer,
    pub(crate) drain: Drain,
}

impl ServiceFactory {
    pub(crate) fn new(engine: Engine, settings: &Settings, observers: Observers, drain: Drain) -> Self {
        let layer = IdempotencyLayer::new(engine, body_budget(settings))
            .with_observers(observers)
            .with_operations_path(&settings.operations_path);
        Self { layer, drain }
    }

    /// Builds the service for `config` and registers the metrics of its routes.
    pub(crate) fn build(
        &self,
        config: &Config,
        verifier: Option<&Arc<JwtVerifier>>,
        tls: &Tls,
    ) -> Result<HttpHandler<Traced>, Error> {
        let settings = &config.settings;
        let errors = error_responses(config)?;
        let auth = settings.auth_url.as_ref().map(|url| auth::forward_auth(url, settings)).transpose()?;
        let layer = self
            .layer
            .with_forward_auth(auth)
            .with_access_log(settings.access_log)
            .with_cors(errors.cors.clone())
            .with_routes(scopes::routes(config, verifier)?)
            .map_err(Error::usage)?;
        let upstream = build_upstream(config, &settings.upstream, tls, self.drain.clone());
        Ok(HttpHandler { service: Traced { inner: ProxyService::new(&layer, upstream) }, errors })
    }
}

/// Builds the settings for errors that the proxy server generates outside the layer. The server needs
/// the routes only if one of them has a different profile, the preset that selects the error format.
fn error_responses(config: &Config) -> Result<ErrorResponses, Error> {
    let response_options = config.defaults.response_options(&config.settings);
    let profile = response_options.format().profile;
    let has_other_profile = |route: &RouteConfig| route.route.get_response_options().format().profile != profile;
    let routes = config.routes.iter().any(has_other_profile).then(|| scopes::unverified_routes(config)).transpose()?;
    let Settings { cors_origins: origins, cors_credentials, .. } = &config.settings;
    let cors = (!origins.is_empty()).then(|| Cors::new(origins.clone()).allow_credentials(*cors_credentials));
    Ok(ErrorResponses {
        response_options,
        retry_after: config.defaults.retry_after,
        cors,
        routes: routes.map(Arc::new),
    })
}

/// Connects to one upstream, including the TLS handshake, but sends no request.
pub(crate) async fn check_upstream(config: &Config, url: &UpstreamUrl, tls: &Tls) -> Result<(), NotExecuted> {
    build_upstream(config, std::slice::from_ref(url), tls, Drain::new()).check_connection().await
}

fn build_upstream(config: &Config, urls: &[UpstreamUrl], tls: &Tls, drain: Drain) -> Upstream {
    let settings = &config.settings;
    let endpoints = urls.iter().map(|url| match url {
        UpstreamUrl::Http(url, authority) => Endpoint::Tcp {
            authority: authority.clone(),
            tls: tls.upstream.clone().filter(|_| url.scheme() == "https"),
        },
        UpstreamUrl::Unix(path) => Endpoint::Unix(path.clone()),
    });
    // A client can make a proxy strip a header by naming it in `Connection`. Exempt the credentials, or
    // the upstream could see a different caller than the authentication service did.
    let credentials = settings.auth_url.iter().flat_map(|_| settings.auth_headers.iter().cloned().chain([COOKIE]));
    let options = UpstreamOptions {
        host: settings.upstream_host.clone(),
        http: settings.upstream_http.value,
        key_header: settings.upstream_key_header.value,
        traces: TraceHooks { inject: traces::inject, execution_context: traces::execution_context },
        idle_timeout: settings.upstream_idle_timeout.value,
        connect_timeout: config.defaults.connect_timeout.value,
        protected: ProtectedHeaders::new(
            config.routes.iter().flat_map(RouteConfig::identity_headers).chain(credentials),
        ),
        ..UpstreamOptions::new(endpoints.collect())
    };
    Upstream::new(options, Arc::new(SystemClock), drain)
}
