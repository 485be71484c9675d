//! Compares original responses and their replays on the wire.

use oncekey_testkit::{RawResponse, payload};

use crate::gateway::harness::{Gateway, raw_order, setup};

/// Headers that are not stored, or that the server adds to each response.
const IGNORED_HEADERS: [&str; 9] = [
    "date",
    "age",
    "alt-svc",
    "www-authenticate",
    "authentication-info",
    "proxy-authenticate",
    "proxy-authentication-info",
    "set-cookie",
    "idempotent-replayed",
];

/// Returns the headers that must match between a response and its replay, in wire order.
pub(crate) fn replayed_headers(response: &RawResponse) -> Vec<(String, String)> {
    let is_replayed = |name: &str| !IGNORED_HEADERS.iter().any(|other| name.eq_ignore_ascii_case(other));
    response.headers.iter().filter(|(name, _)| is_replayed(name)).cloned().collect()
}

/// Sends a request twice on one connection and asserts that the second response is a replay.
async fn send_and_replay(gateway: &Gateway, request: &[u8]) -> (RawResponse, RawResponse) {
    let mut client = gateway.raw().await;
    client.write(request).await.expect("send");
    let first = client.read_response().await.expect("first response");
    client.write(request).await.expect("send");
    let replay = client.read_response().await.expect("second response");
    assert!(first.values("idempotent-replayed").is_empty(), "{first:?}");
    assert_eq!(replay.values("idempotent-replayed"), ["true"], "{replay:?}");
    assert_eq!(first.status, replay.status);
    assert_eq!(replayed_headers(&first), replayed_headers(&replay));
    assert!(first.body == replay.body, "the bodies differ");
    assert_eq!(first.values("x-serial").len(), 1, "{first:?}");
    (first, replay)
}

#[tokio::test]
async fn body_is_replayed_with_any_framing() {
    let (upstream, gateway) = setup("").await;
    for (serial, framing) in (1..).zip(["length", "chunked", "close"]) {
        let lines = ["X-Test-Body-Bytes: 70000", &format!("X-Test-Framing: {framing}")];
        let (first, _) = send_and_replay(&gateway, &raw_order(framing, &lines)).await;
        assert!(first.body == payload(serial, 70_000), "{framing}");
        assert_eq!(first.values("content-length"), ["70000"]);
        assert_eq!(upstream.executions("acc-1", framing), 1);
    }
    gateway.stop().await;
}

#[tokio::test]
async fn bodiless_redirect_and_error_responses_are_replayed() {
    let (upstream, gateway) = setup("").await;
    let statuses = [200, 202, 204, 206, 301, 302, 303, 304, 307, 400, 402, 404, 409, 410, 418, 422, 451, 500, 501];
    for status in statuses {
        let key = format!("status-{status}");
        let lines = [
            &*format!("X-Test-Status: {status}"),
            "X-Test-Header: Location: /orders/1?a=%20b",
            "X-Test-Header: ETag: \"v1\"",
        ];
        let (first, replay) = send_and_replay(&gateway, &raw_order(&key, &lines)).await;
        assert_eq!(first.status, status);
        assert_eq!(replay.values("location"), ["/orders/1?a=%20b"]);
        assert_eq!(upstream.executions("acc-1", &key), 1, "{status}");
        if [204, 304].contains(&status) {
            assert!(first.body.is_empty() && first.values("content-length").is_empty(), "{first:?}");
        } else {
            assert!(!first.body.is_empty());
        }
    }
    assert_eq!(upstream.total() as usize, statuses.len(), "no redirect is followed");
    gateway.stop().await;
}

/// A proxy in front replaces that host in `Location` with the client's.
#[tokio::test]
async fn redirect_to_the_upstream_host_is_followed_under_the_clients() {
    for (location, executions) in [("api.internal", 2), ("bank.example", 1)] {
        let (upstream, gateway) = setup("upstream_host = 'api.internal'").await;
        let lines = ["X-Test-Status: 307", &format!("X-Test-Header: Location: http://{location}/orders/new")];
        let first = raw_order("key", &lines);
        send_and_replay(&gateway, &first).await;
        let next = String::from_utf8(raw_order("key", &[])).expect("text").replacen("/orders", "/orders/new", 1);
        let mut client = gateway.raw().await;
        for _ in 0..2 {
            client.write(&next).await.expect("send");
            client.read_response().await.expect("response");
        }
        assert_eq!(upstream.total(), executions, "{location}");
        gateway.stop().await;
    }
}

#[tokio::test]
async fn empty_body_is_replayed() {
    let (_upstream, gateway) = setup("").await;
    for framing in ["length", "chunked", "close"] {
        let lines = ["X-Test-Body: none", &format!("X-Test-Framing: {framing}")];
        let (first, _) = send_and_replay(&gateway, &raw_order(framing, &lines)).await;
        assert_eq!((first.status, first.values("content-length")), (201, vec!["0"]), "{framing}");
    }
    gateway.stop().await;
}

#[tokio::test]
async fn replay_preserves_header_order_and_bytes() {
    let (_upstream, gateway) = setup("").await;
    let lines = [
        "X-Test-Header: X-Note: z",
        "X-Test-Header: Link: </a>; rel=prev",
        "X-Test-Header: X-Note: a",
        "X-Test-Header: X-Empty:",
        "X-Test-Header: Link: </b>; rel=next, </c>; rel=last",
        "X-Test-Header: X-Note: z",
        "X-Test-Header: X-Text: na\u{ef}ve \"quoted\" ; , = \t end",
        "X-Test-Header: Vary: Accept",
        "X-Test-Header: Via: 1.0 inner",
        "X-Test-Header: Cache-Control: no-cache",
    ];
    let (_, replay) = send_and_replay(&gateway, &raw_order("k", &lines)).await;
    assert_eq!(replay.values("x-note"), ["z", "a", "z"]);
    assert_eq!(replay.values("link"), ["</a>; rel=prev", "</b>; rel=next, </c>; rel=last"]);
    assert_eq!(replay.values("x-empty"), [""]);
    assert_eq!(replay.values("x-text"), ["na\u{ef}ve \"quoted\" ; , = \t end"]);
    assert_eq!(replay.values("via"), ["1.0 inner, 1.1 oncekey"]);
    gateway.stop().await;
}

#[tokio::test]
async fn transient_headers_are_not_replayed() {
    let settings = "[defaults]\ndrop_headers = [\"X-Trace\"]\n[[route]]\npath = \"/cookies\"\nstore_set_cookie = true\n[[route]]\n";
    let (_upstream, gateway) = setup(settings).await;
    let lines = [
        "X-Test-Header: Date: Sun, 06 Nov 1994 08:49:37 GMT",
        "X-Test-Header: Age: 7",
        "X-Test-Header: Alt-Svc: h3=\":443\"",
        "X-Test-Header: WWW-Authenticate: Basic",
        "X-Test-Header: Authentication-Info: nextnonce=1",
        "X-Test-Header: Set-Cookie: a=1",
        "X-Test-Header: Set-Cookie: b=2; Path=/",
        "X-Test-Header: X-Trace: t-1",
        "X-Test-Header: Connection: X-Hop",
        "X-Test-Header: X-Hop: gone",
        "X-Test-Header: Keep-Alive: timeout=5",
        "X-Test-Header: Idempotent-Replayed: true",
        "X-Test-Header: Oncekey-Problem: outcome-unknown",
        "X-Test-Header: Oncekey-Operation-Id: forged",
        "X-Test-Header: Idempotency-Key: forged",
    ];
    let request = raw_order("k", &lines);
    let (first, replay) = (gateway.exchange(&request).await, gateway.exchange(&request).await);
    assert_eq!(first.values("date"), ["Sun, 06 Nov 1994 08:49:37 GMT"]);
    assert_ne!(replay.values("date"), first.values("date"));
    assert_eq!(first.values("set-cookie"), ["a=1", "b=2; Path=/"]);
    for name in ["age", "alt-svc", "www-authenticate", "authentication-info", "set-cookie", "x-trace"] {
        assert!(!first.values(name).is_empty(), "{name}");
        assert!(replay.values(name).is_empty(), "{name}");
    }
    for response in [&first, &replay] {
        for name in ["x-hop", "keep-alive", "oncekey-problem"] {
            assert!(response.values(name).is_empty(), "{name}: {response:?}");
        }
        assert_eq!(response.values("idempotency-key"), ["k"]);
        assert_eq!(response.values("oncekey-operation-id").len(), 1);
        assert_ne!(response.values("oncekey-operation-id"), ["forged"]);
    }
    assert!(first.values("idempotent-replayed").is_empty());

    // A route with `store_set_cookie` does replay cookies.
    let cookies =
        String::from_utf8(request).expect("string").replace("/orders", "/cookies").replace("Key: k", "Key: c");
    gateway.exchange(&cookies).await;
    let replay = gateway.exchange(&cookies).await;
    assert_eq!(replay.values("set-cookie"), ["a=1", "b=2; Path=/"]);
    gateway.stop().await;
}

#[tokio::test]
async fn reason_phrase_matches_on_replay() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("allocate port");
    let address = listener.local_addr().expect("address");
    let mut upstream = tokio::task::JoinSet::new();
    upstream.spawn(async move {
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
        let (mut stream, _) = listener.accept().await.expect("connection");
        let mut request = Vec::new();
        while !request.ends_with(b"{\"amount\":1200}") {
            stream.read_buf(&mut request).await.expect("request");
        }
        stream.write_all(b"HTTP/1.1 201 Order Placed\r\nContent-Length: 2\r\n\r\nok").await.expect("send response");
        let _ = stream.read_buf(&mut request).await;
    });
    let gateway = Gateway::start(&format!("http://{address}"), "").await;
    let mut status_lines = Vec::new();
    for _ in 0..2 {
        let mut client = gateway.raw().await;
        client.write(raw_order("k", &[])).await.expect("send");
        status_lines.push(client.read_until("\r\n").await.expect("status line"));
    }
    assert_eq!(status_lines[0], status_lines[1]);
    gateway.stop().await;
}

#[tokio::test]
async fn server_sent_events_are_streamed_and_replayed() {
    let (upstream, gateway) = setup("").await;
    let request = raw_order("k", &["X-Test-Body: sse", "X-Test-Framing: chunked", "X-Test-Body-Gate: rest"]);
    let mut client = gateway.raw().await;
    client.write(&request).await.expect("send");
    let partial = client.read_until("data: event 1\n\n").await.expect("the first event, before the second is sent");
    let head = String::from_utf8_lossy(&partial).to_lowercase();
    assert!(head.starts_with("http/1.1 201") && head.contains("content-type: text/event-stream"), "{head}");
    upstream.open_gate("rest");
    client.read_until("\r\n0\r\n\r\n").await.expect("complete stream");
    let replay = gateway.exchange(&request).await;
    assert_eq!((replay.status, replay.values("idempotent-replayed")), (201, vec!["true"]));
    assert_eq!(replay.values("content-type"), ["text/event-stream"]);
    assert_eq!(&replay.body[..], b"id: 1-1\ndata: event 1\n\nid: 1-2\ndata: event 2\n\nid: 1-3\ndata: event 3\n\n");
    assert_eq!(upstream.executions("acc-1", "k"), 1);
    gateway.stop().await;
}

#[tokio::test]
async fn truncated_stream_is_neither_replayed_nor_executed_again() {
    let (upstream, gateway) = setup("[defaults]\non_unknown = 'retry'").await;
    let request =
        raw_order("k", &["X-Test-Body: sse", "X-Test-Framing: chunked", "X-Test-Cut: fin", "X-Test-Cut-After: 20"]);
    let mut client = gateway.raw().await;
    client.write(&request).await.expect("send");
    assert!(client.read_response().await.is_err());

    let retry = gateway.exchange(&request).await;
    assert_eq!((retry.status, retry.values("oncekey-problem")), (409, vec!["response-not-stored"]));
    let problem: serde_json::Value = serde_json::from_slice(&retry.body).expect("JSON");
    assert_eq!(problem["original_status"], 201);
    assert_eq!(problem["retry"], "never");
    assert_eq!(upstream.executions("acc-1", "k"), 1);
    gateway.stop().await;
}

#[tokio::test]
async fn only_retryable_statuses_allow_reexecution() {
    let (upstream, gateway) = setup("").await;
    for (status, header) in [(429, "X-Test-Header: X-A: b"), (503, "X-Test-Header: Retry-After: 1")] {
        let key = format!("status-{status}");
        let rejected = gateway.exchange(raw_order(&key, &[&format!("X-Test-Status: {status}"), header])).await;
        assert_eq!((rejected.status, rejected.values("oncekey-problem").len()), (status, 0));
        let retried = gateway.exchange(raw_order(&key, &[])).await;
        assert_eq!((retried.status, retried.values("idempotent-replayed").len()), (201, 0));
        assert_eq!(upstream.executions("acc-1", &key), 2);
    }
    // These statuses leave the outcome unknown. That includes 503 when it has no `Retry-After`.
    for status in [502, 503, 504] {
        let key = format!("unknown-{status}");
        let ambiguous = gateway.exchange(raw_order(&key, &[&format!("X-Test-Status: {status}")])).await;
        assert_eq!((ambiguous.status, ambiguous.values("oncekey-problem").len()), (status, 0));
        let retried = gateway.exchange(raw_order(&key, &[])).await;
        assert_eq!((retried.status, retried.values("oncekey-problem")), (504, vec!["outcome-unknown"]));
        assert_eq!(upstream.executions("acc-1", &key), 1);
    }
    gateway.stop().await;
}
