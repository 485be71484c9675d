//! An HTTP/2 client with concurrent streams that tests can reset or leave unfinished.

use std::io;
use std::net::SocketAddr;

use bytes::Bytes;
use h2::client::{Builder, ResponseFuture, SendRequest};
use h2::{RecvStream, SendStream};
use http::{HeaderMap, Request, Response, Version};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::JoinSet;

use crate::client::{TestRequest, TestResponse};
use crate::{TEST_TIMEOUT, loopback};

/// A single HTTP/2 connection that closes on drop. It never reconnects.
#[derive(Debug)]
pub struct Http2Client {
    sender: SendRequest<Bytes>,
    address: SocketAddr,
    scheme: &'static str,
    driver: JoinSet<Result<(), h2::Error>>,
}

impl Http2Client {
    /// Connects with prior knowledge and a 16 MiB stream window.
    pub async fn connect(address: SocketAddr) -> io::Result<Self> {
        Self::handshake(loopback::connect(address).await?, address, "http").await
    }

    /// Connects over TLS, offering only HTTP/2.
    #[cfg(feature = "tls")]
    pub async fn over_tls(address: SocketAddr, tls: &crate::tls::TestConnector) -> io::Result<Self> {
        let stream = loopback::connect(address).await?;
        let tls = tls.clone().with_alpn(&[b"h2"]);
        let stream = Box::pin(tls.connect(stream)).await?;
        Self::handshake(Box::new(stream), address, "https").await
    }

    async fn handshake(
        stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
        address: SocketAddr,
        scheme: &'static str,
    ) -> io::Result<Self> {
        let mut builder = Builder::new();
        builder.initial_window_size(16 << 20).initial_connection_window_size(64 << 20).enable_push(false);
        let (sender, connection) = builder.handshake(stream).await.map_err(io::Error::other)?;
        let mut driver = JoinSet::new();
        driver.spawn(connection);
        Ok(Self { sender, address, scheme, driver })
    }

    /// Sends a request and reads the full response. Fails on a reset or connection error, or after
    /// [`TEST_TIMEOUT`]. Dropping the future resets the stream.
    pub async fn call(&self, request: &TestRequest) -> io::Result<TestResponse> {
        let exchange = async {
            let (response, mut body) = self.open(request, request.body.is_empty()).await?;
            if !request.body.is_empty() {
                body.send_data(request.body.clone(), true).map_err(io::Error::other)?;
            }
            collect_response(response.await.map_err(io::Error::other)?).await
        };
        tokio::time::timeout(TEST_TIMEOUT, exchange).await?
    }

    /// Sends only the request head. The caller sends the body unless `end_stream` is set.
    pub async fn open(
        &self,
        request: &TestRequest,
        end_stream: bool,
    ) -> io::Result<(ResponseFuture, SendStream<Bytes>)> {
        let mut sender = self.sender.clone().ready().await.map_err(io::Error::other)?;
        sender.send_request(self.build(request), end_stream).map_err(io::Error::other)
    }

    /// Waits for the connection to close and returns its error, if any.
    ///
    /// # Panics
    /// If the connection is still open after [`TEST_TIMEOUT`].
    pub async fn wait_for_close(mut self) -> Option<h2::Error> {
        let joined =
            tokio::time::timeout(TEST_TIMEOUT, self.driver.join_next()).await.expect("connection should close");
        joined.expect("the driver was spawned").expect("driver should not panic").err()
    }

    fn build(&self, spec: &TestRequest) -> Request<()> {
        let mut request = Request::new(());
        *request.version_mut() = Version::HTTP_2;
        *request.method_mut() = spec.method.clone();
        let target = format!("{}://{}{}", self.scheme, self.address, spec.path);
        *request.uri_mut() = target.parse().expect("request target should be valid");
        *request.headers_mut() = spec.headers.clone();
        request
    }
}

/// Reads an HTTP/2 response, including its trailers.
pub async fn collect_response(response: Response<RecvStream>) -> io::Result<TestResponse> {
    let (head, mut body) = response.into_parts();
    let mut bytes = Vec::new();
    while let Some(data) = body.data().await {
        let data = data.map_err(io::Error::other)?;
        body.flow_control().release_capacity(data.len()).map_err(io::Error::other)?;
        bytes.extend_from_slice(&data);
    }
    let trailers = body.trailers().await.map_err(io::Error::other)?.unwrap_or_else(HeaderMap::new);
    Ok(TestResponse { status: head.status, headers: head.headers, body: bytes.into(), trailers })
}
