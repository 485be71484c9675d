//! Probe tests against a raw TCP server.
//!
//! A probe asks the upstream whether an operation with an unknown outcome took effect. A 2xx response
//! is the operation's outcome (`Completed`), a 404 means that the upstream does not know the operation
//! (`Absent`), and anything else is `Inconclusive`.

use std::sync::Arc;

use bytes::Bytes;
use http::HeaderMap;
use oncekey_core::policy::Policy;
use oncekey_core::{Key, Namespace, Scope};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::*;

fn identity(key: &str) -> Identity {
    let scope = Scope::new("header:X-Account-Id", "acc-1").expect("valid scope");
    Identity::new(Namespace::default(), scope, Key::from_decoded(key).expect("valid key"))
}

fn probe_client(url: &str, configure: impl FnOnce(&mut Policy)) -> ProbeClient {
    let mut policy = Policy::default();
    configure(&mut policy);
    let url: ProbeUrl = url.parse().expect("valid template");
    let headers =
        HeaderMap::from_iter([("x-probe".parse().expect("valid header name"), HeaderValue::from_static("yes"))]);
    let client = client(&url, policy.timing.connect_timeout).expect("build client");
    let key_header = HeaderName::from_static("idempotency-key");
    ProbeClient { client, url, headers, key_header, policy: Arc::new(policy), permits: Semaphore::new(1) }
}

/// Probes a server that sends `response` and closes. Returns the lowercased request and the probe result.
async fn exchange(response: &str, configure: impl FnOnce(&mut Policy)) -> (String, ProbeResult) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("bind listener");
    let address = listener.local_addr().expect("local address");
    let prober = probe_client(&format!("http://{address}/by-key/{{scope}}/{{key}}"), configure);
    let peer = async {
        let (mut stream, _) = listener.accept().await.expect("accept connection");
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            head.push(stream.read_u8().await.expect("valid request"));
        }
        stream.write_all(response.as_bytes()).await.expect("write succeeds");
        stream.shutdown().await.expect("closed");
        // Drain the socket, since a reset could discard the response.
        let _ = stream.read_to_end(&mut Vec::new()).await;
        String::from_utf8(head).expect("UTF-8").to_ascii_lowercase()
    };
    let id = identity("k/1");
    tokio::join!(peer, prober.probe(&id))
}

async fn probe_with(response: &str) -> ProbeResult {
    let (_, result) = exchange(response, |_| {}).await;
    result
}

fn expect_completed(result: ProbeResult) -> Arc<RecordedResponse> {
    let ProbeResult::Completed(response) = result else { panic!("expected a completed outcome: {result:?}") };
    response
}

fn expect_inconclusive(result: ProbeResult) -> String {
    let ProbeResult::Inconclusive(reason) = result else { panic!("expected an inconclusive result: {result:?}") };
    reason
}

#[tokio::test]
async fn sends_get_with_only_configured_headers() {
    let (sent, _) = exchange("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n", |_| {}).await;
    let mut lines: Vec<_> = sent.lines().filter(|line| !line.is_empty()).collect();
    assert_eq!(lines.remove(0), "get /by-key/acc-1/k%2f1 http/1.1");
    lines.retain(|line| !line.starts_with("host: 127.0.0.1:"));
    lines.sort_unstable();
    assert_eq!(lines, ["accept-encoding: identity", "accept: */*", "x-probe: yes"]);
}

#[tokio::test]
async fn success_is_recorded_as_outcome() {
    let response = "HTTP/1.1 201 Created\r\nContent-Type: application/json\r\nDate: Tue, 01 Dec 2026 10:00:00 GMT\r\n\
                  Set-Cookie: a=b\r\nIdempotent-Replayed: true\r\nOncekey-Outcome: failed\r\nX-Order: 7\r\n\
                  Content-Length: 7\r\n\r\n{\"o\":7}";
    let recorded = expect_completed(probe_with(response).await);
    assert_eq!(recorded.status, 201);
    assert_eq!(recorded.body.stored_bytes(), Some(&Bytes::from("{\"o\":7}")));
    let mut names: Vec<_> = recorded.headers.keys().map(HeaderName::as_str).collect();
    names.sort_unstable();
    assert_eq!(names, ["content-type", "x-order"]);
}

#[tokio::test]
async fn only_404_means_not_executed() {
    let with_status =
        |status: &str| format!("HTTP/1.1 {status} X\r\nLocation: /elsewhere\r\nContent-Length: 0\r\n\r\n");
    assert!(matches!(probe_with(&with_status("404")).await, ProbeResult::Absent));
    for status in ["301", "302", "308", "400", "401", "403", "405", "410", "429", "500", "502", "503", "504"] {
        assert_eq!(expect_inconclusive(probe_with(&with_status(status)).await), format!("unexpected status {status}"));
    }
}

#[tokio::test]
async fn truncated_response_is_inconclusive() {
    for response in [
        "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{\"o\":",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n{\"o\":\r\n",
    ] {
        let reason = expect_inconclusive(probe_with(response).await);
        assert!(reason.starts_with("the response was truncated"), "{reason}");
    }
    expect_inconclusive(probe_with("HTTP/1.1 200").await);
    expect_inconclusive(probe_with("").await);
}

#[tokio::test]
async fn oversized_response_is_recorded_without_body() {
    let small = |policy: &mut Policy| policy.recording.max_response = 4;
    for response in [
        "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nlarge",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nlarge\r\n0\r\n\r\n",
    ] {
        let (_, result) = exchange(response, small).await;
        assert_eq!(expect_completed(result).body.stored_bytes(), None);
    }
    let (_, result) = exchange("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nfits", small).await;
    assert_eq!(expect_completed(result).body.stored_bytes(), Some(&Bytes::from("fits")));
}

#[tokio::test]
async fn connect_error_is_inconclusive_and_omits_key() {
    let address = oncekey_testkit::free_address().expect("free address");
    let prober = probe_client(&format!("http://{address}/{{key}}"), |_| {});
    let reason = expect_inconclusive(prober.probe(&identity("secret-key")).await);
    assert!(!reason.contains("secret-key"), "{reason}");
}

#[tokio::test]
async fn dot_segment_key_is_not_probed() {
    let prober = probe_client("http://127.0.0.1:1/by-key/{key}", |_| {});
    assert!(expect_inconclusive(prober.probe(&identity("..")).await).contains("cannot build the probe URL"));
}

#[test]
fn builds_https_client() {
    let url: ProbeUrl = "https://api.example/{scope}/{key}".parse().expect("valid template");
    assert!(client(&url, std::time::Duration::from_secs(1)).is_ok());
}
