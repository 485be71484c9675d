//! Rewrites the headers and framing of requests for the upstream (protocol rules H1 and H2).

use http::header::{CONNECTION, CONTENT_LENGTH, EXPECT, HeaderValue, TE, TRANSFER_ENCODING, UPGRADE};
use http::{Extensions, HeaderName, Method, Request, Version};
use http_body::Body;
use hyper::upgrade::OnUpgrade;
use oncekey_tower::Attempt;
use oncekey_tower::RequestBody;
use oncekey_tower::policy::OnUnknown;

use super::options::KeyHeader;
use crate::client_info::{ClientAddress, TlsInfo};
use crate::headers::{self, ProtectedHeaders};

/// See [`KeyHeader`].
static RESEND_HEADERS: [HeaderName; 2] =
    [HeaderName::from_static("idempotency-key"), HeaderName::from_static("x-idempotency-key")];

/// A request that is ready to send, with the extensions taken from it.
pub(super) struct PreparedRequest {
    pub(super) request: Box<Request<RequestBody>>,
    /// The execution attempt of a keyed request.
    pub(super) attempt: Option<Attempt>,
    /// The client side of a requested tunnel.
    pub(super) upgrade: Option<OnUpgrade>,
}

/// Prepares a request for the upstream. The caller sets `Host`, which may depend on the address.
pub(super) fn prepare(mut request: Box<Request<RequestBody>>, protected: &ProtectedHeaders) -> PreparedRequest {
    let mut extensions = std::mem::take(request.extensions_mut());
    let attempt = extensions.remove::<Attempt>();
    let client = extensions.remove::<ClientAddress>();
    let is_tls = extensions.remove::<TlsInfo>().is_some();
    // A tunnel has no response to record. The layer already rejects keyed upgrades.
    let tunnel = if attempt.is_none() { requested_upgrade(&request, &mut extensions) } else { None };

    let version = request.version();
    // Keyed requests always ask for trailers, since the record may be replayed to a client that accepts them.
    let wants_trailers = attempt.is_some() || headers::has_token(request.headers(), TE, "trailers");
    headers::strip_hop_by_hop(request.headers_mut(), protected);
    request.headers_mut().remove(EXPECT);
    set_framing(&mut request);

    let headers = request.headers_mut();
    let scheme = if is_tls { "https" } else { "http" };
    headers::add_forwarded(headers, client.as_ref().map(ClientAddress::as_value), scheme);
    headers::add_via(headers, version);
    if wants_trailers {
        headers.insert(TE, HeaderValue::from_static("trailers"));
        headers.append(CONNECTION, HeaderValue::from_static("te"));
    }
    let upgrade = tunnel.map(|(protocol, client)| {
        headers.insert(UPGRADE, protocol);
        headers.append(CONNECTION, HeaderValue::from_static("upgrade"));
        client
    });
    *request.version_mut() = Version::HTTP_11;
    PreparedRequest { request, attempt, upgrade }
}

/// Keeps a proxy behind the gateway from resending a keyed request (protocol rule H2). Returns whether
/// that relies on the `Connection` header, which only HTTP/1.1 has.
///
/// An empty chunked body would also stop the resend, but many servers reject or misread one.
pub(super) fn prevent_resend(request: &mut Request<RequestBody>, attempt: &Attempt, mode: KeyHeader) -> bool {
    let is_repeatable = attempt.policy.transactional || attempt.policy.on_unknown == OnUnknown::Retry;
    let is_at_risk = !is_repeatable && request.body().size_hint().exact() == Some(0);
    let headers = request.headers_mut();
    let mut is_marked = false;
    for name in &RESEND_HEADERS {
        if mode == KeyHeader::Never {
            headers.remove(name);
        } else if mode == KeyHeader::Auto && is_at_risk && headers.contains_key(name) {
            headers::extend_list(headers, CONNECTION, &name.clone().into());
            is_marked = true;
        }
    }
    is_marked
}

/// Returns the requested upgrade if it is safe to forward.
///
/// Upgrades to `h2c`, `HTTP/…` and `TLS/…` would let later requests bypass the gateway.
/// Upgrading a request with a body would switch protocols mid-message. Such requests are forwarded
/// without `Upgrade`, as RFC 9110, section 7.8 allows.
fn requested_upgrade(request: &Request<RequestBody>, extensions: &mut Extensions) -> Option<(HeaderValue, OnUpgrade)> {
    let headers = request.headers();
    let mut protocols = headers.get_all(UPGRADE).into_iter();
    let protocol = protocols.next()?;
    if protocols.next().is_some()
        || !headers::has_token(headers, CONNECTION, "upgrade")
        || !request.body().is_end_stream()
    {
        return None;
    }
    if headers::tokens(protocol).any(carries_http) {
        return None;
    }
    Some((protocol.clone(), extensions.remove::<OnUpgrade>()?))
}

/// Returns whether a client could send more HTTP requests after upgrading to `protocol`.
fn carries_http(protocol: &[u8]) -> bool {
    ["h2c", "http", "tls"]
        .iter()
        .any(|prefix| protocol.get(..prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(prefix.as_bytes())))
}

/// Derives the framing headers from the body, ignoring the client's. `chunked` is set explicitly
/// because hyper would otherwise drop a GET body of unknown length.
fn set_framing(request: &mut Request<RequestBody>) {
    let size = if request.body().is_end_stream() { Some(0) } else { request.body().size_hint().exact() };
    let expects_body = [Method::POST, Method::PUT, Method::PATCH].contains(request.method());
    let headers = request.headers_mut();
    match size {
        Some(0) if !expects_body && !headers.contains_key(CONTENT_LENGTH) => {}
        Some(size) => {
            headers.insert(CONTENT_LENGTH, HeaderValue::from(size));
        }
        None => {
            headers.remove(CONTENT_LENGTH);
            headers.insert(TRANSFER_ENCODING, HeaderValue::from_static("chunked"));
        }
    }
}
