//! Streams a response to the client, and keeps reading it if the client disconnects.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::{Body, Frame};
use http_body_util::BodyExt;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use crate::body::budget::MemoryPermit;
use crate::body::{BodyError, InnerBody, ResponseBody};

/// Large enough to overlap reads and writes, and small enough to apply backpressure.
const CHANNEL_CAPACITY: usize = 2;

type FrameResult = Result<Frame<Bytes>, BodyError>;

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
    /// Covers the frame being written to the client.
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
            // Reading stopped at shutdown. The client must not mistake the partial body for a complete one.
            None => Some(Err("the response was truncated".into())),
        })
    }
}

/// Returns the client's body and a future that feeds it `prefix` followed by `body`.
///
/// If the client disconnects, the future discards frames until `deadline`, so that an upstream that
/// works while responding can finish.
pub(crate) fn stream<R: InnerBody>(
    prefix: BufferedPrefix,
    body: R,
    deadline: Instant,
) -> (ResponseBody, impl Future<Output = ()> + Send) {
    let (sender, frames) = mpsc::channel(CHANNEL_CAPACITY);
    (ResponseBody::streaming(ChannelBody { frames, permit: None, ended: false }), pump(sender, prefix, body, deadline))
}

async fn pump<R: InnerBody>(sender: mpsc::Sender<Message>, prefix: BufferedPrefix, body: R, deadline: Instant) {
    let mut body = Box::pin(body.map_err(Into::into));
    let BufferedPrefix { frames, permit } = prefix;
    for frame in frames {
        // Keep reading even if the client has disconnected.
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

    use http_body_util::{Full, StreamBody};

    use super::*;

    fn far_deadline() -> Instant {
        Instant::now() + std::time::Duration::from_mins(1)
    }

    #[tokio::test]
    async fn complete_stream_ends_cleanly() {
        let (mut body, rest) = stream(BufferedPrefix::default(), Full::new(Bytes::from_static(b"all")), far_deadline());
        let (frame, ()) = tokio::join!(body.frame(), rest);
        assert_eq!(frame.unwrap().unwrap().into_data().unwrap(), "all");
        assert!(body.frame().await.is_none());
    }

    /// This happens when the drain timeout expires.
    #[tokio::test]
    async fn abandoned_stream_ends_with_error() {
        let endless = StreamBody::new(futures_util::stream::pending::<Result<Frame<Bytes>, Infallible>>());
        let prefix = BufferedPrefix { frames: vec![Frame::data(Bytes::from_static(b"some"))], permit: None };
        let (mut body, rest) = stream(prefix, endless, far_deadline());
        let frame = tokio::select! {
            frame = body.frame() => frame,
            () = rest => unreachable!("the upstream body never ends"),
        };
        assert_eq!(frame.unwrap().unwrap().into_data().unwrap(), "some");
        assert!(body.frame().await.unwrap().is_err());
        assert!(body.frame().await.is_none());
    }
}
