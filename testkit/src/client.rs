//! An HTTP/1.1 client for valid requests.

use std::io;
use std::net::SocketAddr;

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Method, Request, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::JoinSet;

use crate::TEST_TIMEOUT;
use crate::loopback;

/// A request that can be sent repeatedly.
#[derive(Clone, Debug)]
pub struct TestRequest {
    pub(crate) method: Method,
    pub(crate) path: String,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl TestRequest {
    /// Creates a request with an empty body.
    pub fn new(method: Method, path: impl Into<String>) -> Self {
        Self { method, path: path.into(), headers: HeaderMap::new(), body: Bytes::new() }
    }

    /// Creates a GET request.
    pub fn get(path: impl Into<String>) -> Self {
        Self::new(Method::GET, path)
    }

    /// Creates a POST request.
    pub fn post(path: impl Into<String>) -> Self {
        Self::new(Method::POST, path)
    }

    /// Adds an `X-Account-Id` header.
    #[must_use]
    pub fn scope(self, scope: &str) -> Self {
        self.header("x-account-id", scope)
    }

    /// Adds an `Idempotency-Key` header.
    #[must_use]
    pub fn key(self, key: &str) -> Self {
        self.header("idempotency-key", key)
    }

    /// Appends a header.
    ///
    /// # Panics
    /// If the name or value is invalid. Use [`RawClient`](crate::RawClient) to send invalid headers.
    #[must_use]
    pub fn header(mut self, name: &str, value: &str) -> Self {
        let name = HeaderName::from_bytes(name.as_bytes()).expect("header name should be valid");
        self.headers.append(name, HeaderValue::from_bytes(value.as_bytes()).expect("header value should be valid"));
        self
    }

    /// Sets the body and a JSON content type.
    #[must_use]
    pub fn json(self, body: impl Into<Bytes>) -> Self {
        self.header("content-type", "application/json").body(body)
    }

    /// Sets the body.
    #[must_use]
    pub fn body(mut self, body: impl Into<Bytes>) -> Self {
        self.body = body.into();
        self
    }
}

/// A fully buffered response.
#[derive(Clone, Debug)]
pub struct TestResponse {
    /// The status code.
    pub status: StatusCode,
    /// The headers. Repeated headers keep their order.
    pub headers: HeaderMap,
    /// The body, without transfer encoding.
    pub body: Bytes,
    /// The trailers, if any.
    pub trailers: HeaderMap,
}

impl TestResponse {
    /// Returns the first value of a header, if it is present and ASCII.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).and_then(|value| value.to_str().ok())
    }

    /// Returns whether the response is marked as a replay.
    pub fn is_replay(&self) -> bool {
        self.header("idempotent-replayed") == Some("true")
    }

    /// Returns the problem code if oncekey generated the response.
    pub fn problem(&self) -> Option<&str> {
        self.header("oncekey-problem")
    }

    /// Parses the body as JSON.
    ///
    /// # Panics
    /// If the body is not valid JSON.
    pub fn json(&self) -> serde_json::Value {
        let parsed = serde_json::from_slice(&self.body);
        parsed.unwrap_or_else(|error| panic!("{error} in {:?}", String::from_utf8_lossy(&self.body)))
    }
}

/// A client with one lazily opened keep-alive connection. It never retries a request. Create
/// several clients to simulate concurrent users.
#[derive(Debug)]
pub struct Client {
    address: SocketAddr,
    #[cfg(feature = "tls")]
    tls: Option<crate::tls::TestConnector>,
    connection: Mutex<Option<Connection>>,
}

#[derive(Debug)]
struct Connection {
    sender: http1::SendRequest<Full<Bytes>>,
    _driver: JoinSet<hyper::Result<()>>,
}

impl Client {
    /// Creates a plaintext client.
    pub fn new(address: SocketAddr) -> Self {
        Self {
            address,
            #[cfg(feature = "tls")]
            tls: None,
            connection: Mutex::default(),
        }
    }

    /// Creates a TLS client.
    #[cfg(feature = "tls")]
    pub fn over_tls(address: SocketAddr, tls: crate::tls::TestConnector) -> Self {
        Self { address, tls: Some(tls), connection: Mutex::default() }
    }

    /// Sends a POST with a scope, a key and a JSON body.
    pub async fn post(&self, path: &str, scope: &str, key: &str, body: impl Into<Bytes>) -> io::Result<TestResponse> {
        self.call(&TestRequest::post(path).scope(scope).key(key).json(body)).await
    }

    /// Sends a request and reads the full response. Fails on a connection or protocol error, or
    /// after [`TEST_TIMEOUT`]. Dropping the future closes the connection.
    pub async fn call(&self, request: &TestRequest) -> io::Result<TestResponse> {
        tokio::time::timeout(TEST_TIMEOUT, self.call_without_timeout(request)).await?
    }

    /// Like [`call`](Self::call), for a request that stays open while the test does other work.
    pub async fn call_without_timeout(&self, request: &TestRequest) -> io::Result<TestResponse> {
        let mut connection = self.connect().await?;
        let response = connection.sender.send_request(self.build(request)).await.map_err(io::Error::other)?;
        let (head, body) = response.into_parts();
        let body = body.collect().await.map_err(io::Error::other)?;
        let trailers = body.trailers().cloned().unwrap_or_default();
        *self.connection.lock() = Some(connection);
        Ok(TestResponse { status: head.status, headers: head.headers, body: body.to_bytes(), trailers })
    }

    /// Takes the cached connection if it is still open, or opens a new one.
    async fn connect(&self) -> io::Result<Connection> {
        let cached = self.connection.lock().take();
        if let Some(mut connection) = cached
            && connection.sender.ready().await.is_ok()
        {
            return Ok(connection);
        }
        let stream = loopback::connect(self.address).await?;
        #[cfg(feature = "tls")]
        if let Some(tls) = &self.tls {
            let stream = Box::pin(tls.connect(stream)).await?;
            return Self::handshake(Box::new(stream)).await;
        }
        Self::handshake(stream).await
    }

    async fn handshake(stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) -> io::Result<Connection> {
        let (sender, driver) = http1::handshake(TokioIo::new(stream)).await.map_err(io::Error::other)?;
        let mut tasks = JoinSet::new();
        tasks.spawn(driver);
        Ok(Connection { sender, _driver: tasks })
    }

    fn build(&self, spec: &TestRequest) -> Request<Full<Bytes>> {
        let mut request = Request::new(Full::new(spec.body.clone()));
        *request.method_mut() = spec.method.clone();
        *request.uri_mut() = spec.path.parse().expect("request target should be valid");
        *request.headers_mut() = spec.headers.clone();
        let host = HeaderValue::from_str(&self.address.to_string()).expect("an address is a valid header value");
        request.headers_mut().entry(http::header::HOST).or_insert(host);
        request
    }
}
