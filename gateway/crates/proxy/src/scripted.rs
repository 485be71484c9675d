//! Raw TCP clients and upstreams that give proxy tests control over every byte.

pub(crate) mod frames;

use std::net::SocketAddr;

use oncekey_testkit::TEST_TIMEOUT;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::task::TaskTracker;

/// Awaits `future` and panics after [`TEST_TIMEOUT`].
pub(crate) async fn with_timeout<F: Future>(future: F) -> F::Output {
    tokio::time::timeout(TEST_TIMEOUT, future).await.expect("future should complete before the timeout")
}

/// Starts an upstream that runs `serve` in a new task for each connection.
///
/// A panic in `serve` only closes that connection. Use a [`Listener`] to make assertions that the
/// client would not notice.
pub(crate) async fn spawn_upstream<T>(serve: impl Fn(Peer) -> T + Send + 'static) -> SocketAddr
where
    T: Future<Output = ()> + Send + 'static,
{
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    TaskTracker::new().spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            TaskTracker::new().spawn(serve(Peer::new(stream)));
        }
    });
    address
}

/// An upstream that the test controls, step by step.
///
/// Dropping it panics if the client opened a connection that the test did not accept.
pub(crate) struct Listener(std::net::TcpListener);

impl Listener {
    pub(crate) fn bind() -> Self {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        Self(listener)
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.0.local_addr().unwrap()
    }

    pub(crate) async fn accept(&self) -> Peer {
        let listener = TcpListener::from_std(self.0.try_clone().unwrap()).unwrap();
        let (stream, _) = with_timeout(listener.accept()).await.unwrap();
        Peer::new(stream)
    }

    pub(crate) async fn accept_http2(&self) -> frames::Http2Peer {
        frames::Http2Peer::accept(self.accept().await, &[]).await
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        assert!(std::thread::panicking() || self.0.accept().is_err(), "the client opened an unexpected connection");
    }
}

/// One end of a connection.
pub(crate) struct Peer {
    stream: TcpStream,
    buffer: Vec<u8>,
}

/// A received HTTP/1 message.
#[derive(Debug)]
pub(crate) struct Message {
    /// The lowercased head, without the final blank line.
    pub(crate) head: String,
    /// The decoded body, without trailers.
    pub(crate) body: Vec<u8>,
    /// The lowercased trailers.
    pub(crate) trailers: String,
}

impl Message {
    /// Returns the request line or status line.
    pub(crate) fn start_line(&self) -> &str {
        self.head.lines().next().unwrap_or_default()
    }

    /// Returns the value of the lowercase header `name`. Panics if the header is repeated.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        let headers = self.head.lines().skip(1).filter_map(|line| line.split_once(':'));
        let mut values = headers.filter(|(found, _)| *found == name).map(|(_, value)| value.trim());
        let value = values.next();
        assert!(values.next().is_none(), "duplicate {name} header: {}", self.head);
        value
    }
}

impl Peer {
    pub(crate) fn new(stream: TcpStream) -> Self {
        stream.set_nodelay(true).unwrap();
        Self { stream, buffer: Vec::new() }
    }

    pub(crate) async fn connect(address: SocketAddr) -> Self {
        Self::new(with_timeout(TcpStream::connect(address)).await.unwrap())
    }

    pub(crate) async fn send(&mut self, bytes: impl AsRef<[u8]>) {
        with_timeout(self.stream.write_all(bytes.as_ref())).await.unwrap();
    }

    /// Sends `bytes`. Returns `false` if the peer has closed the connection.
    pub(crate) async fn try_send(&mut self, bytes: impl AsRef<[u8]>) -> bool {
        with_timeout(self.stream.write_all(bytes.as_ref())).await.is_ok()
    }

    /// Returns the underlying stream. Panics if input is buffered.
    pub(crate) fn into_stream(self) -> TcpStream {
        assert!(self.buffer.is_empty());
        self.stream
    }

    /// Shuts down the write half.
    pub(crate) async fn shutdown(&mut self) {
        with_timeout(self.stream.shutdown()).await.unwrap();
    }

    /// Closes the connection with a TCP reset.
    pub(crate) fn reset(self) {
        self.stream.set_zero_linger().unwrap();
    }

    /// Returns `false` at EOF.
    async fn fill_buffer(&mut self) -> std::io::Result<bool> {
        Ok(with_timeout(self.stream.read_buf(&mut self.buffer)).await? > 0)
    }

    /// Returns the bytes before `delimiter`, or `None` if the connection closes first.
    async fn read_until(&mut self, delimiter: &[u8]) -> Option<Vec<u8>> {
        loop {
            if let Some(at) = self.buffer.windows(delimiter.len()).position(|window| window == delimiter) {
                let found = self.buffer.drain(..at).collect();
                self.buffer.drain(..delimiter.len());
                return Some(found);
            }
            if !self.fill_buffer().await.unwrap_or(false) {
                return None;
            }
        }
    }

    pub(crate) async fn read_bytes(&mut self, count: usize) -> Vec<u8> {
        let bytes = self.try_read_bytes(count).await;
        bytes.unwrap_or_else(|| panic!("the connection ended after {:?}", String::from_utf8_lossy(&self.buffer)))
    }

    /// Reads `count` bytes, or returns `None` if the connection closes first.
    pub(crate) async fn try_read_bytes(&mut self, count: usize) -> Option<Vec<u8>> {
        while self.buffer.len() < count {
            if !self.fill_buffer().await.unwrap_or(false) {
                return None;
            }
        }
        Some(self.buffer.drain(..count).collect())
    }

    /// Reads until EOF. Fails if the connection is reset.
    pub(crate) async fn read_to_end(&mut self) -> std::io::Result<Vec<u8>> {
        while self.fill_buffer().await? {}
        Ok(std::mem::take(&mut self.buffer))
    }

    /// Reads a message without its body, or returns `None` if the connection closes first.
    pub(crate) async fn read_head(&mut self) -> Option<Message> {
        let head = String::from_utf8(self.read_until(b"\r\n\r\n").await?).unwrap().to_ascii_lowercase();
        Some(Message { head, body: Vec::new(), trailers: String::new() })
    }

    /// Reads a complete message. The body is empty if there is no framing header.
    pub(crate) async fn try_read_message(&mut self) -> Option<Message> {
        let mut message = self.read_head().await?;
        if message.header("transfer-encoding") == Some("chunked") {
            loop {
                let size = String::from_utf8(self.read_until(b"\r\n").await?).unwrap();
                let size = usize::from_str_radix(&size, 16).unwrap();
                if size == 0 {
                    break;
                }
                message.body.extend(self.read_bytes(size).await);
                assert_eq!(self.read_bytes(2).await, b"\r\n");
            }
            loop {
                let line = String::from_utf8(self.read_until(b"\r\n").await?).unwrap();
                if line.is_empty() {
                    break;
                }
                message.trailers.push_str(&line.to_ascii_lowercase());
            }
        } else if let Some(length) = message.header("content-length") {
            let length = length.parse().unwrap();
            message.body = self.read_bytes(length).await;
        }
        Some(message)
    }

    /// Sends `response` for every request until the client closes.
    pub(crate) async fn respond_to_all(mut self, response: &str) {
        while self.try_read_message().await.is_some() {
            self.send(response).await;
        }
    }

    pub(crate) async fn read_message(&mut self) -> Message {
        self.try_read_message().await.expect("peer should send a message")
    }
}
