//! Go's HTTP client resends a request that has `Idempotency-Key` and no body if a reused connection drops.

use super::*;
use crate::compatibility::proxies::{Proxy, Software};
use crate::gateway::harness::keyed;

#[tokio::test]
#[ignore = "needs Caddy"]
async fn caddy_does_not_resend_a_request_without_a_body() {
    // `always` is the negative control.
    for (mode, executions) in [("auto", 1), ("never", 1), ("always", 2)] {
        let upstream = CountingUpstream::start().await;
        let caddy = Proxy::for_server(Software::Caddy, upstream.address()).await;
        let gateway = Gateway::start(&caddy.url(), &format!("upstream_key_header = '{mode}'\n")).await;
        // This leaves Caddy with an idle connection.
        assert_eq!(gateway.send(&order("first")).await.status, 201);
        assert_eq!(upstream.requests()[0].key.is_empty(), mode == "never");

        let request = keyed("k").header("x-idempotency-key", "k").header("x-test-cut", "fin");
        assert_eq!(gateway.send(&request).await.status, 502);
        assert_problem(&gateway.send(&request).await, 504, "outcome-unknown");
        assert_eq!(upstream.total() - 1, executions, "{mode}");
        gateway.stop().await;
    }
}

#[tokio::test]
async fn application_receives_the_key_of_a_request_without_a_body() {
    let certs = TlsFixture::new();
    let kinds: [(_, Option<&[&[u8]]>, _); 4] = [
        (false, None, "auto"),
        (true, None, "2"),
        (false, Some(&[b"h2", b"http/1.1"]), "auto"),
        (true, Some(&[b"h2"]), "auto"),
    ];
    for (http2, alpn, setting) in kinds {
        let backend = TestUpstream::start(UpstreamKind { http2, alpn, setting }, &certs).await;
        let gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &backend.settings).await;
        assert_eq!(gateway.send(&keyed("k")).await.status, 201, "{alpn:?} {setting}");
        assert_eq!(backend.upstream.executions("acc-1", "k"), 1);
        gateway.stop().await;
    }
}
