//! Response trailers of keyed requests (protocol rule R6).

use bytes::Bytes;
use http::header::{TE, TRAILER};
use http::{HeaderMap, HeaderName, HeaderValue, Response, Version, request};
use http_body::Body;
use http_body_util::BodyExt;
use oncekey_core::response::{end_to_end_trailers, strip_reserved};

use crate::body::ResponseBody;

/// Returns the end-to-end trailers, excluding oncekey's own.
pub(crate) fn filter(trailers: &HeaderMap, key_header: &HeaderName) -> HeaderMap {
    let mut trailers = end_to_end_trailers(trailers);
    strip_reserved(&mut trailers, key_header);
    trailers
}

/// Applies [`filter`] to the trailers of a streaming body.
pub(crate) fn filter_body<R>(body: R, key_header: HeaderName) -> impl Body<Data = Bytes, Error = R::Error> + Send
where
    R: Body<Data = Bytes> + Send,
{
    body.map_frame(move |frame| match frame.into_trailers() {
        Ok(trailers) => http_body::Frame::trailers(filter(&trailers, &key_header)),
        Err(frame) => frame,
    })
}

/// Returns the size in bytes that counts toward `max_response_size`.
pub(crate) fn len(trailers: &HeaderMap) -> u64 {
    trailers.iter().map(|(name, value)| (name.as_str().len() + value.len()) as u64).sum()
}

/// Returns whether the client needs a `Trailer` header to receive trailers. This applies to
/// HTTP/1.1 clients that send `TE: trailers`, but not to HTTP/2.
pub(crate) fn needs_announcement(request: &request::Parts) -> bool {
    let mut te = request.headers.get_all(TE).iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b','));
    request.version < Version::HTTP_2 && te.any(|coding| coding.trim_ascii().eq_ignore_ascii_case(b"trailers"))
}

/// Sets the `Trailer` header of a buffered response. For a streamed response, only the inner
/// service knows the names.
pub(crate) fn announce(response: &mut Response<ResponseBody>) {
    let Some(trailers) = response.body().trailers() else { return };
    let names: Vec<_> = trailers.keys().map(HeaderName::as_str).collect();
    let names = HeaderValue::try_from(names.join(", ")).expect("a list of header names is a valid header value");
    response.headers_mut().insert(TRAILER, names);
}
