//! Server tests that use raw clients and scripted upstreams.

mod early_responses;
mod eviction;
mod framing;
mod http10;
mod http2;
mod shutdown;
mod streams;
mod tunnels;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response};
use http_body_util::BodyExt;
use oncekey_store::{ManualClock, Timestamp};
use oncekey_tower::{BodyError, RequestBody, ResponseBody};
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tower::{Service, ServiceExt};

use super::{ClientBody, ErrorResponses, HttpHandler, HttpService, ServerOptions, ServiceFuture, SharedHandler, serve};
use crate::drain::Drain;
use crate::scripted::{Listener, Message, Peer, spawn_upstream, with_timeout};
use crate::upstream::{Endpoint, Upstream, UpstreamError, UpstreamOptions};

trait TowerService:
    Service<Request<ClientBody>, Response = Response<ResponseBody>, Future: Send, Error: Into<BodyError>>
    + Clone
    + Send
    + Sync
    + 'static
{
}

impl<S> TowerService for S where
    S: Service<Request<ClientBody>, Response = Response<ResponseBody>, Future: Send, Error: Into<BodyError>>
        + Clone
        + Send
        + Sync
        + 'static
{
}

struct Tower<S>(S);

impl<S: TowerService> HttpService for Tower<S> {
    fn call(&self, request: Request<ClientBody>) -> ServiceFuture {
        // The server looks for `NotExecuted` among the error's sources.
        Box::pin(self.0.clone().map_err(|error| UpstreamError::Interrupted(error.into())).oneshot(request))
    }
}

/// The server under test.
struct Gateway {
    address: SocketAddr,
    drain: Drain,
}

impl Gateway {
    async fn start(service: impl TowerService) -> Self {
        Self::with_options(service, options(), Drain::new()).await
    }

    async fn with_options(service: impl TowerService, options: ServerOptions, drain: Drain) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let errors = ErrorResponses { retry_after: Duration::from_secs(2), ..ErrorResponses::default() };
        let handler = SharedHandler::new(HttpHandler { service: Tower(service), errors });
        serve(listener, None, Arc::new(move || handler.get()), &options, &drain);
        Self { address, drain }
    }

    async fn proxy_to(upstream: SocketAddr) -> Self {
        let drain = Drain::new();
        let clock = Arc::new(ManualClock::at(Timestamp::from_micros(0)));
        let upstream_options = UpstreamOptions::new(vec![Endpoint::http(upstream.to_string().parse().unwrap())]);
        let upstream = Upstream::new(upstream_options, clock, drain.clone());
        let proxy = upstream
            .map_request(|request: Request<ClientBody>| request.map(RequestBody::streaming))
            .map_response(|response| response.map(ResponseBody::streaming));
        Self::with_options(proxy, options(), drain).await
    }

    /// Proxies to an upstream that runs `serve` for each connection.
    async fn proxy_to_script<T>(serve: impl Fn(Peer) -> T + Send + 'static) -> Self
    where
        T: Future<Output = ()> + Send + 'static,
    {
        Self::proxy_to(spawn_upstream(serve).await).await
    }

    /// Reads each request fully and sends a summary to both the client and the returned channel.
    async fn echo() -> (Self, mpsc::UnboundedReceiver<String>) {
        let (sender, received) = mpsc::unbounded_channel();
        let service = tower::service_fn(move |request: Request<ClientBody>| {
            let sender = sender.clone();
            async move {
                let (head, body) = request.into_parts();
                let body = body.collect().await?.to_bytes();
                let host = head.headers.get("host").map_or("-", |host| host.to_str().unwrap());
                let summary = format!("{} {host} {} {}", head.method, head.uri, String::from_utf8_lossy(&body));
                sender.send(summary.clone()).unwrap();
                Ok::<_, BodyError>(Response::new(ResponseBody::whole(Bytes::from(summary))))
            }
        });
        (Self::start(service).await, received)
    }

    /// Responds 200 to GET and 413 to other methods, without reading the body.
    async fn reject_uploads() -> Self {
        let service = tower::service_fn(|request: Request<ClientBody>| async move {
            let mut response = Response::new(ResponseBody::whole(Bytes::from_static(b"body")));
            if request.method() != http::Method::GET {
                *response.status_mut() = http::StatusCode::PAYLOAD_TOO_LARGE;
            }
            Ok::<_, BodyError>(response)
        });
        Self::start(service).await
    }

    async fn client(&self) -> Peer {
        Peer::connect(self.address).await
    }

    /// Sends bytes on a new connection and returns the connection.
    async fn send(&self, bytes: impl AsRef<[u8]>) -> Peer {
        let mut client = self.client().await;
        client.send(bytes).await;
        client
    }

    /// Sends bytes on a new connection and reads one response.
    async fn request(&self, request: impl AsRef<[u8]>) -> Message {
        self.send(request).await.read_message().await
    }
}

/// Sends `request` through a new proxy. Returns the client's connection and the upstream's.
async fn proxy_request(request: &str) -> (Peer, Peer) {
    let listener = Listener::bind();
    let client = Gateway::proxy_to(listener.address()).await.send(request).await;
    (client, listener.accept().await)
}

/// Returns limits high enough that tests do not reach them by accident.
fn options() -> ServerOptions {
    ServerOptions {
        max_connections: 1000,
        max_streams: 100,
        max_header_bytes: 16 * 1024,
        max_headers: 100,
        header_read_timeout: Duration::from_mins(1),
        body_read_timeout: Duration::from_mins(1),
        write_timeout: Duration::from_mins(1),
        idle_timeout: Duration::from_mins(1),
    }
}

const GET: &str = "GET /next HTTP/1.1\r\nHost: shop.example\r\n\r\n";

/// Reads a response and asserts that the connection then closes gracefully.
async fn read_last_response(client: &mut Peer) -> Message {
    let message = client.read_message().await;
    assert_eq!(client.read_to_end().await.unwrap(), b"", "unexpected data after {}", message.head);
    message
}
