//! The URIs of a request that an outer axum router has nested or rewritten.
//!
//! If the layer is nested under `/api`, the client sends the *outer* path `/api/orders` and the layer
//! sees the *inner* path `/orders`. A route may match either. A *method override* is a header, such
//! as `X-HTTP-Method-Override`, that asks the application to treat the request as another method.

use http::header::HOST;
use http::{HeaderName, HeaderValue, Method, Uri, request};
use oncekey_core::fingerprint::METHOD_OVERRIDES;
use percent_encoding::{CONTROLS, utf8_percent_encode};

pub(crate) use crate::route::original_uri;
use crate::route::table::Routes;

/// Returns the URI that the client sent, if the layer sees a different path.
pub(crate) fn outer_uri(head: &request::Parts) -> Option<&Uri> {
    Some(original_uri(head)).filter(|uri| uri.path() != head.uri.path())
}

/// Converts a path or URL to a header value, and percent-encodes what is not printable ASCII. A request's target may
/// have raw UTF-8, which `HeaderValue` refuses as text.
pub(crate) fn url_header(url: &str) -> HeaderValue {
    HeaderValue::try_from(utf8_percent_encode(url, CONTROLS).to_string()).expect("the text is printable ASCII")
}

/// Returns the index of the route that matches any form of the request's path. A POST without a
/// route uses the route of its method override, if any.
pub(crate) fn find_route(routes: &Routes, head: &request::Parts) -> Option<usize> {
    find_for_method(routes, head, &head.method).or_else(|| find_for_method(routes, head, &method_override(head)?))
}

pub(crate) fn method_override(head: &request::Parts) -> Option<Method> {
    if head.method != Method::POST {
        return None;
    }
    method_overrides(head).next()
}

/// Returns every method that an override header names. Frameworks differ in which one they use.
pub(crate) fn method_overrides(head: &request::Parts) -> impl Iterator<Item = Method> {
    let lines = METHOD_OVERRIDES.iter().flat_map(|name| head.headers.get_all(name));
    let names = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b','));
    names.filter_map(|name| Method::from_bytes(&name.trim_ascii().to_ascii_uppercase()).ok())
}

/// Returns the host that the client addressed, and the one that a proxy in front of oncekey reports.
pub(crate) fn hosts(head: &request::Parts) -> [Option<HeaderValue>; 2] {
    static FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");
    let authority = || HeaderValue::from_str(original_uri(head).authority()?.as_str()).ok();
    [head.headers.get(HOST).cloned().or_else(authority), head.headers.get(&FORWARDED_HOST).cloned()]
}

fn find_for_method(routes: &Routes, head: &request::Parts, method: &Method) -> Option<usize> {
    let inner = head.uri.path();
    let Some(outer) = outer_uri(head).map(Uri::path) else { return routes.find(method, &[inner]) };
    #[cfg(feature = "axum")]
    if let Some(prefix) = head.extensions.get::<axum::extract::NestedPath>() {
        let prefix = prefix.as_str().trim_end_matches('/');
        let rest = if inner == "/" { "" } else { inner };
        // Suppose that `/api/old` is nested under `/api` and rewritten to `/orders`. Neither path
        // matches the route `/api/orders`, so also try the prefix followed by the inner path.
        if outer.strip_prefix(prefix) != Some(rest) {
            return routes.find(method, &[outer, &format!("{prefix}{rest}"), inner]);
        }
    }
    routes.find(method, &[outer, inner])
}
