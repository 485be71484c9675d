//! Ends event streams and gRPC streams at shutdown, because they may never end by themselves (protocol rule D4).

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use http_body::Frame;
use oncekey_tower::Attempt;

use super::error::UpstreamError;
use crate::drain::{Drain, STREAM_GRACE};

/// Decides when shutdown stops waiting for one response.
pub(super) struct StreamCutoff {
    kind: Kind,
    /// Whether data has arrived during the current grace period.
    is_active: Arc<AtomicBool>,
    expired: Pin<Box<dyn Future<Output = ()> + Send + Sync>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// An event stream in response to a GET. Its client can always reconnect.
    Subscription,
    /// Any other event stream. It is the result of a write, so it may finish while it makes progress.
    Events,
    Grpc,
}

impl StreamCutoff {
    /// Returns `None` for an ordinary response.
    pub(super) fn new(headers: &HeaderMap, is_get: bool, attempt: Option<Attempt>, drain: &Drain) -> Option<Self> {
        let content_type = headers.get(CONTENT_TYPE)?.as_bytes();
        let media_type = content_type.split(|byte| matches!(byte, b';' | b'+')).next()?.trim_ascii();
        let kind = if media_type.eq_ignore_ascii_case(b"text/event-stream") {
            if is_get { Kind::Subscription } else { Kind::Events }
        } else {
            media_type.eq_ignore_ascii_case(b"application/grpc").then_some(Kind::Grpc)?
        };
        let is_active = Arc::new(AtomicBool::new(false));
        let (activity, drain) = (Arc::clone(&is_active), drain.clone());
        let expired = Box::pin(async move {
            drain.stopping().cancelled().await;
            loop {
                activity.store(false, Ordering::Relaxed);
                tokio::time::sleep(STREAM_GRACE).await;
                if !activity.load(Ordering::Relaxed) && attempt.as_ref().is_none_or(Attempt::is_settled) {
                    break;
                }
            }
        });
        Some(Self { kind, is_active, expired })
    }

    pub(super) fn on_data(&self, data: &[u8]) {
        // Servers keep idle event streams open with comments.
        let is_comment = |line: &[u8]| matches!(line.first(), None | Some(b':' | b'\r'));
        if self.kind == Kind::Grpc || (self.kind == Kind::Events && !data.split(|&byte| byte == b'\n').all(is_comment))
        {
            self.is_active.store(true, Ordering::Relaxed);
        }
    }

    /// Returns the last frame of the stream once it must end. Do not call it again after that.
    pub(super) fn poll_end(&mut self, cx: &mut Context<'_>) -> Poll<Result<Frame<Bytes>, UpstreamError>> {
        ready!(self.expired.as_mut().poll(cx));
        if self.kind != Kind::Grpc {
            return Poll::Ready(Err(UpstreamError::interrupted("the gateway is shutting down")));
        }
        // Clients reconnect after UNAVAILABLE, but not after a reset stream.
        let mut trailers = HeaderMap::new();
        trailers.insert("grpc-status", HeaderValue::from_static("14"));
        Poll::Ready(Ok(Frame::trailers(trailers)))
    }
}
