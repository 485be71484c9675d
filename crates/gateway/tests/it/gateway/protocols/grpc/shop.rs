//! A hand-written gRPC service and client with two methods: `shop.Orders/Place` (unary) and
//! `shop.Orders/PlaceAll` (streaming).

use std::convert::Infallible;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::task::{Context, Poll};

use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use futures_util::{FutureExt, Stream, TryStreamExt};
use http::HeaderValue;
use http::uri::PathAndQuery;
use http_body::Frame;
use http_body_util::BodyExt;
use hyper_util::rt::TokioIo;
use oncekey_testkit::tls::TestConnector;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tonic::body::Body;
use tonic::server::NamedService;
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Channel, Endpoint, Server};
use tonic::{Code, Request, Response, Status, Streaming};
use tonic_prost::ProstCodec;
use tower::{Service, service_fn};

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Order {
    #[prost(string, tag = "1")]
    pub(super) sku: String,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Receipt {
    #[prost(uint32, tag = "1")]
    pub(super) number: u32,
    #[prost(string, tag = "2")]
    pub(super) sku: String,
}

/// The service. The SKU `none` is not found, and `wait` blocks until [`Self::open_gate`] is called.
/// Clones share state.
#[derive(Clone)]
pub(super) struct Shop {
    executions: Arc<AtomicU32>,
    gate: Arc<Semaphore>,
}

impl Default for Shop {
    fn default() -> Self {
        Self { executions: Arc::default(), gate: Arc::new(Semaphore::new(0)) }
    }
}

impl Shop {
    pub(super) fn executions(&self) -> u32 {
        self.executions.load(Ordering::SeqCst)
    }

    pub(super) fn open_gate(&self) {
        self.gate.add_permits(1);
    }

    /// Serves on a free port until the returned set is dropped.
    pub(super) async fn serve(self) -> (SocketAddr, JoinSet<()>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("bind loopback port");
        let address = listener.local_addr().expect("local address");
        let serve = Server::builder().add_service(self).serve_with_incoming(TcpIncoming::from(listener));
        let mut server = JoinSet::new();
        server.spawn(serve.map(|result| result.expect("server should be running")));
        (address, server)
    }

    async fn place(self, order: Order) -> Result<Response<Receipt>, Status> {
        let number = self.executions.fetch_add(1, Ordering::SeqCst) + 1;
        match &*order.sku {
            "none" => return Err(Status::new(Code::NotFound, "no such thing: 100%")),
            "wait" => self.gate.acquire().await.expect("acquire permit").forget(),
            _ => {}
        }
        Ok(Response::new(Receipt { number, sku: order.sku }))
    }
}

impl NamedService for Shop {
    const NAME: &'static str = "shop.Orders";
}

impl Service<http::Request<Body>> for Shop {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<http::Response<Body>, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let shop = self.clone();
        async move {
            let place = service_fn(move |request: Request<Order>| shop.clone().place(request.into_inner()));
            let place_all = service_fn(|request| std::future::ready(Ok(place_all(request))));
            let mut grpc = tonic::server::Grpc::new(ProstCodec::default());
            let response = match request.uri().path() {
                "/shop.Orders/Place" => grpc.unary(place, request).await,
                _ => grpc.streaming(place_all, request).await,
            };
            Ok(response.map(|body| Body::new(body.map_frame(add_sum_trailer))))
        }
        .boxed()
    }
}

/// Adds a custom trailer next to the status.
fn add_sum_trailer(frame: Frame<bytes::Bytes>) -> Frame<bytes::Bytes> {
    match frame.into_trailers() {
        Ok(mut trailers) => {
            trailers.insert("x-sum", HeaderValue::from_static("42"));
            Frame::trailers(trailers)
        }
        Err(data) => data,
    }
}

fn place_all(request: Request<Streaming<Order>>) -> Response<impl Stream<Item = Result<Receipt, Status>>> {
    Response::new(request.into_inner().map_ok(|order| Receipt { number: 0, sku: order.sku }))
}

#[derive(Clone)]
pub(super) struct Client(Channel);

impl Client {
    /// Connects, using TLS if `tls` is set.
    pub(super) async fn connect(address: SocketAddr, tls: Option<TestConnector>) -> Self {
        let scheme = if tls.is_some() { "https" } else { "http" };
        let endpoint = Endpoint::new(format!("http://{address}")).expect("valid URL");
        let origin = format!("{scheme}://{address}").parse().expect("valid URL");
        let tls = tls.map(|tls| tls.with_alpn(&[b"h2"]));
        let connector = service_fn(move |_: http::Uri| {
            let tls = tls.clone();
            async move {
                let stream = TcpStream::connect(address).await?;
                stream.set_nodelay(true)?;
                let stream: Pin<Box<dyn Io>> = match tls {
                    None => Box::pin(stream),
                    Some(tls) => Box::pin(tls.connect(stream).await?),
                };
                Ok::<_, std::io::Error>(TokioIo::new(stream))
            }
        });
        Self(endpoint.origin(origin).connect_with_connector(connector).await.expect("connect"))
    }

    pub(super) async fn place(&mut self, request: Request<Order>) -> Result<Response<Receipt>, Status> {
        let mut client = tonic::client::Grpc::new(self.0.clone());
        client.ready().await.map_err(|error| Status::unknown(error.to_string()))?;
        client.unary(request, PathAndQuery::from_static("/shop.Orders/Place"), ProstCodec::default()).await
    }

    pub(super) async fn place_all(
        &mut self,
        orders: BoxStream<'static, Order>,
    ) -> Result<Response<Streaming<Receipt>>, Status> {
        let mut client = tonic::client::Grpc::new(self.0.clone());
        client.ready().await.map_err(|error| Status::unknown(error.to_string()))?;
        let path = PathAndQuery::from_static("/shop.Orders/PlaceAll");
        client.streaming(Request::new(orders), path, ProstCodec::default()).await
    }
}

trait Io: tokio::io::AsyncRead + tokio::io::AsyncWrite + Send {}

impl<T: tokio::io::AsyncRead + tokio::io::AsyncWrite + Send> Io for T {}
