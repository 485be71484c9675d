//! gRPC through the gateway, with and without TLS. Keyed unary calls execute once and replay with
//! their trailers. Streams without a key pass through.

mod shop;

use std::time::Duration;

use futures_util::StreamExt;
use oncekey_testkit::tls::TlsProxy;
use tokio::task::JoinSet;
use tonic::{Code, Request, Status};

use self::shop::{Client, Order, Shop};
use crate::gateway::harness::{Gateway, UPSTREAM_FROM_SETTINGS};
use crate::gateway::tls::{TestCa, TlsFixture};

const ROUTES: &str = "[[route]]\npath = \"/shop.Orders/Place\"\nmethods = [\"POST\"]\nkey = \"optional\"\n";

fn keyed(key: &str, sku: &str) -> Request<Order> {
    let mut request = Request::new(Order { sku: sku.to_owned() });
    request.metadata_mut().insert("idempotency-key", key.parse().expect("ASCII"));
    request.metadata_mut().insert("x-account-id", "acc-1".parse().expect("ASCII"));
    request
}

fn problem(status: &Status) -> Option<&str> {
    status.metadata().get("oncekey-problem").and_then(|code| code.to_str().ok())
}

/// A gRPC server and client connected through a gateway.
struct Fixture {
    shop: Shop,
    gateway: Gateway,
    client: Client,
    _server: JoinSet<()>,
    _tls_proxy: Option<TlsProxy>,
}

impl Fixture {
    async fn plain() -> Self {
        let shop = Shop::default();
        let (address, server) = shop.clone().serve().await;
        let settings = format!("upstream = \"http://{address}\"\nupstream_http = \"2\"\n{ROUTES}");
        let gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &settings).await;
        let client = Client::connect(gateway.address, None).await;
        Self { shop, gateway, client, _server: server, _tls_proxy: None }
    }

    async fn with_tls(certs: &TlsFixture) -> Self {
        let shop = Shop::default();
        let mut config = TestCa::server_config(&certs.authority.issue(&["localhost"]), None);
        config.alpn_protocols = vec![b"h2".to_vec()];
        let (address, server) = shop.clone().serve().await;
        let tls_proxy = TlsProxy::start(address, config).await;
        let tls = [certs.upstream_settings(), certs.listener_settings()].concat();
        let gateway =
            Gateway::start(UPSTREAM_FROM_SETTINGS, &format!("upstream = \"{}\"\n{tls}{ROUTES}", tls_proxy.local_url()))
                .await;
        let client = Client::connect(gateway.address, Some(certs.connector())).await;
        Self { shop, gateway, client, _server: server, _tls_proxy: Some(tls_proxy) }
    }
}

#[tokio::test]
async fn unary_call_is_replayed_with_trailers() {
    let certs = TlsFixture::new();
    for fixture in [Fixture::plain().await, Fixture::with_tls(&certs).await] {
        let Fixture { shop, gateway, mut client, _server, _tls_proxy } = fixture;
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
        while shop.executions() < 3 {
            let mut late = keyed("late", "wait");
            late.set_timeout(Duration::from_millis(50));
            client.place(late).await.expect_err("call should time out");
        }
        shop.open_gate();
        let response = client.place(keyed("late", "wait")).await.expect("call should succeed");
        assert!(response.metadata().contains_key("idempotent-replayed"));
        assert_eq!(shop.executions(), 3);
        gateway.stop().await;
    }
}

#[tokio::test]
async fn bidirectional_stream_passes_through() {
    let certs = TlsFixture::new();
    for fixture in [Fixture::plain().await, Fixture::with_tls(&certs).await] {
        let Fixture { gateway, mut client, _server, _tls_proxy, .. } = fixture;
        let (orders, mut receiver) = tokio::sync::mpsc::unbounded_channel();
        let stream = futures_util::stream::poll_fn(move |cx| receiver.poll_recv(cx));
        let mut placed = client.place_all(stream.boxed()).await.expect("stream").into_inner();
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
