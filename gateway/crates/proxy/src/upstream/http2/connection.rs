//! An HTTP/2 connection with stream accounting and liveness tracking (protocol rule E12).
//!
//! PINGs are deliberately rare. gRPC servers treat more than one every five minutes as abuse and
//! close the connection with all its streams.

use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use h2::client::{Builder, SendRequest};
use h2::{Ping, PingPong};
use oncekey_store::Clock;
use oncekey_tower::NotExecuted;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio_util::task::TaskTracker;

use crate::upstream::negotiate::IoStream;
use crate::upstream::options::KeepAlive;

/// Caps streams even if the peer allows more, since a lost connection fails all of them.
const MAX_STREAMS: u32 = 100;
/// Maximum unread data per stream, in bytes.
const STREAM_WINDOW: u32 = 64 * 1024;
/// Maximum unread data per connection. It is sized for all streams so that unread streams cannot
/// block the others.
const CONNECTION_WINDOW: u32 = MAX_STREAMS * STREAM_WINDOW;
/// `h2` charges about 256 bytes for each small unread frame and closes the connection when this
/// budget is spent. The value allows many event streams to go unread for a while.
const DATA_FRAME_BUDGET: usize = 16 * 1024 * 1024;
/// Maximum size of response headers or trailers, in bytes as HTTP/2 counts them. Exceeding it
/// leaves the outcome unknown.
const MAX_HEADER_LIST_SIZE: u32 = 64 * 1024;
/// Maximum unsent data per stream, in bytes.
const SEND_BUFFER: usize = 64 * 1024;

pub(in crate::upstream) struct Connection {
    sender: SendRequest<Bytes>,
    clock: Arc<dyn Clock>,
    usage: Mutex<Usage>,
}

struct Usage {
    streams: usize,
    /// When the last stream ended.
    idle_since: Duration,
    /// When a response frame or PING acknowledgement last showed that the peer is alive.
    last_seen: Duration,
}

/// Whether a connection can accept another stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Availability {
    Available,
    /// The connection is full, or its peer has been silent for too long.
    Busy,
    /// The connection has closed or expired and must not be used again.
    Closed,
}

impl Connection {
    /// Performs the handshake and waits for a PING acknowledgement. This confirms that the peer
    /// supports HTTP/2 and that its settings have arrived before any request is sent.
    ///
    /// The caller must apply a timeout. Dropping the future closes the connection.
    pub(in crate::upstream) async fn open(
        stream: Box<dyn IoStream>,
        clock: Arc<dyn Clock>,
        keep_alive: KeepAlive,
        tasks: &TaskTracker,
    ) -> Result<Arc<Self>, NotExecuted> {
        let failed = |error| NotExecuted::because(format!("the connection to the upstream failed: {error}"));
        let (sender, mut connection) = builder().handshake(stream).await.map_err(failed)?;
        let pings = connection.ping_pong().expect("ping_pong is called only once");
        let now = clock.elapsed();
        let usage = Mutex::new(Usage { streams: 0, idle_since: now, last_seen: now });
        let opened = Arc::new(Self { sender, clock, usage });
        let mut pinger = Pinger { pings, keep_alive, connection: Arc::downgrade(&opened) };
        let (ready_tx, ready_rx) = oneshot::channel();
        tasks.spawn(async move {
            // Drive the connection until it ends or a PING fails. Either way it is dropped and each
            // open stream gets its own error, so there is nothing to report here.
            tokio::select! {
                _ = connection => {}
                () = pinger.run(ready_tx) => {}
            }
        });
        ready_rx.await.map_err(|_| NotExecuted::because("the upstream did not complete the HTTP/2 handshake"))?;
        Ok(opened)
    }

    /// Checks whether the connection can accept another stream. After `idle_timeout`, the upstream
    /// may be about to close an idle connection, and a busy but silent one may be dead.
    pub(super) fn availability(&self, idle_timeout: Duration) -> Availability {
        let now = self.clock.elapsed();
        let usage = self.usage.lock();
        let expired = |since: Duration| now.saturating_sub(since) >= idle_timeout;
        if !self.is_open() || (usage.streams == 0 && expired(usage.idle_since)) {
            Availability::Closed
        } else if usage.streams >= self.max_streams() || (usage.streams > 0 && expired(usage.last_seen)) {
            Availability::Busy
        } else {
            Availability::Available
        }
    }

    /// Reserves a stream, or returns `None` at the stream limit.
    pub(super) fn reserve(self: &Arc<Self>, freed: &Arc<Notify>) -> Option<StreamPermit> {
        let mut usage = self.usage.lock();
        if usage.streams >= self.max_streams() {
            return None;
        }
        usage.streams += 1;
        Some(StreamPermit { connection: Arc::clone(self), freed: Arc::clone(freed) })
    }

    fn mark_alive(&self, at: Duration) {
        let mut usage = self.usage.lock();
        usage.last_seen = usage.last_seen.max(at);
    }

    /// Returns `false` after GOAWAY, an error or EOF.
    fn is_open(&self) -> bool {
        self.sender.clone().ready().now_or_never().is_some_and(|ready| ready.is_ok())
    }

    fn max_streams(&self) -> usize {
        self.sender.current_max_send_streams().min(MAX_STREAMS as usize)
    }
}

fn builder() -> Builder {
    let mut builder = Builder::new();
    builder
        .enable_push(false)
        .initial_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .data_frame_budget(DATA_FRAME_BUDGET)
        .max_header_list_size(MAX_HEADER_LIST_SIZE)
        .max_send_buffer_size(SEND_BUFFER);
    builder
}

/// A permit for one stream, released on drop.
pub(in crate::upstream) struct StreamPermit {
    connection: Arc<Connection>,
    freed: Arc<Notify>,
}

impl StreamPermit {
    pub(super) fn sender(&self) -> SendRequest<Bytes> {
        self.connection.sender.clone()
    }

    /// Records that part of a response has arrived.
    pub(super) fn mark_alive(&self) {
        self.connection.mark_alive(self.connection.clock.elapsed());
    }
}

impl Drop for StreamPermit {
    fn drop(&mut self) {
        let mut usage = self.connection.usage.lock();
        usage.streams -= 1;
        if usage.streams == 0 {
            usage.idle_since = self.connection.clock.elapsed();
        }
        drop(usage);
        self.freed.notify_one();
    }
}

/// Sends the initial PING, then keep-alive PINGs while the connection has streams.
struct Pinger {
    pings: PingPong,
    keep_alive: KeepAlive,
    connection: Weak<Connection>,
}

impl Pinger {
    /// Signals `ready` after the first acknowledgement. Returns when a PING fails.
    async fn run(&mut self, ready: oneshot::Sender<()>) {
        // The caller's connect timeout covers the first PING.
        if self.pings.ping(Ping::opaque()).await.is_err() || ready.send(()).is_err() {
            return;
        }
        loop {
            tokio::time::sleep(self.keep_alive.interval).await;
            let Some(connection) = self.connection.upgrade() else { continue };
            if connection.usage.lock().streams == 0 {
                continue;
            }
            // Record the peer as alive at the time the PING was sent. If this process is paused before
            // it reads the acknowledgement, the time of reading could make a dead peer look alive.
            let sent_at = connection.clock.elapsed();
            if !self.ping().await {
                return;
            }
            connection.mark_alive(sent_at);
        }
    }

    /// Sends a PING and waits twice, for half of the timeout each time. After a process pause the
    /// first half expires immediately, and the second gives time to read an acknowledgement that
    /// has already arrived.
    async fn ping(&mut self) -> bool {
        let half = self.keep_alive.timeout / 2;
        let mut pong = std::pin::pin!(self.pings.ping(Ping::opaque()));
        for _ in 0..2 {
            if let Ok(result) = tokio::time::timeout(half, &mut pong).await {
                return result.is_ok();
            }
        }
        false
    }
}
