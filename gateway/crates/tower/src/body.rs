//! Request and response bodies, and the memory they use.

pub(crate) mod budget;
pub(crate) mod buffer;
pub(crate) mod pace;
pub(crate) mod stream;
pub(crate) mod trailers;

use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use http::HeaderMap;
use http::header::CONTENT_TYPE;
use http_body::{Body, Frame, SizeHint};
use http_body_util::combinators::UnsyncBoxBody;

use crate::body::budget::MemoryPermit;

/// The maximum frame size of a buffered body, in bytes.
const CHUNK_SIZE: usize = 64 * 1024;

/// A type-erased body error.
pub type BodyError = Box<dyn std::error::Error + Send + Sync>;

/// Shorthand for the bounds on a body that the layer can wrap.
pub(crate) trait InnerBody: Body<Data = Bytes, Error: Into<BodyError>> + Send + 'static {}

impl<B: Body<Data = Bytes, Error: Into<BodyError>> + Send + 'static> InnerBody for B {}

pub(crate) fn is_event_stream(headers: &HeaderMap) -> bool {
    let media_type = headers.get(CONTENT_TYPE).and_then(|value| value.as_bytes().split(|byte| *byte == b';').next());
    media_type.is_some_and(|name| name.trim_ascii().eq_ignore_ascii_case(b"text/event-stream"))
}

/// The body passed to the inner service: buffered for keyed requests, streaming otherwise.
pub struct RequestBody(Inner);

/// The body returned by the layer: buffered for stored and replayed responses, streaming otherwise.
pub struct ResponseBody(Inner);

enum Inner {
    /// The unsent part of a buffered body, with its memory permit.
    Whole {
        bytes: Bytes,
        /// Never empty.
        trailers: Option<Box<HeaderMap>>,
        _permit: Option<MemoryPermit>,
    },
    Streaming(UnsyncBoxBody<Bytes, BodyError>),
}

impl RequestBody {
    pub(crate) fn passthrough(body: impl InnerBody) -> Self {
        if body.is_end_stream() { Self::whole(Bytes::new()) } else { Self::streaming(body) }
    }
}

/// Implements the methods and traits that `RequestBody` and `ResponseBody` share.
macro_rules! impl_body {
    ($name:ident) => {
        impl $name {
            /// Creates a body from bytes in memory.
            pub fn whole(bytes: Bytes) -> Self {
                Self::budgeted(bytes, None)
            }

            /// Creates a buffered body that holds `permit` until it is dropped.
            pub(crate) fn budgeted(bytes: Bytes, permit: Option<MemoryPermit>) -> Self {
                Self(Inner::Whole { bytes, trailers: None, _permit: permit })
            }

            /// Wraps a body without buffering it.
            pub fn streaming<B>(body: B) -> Self
            where
                B: Body<Data = Bytes> + Send + 'static,
                B::Error: Into<BodyError>,
            {
                Self(Inner::Streaming(UnsyncBoxBody::new(http_body_util::BodyExt::map_err(body, Into::into))))
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.debug_struct(stringify!($name)).finish_non_exhaustive()
            }
        }

        impl Body for $name {
            type Data = Bytes;
            type Error = BodyError;

            fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
                match &mut self.get_mut().0 {
                    Inner::Whole { bytes, trailers, .. } if bytes.is_empty() => {
                        Poll::Ready(trailers.take().map(|trailers| Ok(Frame::trailers(*trailers))))
                    }
                    // Given one large frame, the server would drop this body and its permit at once,
                    // although the bytes stay in memory until a slow client has read them.
                    Inner::Whole { bytes, .. } => {
                        let chunk = bytes.split_to(bytes.len().min(CHUNK_SIZE));
                        Poll::Ready(Some(Ok(Frame::data(chunk))))
                    }
                    Inner::Streaming(body) => Pin::new(body).poll_frame(cx),
                }
            }

            fn is_end_stream(&self) -> bool {
                match &self.0 {
                    Inner::Whole { bytes, trailers, .. } => bytes.is_empty() && trailers.is_none(),
                    Inner::Streaming(body) => body.is_end_stream(),
                }
            }

            fn size_hint(&self) -> SizeHint {
                match &self.0 {
                    // An exact size would make the server send `Content-Length`. HTTP/1.1 would then
                    // lose the trailers, which need chunked encoding.
                    Inner::Whole { bytes, trailers: Some(_), .. } => {
                        let mut hint = SizeHint::new();
                        hint.set_lower(bytes.len() as u64);
                        hint
                    }
                    Inner::Whole { bytes, .. } => SizeHint::with_exact(bytes.len() as u64),
                    Inner::Streaming(body) => body.size_hint(),
                }
            }
        }
    };
}

impl_body!(RequestBody);
impl_body!(ResponseBody);

impl ResponseBody {
    pub(crate) fn is_whole(&self) -> bool {
        matches!(self.0, Inner::Whole { .. })
    }

    /// Sets the trailers of a buffered body. Has no effect on a streaming body.
    pub(crate) fn with_trailers(mut self, headers: HeaderMap) -> Self {
        if let Inner::Whole { trailers, .. } = &mut self.0 {
            *trailers = (!headers.is_empty()).then(|| Box::new(headers));
        }
        self
    }

    /// Returns the unsent bytes of a buffered body.
    pub(crate) fn whole_bytes(&self) -> Option<&Bytes> {
        match &self.0 {
            Inner::Whole { bytes, .. } => Some(bytes),
            Inner::Streaming(_) => None,
        }
    }

    /// Returns the trailers of a buffered body.
    pub(crate) fn trailers(&self) -> Option<&HeaderMap> {
        match &self.0 {
            Inner::Whole { trailers, .. } => trailers.as_deref(),
            Inner::Streaming(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use http_body_util::BodyExt;

    use super::*;

    #[tokio::test]
    async fn large_body_holds_permit_until_last_chunk() {
        let permit: Arc<dyn Send + Sync> = Arc::new(());
        let mut body = ResponseBody::budgeted(Bytes::from(vec![7; 3 * CHUNK_SIZE - 1]), Some(Arc::clone(&permit)));
        let mut chunks = Vec::new();
        while let Some(frame) = body.frame().await {
            assert_eq!(Arc::strong_count(&permit), 2);
            chunks.push(frame.unwrap().into_data().unwrap().len());
        }
        assert_eq!(chunks, [CHUNK_SIZE, CHUNK_SIZE, CHUNK_SIZE - 1]);
    }
}
