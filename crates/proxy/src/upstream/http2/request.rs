//! Converts an HTTP/1.1 request head to HTTP/2.

use http::header::{CONNECTION, HOST, TRANSFER_ENCODING, UPGRADE};
use http::request::Parts;
use http::uri::{Authority, PathAndQuery, Scheme};
use http::{Method, Request, Uri, Version};

/// Moves `Host` to `:authority`, sets `:scheme` and removes connection-specific headers. Keeps
/// `TE: trailers`, which HTTP/2 allows.
///
/// # Errors
///
/// Returns a message if HTTP/2 cannot represent the request.
pub(super) fn convert_head(parts: &Parts, scheme: &Scheme) -> Result<Request<()>, &'static str> {
    if parts.method == Method::CONNECT {
        return Err("CONNECT is not supported for HTTP/2 upstreams");
    }
    let mut headers = parts.headers.clone();
    let host = headers.remove(HOST).ok_or("an HTTP/2 request requires a Host header")?;
    let authority =
        Authority::try_from(host.as_bytes()).map_err(|_| "the Host header is not a valid HTTP/2 authority")?;
    for header in [CONNECTION, TRANSFER_ENCODING, UPGRADE] {
        headers.remove(header);
    }
    let mut uri = http::uri::Parts::default();
    uri.scheme = Some(scheme.clone());
    uri.authority = Some(authority);
    uri.path_and_query = Some(parts.uri.path_and_query().cloned().unwrap_or(PathAndQuery::from_static("/")));
    let mut request = Request::new(());
    *request.method_mut() = parts.method.clone();
    *request.uri_mut() = Uri::from_parts(uri).map_err(|_| "the request target is not valid in HTTP/2")?;
    *request.version_mut() = Version::HTTP_2;
    *request.headers_mut() = headers;
    Ok(request)
}
