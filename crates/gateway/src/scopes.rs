//! Turns configured scope sources into extractors. The gateway adds JWT claims and client
//! certificates to the sources that the layer supports.

use std::sync::Arc;

use http::request;
use oncekey::{InvalidScope, Route, ScopeExtractor};
use oncekey_proxy::server::TlsInfo;

use crate::config::{RouteConfig, ScopeConfig};
use crate::jwt::JwtVerifier;

/// Returns the route with its scope extractors. `verifier` is required if it has a `jwt:` source.
pub(crate) fn route(config: &RouteConfig, verifier: Option<&Arc<JwtVerifier>>) -> Route {
    with_extractors(config, |source| match source {
        ScopeConfig::Request(source) => source.clone().into(),
        ScopeConfig::Jwt(claim) => {
            let verifier = verifier.expect("`jwt:` sources without `jwt.jwks` are rejected at startup");
            verifier.extractor(&source.to_string(), claim)
        }
        ScopeConfig::ClientCertificate => ScopeExtractor::new(&source.to_string(), client_cert_name),
    })
}

/// Returns the route for `oncekey explain`, which inspects saved requests without a running gateway.
/// JWTs and client certificates cannot be verified there, so those scope sources yield no value.
pub fn offline_route(config: &RouteConfig) -> Route {
    with_extractors(config, |source| match source {
        ScopeConfig::Request(source) => source.clone().into(),
        ScopeConfig::Jwt(_) | ScopeConfig::ClientCertificate => ScopeExtractor::new(&source.to_string(), |_| Ok(None)),
    })
}

fn with_extractors(config: &RouteConfig, extractor: impl Fn(&ScopeConfig) -> ScopeExtractor) -> Route {
    let scope = config.scope.iter().map(extractor).collect();
    config.route.clone().scope(scope)
}

/// Returns the name in the client certificate. It reads only the extension set by the listener, so
/// headers cannot spoof a certificate.
fn client_cert_name(head: &request::Parts) -> Result<Option<String>, InvalidScope> {
    let Some(tls) = head.extensions.get::<TlsInfo>() else { return Ok(None) };
    match tls.client_identity() {
        Ok(name) => Ok(name.map(str::to_owned)),
        Err(_) => {
            Err(InvalidScope::new("The names in the client certificate cannot be parsed; use a different certificate."))
        }
    }
}
