//! HTTP/2 upstream faults. A refused stream can be retried, while an aborted one has an unknown outcome.
//!
//! Each request carries `x-test-*` headers that tell `CountingUpstream` how to fail.

use super::fixture::Fixture;
use super::history::{Stats, assert_caught};

/// Values of `x-test-refuse`. The upstream refuses the stream or sends GOAWAY without accepting it.
/// Both prove that the request was not executed.
const REFUSALS: [&str; 2] = ["stream", "go-away"];

/// Failures after execution starts: a stream reset, GOAWAY or a dropped connection (`x-test-cut`). With
/// `x-test-cut-after`, the upstream first sends that many bytes of the response body.
const ABORTS: [&[(&str, &str)]; 9] = [
    &[("x-test-reset", "CANCEL")],
    &[("x-test-reset", "INTERNAL_ERROR")],
    &[("x-test-reset", "NO_ERROR")],
    &[("x-test-reset", "CANCEL"), ("x-test-cut-after", "4"), ("x-test-framing", "chunked")],
    &[("x-test-reset", "NO_ERROR"), ("x-test-cut-after", "4"), ("x-test-framing", "chunked")],
    &[("x-test-go-away", "yes")],
    &[("x-test-go-away", "yes"), ("x-test-cut-after", "4"), ("x-test-framing", "chunked")],
    &[("x-test-cut", "fin")],
    &[("x-test-cut", "rst"), ("x-test-cut-after", "4")],
];

/// The upstream refuses a stream while a duplicate request is waiting.
async fn refuse_with_waiter(refusal: &str) -> Result<Stats, String> {
    let fixture = Fixture::http2().await;
    let gateway = fixture.gateway().start().await;
    // The gate delays the refusal until the duplicate has been sent.
    let script = [("x-test-refuse", refusal), ("x-test-gate", "refusal")];
    let duplicate = async {
        fixture.upstream.wait_for_refusals(1).await;
        tokio::join!(fixture.send(gateway.address, "k", &[]), async {
            // A round trip with another key gives the waiter time to arrive.
            fixture.send(gateway.address, "other", &[]).await;
            fixture.upstream.open_gate("refusal");
        })
    };
    tokio::join!(fixture.send(gateway.address, "k", &script), duplicate);
    for key in ["k", "other"] {
        fixture.send(gateway.address, key, &[]).await;
    }
    fixture.check(&gateway.records().await)?.all_completed()
}

#[tokio::test]
async fn waiter_executes_after_refused_stream() {
    for refusal in REFUSALS {
        let stats = refuse_with_waiter(refusal).await.unwrap_or_else(|error| panic!("{refusal}: {error}"));
        assert_eq!((stats.executions, stats.not_executed), (2, 1), "{refusal}: {stats:?}");
    }
}

#[tokio::test]
async fn refused_stream_is_recorded_as_failed() {
    let fixture = Fixture::http2().await;
    let gateway = fixture.gateway().start().await;
    for refusal in REFUSALS {
        let response = fixture.send(gateway.address, refusal, &[("x-test-refuse", refusal)]).await.expect("response");
        assert_eq!((response.status.as_u16(), response.problem()), (502, Some("upstream-unreachable")), "{refusal}");
        assert!(response.headers.contains_key("retry-after"));
    }
    let stats = fixture.check(&gateway.records().await).expect("history should be consistent");
    assert_eq!((stats.executions, stats.failed), (0, 2), "{stats:?}");
}

/// Triggers each abort, then retries without a fault.
async fn abort_and_retry(aborts: &[&[(&str, &str)]], on_unknown: &str) -> Result<Stats, String> {
    let fixture = Fixture::http2().await;
    let gateway = fixture.gateway().set("on_unknown", on_unknown).start().await;
    for (number, script) in aborts.iter().enumerate() {
        let key = number.to_string();
        fixture.send(gateway.address, &key, script).await;
        fixture.send(gateway.address, &key, &[]).await;
    }
    fixture.check(&gateway.records().await)
}

#[tokio::test]
async fn aborted_stream_is_unknown_and_not_retried() {
    let stats = abort_and_retry(&ABORTS, "hold").await.expect("history should be consistent");
    assert_eq!(stats.executions as usize, ABORTS.len());
    assert_eq!(stats.unknown, ABORTS.len());
    assert_eq!(stats.unknown_responses, 2 * ABORTS.len(), "both the request and its retry get `outcome-unknown`");
}

#[tokio::test]
async fn control_retrying_aborted_stream() {
    assert_caught(abort_and_retry(&ABORTS[..1], "retry").await, "executed 2 times");
}
