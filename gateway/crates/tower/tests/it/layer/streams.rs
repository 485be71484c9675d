//! Streamed responses.

use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use futures_util::FutureExt;
use http::Response;
use http_body::Frame;
use http_body_util::{BodyExt, StreamBody};
use oncekey_store::State;
use oncekey_testkit::store::{Op, advance_time};
use oncekey_tower::ResponseBody;
use oncekey_tower::policy::OnUnknown;

use crate::layer::bodies::{channel_body, full};
use crate::layer::harness::*;

/// Returns the next chunk of `body`, which must be available without advancing the clock.
async fn next_chunk(body: &mut ResponseBody) -> Bytes {
    run_pending_tasks().await;
    let frame = body.frame().now_or_never().expect("frame should be ready");
    frame.expect("body should not have ended").unwrap().into_data().unwrap()
}

fn event_stream() -> http::response::Builder {
    Response::builder().header("Content-Type", "Text/Event-Stream; charset=utf-8").header("X-Kept", "1")
}

async fn assert_not_stored(harness: &Harness, original_status: u16) {
    let retry = harness.send(order("k")).await;
    assert_eq!(problem(&retry), Some("response-not-stored"));
    let json: serde_json::Value = serde_json::from_slice(retry.body()).unwrap();
    assert_eq!(json["original_status"], original_status);
    assert_eq!(harness.runs(), 1, "the retry must not execute");
}

async fn assert_replayed(harness: &Harness, body: &str) {
    let retry = harness.send(order("k")).await;
    assert!(replayed(&retry), "{retry:?}");
    assert_eq!(retry.body(), body);
    assert_eq!(harness.runs(), 1, "the retry must not execute");
}

#[tokio::test(start_paused = true)]
async fn event_stream_is_streamed_and_replayed() {
    let (sender, upstream) = streaming_upstream(event_stream);
    let harness = Harness::new(upstream).await;
    let response = harness.head(order("k")).await;
    assert_eq!((header_values(&response, "X-Kept"), replayed(&response)), (vec!["1"], false));
    assert_eq!(header_values(&response, "Idempotency-Key"), ["k"]);
    assert_eq!(header_values(&response, "Oncekey-Operation-Id"), [id("k").to_string()]);
    assert_eq!(harness.state("k").await, Some(State::Processing));
    let mut body = response.into_body();
    for event in ["data: 1\n\n", "data: 2\n\n"] {
        sender.send(Ok(event.into())).unwrap();
        assert_eq!(next_chunk(&mut body).await, event);
    }
    let waiter = harness.spawn(order("k"));
    run_pending_tasks().await;
    drop(sender);
    assert!(body.frame().await.is_none());
    assert_eq!(waiter.await.unwrap().body(), "data: 1\n\ndata: 2\n\n");
    assert_replayed(&harness, "data: 1\n\ndata: 2\n\n").await;
}

#[tokio::test(start_paused = true)]
async fn stream_option_streams_any_response() {
    let (sender, upstream) = streaming_upstream(|| Response::builder().status(201));
    let harness = Setup::with_policy(|policy| policy.recording.stream = true).start(upstream).await;
    let mut body = harness.head(order("k")).await.into_body();
    sender.send(Ok("a".into())).unwrap();
    assert_eq!(next_chunk(&mut body).await, "a");
    drop(sender);
    assert_replayed(&harness, "a").await;
}

#[tokio::test(start_paused = true)]
async fn declared_oversized_response_is_streamed() {
    // One byte more than the default `max_response_size`.
    let large = Bytes::from(vec![7; 1024 * 1024 + 1]);
    let payload = large.clone();
    let harness = Harness::new(Upstream::respond_with(move || {
        let response = Response::builder().header("Content-Length", payload.len());
        response.body(full(payload.clone())).unwrap()
    }))
    .await;
    let response = harness.head(order("k")).await;
    assert_eq!(header_values(&response, "Content-Length"), [large.len().to_string()]);
    assert_eq!(collect_body(response).await.body(), &large);
    assert_not_stored(&harness, 200).await;
}

#[tokio::test(start_paused = true)]
async fn response_switches_to_streaming_at_limit() {
    let (sender, upstream) = streaming_upstream(Response::builder);
    let harness = Setup::with_policy(|policy| policy.recording.max_response_size = 5).start(upstream).await;
    let client = harness.spawn_head(order("k"));
    sender.send(Ok("abc".into())).unwrap();
    run_pending_tasks().await;
    assert!(!client.is_finished(), "the response is buffered while under the limit");
    sender.send(Ok("def".into())).unwrap();
    let mut body = client.await.unwrap().into_body();
    assert_eq!(next_chunk(&mut body).await, "abc");
    assert_eq!(next_chunk(&mut body).await, "def");
    sender.send(Ok("ghi".into())).unwrap();
    assert_eq!(next_chunk(&mut body).await, "ghi");
    assert_not_stored(&harness, 200).await;
}

#[tokio::test(start_paused = true)]
async fn upstream_is_drained_after_disconnect() {
    let (sender, upstream) = streaming_upstream(event_stream);
    let harness = Harness::new(upstream).await;
    let mut body = harness.head(order("k")).await.into_body();
    sender.send(Ok("a".into())).unwrap();
    assert_eq!(next_chunk(&mut body).await, "a");
    drop(body);
    for _ in 0..100 {
        run_pending_tasks().await;
        sender.send(Ok("more".into())).expect("the body should still be read");
    }
    drop(sender);
    assert_replayed(&harness, &format!("a{}", "more".repeat(100))).await;
}

#[tokio::test(start_paused = true)]
async fn abandoned_stream_stops_at_upstream_timeout() {
    let (sender, upstream) = streaming_upstream(event_stream);
    let harness = Setup::with_policy(|policy| policy.timing.upstream_timeout = 2 * MINUTE).start(upstream).await;
    drop(harness.head(order("k")).await);
    tokio::time::advance(MINUTE).await;
    run_pending_tasks().await;
    assert!(!sender.is_closed());
    tokio::time::advance(MINUTE).await;
    run_pending_tasks().await;
    assert!(sender.is_closed());
}

#[tokio::test(start_paused = true)]
async fn active_stream_outlives_upstream_timeout() {
    let (sender, upstream) = streaming_upstream(event_stream);
    let harness = Setup::with_policy(|policy| policy.timing.upstream_timeout = MINUTE).start(upstream).await;
    let mut body = harness.head(order("k")).await.into_body();
    tokio::time::advance(10 * MINUTE).await;
    sender.send(Ok("late".into())).unwrap();
    assert_eq!(next_chunk(&mut body).await, "late");
    assert_not_stored(&harness, 200).await;
}

#[tokio::test(start_paused = true)]
async fn slow_client_applies_backpressure_and_receives_all_frames() {
    static FRAMES_READ: AtomicUsize = AtomicUsize::new(0);
    let upstream = Upstream::respond_with(|| {
        let frames = (0..100).map(|_| Ok(Frame::data(FRAMES_READ.fetch_add(1, Ordering::Relaxed).to_string().into())));
        event_stream().body(StreamBody::new(futures_util::stream::iter(frames)).boxed_unsync()).unwrap()
    });
    // A stream that is being recorded is read regardless of the client. A limit of 0 ends the recording
    // at the first frame, so the client sets the pace.
    let harness = Setup::with_policy(|policy| policy.recording.max_response_size = 0).start(upstream).await;
    let mut body = harness.head(order("k")).await.into_body();
    run_pending_tasks().await;
    assert_eq!(FRAMES_READ.load(Ordering::Relaxed), 3, "two frames are buffered and one waits to be sent");
    for number in 0..100 {
        assert_eq!(next_chunk(&mut body).await, number.to_string());
    }
    assert!(body.frame().await.is_none());
}

#[tokio::test(start_paused = true)]
async fn stream_error_reaches_client_and_record_stays_completed() {
    let (sender, upstream) = streaming_upstream(event_stream);
    // With this policy, the retry would execute again if the error made the outcome unknown.
    let harness = Setup::with_route(orders().on_unknown(OnUnknown::Retry)).start(upstream).await;
    let mut body = harness.head(order("k")).await.into_body();
    sender.send(Ok("a".into())).unwrap();
    sender.send(Err("reset".into())).unwrap();
    assert_eq!(next_chunk(&mut body).await, "a");
    assert_eq!(body.frame().await.unwrap().unwrap_err().to_string(), "reset");
    assert_not_stored(&harness, 200).await;
}

/// The upstream takes two minutes, which is longer than the client's `response_timeout` of one minute.
#[tokio::test(start_paused = true)]
async fn stream_completes_after_client_times_out() {
    let harness = Setup::with_policy(|policy| policy.timing.response_timeout = Some(MINUTE))
        .start(Upstream::new(|_| async {
            advance_time(2 * MINUTE).await;
            let (sender, body) = channel_body();
            sender.send(Ok("a".into())).unwrap();
            Ok(event_stream().body(body).unwrap())
        }))
        .await;
    assert_eq!(problem(&harness.send(order("k")).await), Some("in-progress"));
    advance_time(2 * MINUTE).await;
    assert_replayed(&harness, "a").await;
}

#[tokio::test(start_paused = true)]
async fn waiter_on_retryable_stream_must_retry() {
    let busy = || Response::builder().status(429).body(full("slow down")).unwrap();
    let (gate, upstream) = gated(move |number| Ok(if number == 0 { busy() } else { created("done") }));
    let harness = Setup::with_policy(|policy| policy.recording.stream = true).start(upstream).await;
    let (first, waiter) = (harness.spawn(order("k")), harness.spawn(order("k")));
    run_pending_tasks().await;
    gate.notify_one();
    assert_eq!(first.await.unwrap().body(), "slow down");
    let waiter = waiter.await.unwrap();
    assert_eq!((waiter.status().as_u16(), problem(&waiter)), (503, Some("in-progress")));
    gate.notify_one();
    assert_eq!(harness.send(order("k")).await.body(), "done");
}

#[tokio::test(start_paused = true)]
async fn end_of_stream_is_held_until_it_is_recorded() {
    // With `Content-Length`, the last byte tells the client that the response is complete, so the layer
    // must hold back the last chunk. Otherwise it holds back only the end of the stream.
    for has_length in [false, true] {
        let head = move || if has_length { event_stream().header("Content-Length", 2) } else { event_stream() };
        let (sender, upstream) = streaming_upstream(head);
        let harness = Harness::new(upstream).await;
        let recording = harness.store.hold_before(Op::Finish);
        let mut body = harness.head(order("k")).await.into_body();
        sender.send(Ok("a".into())).unwrap();
        assert_eq!(next_chunk(&mut body).await, "a");
        sender.send(Ok("b".into())).unwrap();
        run_pending_tasks().await;
        if !has_length {
            assert_eq!(next_chunk(&mut body).await, "b");
        }
        drop(sender);
        recording.reached().await;
        run_pending_tasks().await;
        assert!(body.frame().now_or_never().is_none());
        recording.open();
        assert_eq!(body.collect().await.unwrap().to_bytes(), if has_length { "b" } else { "" });
        assert_replayed(&harness, "ab").await;
    }
}

#[tokio::test(start_paused = true)]
async fn stream_is_recorded_up_to_limit_although_client_does_not_read() {
    for len in [10, 11] {
        let (sender, upstream) = streaming_upstream(event_stream);
        let harness = Setup::with_policy(|policy| policy.recording.max_response_size = 10).start(upstream).await;
        let unread = harness.head(order("k")).await;
        let text = &"abcdefghijk"[..len];
        for byte in text.bytes() {
            sender.send(Ok(vec![byte].into())).unwrap();
            run_pending_tasks().await;
        }
        drop(sender);
        if len == 10 {
            assert_replayed(&harness, text).await;
        } else {
            assert_not_stored(&harness, 200).await;
        }
        assert_eq!(collect_body(unread).await.body(), text);
    }
}

#[tokio::test(start_paused = true)]
async fn stream_shorter_than_its_length_is_not_replayed() {
    let short = || event_stream().header("Content-Length", 2).body(full("a")).unwrap();
    let harness = Harness::new(Upstream::respond_with(short)).await;
    assert!(harness.head(order("k")).await.collect().await.is_err());
    assert_not_stored(&harness, 200).await;
}
