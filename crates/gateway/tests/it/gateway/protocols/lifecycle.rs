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
