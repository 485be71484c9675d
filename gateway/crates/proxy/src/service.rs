//! Joins the server to the upstream client through the idempotency layer.

use http::Request;
use oncekey_tower::{Idempotency, IdempotencyLayer};
use tower::{Layer as _, Service};

use crate::server::{ClientBody, HttpService, ServiceFuture};
use crate::upstream::Upstream;

/// The idempotency layer in front of the upstream client.
///
/// Generic code is compiled where it is used. Through this type, the whole request path is compiled in this
/// crate, so that the gateway's crate, which is mostly commands and configuration, needs little optimization.
pub struct ProxyService(Idempotency<Upstream>);

impl ProxyService {
    /// Protects `upstream` with `layer`.
    pub fn new(layer: &IdempotencyLayer, upstream: Upstream) -> Self {
        Self(layer.layer(upstream))
    }
}

impl HttpService for ProxyService {
    fn call(&self, request: Request<ClientBody>) -> ServiceFuture {
        // `Upstream` is always ready.
        Service::call(&mut self.0.clone(), request)
    }
}
