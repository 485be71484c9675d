//! Streamed responses.

use oncekey_store::EffectiveState;
use oncekey_testkit::store::{Gate, Op};

use crate::engine::fixture::{join, run_until_idle, send, setup, spawn};
use crate::engine::upstream::Behavior;

#[tokio::test(start_paused = true)]
async fn stream_is_recorded_before_response_starts() {
    let (fixture, upstream, engine) = setup().await;
    let rest = Gate::default();
    upstream.push(Behavior::Stream(rest.clone()));
    let recording = fixture.store.hold_before(Op::Finish);
    let first = spawn(&engine, upstream.call("k"));
    recording.reached().await;
    run_until_idle().await;
    assert!(!first.is_finished());
    recording.open();
    assert_eq!(join(first).await, "executed run 1");
    assert_eq!(fixture.state("k").await, EffectiveState::Completed);
    assert_eq!(upstream.finished(), 0, "the stream is still open");
    assert_eq!(send(&engine, upstream.call("k")).await, "replay not stored");
    rest.open();
    run_until_idle().await;
    assert_eq!((upstream.runs(), upstream.finished()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn stream_is_drained_after_caller_disconnects() {
    let (fixture, upstream, engine) = setup().await;
    let rest = Gate::default();
    upstream.push(Behavior::Stream(rest.clone()));
    let recording = fixture.store.hold_before(Op::Finish);
    let first = spawn(&engine, upstream.call("k"));
    recording.reached().await;
    first.abort();
    run_until_idle().await;
    recording.open();
    rest.reached().await;
    rest.open();
    run_until_idle().await;
    assert_eq!(upstream.finished(), 1);
}
