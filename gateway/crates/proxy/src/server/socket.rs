//! A client socket with a lingering close and a write timeout (protocol rule H3).
//!
//! The kernel resets a closed socket that has unread or incoming data, and the client may then lose
//! the response. To prevent this, the socket shuts down its write half and discards input for a
//! while before closing.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Buf, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Instant, Sleep};
use tokio_rustls::server::TlsStream;

use super::activity::ActivityTracker;
use super::state::ConnectionState;

/// Total and idle time limits for discarding input.
const LINGER_TIMEOUT: Duration = Duration::from_secs(10);
const LINGER_IDLE_TIMEOUT: Duration = Duration::from_secs(2);

/// How many bytes of unwanted input to read at a time.
const DISCARD_BUFFER_SIZE: usize = 4096;

/// The HTTP/2 connection preface (RFC 9113, section 3.4). It is never a valid HTTP/1.1 request.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// The byte stream underlying a client connection.
pub(crate) trait Transport: AsyncRead + AsyncWrite + Unpin + Send + 'static {
    /// Makes closing send a TCP reset, which tells the client that the last response is truncated.
    fn reset_on_close(&self);
}

impl Transport for TcpStream {
    fn reset_on_close(&self) {
        // This fails if the socket is already closed.
        let _ = self.set_zero_linger();
    }
}

impl Transport for TlsStream<TcpStream> {
    /// Resets the underlying TCP connection. Omitting the TLS `close_notify` alert also signals
    /// truncation, but many clients ignore it.
    fn reset_on_close(&self) {
        self.get_ref().0.reset_on_close();
    }
}

pub(super) struct Socket<T: Transport> {
    stream: T,
    /// Bytes read ahead that hyper has not consumed yet.
    peeked: BytesMut,
    state: Arc<ConnectionState>,
    activity: Arc<ActivityTracker>,
    close_state: CloseState,
    stall: StallTimer,
}

enum CloseState {
    Open,
    Lingering { deadline: Instant, idle_timer: Pin<Box<Sleep>> },
    Closed,
}

impl<T: Transport> Socket<T> {
    /// Writes fail after stalling for `timeout`.
    pub(super) fn new(
        stream: T,
        state: Arc<ConnectionState>,
        activity: Arc<ActivityTracker>,
        timeout: Duration,
    ) -> Self {
        let stall = StallTimer { timeout, timer: None, stalled: false };
        Self { stream, peeked: BytesMut::new(), state, activity, close_state: CloseState::Open, stall }
    }

    /// Detects the HTTP/2 preface without consuming input. Stops reading as soon as the result is known.
    pub(super) async fn begins_with_preface(&mut self) -> io::Result<bool> {
        loop {
            if !PREFACE.starts_with(&self.peeked) {
                return Ok(self.peeked.starts_with(PREFACE));
            }
            if self.peeked.len() == PREFACE.len() {
                return Ok(true);
            }
            if self.stream.read_buf(&mut self.peeked).await? == 0 {
                return Ok(false);
            }
            self.activity.mark_received();
        }
    }

    /// Records whether a write is blocked and enforces the write timeout.
    fn track_write<R>(&mut self, cx: &mut Context<'_>, written: Poll<io::Result<R>>) -> Poll<io::Result<R>> {
        let stalled = written.is_pending();
        self.activity.set_blocked(stalled);
        if !stalled {
            self.stall.stalled = false;
            return written;
        }
        ready!(self.stall.poll_expired(cx));
        Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, "timed out writing to the client")))
    }

    /// Reads one byte ahead to notice a disconnect while the request is a duplicate that waits for
    /// another request's outcome. The engine can then stop counting it as a waiter.
    ///
    /// With half-close enabled, hyper does not read while a request is pending. It does flush each
    /// time it has polled the request, so `poll_flush` calls this method.
    fn watch_for_disconnect(&mut self, cx: &mut Context<'_>) {
        if !self.state.disconnect.take_needs_watch() || !self.peeked.is_empty() {
            return;
        }
        let mut byte = [0];
        let mut byte = ReadBuf::new(&mut byte);
        match Pin::new(&mut self.stream).poll_read(cx, &mut byte) {
            Poll::Pending => {}
            Poll::Ready(Ok(())) if !byte.filled().is_empty() => {
                self.peeked.extend_from_slice(byte.filled());
                cx.waker().wake_by_ref();
            }
            Poll::Ready(_) => self.state.disconnect.notify(),
        }
    }

    /// Reads once and discards the data. `Ok(0)` means EOF.
    fn poll_discard(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        let mut bytes = [0; DISCARD_BUFFER_SIZE];
        let mut bytes = ReadBuf::new(&mut bytes);
        ready!(Pin::new(&mut self.stream).poll_read(cx, &mut bytes))?;
        Poll::Ready(Ok(bytes.filled().len()))
    }

    /// Returns whether more input is available or expected.
    fn must_linger(&mut self, cx: &mut Context<'_>) -> bool {
        match self.poll_discard(cx) {
            Poll::Ready(Ok(read)) => read > 0,
            Poll::Ready(Err(_)) => false,
            Poll::Pending => self.state.should_linger(),
        }
    }

    fn poll_linger(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            let read = self.poll_discard(cx);
            let CloseState::Lingering { deadline, idle_timer } = &mut self.close_state else { return Poll::Ready(()) };
            match read {
                Poll::Ready(Ok(read)) if read > 0 && Instant::now() < *deadline => {
                    idle_timer.as_mut().reset((Instant::now() + LINGER_IDLE_TIMEOUT).min(*deadline));
                }
                Poll::Ready(_) => return Poll::Ready(()),
                Poll::Pending => return idle_timer.as_mut().poll(cx),
            }
        }
    }
}

/// Measures how long writes have been blocked.
struct StallTimer {
    timeout: Duration,
    timer: Option<Pin<Box<Sleep>>>,
    stalled: bool,
}

impl StallTimer {
    fn poll_expired(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let deadline = Instant::now() + self.timeout;
        let timer = self.timer.get_or_insert_with(|| Box::pin(tokio::time::sleep_until(deadline)));
        if !self.stalled {
            self.stalled = true;
            timer.as_mut().reset(deadline);
        }
        timer.as_mut().poll(cx)
    }
}

impl<T: Transport> AsyncRead for Socket<T> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if !this.peeked.is_empty() {
            let count = this.peeked.len().min(buffer.remaining());
            buffer.put_slice(&this.peeked[..count]);
            this.peeked.advance(count);
            return Poll::Ready(Ok(()));
        }
        ready!(Pin::new(&mut this.stream).poll_read(cx, buffer))?;
        this.activity.mark_received();
        Poll::Ready(Ok(()))
    }
}

impl<T: Transport> AsyncWrite for Socket<T> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        let written = Pin::new(&mut this.stream).poll_write(cx, bytes);
        this.track_write(cx, written)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        let written = Pin::new(&mut this.stream).poll_write_vectored(cx, slices);
        this.track_write(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        this.watch_for_disconnect(cx);
        let flushed = Pin::new(&mut this.stream).poll_flush(cx);
        this.track_write(cx, flushed)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if let CloseState::Open = this.close_state {
            let result = Pin::new(&mut this.stream).poll_shutdown(cx);
            ready!(this.track_write(cx, result))?;
            // A tunnel may still receive data after its write half closes. Lingering would discard that
            // data.
            if this.state.is_tunnel() {
                return Poll::Ready(Ok(()));
            }
            this.close_state = if this.must_linger(cx) {
                let now = Instant::now();
                CloseState::Lingering {
                    deadline: now + LINGER_TIMEOUT,
                    idle_timer: Box::pin(tokio::time::sleep_until(now + LINGER_IDLE_TIMEOUT)),
                }
            } else {
                CloseState::Closed
            };
        }
        ready!(this.poll_linger(cx));
        this.close_state = CloseState::Closed;
        Poll::Ready(Ok(()))
    }
}

impl<T: Transport> Drop for Socket<T> {
    fn drop(&mut self) {
        // If the response has no declared length, the client takes a normal close as its end. A socket
        // dropped before its shutdown finished may have cut the response short, so send a reset
        // instead.
        if self.state.is_close_delimited() && !matches!(self.close_state, CloseState::Closed) {
            self.stream.reset_on_close();
        }
    }
}
