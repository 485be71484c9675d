//! CORS headers for responses that the inner service did not produce for this request (protocol rule P5).
//!
//! These are replays and *generated* responses, which oncekey creates itself, such as errors and the
//! status of an operation.

use std::str::FromStr;
use std::sync::Arc;

use http::header::{
    ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS, VARY,
};
use http::{HeaderMap, HeaderName, HeaderValue, Response, Uri};
use oncekey_core::problem::PROBLEM;
use oncekey_core::response::retain;

use super::{OPERATION_ID, REPLAYED, UNGUARDED};
use crate::route::table::Routes;

const EXPOSED: &str = "Idempotent-Replayed, Oncekey-Problem, Oncekey-Operation-Id, Oncekey-Unguarded, Retry-After";

/// Headers that are exposed to browsers only in generated responses. In other responses they come
/// from the inner service, which decides whether to expose them.
const EXPOSED_IF_GENERATED: &str = "Location, Preference-Applied, Stripe-Should-Retry";

/// A response extension that marks a generated response other than a problem.
#[derive(Clone, Copy)]
pub(crate) struct Generated;

/// A response extension that marks the copy of a `failed` attempt's response, which no header identifies.
#[derive(Clone, Copy)]
pub(crate) struct SharedFailure;

/// The origins whose pages may read replays and generated responses.
///
/// The inner service still answers the preflights for its own URLs, and sets the CORS headers of its own
/// responses. An application whose CORS middleware wraps the layer does not need this.
///
/// ```
/// # use oncekey_tower::Cors;
/// let cors = Cors::new(["https://shop.example".parse()?]).allow_credentials(true);
/// # Ok::<_, oncekey_tower::InvalidOrigin>(())
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct Cors {
    origins: Arc<[AllowedOrigin]>,
    credentials: bool,
}

impl Cors {
    /// Allows `origins`, without credentials.
    pub fn new(origins: impl IntoIterator<Item = AllowedOrigin>) -> Self {
        Self { origins: origins.into_iter().collect(), credentials: false }
    }

    /// Sets whether pages may read the responses to requests with cookies. This never applies to `*`.
    pub fn allow_credentials(self, credentials: bool) -> Self {
        Self { credentials, ..self }
    }

    /// Replaces the CORS headers of a response with those for a request from `origin`.
    #[doc(hidden)]
    pub fn apply(&self, origin: Option<&HeaderValue>, headers: &mut HeaderMap) {
        self.replace(origin, headers, !headers.contains_key(REPLAYED));
    }

    fn replace(&self, origin: Option<&HeaderValue>, headers: &mut HeaderMap, is_generated: bool) {
        // A replay has the headers of the first request, which may have come from another origin.
        retain(headers, |name| name != ACCESS_CONTROL_ALLOW_ORIGIN && name != ACCESS_CONTROL_ALLOW_CREDENTIALS);
        extend_list(headers, VARY, "Origin");
        let Some(allowed) = self.find(origin) else { return };
        headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, allowed.0.clone());
        if self.credentials && !allowed.is_any() {
            headers.insert(ACCESS_CONTROL_ALLOW_CREDENTIALS, HeaderValue::from_static("true"));
        }
        extend_list(headers, ACCESS_CONTROL_EXPOSE_HEADERS, EXPOSED);
        if is_generated {
            extend_list(headers, ACCESS_CONTROL_EXPOSE_HEADERS, EXPOSED_IF_GENERATED);
        }
    }

    /// Updates any response of the layer. The inner service decides who may read its own responses,
    /// so for those this only adds oncekey's headers to `Access-Control-Expose-Headers`.
    pub(crate) fn update<B>(&self, origin: Option<&HeaderValue>, routes: &Routes, response: &mut Response<B>) {
        let is_generated = response.extensions().get::<Generated>().is_some();
        let is_shared_failure = response.extensions().get::<SharedFailure>().is_some();
        let headers = response.headers_mut();
        if is_shared_failure || headers.contains_key(REPLAYED) {
            self.replace(origin, headers, false);
        } else if is_generated || headers.contains_key(PROBLEM) {
            self.replace(origin, headers, true);
        } else if !headers.contains_key(OPERATION_ID) && !headers.contains_key(UNGUARDED) {
            // The request passed through, so the response has none of oncekey's headers to expose.
            return;
        }
        if self.find(origin).is_some() {
            extend_list(headers, ACCESS_CONTROL_EXPOSE_HEADERS, EXPOSED);
            if let Some(route) = routes.iter().find(|route| headers.contains_key(&route.key_header)) {
                extend_list(headers, ACCESS_CONTROL_EXPOSE_HEADERS, route.key_header.as_str());
            }
        }
    }

    pub(crate) fn find(&self, origin: Option<&HeaderValue>) -> Option<&AllowedOrigin> {
        let origin = origin?;
        let exact = self.origins.iter().find(|allowed| allowed.0 == origin);
        exact.or_else(|| self.origins.iter().find(|allowed| allowed.is_any()))
    }
}

/// Adds the missing `items` to a comma-separated header and merges its lines.
fn extend_list(headers: &mut HeaderMap, name: HeaderName, items: &str) {
    let lines = headers.get_all(&name).iter().map(HeaderValue::as_bytes);
    let mut list: Vec<_> = lines.flat_map(|line| line.split(|byte| *byte == b',')).map(<[u8]>::trim_ascii).collect();
    for item in items.split(", ").map(str::as_bytes) {
        if !list.iter().any(|listed| listed.eq_ignore_ascii_case(item)) {
            list.push(item);
        }
    }
    let value = HeaderValue::try_from(list.join(&b", "[..])).expect("the items are valid in a header value");
    headers.insert(name, value);
}

/// An origin such as `https://shop.example`, or `*` for any origin. Parsing normalizes it to the
/// form that browsers send: in lower case and without a default port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AllowedOrigin(HeaderValue);

impl AllowedOrigin {
    /// Returns whether this is `*`.
    #[doc(hidden)]
    pub fn is_any(&self) -> bool {
        self.0 == "*"
    }
}

/// The text is neither `SCHEME://HOST[:PORT]` nor `*`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not an origin, which has a scheme and a host but no path, trailing slash or wildcard")]
pub struct InvalidOrigin(String);

impl FromStr for AllowedOrigin {
    type Err = InvalidOrigin;

    fn from_str(text: &str) -> Result<Self, InvalidOrigin> {
        let origin = if text == "*" { Some(text.to_owned()) } else { normalize_origin(&text.to_ascii_lowercase()) };
        origin.and_then(|origin| origin.parse().ok()).map(Self).ok_or_else(|| InvalidOrigin(text.to_owned()))
    }
}

fn normalize_origin(text: &str) -> Option<String> {
    let uri: Uri = text.parse().ok()?;
    let host = uri.host().filter(|host| !host.is_empty() && !host.contains('*'))?;
    let scheme = uri.scheme_str()?;
    let without_port = format!("{scheme}://{host}");
    match (scheme, text.strip_prefix(&without_port)?) {
        (_, "") | ("http", ":80") | ("https", ":443") => Some(without_port),
        (_, port) => Some(format!("{without_port}:{}", port.strip_prefix(':')?.parse::<u16>().ok()?)),
    }
}
