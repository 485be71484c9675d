//! Buffers the body of a keyed request within size, memory and time limits.

use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;
use http_body::Body;
use http_body_util::BodyExt;
use oncekey_core::problem::{Code, Problem};
use tokio::time::timeout;

use crate::body::budget::{MemoryPermit, MemoryPool, SMALL_BODY_LIMIT};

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
/// Memory for the entire body and for decoding is reserved in one step, so two partially read
/// bodies cannot deadlock. A body of unknown length reserves the maximum size once it exceeds
/// `SMALL_BODY_LIMIT`. `step_timeout` applies separately to the reservation and to the reads before
/// and after it.
pub(crate) async fn read<B>(
    body: B,
    limits: BodyLimits,
    pool: &MemoryPool,
    step_timeout: Duration,
) -> Result<(BufferedBody, Option<MemoryPermit>), Problem>
where
    B: Body<Data = Bytes>,
{
    let BodyLimits { max, decoding } = limits;
    let hint = body.size_hint();
    if hint.lower() > max {
        return Err(Problem::body_too_large(max));
    }
    let mut body = std::pin::pin!(body);
    let mut buffer = BodyBuffer::new(None, max);
    let read_until = async |body: Pin<&mut B>, buffer: &mut BodyBuffer, threshold: u64| {
        let read = timeout(step_timeout, fill_buffer(body, buffer, max, threshold)).await;
        read.map_err(|_| Problem::body_incomplete("the body did not arrive in time"))?
    };
    let ended = hint.exact().is_none() && read_until(body.as_mut(), &mut buffer, SMALL_BODY_LIMIT).await?;
    let size = if ended { buffer.len() } else { hint.exact().unwrap_or(max) };
    let permits = timeout(step_timeout, pool.acquire_pair([size, decoding])).await;
    let [permit, decoding] = permits.map_err(|_| Problem::new(Code::Overloaded))?;
    if !ended {
        if hint.exact().is_some() {
            // Allocate only after reserving. Otherwise every waiting stream could allocate its
            // declared length by sending headers alone.
            buffer = BodyBuffer::new(hint.exact(), max);
        }
        read_until(body, &mut buffer, max).await?;
    }
    // hyper reports an HTTP/2 stream as complete after RST_STREAM with NO_ERROR.
    if hint.lower() > buffer.len() {
        return Err(Problem::body_incomplete("the body is shorter than its declared length"));
    }
    Ok((BufferedBody { bytes: buffer.into_bytes(), permit }, decoding))
}

/// Reads until the buffer exceeds `threshold` bytes. Returns `true` if the body ended first.
async fn fill_buffer<B>(
    mut body: Pin<&mut B>,
    buffer: &mut BodyBuffer,
    max: u64,
    threshold: u64,
) -> Result<bool, Problem>
where
    B: Body<Data = Bytes>,
{
    while buffer.len() <= threshold {
        let Some(frame) = body.frame().await else { return Ok(true) };
        let frame = frame.map_err(|_| Problem::body_incomplete("the body is truncated or incorrectly framed"))?;
        // Drop request trailers, because the body is reframed for the upstream.
        let Ok(data) = frame.into_data() else { continue };
        if buffer.len() + data.len() as u64 > max {
            return Err(Problem::body_too_large(max));
        }
        buffer.push(&data);
    }
    Ok(false)
}

/// Copies each chunk, because retaining a small chunk can keep a much larger read buffer alive.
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

    pub(crate) fn push(&mut self, chunk: &[u8]) {
        let needed = self.bytes.len() + chunk.len();
        if needed > self.bytes.capacity() {
            // Double the capacity, but stay within the reserved memory.
            let capacity = self.bytes.capacity().saturating_mul(2).min(self.limit).max(needed);
            self.bytes.reserve_exact(capacity - self.bytes.len());
        }
        self.bytes.extend_from_slice(chunk);
    }

    pub(crate) fn into_bytes(mut self) -> Bytes {
        self.bytes.shrink_to_fit();
        Bytes::from(self.bytes)
    }
}
