//! Shutdown and reload with HTTP/2 over TLS on both sides.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use bytes::Bytes;
use oncekey_testkit::{TEST_TIMEOUT, collect_response, wait_until};
use tokio::task::JoinSet;

use super::*;

const HTTP2_TLS: UpstreamKind = UpstreamKind { http2: true, alpn: Some(&[b"h2"]), setting: "auto" };

#[tokio::test]
async fn shutdown_finishes_tls_streams() {
    let certs = TlsFixture::new();
    let backend = TestUpstream::start(HTTP2_TLS, &certs).await;
    let mut gateway =
        Gateway::start(UPSTREAM_FROM_SETTINGS, &format!("{}{}", backend.settings, certs.listener_settings())).await;
    let clients = Clients::connect(&gateway, Some(&certs)).await;
    let mut responses = JoinSet::new();
    for number in 0..20 {
        let request = order(&format!("k-{number}")).header("x-test-gate", "g");
        let (response, mut body) = clients.http2.open(&request, false).await.expect("stream");
        body.send_data(Bytes::from_static(b"{\"amount\":1200}"), true).expect("send");
        responses.spawn(async move {
            collect_response(response.await.expect("response")).await.expect("complete response")
        });
    }
    backend.upstream.wait_for_requests(20).await;
    gateway.process.terminate().expect("SIGTERM");
    wait_until("shutdown to start", async || (gateway.admin_get("/readyz").await.status == 503).then_some(())).await;
    backend.upstream.open_gate("g");
    assert!(responses.join_all().await.iter().all(|response| response.status == 201));
    assert!(clients.http2.wait_for_close().await.is_none(), "connection should close cleanly");
    assert!(gateway.process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit").success());
    assert_eq!(backend.upstream.total(), 20);
}

#[tokio::test]
async fn shutdown_ends_idle_streams_unless_their_outcome_is_pending() {
    let certs = TlsFixture::new();
    let backend = TestUpstream::start(HTTP2_TLS, &certs).await;
    let routes = "[[route]]\npath = '/orders'\n[[route]]\npath = '/feed'\nmax_response_size = '1KiB'\n";
    let mut gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &format!("{}{routes}", backend.settings)).await;
    let client = Http2Client::connect(gateway.address).await.expect("connect");
    let open = async |request: TestRequest, media_type: &str, gate: &str| {
        let request = request.header("x-test-header", &format!("Content-Type: {media_type}"));
        let request = request.header("x-test-body-bytes", "200000").header("x-test-body-gate", gate);
        let (response, _) = client.open(&request.header("x-test-framing", "chunked"), true).await.expect("stream");
        response.await.expect("response")
    };
    let events = open(TestRequest::get("/events"), "text/event-stream", "never").await;
    let grpc = open(TestRequest::post("/shop.Orders/Watch"), "application/grpc", "never").await;
    // This stream exceeds `max_response_size`, so its outcome is recorded without the body.
    let recorded = open(TestRequest::post("/feed").scope("acc-1").key("a"), "text/event-stream", "never").await;
    let pending = open(TestRequest::post("/orders").scope("acc-1").key("b"), "text/event-stream", "g").await;

    gateway.process.terminate().expect("SIGTERM");
    let (events, grpc, recorded) =
        tokio::join!(collect_response(events), collect_response(grpc), collect_response(recorded));
    assert!(events.is_err() && recorded.is_err(), "a truncated stream must not look complete");
    assert_eq!(grpc.expect("trailers").trailers["grpc-status"], "14");
    backend.upstream.open_gate("g");
    assert_eq!(collect_response(pending).await.expect("complete response").body.len(), 200_000);
    assert!(gateway.process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit").success());
    gateway.wait_for_log("\"cut_connections\":0").await;
}

#[tokio::test]
async fn reload_does_not_interrupt_streams() {
    let certs = TlsFixture::new();
    let backend = TestUpstream::start(HTTP2_TLS, &certs).await;
    let settings = |key: &str| {
        let routes = format!("[[route]]\npath = \"/orders\"\nmethods = [\"POST\"]\nkey = \"{key}\"\n");
        format!("{}{}{routes}", backend.settings, certs.listener_settings())
    };
    let mut gateway = Gateway::start(UPSTREAM_FROM_SETTINGS, &settings("required")).await;
    let (done, completed) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU32::new(0)));
    let mut clients = JoinSet::new();
    for number in 0..4 {
        let done = Arc::clone(&done);
        let completed = Arc::clone(&completed);
        let trust = certs.connector().without_resumption();
        let address = gateway.address;
        clients.spawn(async move {
            let mut client = Http2Client::over_tls(address, &trust).await.expect("negotiate HTTP/2");
            let mut count = 0;
            while !done.load(Ordering::Relaxed) {
                // Half of the clients stay on one connection.
                if number % 2 == 0 && count % 3 == 0 {
                    client = Http2Client::over_tls(address, &trust).await.expect("negotiate HTTP/2");
                }
                let request = order(&format!("k-{number}-{count}"));
                for replay in [false, true] {
                    let response = client.call(&request).await.expect("request should succeed");
                    assert_eq!((response.status.as_u16(), response.is_replay()), (201, replay), "{response:?}");
                }
                completed.fetch_add(1, Ordering::Relaxed);
                count += 1;
            }
        });
    }
    for number in 0..20 {
        certs.write_cert("server", &certs.authority.issue(&["localhost"]));
        gateway.reload(&settings(if number % 2 == 0 { "optional" } else { "required" })).await;
    }
    done.store(true, Ordering::Relaxed);
    clients.join_all().await;
    assert_eq!(backend.upstream.total(), completed.load(Ordering::Relaxed));
    gateway.stop().await;
}
