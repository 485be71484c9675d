//! Request and response bodies for tests, including ones that stall, fail or end early.

use std::io::Write;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use futures_util::stream::StreamExt;
use futures_util::{TryStreamExt, stream};
use http::{HeaderMap, HeaderName, HeaderValue};
use http_body::{Body, Frame, SizeHint};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use oncekey_tower::BodyError;
use tokio::sync::mpsc;

pub(crate) type TestBody = UnsyncBoxBody<Bytes, BodyError>;

/// A body of known length.
pub(crate) fn full(bytes: impl Into<Bytes>) -> TestBody {
    Full::new(bytes.into()).map_err(Into::into).boxed_unsync()
}

/// A body of unknown length.
pub(crate) fn from_chunks<const N: usize>(chunks: [Result<Bytes, &'static str>; N]) -> TestBody {
    let chunks = stream::iter(chunks).map(|chunk| chunk.map(Frame::data).map_err(BodyError::from));
    StreamBody::new(chunks).boxed_unsync()
}

pub(crate) fn chunked<const N: usize>(chunks: [&'static [u8]; N]) -> TestBody {
    from_chunks(chunks.map(|chunk| Ok(Bytes::from_static(chunk))))
}

/// A body with the trailer `x-sum: 1`.
pub(crate) fn with_trailers(bytes: &'static str) -> TestBody {
    with_trailer_map(bytes, HeaderMap::from_iter([(HeaderName::from_static("x-sum"), HeaderValue::from_static("1"))]))
}

/// A body of unknown length with trailers.
pub(crate) fn with_trailer_map(bytes: impl Into<Bytes>, trailers: HeaderMap) -> TestBody {
    let frames = [Frame::data(bytes.into()), Frame::trailers(trailers)];
    StreamBody::new(stream::iter(frames.map(Ok))).boxed_unsync()
}

pub(crate) type BodySender = mpsc::UnboundedSender<Result<Bytes, BodyError>>;

/// A body that ends when the sender is dropped.
pub(crate) fn channel_body() -> (BodySender, TestBody) {
    let (sender, mut chunks) = mpsc::unbounded_channel();
    let chunks = stream::poll_fn(move |cx| chunks.poll_recv(cx)).map_ok(Frame::data);
    (sender, StreamBody::new(chunks).boxed_unsync())
}

/// Declares a length and panics if it is read.
pub(crate) struct UnreadBody(pub(crate) u64);

impl Body for UnreadBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        panic!("this body must not be read");
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.0)
    }
}

/// Ends before its declared length, like a hyper body whose client reset the stream.
pub(crate) struct TruncatedBody {
    pub(crate) declared_len: u64,
    pub(crate) data: Option<Bytes>,
}

impl Body for TruncatedBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        Poll::Ready(self.data.take().map(|bytes| Ok(Frame::data(bytes))))
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.declared_len)
    }
}

/// Returns each of the 256 byte values once.
pub(crate) fn all_bytes() -> Bytes {
    (0..=255).collect()
}

pub(crate) fn gzip(body: impl AsRef<[u8]>, level: u32) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::new(level));
    encoder.write_all(body.as_ref()).unwrap();
    encoder.finish().unwrap()
}

/// Declares a length, sends `data` and then stalls.
pub(crate) fn stalled(declared_len: u64, data: Option<Bytes>) -> TestBody {
    struct Stalled(TruncatedBody);

    impl Body for Stalled {
        type Data = Bytes;
        type Error = BodyError;

        fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
            if self.0.data.is_some() { Pin::new(&mut self.0).poll_frame(cx) } else { Poll::Pending }
        }

        fn size_hint(&self) -> SizeHint {
            self.0.size_hint()
        }
    }

    Stalled(TruncatedBody { declared_len, data }).boxed_unsync()
}
