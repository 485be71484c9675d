//! gRPC through the gateway, with and without TLS. Keyed unary calls execute once and replay with
//! their trailers. Streams without a key pass through.

#[path = "../../../../../crates/tower/tests/it/layer/grpc/shop.rs"]
mod shop;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{FutureExt, StreamExt};
use hyper_util::rt::TokioIo;
use oncekey_testkit::tls::{TestConnector, TlsProxy};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Endpoint, Server};
use tonic::{Code, Request, Response, Status};

use self::shop::{Client, Order, Receipt, Shop, keyed, problem};
use crate::gateway::harness::{Gateway, UPSTREAM_FROM_SETTINGS};
use crate::gateway::http::tls::{TestCa, TlsFixture};

const ROUTES: &str = "[[route]]\npath = \"/shop.Orders/Place\"\nmethods = [\"POST\"]\nkey = \"optional\"\n";

/// A gRPC server and client connected through a gateway.
struct Fixture {
    shop: Shop,
    gate: Arc<Notify>,
    gateway: Gateway,
    client: Client,
    _server: JoinSet<Result<(), tonic::transport::Error>>,
    _tls_proxy: Option<TlsProxy>,
}

impl Fixture {
    /// With `certs`, both sides of the gateway use TLS.
    async fn start(certs: Option<&TlsFixture>) -> Self {
        let gate = Arc::new(Notify::new());
        let shop_gate = Arc::clone(&gate);
        let shop = Shop::new(Arc::new(move |number, order| place(number, order, Arc::clone(&shop_gate)).boxed()));
        shop.trailers.lock().insert("x-sum", 42.into());
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("bind loopback port");
        let address = listener.local_addr().expect("local address");
        let serve = Server::builder().add_service(shop.clone()).serve_with_incoming(TcpIncoming::from(listener));
        let server = JoinSet::from_iter([serve]);

        let (settings, tls_proxy) = if let Some(certs) = certs {
            let mut config = TestCa::server_config(&certs.authority.issue(&["localhost"]), None);
            config.alpn_protocols = vec![b"h2".to_vec()];
            let proxy = TlsProxy::start(address, config).await;
            let tls = [certs.upstream_settings(), certs.listener_settings()].concat();
            (format!("upstream = \"{}\"\n{tls}", proxy.local_url()), Some(proxy))
        } else {
            (format!("upstream = \"http://{address}\"\nupstream_http = \"2\"\n"), None)
        };
        let gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &format!("{settings}{ROUTES}")).await;
        let client = connect(gateway.address, certs.map(TlsFixture::connector)).await;
        Self { shop, gate, gateway, client, _server: server, _tls_proxy: tls_proxy }
    }
}

/// The SKU `none` is not found, and `wait` blocks until `gate` is notified.
async fn place(number: u32, order: Request<Order>, gate: Arc<Notify>) -> Result<Response<Receipt>, Status> {
    let Order { sku } = order.into_inner();
    match &*sku {
        "none" => return Err(Status::not_found("no such thing: 100%")),
        "wait" => gate.notified().await,
        _ => {}
    }
    Ok(Response::new(Receipt { number, sku }))
}

async fn connect(address: SocketAddr, tls: Option<TestConnector>) -> Client {
    let endpoint = Endpoint::new(format!("http://{address}")).expect("valid URL");
    let Some(tls) = tls else { return Client(endpoint.connect().await.expect("connect")) };
    let connector = tower::service_fn(move |_: http::Uri| {
        let tls = tls.clone().with_alpn(&[b"h2"]);
        async move {
            let stream = TcpStream::connect(address).await?;
            stream.set_nodelay(true)?;
            tls.connect(stream).await.map(TokioIo::new)
        }
    });
    let endpoint = endpoint.origin(format!("https://{address}").parse().expect("valid URL"));
    Client(endpoint.connect_with_connector(connector).await.expect("connect"))
}

#[tokio::test]
async fn unary_call_is_replayed_with_trailers() {
    for certs in [None, Some(&TlsFixture::new())] {
        let Fixture { shop, gate, gateway, client, _server, _tls_proxy } = Fixture::start(certs).await;
        let (first, replay) = (client.place(keyed("k", "tea")).await, client.place(keyed("k", "tea")).await);
        for (response, replayed) in [(first, false), (replay, true)] {
            let response = response.expect("place order");
            assert_eq!((response.get_ref().number, &*response.get_ref().sku), (1, "tea"));
            assert_eq!(response.metadata().contains_key("idempotent-replayed"), replayed);
            // tonic merges trailers into the metadata.
            assert_eq!(response.metadata().get("x-sum").expect("trailer should exist"), "42");
        }
        let mismatch = client.place(keyed("k", "coffee")).await.expect_err("key reuse should fail");
        assert_eq!((mismatch.code(), problem(&mismatch)), (Code::FailedPrecondition, Some("key-reused")));

        // Error statuses are replayed too.
        for _ in 0..2 {
            let rejected = client.place(keyed("none", "none")).await.expect_err("unknown SKU should fail");
            assert_eq!((rejected.code(), rejected.message()), (Code::NotFound, "no such thing: 100%"));
        }

        // A client deadline does not cancel execution. Repeat, because it may expire before a busy
        // gateway reads the request.
        while shop.runs() < 3 {
            let mut late = keyed("late", "wait");
            late.set_timeout(Duration::from_millis(50));
            client.place(late).await.expect_err("call should time out");
        }
        gate.notify_one();
        let response = client.place(keyed("late", "wait")).await.expect("call should succeed");
        assert!(response.metadata().contains_key("idempotent-replayed"));
        assert_eq!(shop.runs(), 3);
        gateway.stop().await;
    }
}

#[tokio::test]
async fn bidirectional_stream_passes_through() {
    for certs in [None, Some(&TlsFixture::new())] {
        let Fixture { gateway, client, _server, _tls_proxy, .. } = Fixture::start(certs).await;
        let (orders, mut receiver) = tokio::sync::mpsc::unbounded_channel();
        let stream = futures_util::stream::poll_fn(move |cx| receiver.poll_recv(cx));
        let mut placed = client.place_all(stream).await.expect("stream").into_inner();
        for sku in ["tea", "coffee"] {
            orders.send(Order { sku: sku.to_owned() }).expect("send order");
            // Each response must arrive before the next order is sent.
            assert_eq!(placed.next().await.expect("response").expect("message should arrive").sku, sku);
        }
        drop(orders);
        assert!(placed.next().await.is_none());
        let trailers = placed.trailers().await.expect("end of stream").expect("trailers");
        assert_eq!(trailers.get("x-sum").expect("trailer should exist"), "42");
        gateway.stop().await;
    }
}
