//! Reading a request: its key, scope, credentials and body.

pub(crate) mod auth;
pub(crate) mod duplicates;
pub(crate) mod jsonrpc;
pub(crate) mod key;
pub(crate) mod prefer;
pub(crate) mod redirect;
pub(crate) mod uri;
pub(crate) mod webhook;

use http::request;
use oncekey_core::fingerprint::{Body, Fingerprint, Recipe, RequestParts};
use oncekey_core::problem::Problem;
use oncekey_store::record::Origin;

use crate::body::budget::MemoryPermit;
use crate::body::buffer::BufferedBody;
use crate::request::uri::{method_override, original_uri};
use crate::route::Route;

/// A request whose body has arrived in full.
#[derive(Clone)]
pub(crate) struct BufferedRequest {
    /// Boxed to keep the futures that hold a request small.
    pub(crate) head: Box<request::Parts>,
    pub(crate) body: BufferedBody,
    /// The memory that is reserved for decompressing the body, until it has been fingerprinted.
    pub(crate) decode_permit: Option<MemoryPermit>,
}

/// Returns the parts of a request that keys and fingerprints are derived from.
pub(crate) fn request_parts<'a>(head: &'a request::Parts, body: &'a Body<'a>) -> RequestParts<'a> {
    let uri = original_uri(head);
    RequestParts { method: &head.method, path: uri.path(), query: uri.query(), headers: &head.headers, body }
}

/// Decodes a body. Fails if it exceeds the route's `max_request_size`, as sent or decoded.
fn decode_body<'a>(head: &request::Parts, body: &'a [u8], route: &Route) -> Result<Body<'a>, Problem> {
    let max = route.max_request_size;
    if body.len() as u64 > max {
        return Err(Problem::body_too_large(max));
    }
    Body::decode(&head.headers, body, max).map_err(|_| Problem::decoded_too_large(max))
}

impl BufferedRequest {
    pub(crate) fn decode(&self, route: &Route) -> Result<Body<'_>, Problem> {
        decode_body(&self.head, &self.body.bytes, route)
    }

    /// Computes the fingerprint of the decoded body. The decoded copy is discarded, because the
    /// upstream receives the body as sent.
    pub(crate) fn fingerprint(&self, route: &Route, recipe: &Recipe) -> Result<Fingerprint, Problem> {
        let body = self.decode(route)?;
        Ok(Fingerprint::compute(&request_parts(&self.head, &body), recipe))
    }

    /// Describes the request for operators. The method is the one that selected `route`, so that the
    /// route can be found again from the record.
    pub(crate) fn origin(&self, route: &Route) -> Origin {
        let overridden = if route.methods.contains(&self.head.method) { None } else { method_override(&self.head) };
        Origin {
            route: route.policy.route.clone(),
            method: overridden.as_ref().unwrap_or(&self.head.method).as_str().into(),
            path: original_uri(&self.head).path().into(),
        }
    }
}
