//! The `Oncekey-Outcome` header and the `on_unknown` policies.
//!
//! With this response header, the upstream *declares* the outcome instead of leaving it to the
//! status. The header counts only on routes with `trust_outcome`.

use bytes::Bytes;
use http::{Response, StatusCode};
use http_body_util::BodyExt;
use oncekey_store::State;
use oncekey_tower::policy::{OnUnknown, Policy};

use crate::layer::bodies::{TestBody, from_chunks, full};
use crate::layer::harness::*;

const TRUSTED: bool = true;
const UNTRUSTED: bool = false;

fn trust_outcome(policy: &mut Policy) {
    policy.recording.trust_outcome = true;
}

fn head_with_outcome(status: u16, outcome: &[&str]) -> http::response::Builder {
    let head = Response::builder().status(status).header("X-Upstream", "yes");
    outcome.iter().fold(head, |head, value| head.header("Oncekey-Outcome", *value))
}

fn response_with_outcome(status: u16, outcome: &[&str], body: TestBody) -> Response<TestBody> {
    head_with_outcome(status, outcome).body(body).unwrap()
}

/// Returns the record state for this status and these `Oncekey-Outcome` values. Also checks that
/// the response is delivered unchanged.
async fn resulting_state(trusted: bool, status: u16, outcome: &'static [&'static str]) -> State {
    let setup = Setup::with_policy(|policy| policy.recording.trust_outcome = trusted);
    let harness =
        setup.start(Upstream::respond_with(move || response_with_outcome(status, outcome, full("upstream")))).await;
    let first = harness.send(order("k")).await;
    assert_eq!((first.status().as_u16(), first.body().as_ref()), (status, &b"upstream"[..]));
    assert_eq!((header_values(&first, "X-Upstream"), header_values(&first, "Oncekey-Outcome")), (vec!["yes"], vec![]));
    let state = harness.state("k").await.expect("record should exist");
    let retry = harness.send(order("k")).await;
    assert_eq!(header_values(&retry, "Oncekey-Outcome"), Vec::<&str>::new());
    let (runs, code) = match state {
        State::Completed => (1, None),
        State::Failed => (2, None),
        _ => (1, Some("outcome-unknown")),
    };
    assert_eq!((harness.runs(), problem(&retry), replayed(&retry)), (runs, code, state == State::Completed));
    state
}

#[tokio::test(start_paused = true)]
async fn trusted_outcome_overrides_status() {
    for status in [200, 429, 500, 502, 503] {
        assert_eq!(resulting_state(TRUSTED, status, &["completed"]).await, State::Completed, "{status}");
        assert_eq!(resulting_state(TRUSTED, status, &["failed"]).await, State::Failed, "{status}");
        assert_eq!(resulting_state(TRUSTED, status, &["unknown"]).await, State::Unknown, "{status}");
    }
}

#[tokio::test(start_paused = true)]
async fn untrusted_or_invalid_outcome_is_ignored() {
    for (status, state) in [(200, State::Completed), (429, State::Failed), (502, State::Unknown)] {
        for outcome in [&["completed"], &["failed"], &["unknown"]] {
            assert_eq!(resulting_state(UNTRUSTED, status, outcome).await, state, "{status} {outcome:?}");
        }
        for outcome in [&["Failed"][..], &["done"], &[""], &["completed", "failed"], &["completed", "completed"]] {
            assert_eq!(resulting_state(TRUSTED, status, outcome).await, state, "{status} {outcome:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn trusted_outcome_survives_truncation() {
    for (value, state, runs) in [("completed", State::Completed, 1), ("failed", State::Failed, 2)] {
        let truncated =
            move || response_with_outcome(200, &[value], from_chunks([Ok("half of ".into()), Err("reset")]));
        let harness = Setup::with_policy(trust_outcome).start(Upstream::respond_with(truncated)).await;
        let first = harness.head(order("k")).await;
        assert_eq!((first.status(), problem(&first)), (StatusCode::OK, None));
        let mut body = first.into_body();
        let chunk = body.frame().await.unwrap().unwrap().into_data().unwrap();
        assert_eq!(chunk, Bytes::from("half of "));
        assert!(body.frame().await.expect("error frame should arrive").is_err(), "the client sees the truncation");
        assert_eq!(harness.state("k").await, Some(state));
        let retry = harness.head(order("k")).await;
        assert_eq!(problem(&retry), if runs == 1 { Some("response-not-stored") } else { None });
        assert_eq!(harness.runs(), runs);
    }
}

/// Returns the problem code and record state for a response whose body stalls.
async fn result_of_stalled_body(outcome: &'static [&'static str]) -> (Option<String>, Option<State>) {
    let setup = Setup::with_policy(|policy| {
        trust_outcome(policy);
        policy.timing.upstream_timeout = MINUTE / 2;
    });
    let (sender, upstream) = streaming_upstream(move || head_with_outcome(200, outcome));
    sender.send(Ok("half of ".into())).unwrap();
    let harness = setup.start(upstream).await;
    let first = harness.head(order("k")).await;
    let code = problem(&first).map(str::to_owned);
    if code.is_none() {
        let chunk = first.into_body().frame().await.unwrap().unwrap().into_data().unwrap();
        assert_eq!(chunk, Bytes::from("half of "));
    }
    (code, harness.state("k").await)
}

#[tokio::test(start_paused = true)]
async fn trusted_outcome_survives_timeout() {
    assert_eq!(result_of_stalled_body(&["completed"]).await, (None, Some(State::Completed)));
    assert_eq!(result_of_stalled_body(&["failed"]).await, (None, Some(State::Failed)));
    for outcome in [&[][..], &["unknown"]] {
        assert_eq!(result_of_stalled_body(outcome).await, (Some("outcome-unknown".to_owned()), Some(State::Unknown)));
    }
}

#[tokio::test(start_paused = true)]
async fn truncation_without_definite_outcome_is_unknown() {
    for outcome in [&[][..], &["unknown"], &["done"]] {
        let truncated = move || response_with_outcome(200, outcome, from_chunks([Ok("half of ".into()), Err("reset")]));
        let harness = Setup::with_policy(trust_outcome).start(Upstream::respond_with(truncated)).await;
        assert_eq!(problem(&harness.send(order("k")).await), Some("outcome-unknown"));
        assert_eq!(harness.state("k").await, Some(State::Unknown));
    }
}

#[tokio::test(start_paused = true)]
async fn streamed_503_declared_completed_is_not_in_progress() {
    let streaming = |policy: &mut Policy| {
        trust_outcome(policy);
        policy.recording.max_response_size = 1;
    };
    let upstream = Upstream::respond_with(|| response_with_outcome(503, &["completed"], full("upstream")));
    let harness = Setup::with_policy(streaming).start(upstream).await;
    assert_eq!(harness.send(order("k")).await.status(), 503);
    assert_eq!(problem(&harness.send(order("k")).await), Some("response-not-stored"));
    assert_eq!(harness.runs(), 1);
}

/// Fails the first call with a connection reset, then responds with 201.
fn reset_once() -> Upstream {
    Upstream::new(|number| async move { if number == 0 { Err("reset".into()) } else { Ok(created("again")) } })
}

#[tokio::test(start_paused = true)]
async fn hold_or_exhausted_attempts_omit_retry_after() {
    for on_unknown in [OnUnknown::Hold, OnUnknown::Retry] {
        let setup = Setup::with_policy(|policy| {
            policy.on_unknown = on_unknown;
            policy.max_attempts = 1;
        });
        let harness = setup.start(reset_once()).await;
        for _ in 0..2 {
            let response = harness.send(order("k")).await;
            assert_eq!(
                (problem(&response), header_values(&response, "Retry-After")),
                (Some("outcome-unknown"), vec![])
            );
        }
        assert_eq!(harness.runs(), 1);
    }
}

/// Loses the first attempt, rejects the next ten with `status` and the problem `code`, and then responds with 201.
fn crashed_upstream(status: u16, code: &'static str) -> Upstream {
    Upstream::new(move |number| async move {
        let rejection = Response::builder().status(status).header("Oncekey-Problem", code).header("Retry-After", "1");
        match number {
            0 => Err("reset".into()),
            1..=10 => Ok(rejection.body(full("rejected")).unwrap()),
            _ => Ok(created("resumed")),
        }
    })
}

fn retry_twice(policy: &mut Policy) {
    policy.on_unknown = OnUnknown::Retry;
    policy.max_attempts = 3;
}

#[tokio::test(start_paused = true)]
async fn upstreams_in_progress_does_not_count_as_an_attempt() {
    for status in [409, 423, 425, 503] {
        let harness = Setup::with_policy(retry_twice).start(crashed_upstream(status, "in-progress")).await;
        assert_eq!(problem(&harness.send(order("k")).await), Some("outcome-unknown"));
        for _ in 0..10 {
            let response = harness.send(order("k")).await;
            assert_eq!((response.status().as_u16(), problem(&response)), (status, None));
        }
        assert_eq!(harness.send(order("k")).await.status(), 201);
    }
}

#[tokio::test(start_paused = true)]
async fn other_responses_of_the_upstream_count_as_attempts() {
    for (status, code, runs) in [(503, "overloaded", 3), (202, "in-progress", 2)] {
        let harness = Setup::with_policy(retry_twice).start(crashed_upstream(status, code)).await;
        for _ in 0..5 {
            harness.send(order("k")).await;
        }
        assert_eq!(harness.runs(), runs, "{code}");
    }
}

#[tokio::test(start_paused = true)]
async fn retry_window_ends_the_attempts_that_do_not_count() {
    let harness = Setup::with_policy(retry_twice).start(crashed_upstream(503, "in-progress")).await;
    for _ in 0..5 {
        harness.send(order("k")).await;
    }
    harness.clock.advance(Policy::default().retry_window);
    assert_eq!((problem(&harness.send(order("k")).await), harness.runs()), (Some("outcome-unknown"), 5));
}
