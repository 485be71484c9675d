//! A handwritten gRPC service and client with two methods: `shop.Orders/Place` (unary) and
//! `shop.Orders/PlaceAll` (streaming). The gateway's tests also include this file.

#![allow(dead_code, reason = "each crate that includes this file uses only a part of it")]

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::task::{Context, Poll};

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, Stream, TryStreamExt};
use http::HeaderMap;
use http_body::Frame;
use http_body_util::BodyExt;
use parking_lot::Mutex;
use tonic::body::Body;
use tonic::server::NamedService;
use tonic::transport::Channel;
use tonic::{Request, Response, Status, Streaming};
use tonic_prost::ProstCodec;
use tower::{Service, service_fn};

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Order {
    #[prost(string, tag = "1")]
    pub(crate) sku: String,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Receipt {
    #[prost(uint32, tag = "1")]
    pub(crate) number: u32,
    #[prost(string, tag = "2")]
    pub(crate) sku: String,
}

/// Handles `Place`. Receives the call number, starting at 1.
pub(crate) type Handler =
    Arc<dyn Fn(u32, Request<Order>) -> BoxFuture<'static, Result<Response<Receipt>, Status>> + Send + Sync>;

#[derive(Clone)]
pub(crate) struct Shop {
    handler: Handler,
    runs: Arc<AtomicU32>,
    /// Added to the trailers of every response, replacing those of the same name.
    pub(crate) trailers: Arc<Mutex<HeaderMap>>,
}

impl Shop {
    pub(crate) fn new(handler: Handler) -> Self {
        Self { handler, runs: Arc::default(), trailers: Arc::default() }
    }

    pub(crate) fn runs(&self) -> u32 {
        self.runs.load(Ordering::SeqCst)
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
        let Self { handler, runs, trailers } = self.clone();
        let place = service_fn(move |request| handler(runs.fetch_add(1, Ordering::SeqCst) + 1, request));
        let place_all = service_fn(|request| std::future::ready(Ok(place_all(request))));
        let add_trailers = move |mut frame: Frame<bytes::Bytes>| {
            if let Some(sent) = frame.trailers_mut() {
                sent.extend(trailers.lock().clone());
            }
            frame
        };
        async move {
            let mut grpc = tonic::server::Grpc::new(ProstCodec::default());
            let response = match request.uri().path() {
                "/shop.Orders/Place" => grpc.unary(place, request).await,
                _ => grpc.streaming(place_all, request).await,
            };
            Ok(response.map(|body| Body::new(body.map_frame(add_trailers))))
        }
        .boxed()
    }
}

fn place_all(request: Request<Streaming<Order>>) -> Response<impl Stream<Item = Result<Receipt, Status>>> {
    Response::new(request.into_inner().map_ok(|order| Receipt { number: 0, sku: order.sku }))
}

#[derive(Clone)]
pub(crate) struct Client(pub(crate) Channel);

impl Client {
    pub(crate) async fn place(&self, request: Request<Order>) -> Result<Response<Receipt>, Status> {
        self.stream(request.map(|order| futures_util::stream::iter([order]))).await
    }

    /// Calls the unary method with any number of messages.
    pub(crate) async fn stream<S>(&self, request: Request<S>) -> Result<Response<Receipt>, Status>
    where
        S: Stream<Item = Order> + Send + 'static,
    {
        let path = "/shop.Orders/Place".parse().expect("valid path");
        self.ready().await.client_streaming(request, path, ProstCodec::default()).await
    }

    pub(crate) async fn place_all<S>(&self, orders: S) -> Result<Response<Streaming<Receipt>>, Status>
    where
        S: Stream<Item = Order> + Send + 'static,
    {
        let path = "/shop.Orders/PlaceAll".parse().expect("valid path");
        self.ready().await.streaming(Request::new(orders), path, ProstCodec::default()).await
    }

    async fn ready(&self) -> tonic::client::Grpc<Channel> {
        let mut client = tonic::client::Grpc::new(self.0.clone());
        client.ready().await.expect("the channel should become ready");
        client
    }
}

/// Builds a call for account `acc-1`.
pub(crate) fn keyed(key: &str, sku: &str) -> Request<Order> {
    let mut request = Request::new(Order { sku: sku.to_owned() });
    request.metadata_mut().insert("idempotency-key", key.parse().expect("ASCII"));
    request.metadata_mut().insert("x-account-id", "acc-1".parse().expect("ASCII"));
    request
}

pub(crate) fn problem(status: &Status) -> Option<&str> {
    status.metadata().get("oncekey-problem").and_then(|code| code.to_str().ok())
}
