//! Buffers the body of a keyed request within size, memory and time limits.

use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use http_body::Body;
use http_body_util::BodyExt;
use oncekey_core::problem::{Code, Problem};
use tokio::time::{Instant, sleep, timeout_at};

use crate::body::budget::{MemoryPermit, SMALL_BODY_LIMIT, chargeable, into_shared};
use crate::body::pace::Pace;
use crate::future::with_deadline;
use crate::limiter::{FairPermit, OVERLOAD_TIMEOUT};

#[derive(Clone)]
pub(crate) struct BufferedBody {
    pub(crate) bytes: Bytes,
    pub(crate) permit: Option<MemoryPermit>,
}

#[derive(Clone, Copy)]
pub(crate) struct BodyLimits {
    /// The maximum body size, in bytes.
    pub(crate) max: u64,
    /// The maximum memory needed for decoding, in bytes. Zero without a content encoding.
    pub(crate) decoding: u64,
}

/// Buffers a body and returns it with the memory permit for decoding it.
///
/// Memory is charged as the body arrives, so a declared length alone costs nothing. `time_limit`
/// applies to the whole body. `new_permit` returns an empty permit, and is not called for a small body.
pub(crate) async fn read<B>(
    mut body: Pin<&mut B>,
    limits: BodyLimits,
    new_permit: impl Fn() -> FairPermit,
    time_limit: Duration,
) -> Result<(BufferedBody, Option<MemoryPermit>), Problem>
where
    B: Body<Data = Bytes>,
{
    let BodyLimits { max, decoding } = limits;
    let hint = body.size_hint();
    if hint.lower() > max {
        return Err(Problem::body_too_large(max));
    }
    let deadline = Instant::now() + time_limit;
    let expected = hint.exact().unwrap_or(max);
    let decoding = chargeable(decoding);
    // Preallocate only for small bodies. Otherwise a client could use up memory by declaring a large
    // length and sending nothing.
    let mut buffer = BodyBuffer::new(hint.exact().filter(|exact| *exact <= SMALL_BODY_LIMIT), expected);
    let (mut permit, mut pace) = (None, Pace::default());
    loop {
        // The body's error need not be `Send`.
        let next = with_deadline(deadline, body.frame().map(|next| next.map(|frame| frame.map_err(drop))));
        let next = match &permit {
            None => next.await,
            Some(permit) => Box::pin(unless_stalled(next, permit, &mut pace)).await?,
        };
        let frame = match next {
            Ok(Some(Ok(frame))) => frame,
            Ok(None) => break,
            Ok(Some(Err(()))) => return Err(Problem::body_incomplete("the body is truncated or incorrectly framed")),
            Err(_) => return Err(Problem::body_incomplete("the body did not arrive in time")),
        };
        // Only the data is forwarded to the upstream, so request trailers are dropped.
        let Ok(data) = frame.into_data() else { continue };
        let len = buffer.len() + data.len() as u64;
        if len > max {
            return Err(Problem::body_too_large(max));
        }
        if len.max(hint.lower()) > SMALL_BODY_LIMIT {
            let permit = permit.get_or_insert_with(&new_permit);
            reserve(permit, buffer.capacity_after(&data) as u64, expected.saturating_add(decoding), deadline).await?;
            pace.receive(data.len());
        }
        buffer.push(&data);
    }
    // If an HTTP/2 client resets its stream with NO_ERROR, hyper ends the body without an error.
    // Without this check, the truncated request would execute.
    if hint.lower() > buffer.len() {
        return Err(Problem::body_incomplete("the body is shorter than its declared length"));
    }
    let size = chargeable(buffer.len());
    let total = size.saturating_add(decoding);
    if total == 0 {
        return Ok((BufferedBody { bytes: buffer.into_bytes(), permit: None }, None));
    }
    let mut permit = permit.unwrap_or_else(new_permit);
    reserve(&mut permit, total, total, deadline).await?;
    // `split_off(n)` keeps `n` bytes and returns the rest. Release any excess, then separate the
    // memory for decoding from the memory for the body.
    drop(permit.split_off(total));
    let decode_permit = into_shared(permit.split_off(size));
    Ok((BufferedBody { bytes: buffer.into_bytes(), permit: into_shared(permit) }, decode_permit))
}

/// Waits for the `next` part of a body. An upload that has stalled gives its memory to a request that waits for it.
/// Otherwise a few strangers could block all requests that share their scope, such as webhooks.
async fn unless_stalled<F: Future>(next: F, permit: &FairPermit, pace: &mut Pace) -> Result<F::Output, Problem> {
    let started = Instant::now();
    let result = tokio::select! {
        biased;
        next = next => Ok(next),
        () = sleep(pace.until_stalled()).then(|()| permit.contended()) => Err(Problem::new(Code::Overloaded)),
    };
    pace.wait(started.elapsed());
    result
}

/// Grows `permit` to `bytes` for a request that needs at most `eventual` bytes.
///
/// A request that has to wait gets all of its memory at once. Otherwise a full pool would be divided
/// among partial bodies, and only one of them could finish at a time.
async fn reserve(permit: &mut FairPermit, bytes: u64, eventual: u64, deadline: Instant) -> Result<(), Problem> {
    if permit.try_grow(bytes, eventual) {
        return Ok(());
    }
    let deadline = deadline.min(Instant::now() + OVERLOAD_TIMEOUT);
    // Box this rarely needed future so that it does not enlarge the future of every request.
    match Box::pin(timeout_at(deadline, permit.grow(eventual))).await {
        Ok(true) => Ok(()),
        Ok(false) | Err(_) => Err(Problem::new(Code::Overloaded)),
    }
}

/// A growable buffer for a body. It copies each chunk, because retaining a small chunk can keep a
/// much larger read buffer alive.
pub(crate) struct BodyBuffer {
    bytes: Vec<u8>,
    limit: usize,
}

impl BodyBuffer {
    /// Preallocates `exact` bytes if the length is known. The caller enforces `limit`.
    pub(crate) fn new(exact: Option<u64>, limit: u64) -> Self {
        let limit = usize::try_from(limit).unwrap_or(usize::MAX);
        let expected = exact.and_then(|exact| usize::try_from(exact).ok()).unwrap_or(0);
        Self { bytes: Vec::with_capacity(expected.min(limit)), limit }
    }

    pub(crate) fn len(&self) -> u64 {
        self.bytes.len() as u64
    }

    pub(crate) fn as_slice(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the bytes that will be allocated once `chunk` is pushed. The capacity doubles up to the limit.
    pub(crate) fn capacity_after(&self, chunk: &[u8]) -> usize {
        let (needed, capacity) = (self.bytes.len() + chunk.len(), self.bytes.capacity());
        if needed <= capacity { capacity } else { capacity.saturating_mul(2).min(self.limit).max(needed) }
    }

    pub(crate) fn push(&mut self, chunk: &[u8]) {
        self.bytes.reserve_exact(self.capacity_after(chunk) - self.bytes.len());
        self.bytes.extend_from_slice(chunk);
    }

    pub(crate) fn into_bytes(mut self) -> Bytes {
        self.bytes.shrink_to_fit();
        Bytes::from(self.bytes)
    }
}
