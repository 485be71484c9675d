//! HTTP/2 response bodies.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use h2::RecvStream;
use http_body::{Body, Frame, SizeHint};
use tokio_util::task::AbortOnDropHandle;

use super::connection::StreamPermit;

/// A response body that is complete only after END_STREAM and the declared number of bytes, which
/// `h2` verifies.
///
/// An earlier reset is an error, regardless of its code. A later reset affects only the upload and
/// is ignored. Dropping the body early resets the stream.
pub(in crate::upstream) struct RecvBody {
    stream: RecvStream,
    /// Bytes still expected, if the response has a `Content-Length`.
    remaining: Option<u64>,
    /// Released when the stream ends.
    resources: Option<StreamResources>,
}

pub(super) struct StreamResources {
    pub(super) permit: Arc<StreamPermit>,
    /// The task that sends the rest of the request body.
    pub(super) upload: Option<AbortOnDropHandle<()>>,
}

impl RecvBody {
    pub(super) fn new(stream: RecvStream, length: Option<u64>, resources: StreamResources) -> Self {
        let mut body = Self { stream, remaining: length, resources: Some(resources) };
        if body.stream.is_end_stream() {
            body.finish();
        }
        body
    }

    /// Releases the resources after a complete response. An unfinished upload continues, since the
    /// upstream has not rejected it.
    fn finish(&mut self) {
        if let Some(StreamResources { upload: Some(upload), .. }) = self.resources.take() {
            upload.detach();
        }
    }

    fn poll_data_or_trailers(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, h2::Error>>> {
        let Some(data) = ready!(self.stream.poll_data(cx)) else {
            let trailers = ready!(self.stream.poll_trailers(cx));
            return Poll::Ready(trailers.map(|trailers| trailers.map(Frame::trailers)).transpose());
        };
        let data = data?;
        // Reopen the window. A failure means that the stream was reset and needs no capacity.
        let _ = self.stream.flow_control().release_capacity(data.len());
        self.remaining = self.remaining.map(|remaining| remaining.saturating_sub(data.len() as u64));
        Poll::Ready(Some(Ok(Frame::data(data))))
    }
}

impl Body for RecvBody {
    type Data = Bytes;
    type Error = h2::Error;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, h2::Error>>> {
        let this = self.get_mut();
        let frame = ready!(this.poll_data_or_trailers(cx));
        if let Some(resources) = &this.resources {
            resources.permit.mark_alive();
        }
        match &frame {
            Some(Ok(frame)) if frame.is_data() && !this.stream.is_end_stream() => {}
            Some(Err(_)) => this.resources = None,
            // This was the last frame. Finish now, because the caller may drop the body without polling
            // again, which would abort an unfinished upload.
            _ => this.finish(),
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.stream.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        match self.remaining {
            _ if self.is_end_stream() => SizeHint::with_exact(0),
            Some(remaining) => SizeHint::with_exact(remaining),
            None => SizeHint::default(),
        }
    }
}
