//! Counting, gates and effects of the counting upstream.
//!
//! An execution is counted when a request arrives. Its effect, which stands for a database write, is
//! counted after the body is read. See `CountingUpstream` in `src/upstream.rs`.

use oncekey_testkit::{Client, CountingUpstream, Options, RawClient, TestRequest};

#[tokio::test]
async fn counts_executions_per_scope_and_key() {
    let upstream = CountingUpstream::start().await;
    let client = Client::new(upstream.address());
    for (scope, key) in [("a", "1"), ("a", "1"), ("a", "2"), ("b", "1")] {
        client.post("/orders", scope, key, "{}").await.unwrap();
    }
    client.call(&TestRequest::get("/")).await.unwrap();

    assert_eq!(upstream.executions("a", "1"), 2);
    assert_eq!(upstream.executions("a", "2"), 1);
    assert_eq!(upstream.executions("b", "1"), 1);
    assert_eq!(upstream.executions("b", "2"), 0);
    assert_eq!(upstream.executions("", ""), 1);
    assert_eq!(upstream.total(), 5);
}

#[tokio::test]
async fn repeated_executions_have_distinct_responses() {
    let upstream = CountingUpstream::start().await;
    let client = Client::new(upstream.address());
    let first = client.post("/orders", "a", "1", "{}").await.unwrap();
    let second = client.post("/orders", "a", "1", "{}").await.unwrap();

    assert_eq!(first.status, 201);
    assert_eq!(first.json(), serde_json::json!({"serial": 1, "execution": 1, "scope": "a", "key": "1"}));
    assert_eq!(second.json(), serde_json::json!({"serial": 2, "execution": 2, "scope": "a", "key": "1"}));
    assert_eq!((first.header("x-serial"), second.header("x-serial")), (Some("1"), Some("2")));
}

#[tokio::test]
async fn counts_request_before_body_arrives() {
    let upstream = CountingUpstream::start().await;
    let mut raw = RawClient::connect(upstream.address()).await.unwrap();
    raw.write("POST / HTTP/1.1\r\nHost: a\r\nX-Account-Id: a\r\nIdempotency-Key: 1\r\nContent-Length: 2\r\n\r\n")
        .await
        .unwrap();
    upstream.wait_for_requests(1).await;
    assert_eq!(upstream.executions("a", "1"), 1);

    raw.write("{}").await.unwrap();
    upstream.wait_for_bodies(1).await;
    assert_eq!(raw.read_response().await.unwrap().status, 201);
    assert_eq!(upstream.total(), 1);
}

#[tokio::test]
async fn records_method_target_and_headers() {
    let upstream = CountingUpstream::start().await;
    let request = TestRequest::post("/orders?dry=1").scope("a").key("\"1\"").header("x-more", "yes");
    Client::new(upstream.address()).call(&request).await.unwrap();

    let requests = upstream.requests();
    let [recorded] = &requests[..] else { panic!("expected one request") };
    assert_eq!((recorded.method.as_str(), recorded.target.as_str()), ("POST", "/orders?dry=1"));
    assert_eq!((recorded.scope.as_str(), recorded.key.as_str()), ("a", "\"1\""));
    assert_eq!(recorded.headers["x-more"], "yes");
}

#[tokio::test]
async fn gate_holds_response_until_opened() {
    let upstream = CountingUpstream::start().await;
    let client = Client::new(upstream.address());
    let request = TestRequest::post("/").scope("a").key("1").header("x-test-gate", "g");
    let mut response = std::pin::pin!(client.call(&request));
    tokio::select! {
        _ = &mut response => panic!("the gate is closed"),
        () = upstream.wait_for_requests(1) => {}
    }
    assert_eq!(upstream.executions("a", "1"), 1);
    upstream.open_gate("other");
    upstream.wait_for_bodies(1).await;
    assert!(futures_util::poll!(&mut response).is_pending());

    upstream.open_gate("g");
    assert_eq!(response.await.unwrap().status, 201);
    // An open gate stays open.
    assert_eq!(client.call(&request).await.unwrap().status, 201);
}

fn order() -> TestRequest {
    TestRequest::post("/orders").scope("a").key("1").json("{}")
}

#[tokio::test]
async fn idempotent_mode_applies_one_effect() {
    for (idempotent, effects, serials) in [(false, 2, ["1", "2"]), (true, 1, ["1", "1"])] {
        let upstream = CountingUpstream::start_with(Options { idempotent, ..Options::default() }).await.unwrap();
        let client = Client::new(upstream.address());
        let first = client.call(&order()).await.unwrap();
        let second = client.call(&order()).await.unwrap();
        assert_eq!([first.header("x-serial"), second.header("x-serial")], serials.map(Some));
        assert_eq!(first.body == second.body, idempotent);
        assert_eq!((upstream.executions("a", "1"), upstream.effects("a", "1")), (2, effects));
        client.post("/orders", "a", "2", "{}").await.unwrap();
        assert_eq!((upstream.effects("a", "2"), upstream.effects("b", "1")), (1, 0));
    }
}
