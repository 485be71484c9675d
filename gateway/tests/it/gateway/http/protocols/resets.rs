//! Client stream resets at each request phase and with each relevant error code, using HTTP/2 on both sides.
//!
//! The `head` and `data` methods of `FrameClient` take the stream ID first. A `ping` waits until the
//! gateway has read all earlier frames.

use oncekey_testkit::frames::error_code::{CANCEL, INTERNAL_ERROR, NO_ERROR, REFUSED_STREAM};
use oncekey_testkit::frames::{EndStream, StreamOutcome};
use oncekey_testkit::wait_until;

use super::*;

/// How far the request has progressed when it is reset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Head,
    Body,
    /// The upstream is processing the complete request.
    Executing,
    /// The complete request is waiting for a duplicate to finish.
    Waiting,
    /// Part of the response has been sent.
    Responding,
}

impl Phase {
    const ALL: [Self; 5] = [Self::Head, Self::Body, Self::Executing, Self::Waiting, Self::Responding];

    fn is_complete(self) -> bool {
        !matches!(self, Self::Head | Self::Body)
    }
}

/// Encodes a request head. The key also names the gate that holds the response.
fn request_head(key: &str, phase: Phase) -> Vec<u8> {
    // Block a streamed response within its body, and others before the head.
    let (path, gate_header) =
        if phase == Phase::Responding { ("/streamed", "x-test-body-gate") } else { ("/orders", "x-test-gate") };
    encode_headers(&[
        (":method", "POST"),
        (":scheme", "http"),
        (":authority", "a"),
        (":path", path),
        ("x-account-id", "acc-1"),
        ("idempotency-key", key),
        ("x-test-body-bytes", "20000"),
        (gate_header, key),
    ])
}

#[tokio::test]
async fn reset_discards_only_incomplete_requests() {
    let upstream = CountingUpstream::start_http2().await;
    let settings = "upstream_http = \"2\"\n[[route]]\npath = \"/streamed\"\nstream = true\n[[route]]\n";
    let gateway = Gateway::start(&upstream.url(), settings).await;
    let codes = [NO_ERROR, INTERNAL_ERROR, REFUSED_STREAM, CANCEL];
    for (phase, code) in Phase::ALL.into_iter().flat_map(|phase| codes.map(|code| (phase, code))) {
        let key = format!("{phase:?}-{code}");
        let mut client = FrameClient::connect(gateway.address).await.expect("connect");
        let before = upstream.total();

        // Bring the request to the phase, then reset it.
        client.head(1, request_head(&key, phase), EndStream::No).await.expect("send");
        match phase {
            Phase::Head => {}
            Phase::Body => client.data(1, "part", EndStream::No).await.expect("send"),
            _ => {
                client.data(1, "whole body", EndStream::Yes).await.expect("send");
                upstream.wait_for_requests(before + 1).await;
            }
        }
        if phase == Phase::Waiting {
            client.head(3, request_head(&key, phase), EndStream::No).await.expect("send");
            client.data(3, "whole body", EndStream::Yes).await.expect("send");
        }
        if phase == Phase::Responding {
            while client.read().await.expect("frames").expect("partial response").kind != kind::DATA {}
        }
        client.ping().await;
        let stream = if phase == Phase::Waiting { 3 } else { 1 };
        client.send(kind::RST_STREAM, 0, stream, code.to_be_bytes()).await.expect("send");
        client.ping().await;
        assert_eq!(upstream.total() - before, u32::from(phase.is_complete()), "{key}");

        // A retry succeeds, and the key executes once in total.
        upstream.open_gate(&key);
        let status = wait_until("the outcome", async || {
            let mut retry = FrameClient::connect(gateway.address).await.expect("connect");
            retry.head(1, request_head(&key, phase), EndStream::No).await.expect("send");
            retry.data(1, "whole body", EndStream::Yes).await.expect("send");
            match retry.outcome(1).await.expect("frames") {
                StreamOutcome::Response(503) => None,
                outcome => Some(outcome),
            }
        })
        .await;
        assert_eq!(status, StreamOutcome::Response(201), "{key}");
        assert_eq!((upstream.executions("acc-1", &key), upstream.total() - before), (1, 1), "{key}");
    }
    gateway.stop().await;
}
