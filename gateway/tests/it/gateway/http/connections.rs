//! HTTP/1 connection handling. When the gateway responds without forwarding a request, it must read the
//! rest of the body or close the connection. Otherwise, the body would be parsed as the next request.
//! Also covers `Expect: 100-continue` and HTTP/1.0 clients.

use oncekey_testkit::RawClient;

use crate::gateway::harness::{order, raw_order, setup};

/// Asserts that the next response is the upstream's response to `PIPELINED`.
async fn assert_pipelined_response(client: &mut RawClient) {
    let response = client.read_response().await.expect("pipelined response");
    assert_eq!((response.status, response.values("oncekey-problem").len()), (200, 0), "{response:?}");
    assert!(String::from_utf8_lossy(&response.body).contains("\"key\":\"\""), "{response:?}");
}

const PIPELINED: &[u8] = b"GET /after HTTP/1.1\r\nHost: a\r\n\r\n";

#[tokio::test]
async fn pipelining_works_after_generated_response() {
    let (_upstream, gateway) = setup("[defaults]\nmax_request_size = \"8KiB\"\n").await;
    gateway.send(&order("k")).await;
    let head = "POST /orders HTTP/1.1\r\nHost: a\r\nX-Account-Id: acc-1\r\nIdempotency-Key: k\r\n";
    let long = "x".repeat(20_000);
    for (label, request, status, problem) in [
        ("a replay", raw_order("k", &[]), 201, None),
        ("a mismatch", format!("{head}Content-Length: 3\r\n\r\n{{ }}").into_bytes(), 409, Some("key-reused")),
        (
            "no scope",
            b"POST /orders HTTP/1.1\r\nHost: a\r\nIdempotency-Key: k\r\nContent-Length: 2\r\n\r\n{}".to_vec(),
            400,
            Some("scope-missing"),
        ),
        ("too large", format!("{head}Content-Length: 20000\r\n\r\n{long}").into_bytes(), 413, Some("body-too-large")),
        (
            "too large in chunks",
            format!("{head}Transfer-Encoding: chunked\r\n\r\n{:x}\r\n{long}\r\n0\r\n\r\n", long.len()).into_bytes(),
            413,
            Some("body-too-large"),
        ),
    ] {
        let mut client = gateway.raw().await;
        client.write([&request, PIPELINED].concat()).await.expect("send");
        let response = client.read_response().await.expect("response");
        assert_eq!(response.status, status, "{label}");
        assert_eq!(response.values("oncekey-problem").first().copied(), problem, "{label}");
        assert!(response.values("connection").is_empty(), "{label}: {response:?}");
        assert_pipelined_response(&mut client).await;
    }
    gateway.stop().await;
}

#[tokio::test]
async fn continue_is_sent_only_for_acceptable_requests() {
    let (upstream, gateway) = setup("").await;
    let head = "POST /orders HTTP/1.1\r\nHost: a\r\nX-Account-Id: acc-1\r\nExpect: 100-continue\r\n";
    let mut rejected = gateway.raw().await;
    rejected.write(format!("{head}Idempotency-Key: big\r\nContent-Length: 2000000\r\n\r\n")).await.expect("send");
    let response = rejected.read_response().await.expect("response");
    assert_eq!((response.status, response.values("oncekey-problem")), (413, vec!["body-too-large"]));
    assert_eq!(rejected.read_to_end().await.expect("connection should close"), b"");

    let mut accepted = gateway.raw().await;
    accepted.write(format!("{head}Idempotency-Key: k\r\nContent-Length: 2\r\n\r\n")).await.expect("send");
    assert_eq!(accepted.read_response().await.expect("interim response").status, 100);
    assert_eq!(upstream.total(), 0, "execution should wait for the body");
    accepted.write("{}").await.expect("send");
    assert_eq!(accepted.read_response().await.expect("response").status, 201);
    assert!(!upstream.requests()[0].headers.contains_key("expect"));
    gateway.stop().await;
}

#[tokio::test]
async fn http10_client_gets_response_and_replay() {
    let (upstream, gateway) = setup("").await;
    let request = String::from_utf8(raw_order("k", &["X-Test-Framing: chunked"])).expect("string");
    let request = request.replace("HTTP/1.1", "HTTP/1.0");
    let mut responses = Vec::new();
    for _ in 0..2 {
        let mut client = gateway.raw().await;
        client.write(&request).await.expect("send");
        let bytes = client.read_to_end().await.expect("clean close");
        let text = String::from_utf8(bytes).expect("UTF-8");
        let (head, body) = text.split_once("\r\n\r\n").expect("response head");
        assert!(head.starts_with("HTTP/1.0 201") || head.starts_with("HTTP/1.1 201"), "{head}");
        assert!(!head.to_lowercase().contains("transfer-encoding"), "{head}");
        responses.push((head.to_lowercase(), body.to_owned()));
    }
    let [(first_head, first_body), (replay_head, replay_body)] = &responses[..] else { unreachable!() };
    assert_eq!(first_body, replay_body);
    assert!(!first_head.contains("idempotent-replayed"), "{first_head}");
    assert!(replay_head.contains("idempotent-replayed: true"), "{replay_head}");
    assert_eq!(upstream.executions("acc-1", "k"), 1);

    // HTTP/1.0 requests may omit `Host` and request keep-alive.
    let mut client = gateway.raw().await;
    client.write("GET /a HTTP/1.0\r\nConnection: keep-alive\r\n\r\n").await.expect("send");
    let head = String::from_utf8(client.read_until("\r\n\r\n").await.expect("response head")).expect("UTF-8");
    assert!(head.contains(" 200 "), "{head}");
    gateway.stop().await;
}
