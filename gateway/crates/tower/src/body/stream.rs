//! Streams a response to the client, and keeps reading it if the client disconnects.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::HeaderMap;
use http_body::{Body, Frame};
use http_body_util::{BodyExt, StreamBody};
use oncekey_core::RecordedResponse;
use oncekey_core::policy::ResponseClass;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until};

use crate::body::budget::{MemoryPermit, MemoryPool, SMALL_BODY_LIMIT, into_shared};
use crate::body::buffer::BodyBuffer;
use crate::body::{BodyError, CHUNK_SIZE, InnerBody, ResponseBody, trailers};

/// Large enough to overlap reads and writes, and small enough to apply backpressure.
const CHANNEL_CAPACITY: usize = 2;

type FrameResult = Result<Frame<Bytes>, BodyError>;

/// The rest of a response whose body is still arriving.
pub struct ResponseStream {
    /// Feeds the client's body. It runs to completion even if the client disconnects.
    pub(crate) pump: BoxFuture<'static, ()>,
    /// Supplies the body for the record. Without it, the response is recorded without its body.
    pub(crate) capture: Option<StreamCapture>,
}

impl ResponseStream {
    /// Creates a stream that `pump` feeds, and that is recorded without its body.
    pub fn new(pump: impl Future<Output = ()> + Send + 'static) -> Self {
        Self { pump: Box::pin(pump), capture: None }
    }
}

/// Delays the recording of a streamed response until its body is known (protocol rule R7).
pub(crate) struct StreamCapture {
    /// Receives the response with its body and its final class, or why the body failed. It is closed if the
    /// body exceeds a limit.
    pub(crate) response: oneshot::Receiver<Result<(Arc<RecordedResponse>, ResponseClass), String>>,
    /// Whether only the body shows the outcome, which is therefore unknown if the body fails.
    pub(crate) decides_outcome: bool,
    /// Dropped when the end of the stream may be delivered.
    pub(crate) recorded: oneshot::Sender<()>,
}

/// The frames that were buffered before the switch to streaming.
#[derive(Default)]
pub(crate) struct BufferedPrefix {
    pub(crate) frames: Vec<Frame<Bytes>>,
    pub(crate) permit: Option<MemoryPermit>,
}

enum Message {
    Frame(FrameResult, Option<MemoryPermit>),
    /// The response is complete. If the channel closes without this, the response was truncated.
    End,
}

struct ChannelBody {
    frames: mpsc::Receiver<Message>,
    /// Keeps the last frame charged to the memory budget until the server asks for the next one.
    permit: Option<MemoryPermit>,
    ended: bool,
}

impl Body for ChannelBody {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<FrameResult>> {
        self.permit = None;
        if self.ended {
            return Poll::Ready(None);
        }
        let message = ready!(self.frames.poll_recv(cx));
        self.ended = !matches!(message, Some(Message::Frame(Ok(_), _)));
        Poll::Ready(match message {
            Some(Message::Frame(frame, permit)) => {
                self.permit = permit;
                Some(frame)
            }
            Some(Message::End) => None,
            // The future that feeds the channel was dropped, as happens at shutdown. Return an error,
            // or the client would mistake the partial body for a complete one.
            None => Some(Err("the response was truncated".into())),
        })
    }
}

/// Returns the client's body and the stream that feeds it `prefix` followed by `body`.
///
/// If the client disconnects, the stream discards frames until `deadline`, so that an upstream that
/// works while responding can finish.
pub(crate) fn stream<R: InnerBody>(
    prefix: BufferedPrefix,
    body: R,
    deadline: Instant,
) -> (ResponseBody, ResponseStream) {
    let (sender, frames) = mpsc::channel(CHANNEL_CAPACITY);
    let client_body = ResponseBody::streaming(ChannelBody { frames, permit: None, ended: false });
    (client_body, ResponseStream::new(pump(sender, prefix, body, deadline)))
}

/// The limits for copying a streamed response into its record.
pub(crate) struct CaptureLimits {
    /// The maximum size of the body and trailers, in bytes.
    pub(crate) max: u64,
    /// The `Content-Length` of the response.
    pub(crate) declared: Option<u64>,
    pub(crate) pool: MemoryPool,
}

/// Like [`stream`], but also copies the body, and holds back its end until the outcome is recorded.
///
/// `to_record` receives the body and trailers only if they are complete and within the limits.
pub(crate) fn stream_and_capture(
    body: impl InnerBody,
    limits: CaptureLimits,
    deadline: Instant,
    decides_outcome: bool,
    to_record: impl FnOnce(Bytes, &HeaderMap) -> (Arc<RecordedResponse>, ResponseClass) + Send + 'static,
) -> (ResponseBody, ResponseStream) {
    let (sender, frames) = mpsc::channel(CHANNEL_CAPACITY);
    let (mut response_sender, response) = oneshot::channel();
    let (recorded, wait_for_record) = oneshot::channel();
    let mut body = ResponseBody::streaming(body);
    let continuation = async move {
        let captured = capture(&mut body, &sender, &limits, response_sender.closed()).await;
        let Captured { bytes, delivered, permit, end } = captured;
        let mut prefix = BufferedPrefix { frames: Vec::new(), permit };
        if delivered < bytes.len() {
            prefix.frames.push(Frame::data(bytes.slice(delivered..)));
        }
        match end {
            CaptureEnd::Complete(trailers) => {
                let _ = response_sender.send(Ok(to_record(bytes, &trailers)));
                body = ResponseBody::whole(Bytes::new()).with_trailers(trailers);
            }
            CaptureEnd::Abandoned(frame) => {
                drop((response_sender, bytes));
                prefix.frames.extend(frame);
            }
            CaptureEnd::Failed(error) => {
                drop(bytes);
                let _ = response_sender.send(Err(format!("the response was truncated: {error}")));
                body = failed_body(error);
            }
        }
        // If the client saw the end of the body first, it could retry before there is a response to
        // replay.
        let _ = wait_for_record.await;
        pump(sender, prefix, body, deadline).await;
    };
    let client_body = ResponseBody::streaming(ChannelBody { frames, permit: None, ended: false });
    (
        client_body,
        ResponseStream {
            pump: Box::pin(continuation),
            capture: Some(StreamCapture { response, decides_outcome, recorded }),
        },
    )
}

pub(crate) fn failed_body(error: BodyError) -> ResponseBody {
    ResponseBody::streaming(StreamBody::new(futures_util::stream::iter([FrameResult::Err(error)])))
}

struct Captured {
    bytes: Bytes,
    /// The number of leading bytes that the client has already been given.
    delivered: usize,
    permit: Option<MemoryPermit>,
    end: CaptureEnd,
}

enum CaptureEnd {
    /// The body ended with these trailers.
    Complete(HeaderMap),
    /// A limit was reached. Includes the frame that did not fit, if any.
    Abandoned(Option<Frame<Bytes>>),
    Failed(BodyError),
}

/// Copies `body` until it ends, a limit is reached or `stop` completes.
///
/// The client is served from the copy, so a slow or dead client does not delay the record.
async fn capture(
    body: &mut ResponseBody,
    client: &mpsc::Sender<Message>,
    limits: &CaptureLimits,
    stop: impl Future<Output = ()>,
) -> Captured {
    let mut stop = std::pin::pin!(stop);
    let mut buffer = BodyBuffer::new(None, limits.max);
    let mut permit = limits.pool.empty_permit();
    let mut delivered = 0;
    let end = loop {
        // With `Content-Length`, the client treats the response as complete at its last byte, which
        // must not happen before the outcome is recorded. So sending pauses once all declared bytes are
        // in the buffer.
        let has_declared_bytes = limits.declared.is_some_and(|declared| buffer.len() >= declared);
        let unsent = &buffer.as_slice()[delivered..];
        let frame = tokio::select! {
            biased;
            () = &mut stop => break CaptureEnd::Abandoned(None),
            frame = body.frame() => frame,
            Ok(slot) = client.reserve(), if !unsent.is_empty() && !has_declared_bytes => {
                let chunk = Bytes::copy_from_slice(&unsent[..unsent.len().min(CHUNK_SIZE)]);
                delivered += chunk.len();
                slot.send(Message::Frame(Ok(Frame::data(chunk)), None));
                continue;
            }
        };
        let trailers = match frame.map(|frame| frame.map(Frame::into_data)) {
            Some(Ok(Ok(data))) => {
                let len = buffer.len() + data.len() as u64;
                let capacity = buffer.capacity_after(&data) as u64;
                if len > limits.max || (len > SMALL_BODY_LIMIT && !permit.try_grow(capacity, capacity)) {
                    break CaptureEnd::Abandoned(Some(Frame::data(data)));
                }
                buffer.push(&data);
                continue;
            }
            Some(Ok(Err(frame))) => frame.into_trailers().unwrap_or_default(),
            None => HeaderMap::new(),
            Some(Err(error)) => break CaptureEnd::Failed(error),
        };
        break if limits.declared.is_some() && !has_declared_bytes {
            CaptureEnd::Failed("the response is shorter than its declared length".into())
        } else if buffer.len() + trailers::len(&trailers) > limits.max {
            CaptureEnd::Abandoned(Some(Frame::trailers(trailers)))
        } else {
            CaptureEnd::Complete(trailers)
        };
    };
    let bytes = buffer.into_bytes();
    let permit = into_shared(permit).map(|permit| limits.pool.register(&bytes, permit));
    Captured { bytes, delivered, permit, end }
}

/// Sends `prefix` and then `body` to the client. `deadline` applies only after the client disconnects.
async fn pump<R: InnerBody>(sender: mpsc::Sender<Message>, prefix: BufferedPrefix, body: R, deadline: Instant) {
    let mut body = Box::pin(body.map_err(Into::into));
    let BufferedPrefix { frames, permit } = prefix;
    for frame in frames {
        // A send fails if the client has disconnected. Returning then would drop `body`, which could
        // cancel the upstream's work halfway.
        let _ = sender.send(Message::Frame(Ok(frame), permit.clone())).await;
    }
    drop(permit);
    loop {
        let frame = tokio::select! {
            frame = body.frame() => frame,
            () = wait_for_disconnect_and_deadline(&sender, deadline) => return,
        };
        let Some(frame) = frame else {
            let _ = sender.send(Message::End).await;
            return;
        };
        let failed = frame.is_err();
        let _ = sender.send(Message::Frame(frame, None)).await;
        if failed {
            return;
        }
    }
}

async fn wait_for_disconnect_and_deadline(sender: &mpsc::Sender<Message>, deadline: Instant) {
    sender.closed().await;
    sleep_until(deadline).await;
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use http_body_util::Full;

    use super::*;

    fn far_deadline() -> Instant {
        Instant::now() + std::time::Duration::from_mins(1)
    }

    #[tokio::test]
    async fn complete_stream_ends_cleanly() {
        let (mut body, ResponseStream { pump, .. }) =
            stream(BufferedPrefix::default(), Full::new(Bytes::from_static(b"all")), far_deadline());
        let (frame, ()) = tokio::join!(body.frame(), pump);
        assert_eq!(frame.unwrap().unwrap().into_data().unwrap(), "all");
        assert!(body.frame().await.is_none());
    }

    /// `select!` drops the future that feeds the body, as a shutdown does when the drain timeout
    /// expires.
    #[tokio::test]
    async fn abandoned_stream_ends_with_error() {
        let endless = StreamBody::new(futures_util::stream::pending::<Result<Frame<Bytes>, Infallible>>());
        let prefix = BufferedPrefix { frames: vec![Frame::data(Bytes::from_static(b"some"))], permit: None };
        let (mut body, ResponseStream { pump, .. }) = stream(prefix, endless, far_deadline());
        let frame = tokio::select! {
            frame = body.frame() => frame,
            () = pump => unreachable!("the upstream body never ends"),
        };
        assert_eq!(frame.unwrap().unwrap().into_data().unwrap(), "some");
        assert!(body.frame().await.unwrap().is_err());
        assert!(body.frame().await.is_none());
    }
}
