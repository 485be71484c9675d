//! HTTP/1 request framing and hop-by-hop headers. See `smuggling` for invalid framing.

use crate::gateway::harness::{raw_order, setup};

const HEAD: &str = "POST /orders HTTP/1.1\r\nHost: a\r\nX-Account-Id: acc-1\r\nIdempotency-Key: k\r\n";

#[tokio::test]
async fn framing_does_not_affect_fingerprint() {
    let (upstream, gateway) = setup("").await;
    let chunked = format!(
        "{HEAD}Content-Type: application/json\r\nTransfer-Encoding: chunked\r\nX-Test-Body: echo\r\n\r\n\
         5;x=y\r\n{{\"amo\r\na\r\nunt\":1200}}\r\n0\r\nX-Trailer: t\r\n\r\n"
    );
    let first = gateway.exchange(chunked.replace("Host: a\r", "Host: api.example\r")).await;
    assert_eq!((first.status, &*first.body), (201, &b"{\"amount\":1200}"[..]));
    let replay = gateway.exchange(raw_order("k", &[])).await;
    assert_eq!((replay.values("idempotent-replayed"), &replay.body), (vec!["true"], &first.body));
    let arrivals = upstream.requests();
    assert_eq!(arrivals.len(), 1);
    assert_eq!(arrivals[0].headers["content-length"], "15");
    assert!(!arrivals[0].headers.contains_key("transfer-encoding"));
    gateway.stop().await;
}

#[tokio::test]
async fn client_cannot_strip_or_forge_protected_headers() {
    let (upstream, gateway) = setup("").await;
    let lines = [
        "Connection: idempotency-key, X-Account-Id, X-Hop, keep-alive",
        "X-Hop: gone",
        "Keep-Alive: timeout=5",
        "TE: gzip",
        "Oncekey-Attempt: 9",
        "Oncekey-Operation-Id: forged",
    ];
    let request = raw_order("k", &lines);
    let (first, second) = (gateway.exchange(&request).await, gateway.exchange(&request).await);
    assert_eq!((first.status, second.values("idempotent-replayed")), (201, vec!["true"]));
    assert_eq!(upstream.executions("acc-1", "k"), 1);
    let headers = &upstream.requests()[0].headers;
    for name in ["x-hop", "keep-alive"] {
        assert!(!headers.contains_key(name), "{name}");
    }
    for (name, value) in [
        ("te", "trailers"), // Always sent, so the record does not depend on the first client.
        ("host", "api.example"),
        ("x-forwarded-for", "127.0.0.1"),
        ("x-forwarded-proto", "http"),
        ("x-forwarded-host", "api.example"),
        ("via", "1.1 oncekey"),
        ("accept-encoding", "identity"),
        ("oncekey-attempt", "1"),
        ("oncekey-operation-id", first.values("oncekey-operation-id")[0]),
    ] {
        assert!(headers.get_all(name).iter().eq([value]), "{name}: {headers:?}");
    }
    gateway.stop().await;
}
