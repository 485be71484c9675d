//! Detects whether a connection goes directly to the server or through a pooler.
//!
//! Session state (settings and prepared statements) is reliable only on a direct connection. The
//! server reports its backend PID at startup, whereas a pooler makes one up. Comparing that PID
//! with `pg_backend_pid()` distinguishes the two.
//!
//! tokio-postgres exposes the startup PID only inside a cancel request, so this module writes one
//! to memory and parses it. The request is never sent.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream, ReadBuf, duplex};
use tokio_postgres::Client;
use tokio_postgres::tls::{ChannelBinding, TlsConnect, TlsStream};

/// Returns the backend PID reported at connection startup.
pub(crate) async fn backend_pid(client: &Client) -> Option<i32> {
    /// A cancel request consists of a length, a code, the PID and a secret, of four bytes each.
    const REQUEST_LEN: usize = 16;
    const PID_BYTES: std::ops::Range<usize> = 8..12;
    let (client_end, mut server_end) = duplex(64);
    // Accept the TLS request that some `sslmode` values send first.
    server_end.write_all(b"S").await.ok()?;
    client.cancel_token().cancel_query_raw(client_end, FakeTls).await.ok()?;
    let mut written = Vec::new();
    server_end.read_to_end(&mut written).await.ok()?;
    let request = written.get(written.len().checked_sub(REQUEST_LEN)?..)?;
    request.get(PID_BYTES)?.try_into().ok().map(i32::from_be_bytes)
}

/// A no-op TLS connector for the in-memory stream.
struct FakeTls;

struct MemoryStream(DuplexStream);

impl TlsConnect<DuplexStream> for FakeTls {
    type Stream = MemoryStream;
    type Error = io::Error;
    type Future = std::future::Ready<io::Result<MemoryStream>>;

    fn connect(self, stream: DuplexStream) -> Self::Future {
        std::future::ready(Ok(MemoryStream(stream)))
    }
}

impl TlsStream for MemoryStream {
    fn channel_binding(&self) -> ChannelBinding {
        ChannelBinding::none()
    }
}

impl AsyncRead for MemoryStream {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, out: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, out)
    }
}

impl AsyncWrite for MemoryStream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}
