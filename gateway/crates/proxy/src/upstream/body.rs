//! Upstream response bodies and the reuse of their connections.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use hyper::body::Incoming;

use super::error::UpstreamError;
use super::http2;
use super::pool::Sender;
use super::reuse::{IdleConnections, Reuse};
use super::stream_cutoff::StreamCutoff;

/// A streaming response body. Truncation is reported as an error, and trailers are the last frame.
///
/// Reading it to the end returns the connection to the pool. Dropping it early closes the
/// connection or resets the stream.
pub struct UpstreamBody {
    inner: Inner,
    pub(super) cutoff: Option<StreamCutoff>,
}

enum Inner {
    Http1 { incoming: Incoming, pooled: Option<(PooledConnection, Reuse)> },
    Http2(http2::RecvBody),
    CutOff,
}

/// A connection that returns to the pool after the body is read.
pub(super) struct PooledConnection {
    pub(super) sender: Sender,
    pub(super) idle: Arc<IdleConnections>,
}

impl PooledConnection {
    fn release(pooled: &mut Option<(Self, Reuse)>) {
        if let Some((Self { sender, idle }, reuse)) = pooled.take() {
            idle.put(sender, reuse);
        }
    }
}

impl UpstreamBody {
    /// Wraps an HTTP/1 body. `pooled` is `None` if the connection must not be reused.
    pub(super) fn http1(incoming: Incoming, mut pooled: Option<(PooledConnection, Reuse)>) -> Self {
        if incoming.is_end_stream() {
            PooledConnection::release(&mut pooled);
        }
        Self { inner: Inner::Http1 { incoming, pooled }, cutoff: None }
    }

    pub(super) fn http2(body: http2::RecvBody) -> Self {
        Self { inner: Inner::Http2(body), cutoff: None }
    }
}

impl Inner {
    fn poll_frame(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, UpstreamError>>> {
        let (incoming, pooled) = match self {
            Self::Http1 { incoming, pooled } => (incoming, pooled),
            Self::Http2(body) => return Pin::new(body).poll_frame(cx).map_err(UpstreamError::interrupted),
            Self::CutOff => return Poll::Ready(None),
        };
        let frame = ready!(Pin::new(&mut *incoming).poll_frame(cx));
        match &frame {
            Some(Ok(frame)) if !frame.is_trailers() && !incoming.is_end_stream() => {}
            Some(Err(_)) => *pooled = None,
            // This was the last frame. Return the connection now, because the caller may drop the body
            // without polling again, which would close a reusable connection.
            _ => PooledConnection::release(pooled),
        }
        Poll::Ready(frame.map(|frame| frame.map_err(UpstreamError::interrupted)))
    }
}

impl Body for UpstreamBody {
    type Data = Bytes;
    type Error = UpstreamError;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, UpstreamError>>> {
        let this = self.get_mut();
        let Some(cutoff) = &mut this.cutoff else { return this.inner.poll_frame(cx) };
        if let Poll::Ready(last) = cutoff.poll_end(cx) {
            *this = Self { inner: Inner::CutOff, cutoff: None };
            return Poll::Ready(Some(last));
        }
        let frame = ready!(this.inner.poll_frame(cx));
        if let Some(data) = frame.as_ref().and_then(|frame| frame.as_ref().ok()?.data_ref()) {
            cutoff.on_data(data);
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        match &self.inner {
            Inner::Http1 { incoming, .. } => incoming.is_end_stream(),
            Inner::Http2(body) => body.is_end_stream(),
            Inner::CutOff => true,
        }
    }

    fn size_hint(&self) -> SizeHint {
        match &self.inner {
            Inner::Http1 { incoming, .. } => incoming.size_hint(),
            Inner::Http2(body) => body.size_hint(),
            Inner::CutOff => SizeHint::with_exact(0),
        }
    }
}
