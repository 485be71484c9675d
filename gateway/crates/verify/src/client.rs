//! An HTTP/1.1 client that uses one connection per request.
//!
//! The checks need to control when a request is written and when its connection closes, and to send
//! paths without normalization. The client never follows a redirect, retries or uses a proxy.

use std::error::Error;
use std::fmt;
use std::io::{self, Read as _};
use std::os::fd::AsFd as _;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, MaybeDone, maybe_done};
use http::header::{AsHeaderName, CONTENT_ENCODING, DATE, RETRY_AFTER};
use http::{HeaderMap, StatusCode};
use http_body_util::{BodyExt as _, Full, LengthLimitError, Limited};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use rustls_platform_verifier::BuilderVerifierExt as _;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;

use crate::target::Target;

/// The limit for request and response bodies. It also applies after decompression.
pub(crate) const MAX_BODY_BYTES: usize = 1024 * 1024;

/// Why a request has no usable response.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ClientError {
    #[error("the connection failed: {0}")]
    Connect(io::Error),
    #[error("no response arrived: {0}")]
    NoResponse(String),
    #[error("the response body is unusable: {0}")]
    Body(String),
}

/// A complete response.
pub(crate) struct Response {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    /// The decoded body. Empty if its encoding is not supported.
    pub(crate) body: Bytes,
    /// The time from the request to the response's head, minus the network's round-trip time.
    pub(crate) server_time: Duration,
}

impl Response {
    pub(crate) fn header(&self, name: impl AsHeaderName) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// Returns whether the request was accepted. A 303 is the usual result of a successful form submission.
    pub(crate) fn is_success(&self) -> bool {
        self.status.is_success() || self.status == StatusCode::SEE_OTHER
    }

    /// Returns whether a header such as `Idempotent-Replayed` marks this response as a replay.
    pub(crate) fn has_replay_header(&self) -> bool {
        self.headers.iter().any(|(name, value)| {
            name.as_str().contains("replay") && (value.as_bytes().eq_ignore_ascii_case(b"true") || value == "1")
        })
    }

    /// Returns the problem code if oncekey generated this response.
    pub(crate) fn problem(&self) -> Option<&str> {
        let is_code = |code: &&str| code.len() < 32 && code.bytes().all(|b| b.is_ascii_lowercase() || b == b'-');
        self.header("oncekey-problem").filter(is_code)
    }

    pub(crate) fn retry_after(&self) -> Option<Duration> {
        let value = self.header(RETRY_AFTER)?;
        if let Ok(seconds) = value.parse() {
            return Some(Duration::from_secs(seconds));
        }
        let now = httpdate::parse_http_date(self.header(DATE)?).ok()?;
        httpdate::parse_http_date(value).ok()?.duration_since(now).ok()
    }
}

/// Shows the status and problem code only, because a server may echo credentials anywhere else.
impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.status.as_u16())?;
        self.problem().map_or(Ok(()), |code| write!(f, " ({code})"))
    }
}

/// Opens connections to the target.
pub(crate) struct Client<'a> {
    target: &'a Target,
    timeout: Duration,
    /// Loaded on first use, because a machine that only uses `http` may have no root certificates.
    tls: Option<TlsConnector>,
    /// The shortest time that a TCP handshake has taken.
    round_trip: Duration,
}

impl<'a> Client<'a> {
    pub(crate) const fn new(target: &'a Target, timeout: Duration) -> Self {
        Self { target, timeout, tls: None, round_trip: Duration::MAX }
    }

    pub(crate) async fn connect(&mut self) -> Result<Connection, ClientError> {
        let result = timeout(self.timeout, self.open()).await;
        result.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())).map_err(ClientError::Connect)
    }

    async fn open(&mut self) -> io::Result<Connection> {
        let Target { host, port, is_https, .. } = self.target;
        let addresses = match self.target.loopback_addresses() {
            Some(addresses) => addresses,
            None => tokio::net::lookup_host((host.as_str(), *port)).await?.collect(),
        };
        let started = Instant::now();
        let tcp = TcpStream::connect(addresses.as_slice()).await?;
        self.round_trip = self.round_trip.min(started.elapsed());
        tcp.set_nodelay(true)?;
        let socket = tcp.as_fd().try_clone_to_owned()?.into();
        let stream: Box<dyn Stream> = if *is_https {
            let name = ServerName::try_from(host.clone()).map_err(io::Error::other)?;
            Box::new(self.tls().map_err(io::Error::other)?.connect(name, tcp).await?)
        } else {
            Box::new(tcp)
        };
        let handshake = http1::Builder::new().title_case_headers(true).handshake(TokioIo::new(stream));
        let (sender, driver) = handshake.await.map_err(io::Error::other)?;
        Ok(Connection { sender, driver, socket, round_trip: self.round_trip, timeout: self.timeout })
    }

    fn tls(&mut self) -> Result<TlsConnector, rustls::Error> {
        if let Some(tls) = &self.tls {
            return Ok(tls.clone());
        }
        let config = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()))
            .with_safe_default_protocol_versions()?
            .with_platform_verifier()?
            .with_no_client_auth();
        Ok(self.tls.insert(Arc::new(config).into()).clone())
    }
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// A connection that is ready for one request.
pub(crate) struct Connection {
    sender: http1::SendRequest<Full<Bytes>>,
    driver: http1::Connection<TokioIo<Box<dyn Stream>>, Full<Bytes>>,
    /// A second, non-blocking handle to the socket, which shows whether unread data has arrived.
    socket: std::net::TcpStream,
    round_trip: Duration,
    timeout: Duration,
}

impl Connection {
    /// Writes the request immediately, as far as the socket's buffer allows.
    pub(crate) fn send(self, request: http::Request<Full<Bytes>>) -> Exchange {
        let Self { mut sender, driver, socket, round_trip, timeout: limit } = self;
        let has_head = Arc::new(AtomicBool::new(false));
        let (started, head) = (Instant::now(), sender.send_request(request));
        let head_flag = Arc::clone(&has_head);
        let receive = async move {
            let timed_out = || format!("timed out after {limit:?}");
            let response = timeout(limit, head).await.map_err(|_| ClientError::NoResponse(timed_out()))?;
            let (head, body) = response.map_err(|error| ClientError::NoResponse(describe(&error)))?.into_parts();
            head_flag.store(true, Ordering::Relaxed);
            let elapsed = started.elapsed();
            let body = timeout(limit.saturating_sub(elapsed), Limited::new(body, MAX_BODY_BYTES).collect()).await;
            let body = body.map_err(|_| ClientError::Body(timed_out()))?.map_err(|error| {
                if error.is::<LengthLimitError>() { too_large() } else { ClientError::Body(describe(&*error)) }
            })?;
            drop(sender);
            let body = decode(&head.headers, body.to_bytes())?;
            let server_time = elapsed.saturating_sub(round_trip);
            Ok(Response { status: head.status, headers: head.headers, body, server_time })
        };
        let response = async move {
            // The driver passes its errors to `receive`.
            let drive = driver.then(|_| std::future::pending());
            tokio::select! { biased; never = drive => never, result = receive => result }
        };
        let mut exchange = Exchange { response: maybe_done(response.boxed()), has_head, socket };
        exchange.advance();
        exchange
    }
}

/// A request that has been sent. Dropping it closes the connection.
pub(crate) struct Exchange {
    response: MaybeDone<BoxFuture<'static, Result<Response, ClientError>>>,
    has_head: Arc<AtomicBool>,
    socket: std::net::TcpStream,
}

impl Exchange {
    /// Does the I/O that is possible without waiting. Returns whether the exchange is finished.
    fn advance(&mut self) -> bool {
        (&mut self.response).now_or_never().is_some()
    }

    /// Returns whether the server has started to respond, or has closed the connection.
    pub(crate) async fn has_responded(&mut self) -> bool {
        loop {
            if self.advance() || self.has_head.load(Ordering::Relaxed) {
                return true;
            }
            // The runtime learns of new data with a delay, so ask the socket. The data still has to be
            // parsed, because it may be a TLS session ticket instead of a response.
            if self.socket.peek(&mut [0]).is_err() {
                return false;
            }
            tokio::task::yield_now().await;
        }
    }

    pub(crate) async fn finish(mut self) -> Result<Response, ClientError> {
        (&mut self.response).await;
        Pin::new(&mut self.response).take_output().expect("the future has completed")
    }
}

/// Decompresses a body that the server encoded although the request asked it not to.
fn decode(headers: &HeaderMap, body: Bytes) -> Result<Bytes, ClientError> {
    match headers.get(CONTENT_ENCODING).map(|value| value.as_bytes().to_ascii_lowercase()).as_deref() {
        None | Some(b"identity") => Ok(body),
        Some(b"gzip") if !body.is_empty() => {
            let mut decoded = Vec::new();
            let mut reader = flate2::read::GzDecoder::new(&*body).take(MAX_BODY_BYTES as u64 + 1);
            reader.read_to_end(&mut decoded).map_err(|error| ClientError::Body(error.to_string()))?;
            if decoded.len() > MAX_BODY_BYTES { Err(too_large()) } else { Ok(decoded.into()) }
        }
        Some(_) => Ok(Bytes::new()),
    }
}

fn too_large() -> ClientError {
    ClientError::Body("it is larger than 1 MiB".to_owned())
}

fn describe(error: &dyn Error) -> String {
    error.source().map_or_else(|| error.to_string(), |source| format!("{error}: {source}"))
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    /// The concurrency and disconnect checks would pass without evidence if this were reported late.
    #[tokio::test]
    async fn response_is_noticed_before_the_runtime_reports_it() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let target = Target::parse(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
        let connection = Client::new(&target, Duration::from_mins(1)).connect().await.unwrap();
        let mut exchange = connection.send(http::Request::default());
        // These calls block the runtime, so the request must already have been written.
        let (mut server, _) = listener.accept().unwrap();
        server.read_exact(&mut [0; 3]).unwrap();
        assert!(!exchange.has_responded().await);

        server.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n").unwrap();
        while exchange.socket.peek(&mut [0]).is_err() {
            std::thread::yield_now();
        }
        assert!(exchange.has_responded().await);
    }
}
