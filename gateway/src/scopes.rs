//! Turns configured scope sources into extractors. The gateway adds JWT claims and client
//! certificates to the sources that the layer supports.

use std::sync::Arc;

use http::header::AUTHORIZATION;
use http::request;
use oncekey_core::Scope;
use oncekey_proxy::server::TlsInfo;
use oncekey_tower::internal::Routes;
use oncekey_tower::{InvalidScope, ScopeExtractor};

use crate::config::{Config, ScopeConfig};
use crate::error::Error;
use crate::jwt::JwtVerifier;

/// Returns the routes with their scope extractors. There is no `verifier` while the gateway waits for the key set
/// at startup, so a token then gets `auth-unavailable`.
pub(crate) fn routes(config: &Config, verifier: Option<&Arc<JwtVerifier>>) -> Result<Routes, Error> {
    routes_with(config, |source, claim| match verifier {
        Some(verifier) => verifier.extractor(source, claim),
        None => ScopeExtractor::new(source, |head| {
            if head.headers.contains_key(AUTHORIZATION) { Err(InvalidScope::unavailable()) } else { Ok(None) }
        }),
    })
}

/// Returns routes whose `jwt:` sources yield no value, for callers that serve no requests with them.
pub(crate) fn unverified_routes(config: &Config) -> Result<Routes, Error> {
    routes_with(config, |source, _| ScopeExtractor::new(source, |_| Ok(None)))
}

/// `jwt` returns the extractor for a source name and a claim.
fn routes_with(config: &Config, jwt: impl Fn(&str, &str) -> ScopeExtractor) -> Result<Routes, Error> {
    let extractor = |source: &ScopeConfig| match source {
        ScopeConfig::Request(source) => source.clone().into(),
        ScopeConfig::Jwt(claim) => jwt(&source.to_string(), claim),
        ScopeConfig::ClientCertificate => ScopeExtractor::new(&source.to_string(), client_cert_name),
    };
    let routes =
        config.routes.iter().map(|route| route.route.clone().scope(route.scope.iter().map(extractor).collect()));
    Routes::new(routes.collect()).map_err(Error::usage)
}

/// Returns the names in the client certificate, or their digest if they are not a valid scope. It reads only
/// the extension set by the listener, so headers cannot spoof a certificate.
fn client_cert_name(head: &request::Parts) -> Result<Option<String>, InvalidScope> {
    let Some(tls) = head.extensions.get::<TlsInfo>() else { return Ok(None) };
    match tls.client_identity() {
        Ok(Some(name)) if Scope::new("client-cert", name).is_err() => Ok(Some(Scope::digest(name.as_bytes()))),
        Ok(name) => Ok(name.map(str::to_owned)),
        Err(_) => {
            Err(InvalidScope::new("The names in the client certificate cannot be parsed; use a different certificate."))
        }
    }
}
