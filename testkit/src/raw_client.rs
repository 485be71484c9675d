//! A raw HTTP/1 client that can send arbitrary bytes, including invalid requests.

mod framing;

use std::io;
use std::net::SocketAddr;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

use self::framing::{Framing, Head};
use crate::loopback;
use crate::wait::with_timeout;

/// A response with its headers exactly as received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RawResponse {
    /// The status code.
    pub status: u16,
    /// The headers, in their original order and case.
    pub headers: Vec<(String, String)>,
    /// The body, without transfer encoding.
    pub body: Vec<u8>,
    /// The trailer lines of a chunked body.
    pub trailers: Vec<(String, String)>,
}

impl RawResponse {
    /// Returns all values of a header in order. The name is case-insensitive.
    pub fn values(&self, name: &str) -> Vec<&str> {
        let matching = self.headers.iter().filter(|(other, _)| other.eq_ignore_ascii_case(name));
        matching.map(|(_, value)| value.as_str()).collect()
    }
}

/// A plaintext or TLS stream.
trait Transport: AsyncRead + AsyncWrite + Send + Unpin + std::fmt::Debug {
    fn tcp(&self) -> &TcpStream;
}

impl Transport for TcpStream {
    fn tcp(&self) -> &TcpStream {
        self
    }
}

#[cfg(feature = "tls")]
impl Transport for tokio_rustls::client::TlsStream<TcpStream> {
    fn tcp(&self) -> &TcpStream {
        self.get_ref().0
    }
}

/// A single connection. Operations fail with `TimedOut` after [`TEST_TIMEOUT`](crate::TEST_TIMEOUT). Reads are not
/// cancel safe and may lose data if dropped.
#[derive(Debug)]
pub struct RawClient {
    stream: Box<dyn Transport>,
    /// Buffered input.
    unread: Vec<u8>,
}

impl RawClient {
    /// Connects without TLS.
    pub async fn connect(address: SocketAddr) -> io::Result<Self> {
        let stream = loopback::connect(address).await?;
        Ok(Self { stream: Box::new(stream), unread: Vec::new() })
    }

    /// Connects and establishes TLS.
    #[cfg(feature = "tls")]
    pub async fn connect_tls(address: SocketAddr, tls: &crate::tls::TestConnector) -> io::Result<Self> {
        let stream = loopback::connect(address).await?;
        Ok(Self { stream: Box::new(with_timeout(tls.connect(stream)).await?), unread: Vec::new() })
    }

    /// Sends raw bytes.
    pub async fn write(&mut self, bytes: impl AsRef<[u8]>) -> io::Result<()> {
        with_timeout(self.stream.write_all(bytes.as_ref())).await
    }

    /// Shuts down the write half, after a close_notify if using TLS. Responses can still be read.
    pub async fn finish(&mut self) -> io::Result<()> {
        with_timeout(self.stream.shutdown()).await
    }

    /// Closes the connection with a TCP reset.
    pub fn reset(self) -> io::Result<()> {
        self.stream.tcp().set_zero_linger()
    }

    /// Reads one response, which may be a 1xx. Fails with `UnexpectedEof` if it is truncated, and
    /// with `InvalidData` if it is malformed or ambiguously framed.
    pub async fn read_response(&mut self) -> io::Result<RawResponse> {
        with_timeout(self.parse_response(false)).await
    }

    /// Reads the response to a HEAD request, which has no body regardless of its headers.
    pub async fn read_head_response(&mut self) -> io::Result<RawResponse> {
        with_timeout(self.parse_response(true)).await
    }

    /// Reads raw bytes up to and including `delimiter`.
    pub async fn read_until(&mut self, delimiter: impl AsRef<[u8]>) -> io::Result<Vec<u8>> {
        with_timeout(self.take_until(delimiter.as_ref())).await
    }

    /// Reads raw bytes until EOF. Fails if the connection is reset.
    pub async fn read_to_end(&mut self) -> io::Result<Vec<u8>> {
        with_timeout(async {
            while self.fill().await? {}
            Ok(std::mem::take(&mut self.unread))
        })
        .await
    }

    async fn parse_response(&mut self, is_head: bool) -> io::Result<RawResponse> {
        let Head { status, headers } = Head::parse(&self.take_until(b"\r\n\r\n").await?)?;
        let mut trailers = Vec::new();
        let framing = if is_head { Framing::Length(0) } else { Framing::detect(status, &headers)? };
        let body = match framing {
            Framing::Length(length) => self.take(length).await?,
            Framing::Chunked => self.take_chunks(&mut trailers).await?,
            Framing::Close => self.read_to_end().await?,
        };
        Ok(RawResponse { status, headers, body, trailers })
    }

    async fn take_chunks(&mut self, trailers: &mut Vec<(String, String)>) -> io::Result<Vec<u8>> {
        let mut body = Vec::new();
        loop {
            let length = framing::chunk_length(&self.take_until(b"\r\n").await?)?;
            if length == 0 {
                break;
            }
            body.extend(self.take(length).await?);
            if self.take(2).await? != b"\r\n" {
                return Err(framing::invalid("chunk does not match its declared size"));
            }
        }
        loop {
            let line = self.take_until(b"\r\n").await?;
            if line == b"\r\n" {
                return Ok(body);
            }
            trailers.push(framing::parse_header(&line)?);
        }
    }

    async fn take_until(&mut self, delimiter: &[u8]) -> io::Result<Vec<u8>> {
        let mut searched = 0;
        loop {
            if let Some(at) = memchr::memmem::find(&self.unread[searched..], delimiter) {
                return self.take(searched + at + delimiter.len()).await;
            }
            // The delimiter may begin in the last bytes and end in the next read.
            searched = (self.unread.len() + 1).saturating_sub(delimiter.len());
            self.fill_or_fail().await?;
        }
    }

    async fn take(&mut self, length: usize) -> io::Result<Vec<u8>> {
        while self.unread.len() < length {
            self.fill_or_fail().await?;
        }
        let rest = self.unread.split_off(length);
        Ok(std::mem::replace(&mut self.unread, rest))
    }

    async fn fill_or_fail(&mut self) -> io::Result<()> {
        if self.fill().await? {
            return Ok(());
        }
        let unread = String::from_utf8_lossy(&self.unread).into_owned();
        Err(io::Error::new(io::ErrorKind::UnexpectedEof, format!("the connection ended after {unread:?}")))
    }

    /// Reads once from the socket. Returns `false` at EOF.
    async fn fill(&mut self) -> io::Result<bool> {
        self.unread.reserve(64 * 1024);
        Ok(self.stream.read_buf(&mut self.unread).await? > 0)
    }
}
