//! The identity of a webhook delivery, and its replays (protocol rule P6).
//!
//! Anyone can send a delivery with a known event ID. Only the application can check its signature, and a
//! replay never reaches the application.

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, request};
use oncekey_core::fingerprint::{METHOD_OVERRIDES, RequestParts};
use oncekey_core::response::{RecordedBody, retain};
use oncekey_core::{RecordedResponse, Scope};

use crate::request::uri::{hosts, original_uri};
use crate::route::Route;

/// Returns the method and URL of a delivery exactly as sent, because any other spelling may reach another
/// handler. The query can hold a secret, so it is hashed.
pub(crate) fn endpoint(head: &request::Parts, route: &Route) -> String {
    let uri = original_uri(head);
    let escape = |host: &HeaderValue| host.as_bytes().escape_ascii().to_string();
    let [host, _] = hosts(head).map(|host| host.as_ref().map(escape).unwrap_or_default());
    // Applications differ in which line they use.
    let forwarded: Vec<_> = head.headers.get_all("x-forwarded-host").iter().map(escape).collect();
    let query = route.recipe.retained_query(uri.query().unwrap_or_default());
    let query = if query.is_empty() { query } else { format!("?{}", Scope::digest(query.as_bytes())) };
    // The quotes keep a host from imitating another host and a part of the path.
    format!("{} {}{query} \"{host}\" \"{}\"", head.method, uri.path(), forwarded.join("\" \""))
}

/// Returns whether the application might handle the delivery as a request with another method.
pub(crate) fn may_override_method(request: &RequestParts<'_>) -> bool {
    // Servers that follow CGI read any punctuation in a header's name as a hyphen.
    let is_override = |name: &HeaderName| {
        let name = name.as_str().replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        METHOD_OVERRIDES.iter().any(|header| *header == *name)
    };
    request.headers.keys().any(is_override) || request.may_have_method_field()
}

/// Removes the body and the headers that describe it. This is the replay for a sender that knows the event
/// ID but has not shown that it has the event.
pub(crate) fn acknowledgement(recorded: &RecordedResponse) -> RecordedResponse {
    let body = RecordedBody::Stored(Bytes::new());
    let mut response = RecordedResponse { body, trailers: HeaderMap::new(), ..recorded.clone() };
    retain(&mut response.headers, |name| {
        !name.as_str().starts_with("content-") && !matches!(name.as_str(), "etag" | "digest" | "repr-digest")
    });
    response
}
