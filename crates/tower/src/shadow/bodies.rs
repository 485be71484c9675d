//! Body wrappers that observe frames without changing them.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http::{HeaderMap, StatusCode, response};
use http_body::{Body, Frame, SizeHint};
use oncekey_core::policy::ResponseClass;
use oncekey_core::problem::Code;
use oncekey_engine::ShadowOutcome;

use super::RequestObserver;
use crate::body::{BodyError, RequestBody, ResponseBody};
use crate::budget::{MemoryPermit, SMALL_BODY_LIMIT};
use crate::buffer::BodyBuffer;

/// Copies a request body as it streams, unless it exceeds the size limit or the memory budget.
pub(super) struct TeeBody<B> {
    inner: Pin<Box<B>>,
    observer: Arc<RequestObserver>,
    copy: Option<BodyCopy>,
}

struct BodyCopy {
    buffer: BodyBuffer,
    permit: Option<MemoryPermit>,
    max: u64,
    /// The length that the sender declared.
    exact: Option<u64>,
    min: u64,
}

impl<B> TeeBody<B>
where
    B: Body<Data = Bytes> + Send + 'static,
    B::Error: Into<BodyError>,
{
    pub(super) fn wrap(body: B, observer: Arc<RequestObserver>) -> RequestBody {
        if body.is_end_stream() {
            observer.on_request_end(Bytes::new(), None);
            return RequestBody::whole(Bytes::new());
        }
        let (hint, max) = (body.size_hint(), observer.route().rules.max_request);
        let copy =
            BodyCopy { buffer: BodyBuffer::new(None, max), permit: None, max, exact: hint.exact(), min: hint.lower() };
        RequestBody::streaming(Self { inner: Box::pin(body), observer, copy: Some(copy) })
    }
}

impl<B> TeeBody<B> {
    fn on_data(&mut self, chunk: &[u8]) {
        let Some(copy) = &mut self.copy else { return };
        if let Err(outcome) = copy.push(chunk, &self.observer) {
            self.copy = None;
            self.observer.finish_early(outcome);
        }
    }

    fn on_end(&mut self) {
        let Some(mut copy) = self.copy.take() else { return };
        if copy.permit.is_none()
            && let Err(outcome) = copy.reserve(copy.buffer.len(), &self.observer)
        {
            return self.observer.finish_early(outcome);
        }
        if copy.buffer.len() < copy.min {
            return self.observer.finish_early(ShadowOutcome::Reject(Code::RequestInvalid));
        }
        self.observer.on_request_end(copy.buffer.into_bytes(), copy.permit);
    }
}

impl BodyCopy {
    fn reserve(&mut self, bytes: u64, observer: &RequestObserver) -> Result<(), ShadowOutcome> {
        self.permit = observer.context.shared.budget.shadow().try_acquire(bytes).map_err(|_| ShadowOutcome::Missed)?;
        Ok(())
    }

    fn is_complete(&self) -> bool {
        self.exact == Some(self.buffer.len())
    }

    fn push(&mut self, chunk: &[u8], observer: &RequestObserver) -> Result<(), ShadowOutcome> {
        let len = self.buffer.len() + chunk.len() as u64;
        if len.max(self.min) > self.max {
            return Err(ShadowOutcome::Reject(Code::BodyTooLarge));
        }
        if self.permit.is_none() && (self.exact.is_some() || len > SMALL_BODY_LIMIT) {
            self.reserve(self.exact.unwrap_or(self.max), observer)?;
        }
        self.buffer.push(chunk);
        Ok(())
    }
}

impl<B> Body for TeeBody<B>
where
    B: Body<Data = Bytes>,
{
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, B::Error>>> {
        let frame = ready!(self.inner.as_mut().poll_frame(cx));
        match &frame {
            Some(Ok(frame)) => {
                if let Some(data) = frame.data_ref() {
                    self.on_data(data);
                }
                // A consumer that knows the length may not poll again after the last byte.
                if self.inner.is_end_stream() || self.copy.as_ref().is_some_and(BodyCopy::is_complete) {
                    self.on_end();
                }
            }
            None => self.on_end(),
            Some(Err(_)) => {
                self.copy = None;
                self.observer.finish_early(ShadowOutcome::Reject(Code::RequestInvalid));
            }
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.inner.size_hint()
    }
}

/// Notifies the observer when a response body ends.
pub(super) struct ObservedBody<R> {
    inner: Pin<Box<R>>,
    /// The bytes remaining, according to the declared length.
    remaining: Option<u64>,
    pending: Option<PendingResponse>,
}

struct PendingResponse {
    observer: Arc<RequestObserver>,
    status: StatusCode,
    headers: HeaderMap,
}

impl<R> ObservedBody<R>
where
    R: Body<Data = Bytes> + Send + 'static,
    R::Error: Into<BodyError>,
{
    pub(super) fn wrap(head: &response::Parts, body: R, observer: Arc<RequestObserver>) -> ResponseBody {
        let (status, headers) = (head.status, head.headers.clone());
        let is_streamed = observer.should_stream(&headers, &body);
        let pending = PendingResponse { observer, status, headers };
        if is_streamed || body.is_end_stream() {
            pending.finish(None);
            return ResponseBody::streaming(body);
        }
        let remaining = body.size_hint().exact();
        ResponseBody::streaming(Self { inner: Box::pin(body), remaining, pending: Some(pending) })
    }
}

impl PendingResponse {
    fn finish(self, trailers: Option<&HeaderMap>) {
        self.observer.on_response_end(self.observer.classify(self.status, &self.headers, trailers));
    }
}

impl<R> Body for ObservedBody<R>
where
    R: Body<Data = Bytes>,
{
    type Data = Bytes;
    type Error = R::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, R::Error>>> {
        let frame = ready!(self.inner.as_mut().poll_frame(cx));
        if let (Some(remaining), Some(Ok(frame))) = (&mut self.remaining, &frame) {
            *remaining = remaining.saturating_sub(frame.data_ref().map_or(0, Bytes::len) as u64);
        }
        let ended = match &frame {
            Some(Ok(frame)) => frame.is_trailers() || self.remaining == Some(0) || self.inner.is_end_stream(),
            None | Some(Err(_)) => true,
        };
        // Report before yielding the last frame, so that an immediate retry sees the outcome.
        if ended && let Some(pending) = self.pending.take() {
            match &frame {
                Some(Err(_)) => {
                    let declared = pending.observer.declared_outcome(&pending.headers);
                    pending.observer.on_response_end(declared.unwrap_or(ResponseClass::Unknown));
                }
                Some(Ok(frame)) => pending.finish(Some(frame.trailers_ref().unwrap_or(&HeaderMap::new()))),
                None => pending.finish(Some(&HeaderMap::new())),
            }
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.inner.size_hint()
    }
}

impl<R> Drop for ObservedBody<R> {
    fn drop(&mut self) {
        // The client disconnected. Classify the response by its head.
        if let Some(pending) = self.pending.take() {
            pending.finish(None);
        }
    }
}
