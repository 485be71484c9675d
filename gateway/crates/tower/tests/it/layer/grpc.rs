//! gRPC calls through the layer, with a real tonic server and client.

mod shop;

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use oncekey_store::{MemoryStore, State, Store};
use oncekey_tower::Attempt;
use oncekey_tower::{Oncekey, Route};
use tokio::net::TcpListener;
use tokio::sync::Notify;
use tonic::metadata::{BinaryMetadataValue, MetadataMap};
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Endpoint, Server};
use tonic::{Code, Request, Response, Status};

use self::shop::{Client, Handler, Order, Receipt, Shop, keyed, problem};
use crate::layer::harness::{account_scope, id, spawn};

struct Harness {
    client: Client,
    shop: Shop,
    store: Arc<MemoryStore>,
    oncekey: Oncekey,
}

impl Harness {
    async fn new(handler: Handler) -> Self {
        Self::with_route(Route::post("/shop.Orders/Place"), handler).await
    }

    async fn with_route(route: Route, handler: Handler) -> Self {
        let store = Arc::new(MemoryStore::default());
        let oncekey = Oncekey::builder(store.clone(), account_scope())
            .route(route.duplicate_wait(Duration::ZERO))
            .build()
            .await
            .unwrap();
        let shop = Shop::new(Arc::new(move |number, request| {
            let has = |name| request.metadata().contains_key(name);
            assert_eq!(request.extensions().get::<Attempt>().is_some(), has("idempotency-key"));
            assert!(!has("grpc-timeout"), "the client deadline must not be forwarded");
            handler(number, request)
        }));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoint = Endpoint::new(format!("http://{}", listener.local_addr().unwrap())).unwrap();
        let server = Server::builder().layer(oncekey.layer()).add_service(shop.clone());
        spawn(async move { server.serve_with_incoming(TcpIncoming::from(listener)).await.unwrap() });
        let client = Client(endpoint.connect().await.unwrap());
        Self { client, shop, store, oncekey }
    }

    async fn place(&self, key: &str, sku: &str) -> Result<Response<Receipt>, Status> {
        self.client.place(keyed(key, sku)).await
    }

    async fn state(&self, key: &str) -> Option<State> {
        self.store.get(id(key)).await.unwrap().map(|snapshot| snapshot.record.state)
    }
}

fn counting_handler() -> Handler {
    Arc::new(|number, order| async move { Ok(Response::new(Receipt { number, sku: order.into_inner().sku })) }.boxed())
}

fn failing_handler(status: impl Fn() -> Status + Send + Sync + 'static) -> Handler {
    Arc::new(move |_, _| std::future::ready(Err(status())).boxed())
}

fn replayed(metadata: &MetadataMap) -> bool {
    metadata.contains_key("idempotent-replayed")
}

#[tokio::test]
async fn call_executes_once_and_replays() {
    let harness = Harness::new(counting_handler()).await;
    let (first, retry) = (harness.place("k", "tea").await.unwrap(), harness.place("k", "tea").await.unwrap());
    for response in [&first, &retry] {
        assert_eq!(response.get_ref(), &Receipt { number: 1, sku: "tea".to_owned() });
        assert_eq!(response.metadata().get("oncekey-operation-id").unwrap(), &id("k").to_string()[..]);
    }
    assert_eq!((replayed(first.metadata()), replayed(retry.metadata())), (false, true));
    assert_eq!(harness.place("other", "tea").await.unwrap().get_ref().number, 2);
    assert_eq!(harness.shop.runs(), 2);
    harness.oncekey.shutdown().await;
}

#[tokio::test]
async fn keyless_call_passes_through() {
    let harness = Harness::new(counting_handler()).await;
    for number in 1..3 {
        let request = Request::new(Order { sku: "tea".to_owned() });
        let response = harness.client.place(request).await.unwrap();
        assert_eq!(
            (response.get_ref().number, response.metadata().contains_key("oncekey-operation-id")),
            (number, false)
        );
    }
}

/// tonic sends the status in the headers when there is no message.
#[tokio::test]
async fn status_replays_with_message_details_and_metadata() {
    let status = || {
        let mut metadata = MetadataMap::new();
        metadata.insert("x-stock", "0".parse().unwrap());
        metadata.insert_bin("x-trace-bin", BinaryMetadataValue::from_bytes(&[0, 255]));
        Status::with_details_and_metadata(
            Code::NotFound,
            "no tea: 100% sold \u{2615}",
            vec![1, 2, 255].into(),
            metadata,
        )
    };
    let harness = Harness::new(failing_handler(status)).await;
    for is_replay in [false, true] {
        let response = harness.place("k", "tea").await.unwrap_err();
        assert_eq!((response.code(), response.message()), (Code::NotFound, "no tea: 100% sold \u{2615}"));
        assert_eq!(response.details(), [1, 2, 255]);
        assert_eq!(response.metadata().get("x-stock").unwrap(), "0");
        assert_eq!(response.metadata().get_bin("x-trace-bin").unwrap().to_bytes().unwrap()[..], [0, 255]);
        assert_eq!((replayed(response.metadata()), problem(&response)), (is_replay, None));
    }
    assert_eq!((harness.shop.runs(), harness.state("k").await), (1, Some(State::Completed)));
}

/// After a message, the status is only in the trailers.
#[tokio::test]
async fn trailer_status_is_classified_and_replayed() {
    for (code, state, runs) in [
        (Code::DataLoss, Some(State::Completed), 1),
        (Code::PermissionDenied, None, 2),
        (Code::Aborted, Some(State::Completed), 1),
    ] {
        let harness = Harness::new(counting_handler()).await;
        Status::new(code, "failed after the message").add_header(&mut harness.shop.trailers.lock()).unwrap();
        for _ in 0..2 {
            let response = harness.place("k", "tea").await.unwrap_err();
            assert_eq!((response.code(), response.message()), (code, "failed after the message"));
        }
        assert_eq!((harness.shop.runs(), harness.state("k").await), (runs, state), "{code:?}");
    }
}

#[tokio::test]
async fn retryable_statuses_are_not_replayed() {
    let with_retry_delay = || {
        let mut status = Status::unavailable("later");
        status.metadata_mut().insert("grpc-retry-pushback-ms", "5".parse().unwrap());
        status
    };
    for (status, state) in [
        (Status::unauthenticated("who?"), None),
        (Status::permission_denied("no"), None),
        (with_retry_delay(), Some(State::Failed)),
    ] {
        let code = status.code();
        let harness = Harness::new(failing_handler(move || status.clone())).await;
        for _ in 0..2 {
            let response = harness.place("k", "tea").await.unwrap_err();
            assert_eq!((response.code(), replayed(response.metadata())), (code, false));
        }
        assert_eq!((harness.shop.runs(), harness.state("k").await), (2, state));
    }
}

#[tokio::test]
async fn ambiguous_statuses_leave_outcome_unknown() {
    for status in [Status::deadline_exceeded("late"), Status::cancelled("gone"), Status::unavailable("reset")] {
        let code = status.code();
        let harness = Harness::new(failing_handler(move || status.clone())).await;
        assert_eq!(harness.place("k", "tea").await.unwrap_err().code(), code, "the original status is delivered");
        let retry = harness.place("k", "tea").await.unwrap_err();
        assert_eq!((retry.code(), problem(&retry)), (Code::Unknown, Some("outcome-unknown")));
        assert_eq!((harness.shop.runs(), harness.state("k").await), (1, Some(State::Unknown)));
    }
}

#[tokio::test]
async fn problems_become_statuses_with_metadata() {
    let route = Route::all().require_key().max_request_size(64);
    let harness = Harness::with_route(route, counting_handler()).await;
    harness.place("k", "tea").await.unwrap();
    let mut scopeless = keyed("k", "tea");
    scopeless.metadata_mut().remove("x-account-id");
    let mut keyless = keyed("k", "tea");
    keyless.metadata_mut().remove("idempotency-key");
    for (request, code, name) in [
        (keyed("k", "coffee"), Code::FailedPrecondition, "key-reused"),
        (keyed("a b", "tea"), Code::InvalidArgument, "key-invalid"),
        (keyed("big", &"x".repeat(64)), Code::ResourceExhausted, "body-too-large"),
        (scopeless, Code::InvalidArgument, "scope-missing"),
        (keyless, Code::InvalidArgument, "key-missing"),
    ] {
        let response = harness.client.place(request).await.unwrap_err();
        assert_eq!((response.code(), problem(&response)), (code, Some(name)));
        let json = response.metadata().get("oncekey-problem-json").unwrap().to_str().unwrap();
        let json: serde_json::Value = serde_json::from_str(json).unwrap();
        assert_eq!((json["code"].as_str(), json["detail"].as_str()), (Some(name), Some(response.message())));
    }
    assert_eq!(harness.shop.runs(), 1);
}

#[tokio::test]
async fn call_stays_in_progress_after_client_deadline() {
    let gate = Arc::new(Notify::new());
    let upstream_gate = Arc::clone(&gate);
    let harness = Harness::new(Arc::new(move |number, order| {
        let gate = Arc::clone(&upstream_gate);
        async move {
            gate.notified().await;
            Ok(Response::new(Receipt { number, sku: order.into_inner().sku }))
        }
        .boxed()
    }))
    .await;
    // Repeat, because a busy server may not read the call before its deadline.
    while harness.shop.runs() < 1 {
        let mut request = keyed("k", "tea");
        request.set_timeout(Duration::from_millis(50));
        assert!(harness.client.place(request).await.is_err(), "the client deadline should expire");
    }
    let duplicate = harness.place("k", "tea").await.unwrap_err();
    assert_eq!((duplicate.code(), problem(&duplicate)), (Code::Unavailable, Some("in-progress")));
    assert_eq!(duplicate.metadata().get("grpc-retry-pushback-ms").unwrap(), "2000");
    assert!(
        duplicate.metadata().get("oncekey-problem-json").unwrap().to_str().unwrap().contains("\"retry\":\"same-key\"")
    );
    gate.notify_one();
    let response = loop {
        match harness.place("k", "tea").await {
            Err(status) if problem(&status) == Some("in-progress") => {}
            response => break response.unwrap(),
        }
    };
    assert_eq!((response.get_ref().number, replayed(response.metadata()), harness.shop.runs()), (1, true, 1));
}

#[tokio::test]
async fn keyed_streaming_request_is_rejected() {
    let harness = Harness::new(counting_handler()).await;
    let order = Order { sku: "tea".to_owned() };
    let request = |orders: Vec<Order>| keyed("k", "").map(|_| futures_util::stream::iter(orders));
    let response = harness.client.stream(request(vec![order.clone(), order.clone()])).await.unwrap_err();
    assert_eq!((response.code(), problem(&response)), (Code::InvalidArgument, Some("request-invalid")));
    assert!(response.message().contains("cannot stream its request"), "{}", response.message());
    assert_eq!((harness.shop.runs(), harness.state("k").await), (0, None));
    assert_eq!(
        harness.client.stream(request(vec![order])).await.unwrap().get_ref().number,
        1,
        "a single message counts as a unary call"
    );
}
