//! Turns configured scope sources into extractors. The gateway adds JWT claims and client
//! certificates to the sources that the layer supports.

use std::sync::Arc;

use http::request;
use oncekey::{InvalidScope, Routes, ScopeExtractor};
use oncekey_proxy::server::TlsInfo;

use crate::config::{Config, ScopeConfig};
use crate::error::Error;
use crate::jwt::JwtVerifier;

/// Returns the routes with their scope extractors. Without a `verifier`, as in `oncekey explain`, `jwt:`
/// sources yield no value. Validation ensures that a gateway with such a source has one.
pub(crate) fn routes(config: &Config, verifier: Option<&Arc<JwtVerifier>>) -> Result<Routes, Error> {
    let extractor = |source: &ScopeConfig| match (source, verifier) {
        (ScopeConfig::Request(source), _) => source.clone().into(),
        (ScopeConfig::Jwt(claim), Some(verifier)) => verifier.extractor(&source.to_string(), claim),
        (ScopeConfig::Jwt(_), None) => ScopeExtractor::new(&source.to_string(), |_| Ok(None)),
        (ScopeConfig::ClientCertificate, _) => ScopeExtractor::new(&source.to_string(), client_cert_name),
    };
    let routes =
        config.routes.iter().map(|route| route.route.clone().scope(route.scope.iter().map(extractor).collect()));
    Routes::new(routes.collect()).map_err(Error::usage)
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
