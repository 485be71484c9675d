//! A request body with a read timeout.
//!
//! The service may drop a body without reading all of it. The rest is then handed to the
//! `ConnectionState`, so that `dispatch.rs` can *drain* it: read and discard it to reach the next
//! request on the connection.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use http::Version;
use http_body::{Body, Frame, SizeHint};
use hyper::body::Incoming;
use oncekey_tower::internal::Pace;
use tokio::time::{Instant, Sleep};

use super::state::{ConnectionState, UnreadBody};

/// A streaming request body. If it is dropped early, the server drains a limited amount or closes
/// the connection.
#[derive(Debug)]
pub struct ClientBody {
    /// `None` after the body is returned to the connection.
    incoming: Option<Incoming>,
    /// `None` if the request has no body, or the body has ended or failed.
    state: Option<Arc<ConnectionState>>,
    /// An HTTP/2 body is complete only after END_STREAM.
    is_http2: bool,
    /// Whether the body has been polled.
    started: bool,
    wait: Option<Wait>,
    pace: Pace,
    timeout: Duration,
}

/// The wait for the next frame.
#[derive(Debug)]
struct Wait {
    since: Instant,
    /// Expires when the upload stalls, and again when it times out.
    timer: Pin<Box<Sleep>>,
}

/// An error while reading a request body.
#[derive(Debug, thiserror::Error)]
pub enum ClientBodyError {
    /// The body was truncated or incorrectly framed.
    #[error(transparent)]
    Read(#[from] hyper::Error),
    /// The client reset the stream with NO_ERROR.
    #[error("the client reset the stream before the end of the body")]
    Reset,
    /// The client stopped sending.
    #[error("timed out after {0:?} waiting for the request body")]
    Timeout(Duration),
}

impl ClientBody {
    /// `timeout` limits the wait for each frame until the response starts.
    pub(super) fn new(incoming: Incoming, version: Version, state: &Arc<ConnectionState>, timeout: Duration) -> Self {
        let state = (!incoming.is_end_stream()).then(|| {
            state.begin_body();
            Arc::clone(state)
        });
        let is_http2 = version == Version::HTTP_2;
        Self { incoming: Some(incoming), state, is_http2, started: false, wait: None, pace: Pace::default(), timeout }
    }

    /// Resolves when the read times out. The timeout does not apply after the response starts, so
    /// bidirectional streams may stay idle.
    fn poll_timeout(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let Some(state) = &self.state else { return Poll::Pending };
        let Wait { since, timer } = self.wait.get_or_insert_with(|| {
            let since = Instant::now();
            let stalled_at = since + self.timeout.min(self.pace.until_stalled());
            Wait { since, timer: Box::pin(tokio::time::sleep_until(stalled_at)) }
        });
        loop {
            ready!(timer.as_mut().poll(cx));
            let deadline = *since + self.timeout;
            if state.has_responded() {
                timer.as_mut().reset(Instant::now() + self.timeout);
            } else if timer.deadline() < deadline {
                state.set_stalled(true);
                timer.as_mut().reset(deadline);
            } else {
                return Poll::Ready(());
            }
        }
    }
}

impl Body for ClientBody {
    type Data = Bytes;
    type Error = ClientBodyError;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, ClientBodyError>>> {
        let this = self.get_mut();
        let Some(incoming) = &mut this.incoming else { return Poll::Ready(None) };
        this.started = true;
        let frame = match Pin::new(&mut *incoming).poll_frame(cx) {
            // hyper treats a NO_ERROR reset as the end of the body, but clients send it to cancel an
            // upload. Report an error, or the partial body would be executed as a complete request.
            Poll::Ready(None) if this.is_http2 && !incoming.is_end_stream() => Some(Err(ClientBodyError::Reset)),
            Poll::Ready(frame) => frame.map(|frame| frame.map_err(ClientBodyError::Read)),
            Poll::Pending => {
                ready!(this.poll_timeout(cx));
                Some(Err(ClientBodyError::Timeout(this.timeout)))
            }
        };
        if let (Some(wait), Some(state)) = (this.wait.take(), &this.state) {
            this.pace.wait(wait.since.elapsed());
            state.set_stalled(false);
        }
        match &frame {
            Some(Ok(frame)) if !frame.is_trailers() => this.pace.receive(frame.data_ref().map_or(0, Bytes::len)),
            last => {
                if let Some(state) = this.state.take()
                    && matches!(last, Some(Err(_)))
                {
                    state.set_body_failed();
                }
            }
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.incoming.as_ref().is_none_or(Body::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        self.incoming.as_ref().map_or_else(|| SizeHint::with_exact(0), Body::size_hint)
    }
}

impl Drop for ClientBody {
    fn drop(&mut self) {
        if let (Some(body), Some(state)) = (self.incoming.take(), self.state.take())
            && !body.is_end_stream()
        {
            state.return_body(UnreadBody { body, started: self.started });
        }
    }
}
