//! The `jsonrpc` profile.

use std::time::Duration;

use http::{Request, Response};
use http_body_util::{BodyExt as _, StreamBody};
use oncekey_core::problem::Profile;
use oncekey_tower::Route;
use serde_json::{Value, json};

use crate::layer::bodies::{TestBody, from_chunks, full};
use crate::layer::harness::*;

const JSON: &str = "application/json";
const EVENTS: &str = "text/event-stream";

fn route() -> Route {
    orders().profile(Profile::JsonRpc).key_from(["json:/params/key".parse().unwrap()])
}

async fn start(status: u16, media_type: &'static str, body: &'static str) -> Harness {
    let head =
        move || Response::builder().status(status).header("Content-Type", media_type).header("Mcp-Session-Id", "s");
    Setup::with_route(route()).start(Upstream::respond_with(move || head().body(full(body)).unwrap())).await
}

fn send_json(message: &Value) -> Request<TestBody> {
    Request::post("/orders")
        .header("X-Account-Id", "a")
        .header("Content-Type", JSON)
        .body(full(message.to_string()))
        .unwrap()
}

fn call(id: impl Into<Value>, amount: u32) -> Request<TestBody> {
    let id = id.into();
    send_json(
        &json!({"id": id, "method": "pay", "params": {"key": "k", "amount": amount, "_meta": {"progressToken": id}}}),
    )
}

fn parse(response: &Response<bytes::Bytes>) -> Value {
    serde_json::from_slice(response.body()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn replay_carries_the_id_of_the_retry() {
    for (media_type, first, replay) in [
        (JSON, r#"{"result":{"id":1}, "id" : 1}"#, r#"{"result":{"id":1}, "id" : "b"}"#),
        (EVENTS, "data: {\"method\":\"notifications/progress\"}\n\ndata: {\"id\":1}\n\n", "data: {\"id\":\"b\"}\n\n"),
        (
            EVENTS,
            "data:\n\ndata: {\"method\":\"log\"}\n\ndata: {\"id\":1,\"method\":\"ask\"}\n\nid: 1\r\ndata: {\"result\":1,\r\ndata:\"id\":1}\r\n\r\n",
            "data:\n\ndata: {\"method\":\"log\"}\n\nid: 1\r\ndata: {\"result\":1,\r\ndata:\"id\":\"b\"}\r\n\r\n",
        ),
    ] {
        let harness = start(200, media_type, first).await;
        assert_eq!(harness.send(call(1, 5)).await.body(), first);
        let retry = harness.send(call("b", 5)).await;
        assert_eq!((&retry.body()[..], replayed(&retry)), (replay.as_bytes(), true));
        assert!(!retry.headers().contains_key("mcp-session-id"));
    }
}

#[tokio::test(start_paused = true)]
async fn problems_are_errors_for_the_request() {
    let hung = Setup::with_route(route()).start(Upstream::new(|_| std::future::pending())).await;
    let _first = hung.spawn(call(1, 5));
    run_pending_tasks().await;
    for (amount, code) in [(6, "key-reused"), (5, "in-progress")] {
        let response = hung.send(call(7, amount)).await;
        assert_eq!((response.status().as_u16(), &header_values(&response, "content-type")[..]), (200, &[JSON][..]));
        let message = parse(&response);
        assert_eq!(
            json!([message["id"], message["error"]["code"], message["error"]["data"]["code"]]),
            json!([7, 409, code])
        );
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_result_or_an_error_of_the_method_keeps_the_key() {
    for (status, media_type, body, runs) in [
        (404, JSON, "{}", 2),
        (400, JSON, "{}", 2),
        (200, JSON, r#"{"id":1,"result":{"resultType":"input_required"}}"#, 2),
        (200, EVENTS, "data: {\"id\":1,\"result\":{\"resultType\":\"input_required\"}}\n\n", 2),
        (200, JSON, r#"{"id":1,"error":{"code":-32042}}"#, 2),
        (200, JSON, r#"{"id":1,"error":{"code":-32603}}"#, 1),
    ] {
        let harness = start(status, media_type, body).await;
        assert_eq!(harness.send(call(1, 5)).await.body(), body);
        harness.send(call(2, 6)).await;
        assert_eq!(harness.runs(), runs, "{status} {body}");
    }
}

#[tokio::test(start_paused = true)]
async fn batch_passes_through_unless_it_has_a_key() {
    let harness = start(200, JSON, "[]").await;
    let list = json!({"id": 1, "method": "list"});
    for message in [&list, &json!([list, list])] {
        assert_eq!(harness.send(send_json(message)).await.body(), "[]");
    }
    let response = harness.send(send_json(&json!([list, {"id": 2, "method": "pay", "params": {"key": "k"}}]))).await;
    assert_eq!((response.status().as_u16(), problem(&response), harness.runs()), (400, Some("request-invalid"), 2));
    assert_eq!(parse(&response)["id"], Value::Null);
}

#[tokio::test(start_paused = true)]
async fn long_id_is_refused_with_a_key_and_never_echoed() {
    let harness = start(200, JSON, r#"{"id":1}"#).await;
    // The limit includes the quotes.
    let (longest, too_long) = ("x".repeat(1022), "x".repeat(1023));
    for key in [json!("k"), json!(["not a key"])] {
        let response = harness.send(send_json(&json!({"id": too_long, "params": {"key": key}}))).await;
        assert_eq!((response.status().as_u16(), problem(&response), harness.runs()), (400, Some("request-invalid"), 0));
        assert_eq!(parse(&response)["id"], Value::Null);
    }
    harness.send(call(1, 5)).await;
    assert_eq!(parse(&harness.send(call(&*longest, 5)).await)["id"], longest);

    let without_key = harness.send(send_json(&json!({"id": too_long, "method": "list"}))).await;
    assert_eq!((problem(&without_key), harness.runs()), (None, 2));
}

#[tokio::test(start_paused = true)]
async fn keyed_call_must_be_decodable() {
    for route in [route(), orders().profile(Profile::JsonRpc)] {
        let harness = Setup::with_route(route).start(Upstream::counting()).await;
        for coding in ["br", "zstd", "gzip", "gzip, gzip"] {
            let response = harness.send(post("k").header("Content-Encoding", coding).body(full("{}")).unwrap()).await;
            assert_eq!((response.status().as_u16(), problem(&response)), (400, Some("request-invalid")), "{coding}");
        }
        assert_eq!(harness.runs(), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn only_cancellations_of_keyed_calls_are_voided() {
    let harness = start(200, JSON, "{}").await;
    let send_in = |session: &str, mut request: Request<TestBody>| {
        request.headers_mut().insert("mcp-session-id", session.parse().unwrap());
        harness.send(request)
    };
    send_in("a", call(1, 5)).await;
    for (session, id, expected) in [("a", 1, json!("oncekey-none")), ("a", 2, json!(2)), ("b", 1, json!(1))] {
        send_in(session, send_json(&json!({"method": "notifications/cancelled", "params": {"requestId": id}}))).await;
        let forwarded: Value = serde_json::from_slice(harness.requests.lock().last().unwrap().body()).unwrap();
        assert_eq!(forwarded["params"]["requestId"], expected);
    }
}

#[tokio::test(start_paused = true)]
async fn stream_without_a_response_leaves_outcome_unknown() {
    let bodies: [fn() -> TestBody; 3] = [
        || full("id: 1\ndata:\n\n"),
        || from_chunks([Ok(": started\n\n".into()), Err("the server crashed")]),
        || StreamBody::new(futures_util::stream::pending()).boxed_unsync(),
    ];
    for body in bodies {
        let respond = move || Response::builder().header("Content-Type", EVENTS).body(body()).unwrap();
        let route = route().policy(|policy| policy.timing.upstream_timeout = Duration::from_secs(30));
        let harness = Setup::with_route(route).start(Upstream::respond_with(respond)).await;
        let _first = harness.head(call(1, 5)).await;
        assert_eq!((problem(&harness.send(call(2, 5)).await), harness.runs()), (Some("outcome-unknown"), 1));
    }
}
