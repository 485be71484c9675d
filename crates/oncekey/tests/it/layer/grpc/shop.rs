//! A handwritten gRPC service and client for `shop.Orders/Place`.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::task::{Context, Poll};

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, Stream};
use http_body::Frame;
use http_body_util::BodyExt;
use oncekey::IdempotencyLayer;
use oncekey::engine::Attempt;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tonic::body::Body;
use tonic::server::NamedService;
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Channel, Endpoint, Server};
use tonic::{Request, Response, Status};
use tonic_prost::ProstCodec;
use tower::Service;

use crate::layer::harness::spawn;

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Order {
    #[prost(string, tag = "1")]
    pub(crate) sku: String,
    #[prost(uint32, tag = "2")]
    pub(crate) amount: u32,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Receipt {
    #[prost(uint32, tag = "1")]
    pub(crate) number: u32,
    #[prost(string, tag = "2")]
    pub(crate) sku: String,
}

/// Receives the call number, starting at 1.
pub(crate) type Handler =
    Arc<dyn Fn(u32, Order) -> BoxFuture<'static, Result<Response<Receipt>, Status>> + Send + Sync>;

#[derive(Clone)]
pub(crate) struct Shop {
    handler: Handler,
    runs: Arc<AtomicU32>,
    trailer_status: Arc<Mutex<Option<Status>>>,
}

impl Shop {
    pub(crate) fn new(handler: Handler) -> Self {
        Self { handler, runs: Arc::default(), trailer_status: Arc::default() }
    }

    pub(crate) fn runs(&self) -> u32 {
        self.runs.load(Ordering::SeqCst)
    }

    fn place(&self, request: Request<Order>) -> BoxFuture<'static, Result<Response<Receipt>, Status>> {
        let keyed = request.metadata().contains_key("idempotency-key");
        let attempt = request.extensions().get::<Attempt>();
        assert_eq!(attempt.is_some(), keyed, "only keyed calls have an attempt");
        assert!(attempt.is_none_or(|attempt| attempt.number >= 1));
        let number = self.runs.fetch_add(1, Ordering::SeqCst) + 1;
        (self.handler)(number, request.into_inner())
    }

    /// Overrides the status in the trailers of every response.
    pub(crate) fn fail_after_message(&self, status: Status) {
        *self.trailer_status.lock() = Some(status);
    }

    /// Starts the server on a free port and returns a connected client.
    pub(crate) async fn serve(self, layer: IdempotencyLayer) -> Client {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let server = Server::builder().layer(layer).add_service(self);
        spawn(async move { server.serve_with_incoming(TcpIncoming::from(listener)).await.unwrap() });
        Client(Endpoint::new(format!("http://{address}")).unwrap().connect().await.unwrap())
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
        assert_eq!(request.uri().path(), "/shop.Orders/Place");
        assert!(!request.headers().contains_key("grpc-timeout"), "the client deadline must not be forwarded");
        let shop = self.clone();
        async move {
            let trailer_status = shop.trailer_status.lock().clone();
            let place = tower::service_fn(move |request| shop.place(request));
            let response = tonic::server::Grpc::new(ProstCodec::default()).unary(place, request).await;
            Ok(match trailer_status {
                Some(status) => response.map(|body| with_trailer_status(body, &status)),
                None => response,
            })
        }
        .boxed()
    }
}

fn with_trailer_status(body: Body, status: &Status) -> Body {
    let mut trailers = http::HeaderMap::new();
    status.add_header(&mut trailers).unwrap();
    Body::new(body.map_frame(move |frame| if frame.is_data() { frame } else { Frame::trailers(trailers.clone()) }))
}

#[derive(Clone)]
pub(crate) struct Client(Channel);

impl Client {
    pub(crate) async fn place(&mut self, request: Request<Order>) -> Result<Response<Receipt>, Status> {
        self.stream(request.map(|order| futures_util::stream::iter([order]))).await
    }

    pub(crate) async fn stream<S>(&mut self, request: Request<S>) -> Result<Response<Receipt>, Status>
    where
        S: Stream<Item = Order> + Send + 'static,
    {
        let mut client = tonic::client::Grpc::new(self.0.clone());
        client.ready().await.map_err(|error| Status::unknown(error.to_string()))?;
        let path = http::uri::PathAndQuery::from_static("/shop.Orders/Place");
        client.client_streaming(request, path, ProstCodec::default()).await
    }
}
