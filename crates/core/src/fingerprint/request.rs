//! A request as it was sent, from which fingerprints and fields are read.

use http::{HeaderMap, Method};

use super::coding::Body;

/// The parts of a request that are used to compute its fingerprint.
#[derive(Clone, Copy, Debug)]
pub struct RequestParts<'a> {
    /// The method.
    pub method: &'a Method,
    /// The path as sent, still percent-encoded.
    pub path: &'a str,
    /// The query as sent, without its `?`.
    pub query: Option<&'a str>,
    /// The request headers, which supply the media type and the headers listed in the recipe.
    pub headers: &'a HeaderMap,
    /// The whole body.
    pub body: &'a Body<'a>,
}
