//! Buffered keyed requests and their conversion to requests for the inner service.

pub(crate) mod auth;
pub(crate) mod duplicates;
pub(crate) mod key;
pub(crate) mod queue;
pub(crate) mod uri;

use std::sync::Arc;

use crate::engine::Attempt;
use http::header::ACCEPT_ENCODING;
use http::{HeaderName, HeaderValue, Request, request};
use oncekey_core::fingerprint::{Body, BodyTooLargeError, Fingerprint, Recipe, RequestParts};
use oncekey_core::record::Origin;
use oncekey_core::response::retain;
use oncekey_core::{Identity, claim_header};
use tokio::task::spawn_blocking;

use crate::body::RequestBody;
use crate::body::budget::{MemoryBudget, MemoryPermit};
use crate::body::buffer::BufferedBody;
use crate::request::uri::{method_override, original_uri};
use crate::response::{OPERATION_ID, grpc, header_value};
use crate::route::Route;

const ATTEMPT: HeaderName = HeaderName::from_static("oncekey-attempt");

/// How many headers a keyed request usually gains on its way to the upstream.
const ADDED_HEADERS: usize = 9;

/// A buffered request, shared by fingerprinting and by each execution attempt.
pub(crate) struct KeyedRequest {
    pub(crate) head: Box<request::Parts>,
    pub(crate) body: BufferedBody,
    /// The maximum decoded body size, in bytes.
    pub(crate) max_decoded: u64,
    /// Headers for the inner service. They replace client headers with the same names.
    pub(crate) forwarded: Vec<(HeaderName, HeaderValue)>,
}

/// Builds the `forward_key_as` headers, which carry a key derived from `identity`.
pub(crate) fn forwarded_key_headers(names: &[HeaderName], identity: &Identity) -> Vec<(HeaderName, HeaderValue)> {
    if names.is_empty() {
        return Vec::new();
    }
    let key = header_value(identity.forwarded_key());
    names.iter().map(|name| (name.clone(), key.clone())).collect()
}

/// Returns the parts of a request that keys and fingerprints are derived from.
pub(crate) fn request_parts<'a>(head: &'a request::Parts, body: &'a Body<'a>) -> RequestParts<'a> {
    let uri = original_uri(head);
    RequestParts { method: &head.method, path: uri.path(), query: uri.query(), headers: &head.headers, body }
}

impl KeyedRequest {
    /// Computes the fingerprint of the decoded body. The decoded copy is discarded, because the
    /// upstream receives the body as sent.
    pub(crate) fn fingerprint(&self, recipe: &Recipe) -> Result<Fingerprint, BodyTooLargeError> {
        let body = Body::decode(&self.head.headers, &self.body.bytes, self.max_decoded)?;
        Ok(Fingerprint::compute(&request_parts(&self.head, &body), recipe))
    }

    /// Describes the request for operators. The method is the one that selected `route`, so that the
    /// route can be found again from the record.
    pub(crate) fn origin(&self, route: &Route) -> Origin {
        let overridden = if route.methods.contains(&self.head.method) { None } else { method_override(&self.head) };
        Origin {
            route: Arc::clone(&route.policy.route),
            method: overridden.as_ref().unwrap_or(&self.head.method).as_str().into(),
            path: original_uri(&self.head).path().into(),
        }
    }

    /// Builds a request to forward without a claim. It has no operation ID or attempt number, and
    /// any `Oncekey-*` headers from the client are removed.
    pub(crate) fn build_fail_open(&self) -> Request<RequestBody> {
        let mut head = self.clone_head();
        retain(&mut head.headers, |name| !name.as_str().starts_with("oncekey-"));
        self.add_forwarded(&mut head);
        Request::from_parts(head, self.body())
    }

    /// Builds the request for one attempt, overwriting client values of oncekey's headers (protocol
    /// rule E11).
    pub(crate) fn build(&self, attempt: Attempt) -> Request<RequestBody> {
        let mut head = self.clone_head();
        head.headers.insert(OPERATION_ID, attempt.id.into());
        head.headers.insert(ATTEMPT, HeaderValue::from(attempt.number));
        self.add_forwarded(&mut head);
        // A compressed response could be replayed to a retry that cannot decompress it.
        if !attempt.policy.recording.preserve_accept_encoding {
            head.headers.insert(ACCEPT_ENCODING, HeaderValue::from_static("identity"));
        }
        head.headers.remove(grpc::TIMEOUT);
        if let Some(claim) = attempt.claim_header() {
            head.headers.insert(claim_header::NAME, claim);
        }
        head.extensions.insert(attempt);
        Request::from_parts(head, self.body())
    }

    /// Clones the head, with room for the headers that the layer and the gateway add.
    fn clone_head(&self) -> request::Parts {
        let mut head = request::Parts::clone(&self.head);
        // This fails only if the map is close to its maximum size.
        let _ = head.headers.try_reserve(ADDED_HEADERS);
        head
    }

    fn add_forwarded(&self, head: &mut request::Parts) {
        for (name, key) in &self.forwarded {
            head.headers.insert(name, key.clone());
        }
    }

    fn body(&self) -> RequestBody {
        RequestBody::budgeted(self.body.bytes.clone(), self.body.permit.clone())
    }
}

/// Bodies up to this many bytes take a millisecond or two and are parsed inline.
pub(crate) const INLINE_LIMIT: u64 = 256 * 1024;

/// Computes the fingerprint, on the blocking thread pool if the body is large.
/// `memory_permit` covers the `decode_bytes` needed to decompress it.
///
/// If the future is dropped, the permit is released when the blocking task ends. The body size
/// limit keeps that delay short.
pub(crate) async fn compute_fingerprint(
    request: &Arc<KeyedRequest>,
    recipe: &Recipe,
    decode_bytes: u64,
    memory_permit: Option<MemoryPermit>,
    budget: &MemoryBudget,
) -> Result<Fingerprint, BodyTooLargeError> {
    if decode_bytes.max(request.body.bytes.len() as u64) <= INLINE_LIMIT {
        return request.fingerprint(recipe);
    }
    let request = Arc::clone(request);
    let recipe = recipe.clone();
    // Box this rarely needed future so that it does not enlarge the future of every request.
    Box::pin(parse_in_background(budget, move || {
        let _memory_permit = memory_permit;
        request.fingerprint(&recipe)
    }))
    .await
}

/// Parses a large body on the blocking thread pool.
pub(crate) async fn parse_in_background<T: Send + 'static>(
    budget: &MemoryBudget,
    parse: impl FnOnce() -> T + Send + 'static,
) -> T {
    let cpu_permit = budget.acquire_fingerprint_permit().await;
    let task = spawn_blocking(move || {
        let _cpu_permit = cpu_permit;
        parse()
    });
    match task.await {
        Ok(parsed) => parsed,
        Err(error) => match error.try_into_panic() {
            // Propagate the panic as if the work had run inline.
            Ok(panic) => std::panic::resume_unwind(panic),
            // The runtime is shutting down and will drop this task.
            Err(_) => std::future::pending().await,
        },
    }
}
