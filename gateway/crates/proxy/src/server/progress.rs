//! Tracks whether the client is reading a response body.
//!
//! The body *yields* chunks to hyper, which advances each chunk as it writes it and drops it when done.
//! Observing those steps lets `streams.rs` tell a slow client from one that has stopped reading.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes};
use http_body::{Body, Frame, SizeHint};
use oncekey_tower::{BodyError, ResponseBody};
use tokio::sync::Notify;

use super::activity::RequestGuard;

/// Write progress for one request. Lives from the request head to the last response byte.
#[derive(Debug)]
pub(super) struct WriteProgress {
    _guard: RequestGuard,
    /// Increases whenever a chunk is yielded or partly written.
    counter: AtomicU64,
    /// Number of chunks that are not fully written.
    pending: AtomicUsize,
    flushed: Notify,
    complete: AtomicBool,
}

impl WriteProgress {
    pub(super) fn new(guard: RequestGuard) -> Arc<Self> {
        Arc::new(Self {
            _guard: guard,
            counter: AtomicU64::new(0),
            pending: AtomicUsize::new(0),
            flushed: Notify::new(),
            complete: AtomicBool::new(false),
        })
    }

    pub(super) fn counter(&self) -> u64 {
        self.counter.load(Ordering::Acquire)
    }

    pub(super) fn has_pending(&self) -> bool {
        self.pending.load(Ordering::Acquire) > 0
    }

    /// Resolves when all yielded chunks are written.
    pub(super) async fn flushed(&self) {
        while self.has_pending() {
            self.flushed.notified().await;
        }
    }

    /// Returns whether the body has yielded its last frame.
    pub(super) fn is_complete(&self) -> bool {
        self.complete.load(Ordering::Acquire)
    }
}

/// The response body ended early.
///
/// This error deliberately has no source. hyper would find the upstream's HTTP/2 error there and
/// reset the client's stream with the same code. Some clients treat NO_ERROR and CANCEL as success,
/// and REFUSED_STREAM would claim that the request was not executed.
#[derive(Debug, thiserror::Error)]
#[error("the response was truncated")]
struct TruncatedError;

/// A response body that reports its write progress.
pub(super) struct TrackedBody {
    body: ResponseBody,
    progress: Arc<WriteProgress>,
}

impl TrackedBody {
    pub(super) fn new(body: ResponseBody, progress: Arc<WriteProgress>) -> Self {
        let this = Self { body, progress };
        this.check_complete();
        this
    }

    fn check_complete(&self) {
        if self.body.is_end_stream() {
            self.progress.complete.store(true, Ordering::Release);
        }
    }
}

impl Body for TrackedBody {
    type Data = TrackedChunk;
    type Error = BodyError;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<TrackedChunk>, BodyError>>> {
        let this = self.get_mut();
        let frame = ready!(Pin::new(&mut this.body).poll_frame(cx));
        let ended = frame.as_ref().is_none_or(|frame| frame.as_ref().is_ok_and(Frame::is_trailers));
        if ended {
            this.progress.complete.store(true, Ordering::Release);
        } else {
            this.check_complete();
        }
        let track = |frame: Frame<Bytes>| frame.map_data(|bytes| TrackedChunk::new(bytes, &this.progress));
        Poll::Ready(frame.map(|frame| frame.map(track).map_err(|_| TruncatedError.into())))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// A body chunk that reports its write progress.
#[derive(Debug)]
pub(super) struct TrackedChunk {
    bytes: Bytes,
    progress: Arc<WriteProgress>,
}

impl TrackedChunk {
    fn new(bytes: Bytes, progress: &Arc<WriteProgress>) -> Self {
        progress.pending.fetch_add(1, Ordering::AcqRel);
        progress.counter.fetch_add(1, Ordering::AcqRel);
        Self { bytes, progress: Arc::clone(progress) }
    }
}

impl Buf for TrackedChunk {
    fn remaining(&self) -> usize {
        self.bytes.remaining()
    }

    fn chunk(&self) -> &[u8] {
        self.bytes.chunk()
    }

    fn advance(&mut self, count: usize) {
        self.progress.counter.fetch_add(count as u64, Ordering::AcqRel);
        self.bytes.advance(count);
    }
}

impl Drop for TrackedChunk {
    fn drop(&mut self) {
        if self.progress.pending.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.progress.flushed.notify_one();
        }
    }
}
