//! Upstream sockets that avoid unknown outcomes when the peer closes the connection.

use std::io::{self, ErrorKind, IoSlice};
use std::os::fd::AsFd;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use rustix::io::Errno;
use rustix::net::sockopt::set_socket_linger;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Enough bytes for a TLS `close_notify` alert.
const CLOSE_CHECK_BYTES: usize = 256;

/// Instructs a [`Socket`] that hyper owns.
#[derive(Default)]
pub(super) struct SocketControl {
    checks_for_close: AtomicBool,
    resets_on_close: AtomicBool,
    resets_after_shutdown: AtomicBool,
}

impl SocketControl {
    /// Makes the next read ask the kernel whether the peer has closed the socket.
    ///
    /// hyper reads before it writes a request, and returns the request unsent if the connection is closed.
    /// Tokio normally answers that read from its last poll for events, which is out of date on a busy
    /// gateway. hyper would then write to a closed connection, and a request that was safe to retry would
    /// end with an unknown outcome.
    pub(super) fn check_for_close(&self) {
        self.checks_for_close.store(true, Ordering::Relaxed);
    }

    /// Makes the socket free its local port as soon as hyper closes it.
    ///
    /// The port would otherwise stay in `TIME_WAIT` for a minute. A few hundred closes a second would then exhaust the
    /// ports, and no request could reach this upstream.
    pub(super) fn reset_on_close(&self) {
        self.resets_on_close.store(true, Ordering::Relaxed);
    }

    /// Like [`Self::reset_on_close`], but an ordinary close precedes the reset.
    ///
    /// Before 0.59, uvicorn keeps the memory of a connection that ends with only a reset until its keep-alive timeout.
    /// The price is that the port still enters `TIME_WAIT` if the peer closes its side before the reset is sent.
    pub(super) fn reset_after_shutdown(&self) {
        self.resets_after_shutdown.store(true, Ordering::Relaxed);
    }
}

/// A socket that can be read to its end after a write has failed (protocol rule E15).
///
/// A server may respond and close without reading the upload. HTTP libraries stop at the resulting
/// write error and lose the response. This socket discards such writes, so that the reader sees the
/// response first and the closed connection afterwards.
pub(super) struct Socket<S> {
    stream: S,
    control: Arc<SocketControl>,
    /// Whether a write consumed a reset, which the kernel reports only once.
    was_reset: bool,
    /// Whether the reader has reached the end. Writes then fail as usual, which ends a tunnel.
    at_end: bool,
}

impl<S> Socket<S> {
    pub(super) fn new(stream: S, control: Arc<SocketControl>) -> Self {
        Self { stream, control, was_reset: false, at_end: false }
    }

    /// Reports `len` bytes as written if `error` means that the peer has closed the connection.
    fn discard_if_closed(&mut self, error: io::Error, len: usize) -> io::Result<usize> {
        match error.kind() {
            _ if self.at_end => return Err(error),
            // Linux reports an abrupt close as `ConnectionReset`. `BrokenPipe` there means that the
            // peer closed normally, or that the reset was already reported. Other systems may use
            // either error for a reset.
            ErrorKind::BrokenPipe if cfg!(target_os = "linux") => {}
            ErrorKind::BrokenPipe | ErrorKind::ConnectionReset => self.was_reset = true,
            _ => return Err(error),
        }
        Ok(len)
    }
}

impl<S: AsyncRead + AsFd + Unpin> AsyncRead for Socket<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let capacity = buf.remaining();
        if Pin::new(&mut self.stream).poll_read(cx, buf)?.is_pending() {
            if !self.control.checks_for_close.swap(false, Ordering::Relaxed) {
                return Poll::Pending;
            }
            match rustix::io::read(&self.stream, buf.initialize_unfilled_to(capacity.min(CLOSE_CHECK_BYTES))) {
                Ok(len) => buf.advance(len),
                Err(Errno::AGAIN | Errno::INTR) => return Poll::Pending,
                Err(error) => return Poll::Ready(Err(error.into())),
            }
        }
        self.at_end = buf.remaining() == capacity;
        // The kernel reported the reset to a write, so this read sees a normal end of stream. Report
        // the reset again, or a truncated body without a declared length would look complete.
        if self.was_reset && self.at_end {
            return Poll::Ready(Err(ErrorKind::ConnectionReset.into()));
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + AsFd + Unpin> AsyncWrite for Socket<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let result = ready!(Pin::new(&mut self.stream).poll_write(cx, buf));
        Poll::Ready(result.or_else(|error| self.discard_if_closed(error, buf.len())))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let result = ready!(Pin::new(&mut self.stream).poll_write_vectored(cx, bufs));
        Poll::Ready(result.or_else(|error| self.discard_if_closed(error, bufs.iter().map(|buf| buf.len()).sum())))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.control.resets_on_close.load(Ordering::Relaxed) {
            // Send only the reset, when the socket is dropped. If the peer answered a FIN before that, the port would
            // still enter `TIME_WAIT`.
            return Poll::Ready(Ok(set_socket_linger(&self.stream, Some(Duration::ZERO))?));
        }
        if self.control.resets_after_shutdown.load(Ordering::Relaxed) {
            set_socket_linger(&self.stream, Some(Duration::ZERO))?;
        }
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
