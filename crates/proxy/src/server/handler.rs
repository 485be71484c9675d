//! The request handler. A reload replaces it atomically, while in-flight requests keep the old one.

use std::sync::Arc;

use arc_swap::ArcSwap;

use super::errors::ErrorResponses;

/// A service and its error responses.
#[derive(Debug)]
pub struct Handler<S> {
    /// Receives valid HTTP requests.
    pub service: S,
    /// Builds the gateway's own error responses.
    pub errors: ErrorResponses,
}

/// A replaceable handler. Clones share the same state.
pub struct SharedHandler<S>(Arc<ArcSwap<Handler<S>>>);

impl<S> Clone for SharedHandler<S> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<S> SharedHandler<S> {
    /// Wraps the initial handler.
    pub fn new(handler: Handler<S>) -> Self {
        Self(Arc::new(ArcSwap::from_pointee(handler)))
    }

    /// Replaces the handler for new requests, including those on existing connections.
    pub fn replace(&self, handler: Handler<S>) {
        self.0.store(Arc::new(handler));
    }

    /// Returns the current handler, which a request uses until it completes.
    pub fn get(&self) -> Arc<Handler<S>> {
        self.0.load_full()
    }
}
