//! Request validation and target normalization (protocol rule H1).
//!
//! hyper already responds with a bare 400 to unparsable heads, invalid or conflicting lengths, a
//! final transfer coding other than `chunked`, and `Transfer-Encoding` in HTTP/1.0. If a request
//! has both framing headers, hyper drops `Content-Length` and closes the connection after the
//! response.

use bytes::Bytes;
use http::header::{CONTENT_LENGTH, COOKIE, HOST, HeaderValue, TRANSFER_ENCODING};
use http::uri::PathAndQuery;
use http::{Method, Request, Uri, Version};

/// Validates an HTTP/1 request and converts its target to origin form. The authority of an absolute
/// target replaces `Host` (RFC 9112, section 3.2.2). The error is a message for the client.
pub fn validate_http1<B>(request: &mut Request<B>) -> Result<(), &'static str> {
    if request.method() == Method::CONNECT {
        return Err("CONNECT is not supported");
    }
    check_transfer_encoding(request)?;
    check_host(request)?;
    if request.uri().authority().is_some() {
        into_origin_form(request)?;
    }
    check_path(request)
}

/// Validates an HTTP/2 request and normalizes it to match HTTP/1. The authority becomes `Host` (RFC
/// 9113, section 8.3.1) and cookies are joined (section 8.2.3).
///
/// h2 already resets streams that have connection-specific headers, uppercase header names, an
/// incorrect body length, or missing, duplicate or misplaced pseudo-headers.
pub(super) fn validate_http2<B>(request: &mut Request<B>, max_headers: usize) -> Result<(), &'static str> {
    if request.method() == Method::CONNECT {
        return Err("CONNECT is not supported");
    }
    if request.headers().len() > max_headers {
        return Err("the request has too many headers");
    }
    if request.headers().get_all(CONTENT_LENGTH).iter().count() > 1 {
        return Err("the request has more than one Content-Length header");
    }
    if request.uri().path_and_query().is_some_and(|path| path.as_str().starts_with('?')) {
        return Err("the request target is not a path");
    }
    let authority = request.uri().authority().map(|authority| authority.as_str().to_owned());
    let mut hosts = request.headers().get_all(HOST).into_iter();
    if let (Some(authority), Some(host)) = (&authority, hosts.next())
        && !host.as_bytes().eq_ignore_ascii_case(authority.as_bytes())
    {
        return Err("the Host header does not match the authority");
    }
    if authority.is_none() || hosts.next().is_some() {
        check_host(request)?;
    }
    if authority.is_some() {
        into_origin_form(request)?;
    } else {
        let path = std::mem::take(request.uri_mut()).into_parts().path_and_query;
        *request.uri_mut() = path.map_or_else(Uri::default, Uri::from);
    }
    join_cookies(request);
    check_path(request)
}

/// Joins all `Cookie` headers, because HTTP/1 allows only one.
fn join_cookies<B>(request: &mut Request<B>) {
    let mut lines = request.headers().get_all(COOKIE).iter();
    if let (Some(first), Some(second)) = (lines.next(), lines.next()) {
        let all = [first, second].into_iter().chain(lines).map(HeaderValue::as_bytes);
        let joined = all.collect::<Vec<_>>().join(&b"; "[..]);
        let joined = HeaderValue::from_maybe_shared(Bytes::from(joined)).expect("joined header values are valid");
        request.headers_mut().insert(COOKIE, joined);
    }
}

fn check_path<B>(request: &Request<B>) -> Result<(), &'static str> {
    let path = request.uri().path();
    let is_asterisk_form = path == "*" && request.method() == Method::OPTIONS;
    if path.starts_with('/') || is_asterisk_form { Ok(()) } else { Err("the request target is not a path") }
}

fn check_transfer_encoding<B>(request: &Request<B>) -> Result<(), &'static str> {
    let mut codings = request.headers().get_all(TRANSFER_ENCODING).into_iter();
    match (codings.next(), codings.next()) {
        (None, _) => Ok(()),
        (Some(only), None) if only.as_bytes().eq_ignore_ascii_case(b"chunked") => Ok(()),
        _ => Err("Transfer-Encoding must be a single chunked coding"),
    }
}

fn check_host<B>(request: &Request<B>) -> Result<(), &'static str> {
    let mut hosts = request.headers().get_all(HOST).into_iter();
    match (hosts.next(), hosts.next()) {
        (Some(host), None) if host.as_bytes().iter().copied().all(is_host_byte) => Ok(()),
        (Some(_), None) => Err("the Host header is invalid"),
        (Some(_), Some(_)) => Err("the request has more than one Host header"),
        (None, _) if request.version() == Version::HTTP_10 => Ok(()),
        (None, _) => Err("the Host header is missing"),
    }
}

/// Accepts the bytes of a host name, address or port. Notably rejects `@`, `/`, `,` and space.
fn is_host_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-._~%!$&'()*+;=:[]".contains(&byte)
}

fn into_origin_form<B>(request: &mut Request<B>) -> Result<(), &'static str> {
    let uri = std::mem::take(request.uri_mut());
    let Some(authority) = uri.authority().filter(|_| uri.scheme().is_some()) else {
        return Err("the request target is not a path");
    };
    if !authority.as_str().bytes().all(is_host_byte) {
        return Err("the request target has an invalid host");
    }
    let host = HeaderValue::from_maybe_shared(Bytes::copy_from_slice(authority.as_str().as_bytes()))
        .map_err(|_| "the request target has an invalid host")?;
    request.headers_mut().insert(HOST, host);
    let path = uri.into_parts().path_and_query.filter(|path| !path.as_str().is_empty());
    *request.uri_mut() = path.map_or_else(|| Uri::from(PathAndQuery::from_static("/")), Uri::from);
    Ok(())
}
