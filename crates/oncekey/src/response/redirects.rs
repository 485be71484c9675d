//! Repeats a redirect to the retries of the request that received it.
//!
//! Suppose that the application redirects `/orders` to `/orders/`. The redirect releases the key, and
//! the client creates its order at `/orders/`. A retry starts at `/orders` again, so its fingerprint
//! does not match the record. Repeating the redirect leads that retry to its replay.
//!
//! A released key leaves nothing in the store, so each node remembers only the redirects that it
//! delivered. A forgotten redirect causes `key-reused`, never another execution.

use std::sync::Arc;

use bytes::Bytes;
use http::header::LOCATION;
use http::{HeaderMap, HeaderValue, Response, StatusCode, Uri};
use oncekey_core::policy::RecordingPolicy;
use oncekey_core::response::RecordedBody;
use oncekey_core::{RecordId, RecordedResponse, normalize_path};
use quick_cache::sync::Cache;

const MAX_REDIRECTS: usize = 4096;
const MAX_LOCATION_BYTES: usize = 2048;

/// An operation and the fingerprint digest of one request for it.
type RequestId = (RecordId, [u8; 32]);

/// The recent redirects between equivalent paths, such as `/orders` and `/orders/`.
pub(crate) struct RecentRedirects(Cache<RequestId, Arc<RecordedResponse>>);

impl RecentRedirects {
    pub(crate) fn new() -> Self {
        Self(Cache::new(MAX_REDIRECTS))
    }

    /// Remembers `response` if it redirects to a path that is equivalent to `path`.
    pub(crate) fn remember<B>(&self, request: RequestId, path: &str, response: &Response<B>, policy: &RecordingPolicy) {
        if let Some(location) = equivalent_location(response, path) {
            let headers = HeaderMap::from_iter([(LOCATION, location)]);
            let body = RecordedBody::Stored(Bytes::new());
            self.0.insert(request, Arc::new(RecordedResponse::new(response.status(), &headers, body, policy)));
        }
    }

    pub(crate) fn get(&self, request: RequestId) -> Option<Arc<RecordedResponse>> {
        self.0.get(&request)
    }
}

/// Returns the `Location` of a 307 or 308 redirect to a different but equivalent path.
fn equivalent_location<B>(response: &Response<B>, path: &str) -> Option<HeaderValue> {
    let location = response.headers().get(LOCATION)?.as_bytes();
    let keeps_method = matches!(response.status(), StatusCode::TEMPORARY_REDIRECT | StatusCode::PERMANENT_REDIRECT);
    if !keeps_method || location.len() > MAX_LOCATION_BYTES {
        return None;
    }
    let target = Uri::try_from(location).ok()?;
    // Repeating a redirect to the identical path could send the client into a loop.
    if target.path() == path || normalize_path(target.path()) != normalize_path(path) {
        return None;
    }
    // Copy the value, because a clone would keep the connection's whole read buffer alive.
    HeaderValue::from_bytes(location).ok()
}
