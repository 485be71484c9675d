//! Responses up to `max_response_size` are stored. Larger ones are streamed in full and recorded without
//! their body.

use oncekey_testkit::payload;

use super::responses::replayed_headers;
use crate::gateway::harness::{raw_order, setup};

const TEN_MEGABYTES: u64 = 10 * 1024 * 1024;

#[tokio::test]
async fn response_within_limit_is_replayed() {
    let (upstream, gateway) = setup("[defaults]\nmax_response_size = \"16MiB\"\n").await;
    let request = raw_order("k", &[&format!("X-Test-Body-Bytes: {TEN_MEGABYTES}")]);
    let (first, replay) = (gateway.exchange(&request).await, gateway.exchange(&request).await);
    assert_eq!((first.status, replay.status), (201, 201));
    assert_eq!(replayed_headers(&first), replayed_headers(&replay));
    assert_eq!(replay.values("idempotent-replayed"), ["true"]);
    assert!(first.body == payload(1, TEN_MEGABYTES) && replay.body == first.body, "the bodies differ");
    assert_eq!(upstream.total(), 1);
    gateway.stop().await;
}

#[tokio::test]
async fn oversized_response_is_streamed_and_never_rerun() {
    let (upstream, gateway) = setup("").await;
    for (serial, framing) in [(1, "length"), (2, "chunked"), (3, "close")] {
        let size_header = format!("X-Test-Body-Bytes: {TEN_MEGABYTES}");
        let request = raw_order(framing, &[&size_header, &format!("X-Test-Framing: {framing}")]);
        let first = gateway.exchange(&request).await;
        assert_eq!(first.status, 201);
        assert!(first.body == payload(serial, TEN_MEGABYTES), "{framing}");
        let retry = gateway.exchange(&request).await;
        assert_eq!((retry.status, retry.values("oncekey-problem")), (409, vec!["response-not-stored"]));
        let problem: serde_json::Value = serde_json::from_slice(&retry.body).expect("JSON");
        assert_eq!(problem["original_status"], 201);
        assert_eq!(problem["code"], "response-not-stored");
        assert_eq!(retry.values("idempotency-key"), [framing]);
        assert_eq!(upstream.executions("acc-1", framing), 1);
    }
    gateway.stop().await;
}
