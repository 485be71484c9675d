//! How the result of an execution affects its record and retries.

use http::Response;
use oncekey_core::policy::StatusSet;
use oncekey_store::State;
use oncekey_testkit::docs::{Retry, retry_cases};
use oncekey_tower::NotExecuted;
use oncekey_tower::policy::OnUnknown;

use crate::layer::bodies::{channel_body, from_chunks, full};
use crate::layer::harness::*;

#[derive(Debug, thiserror::Error)]
#[error("wrapped")]
struct WrapperError(#[source] oncekey_tower::BodyError);

#[tokio::test(start_paused = true)]
async fn at_most_once_route_follows_the_table_of_retries() {
    for case in retry_cases() {
        let harness = Harness::new(Upstream::new(move |_| async move {
            let head = Response::builder().status(case.status.expect("injected panic"));
            let head = if case.has_retry_after { head.header("Retry-After", "1") } else { head };
            Ok(head.body(full("")).unwrap())
        }))
        .await;
        harness.send(order("k")).await;
        let retry = harness.send(order("k")).await;
        assert_eq!(Retry::observe(harness.runs() == 2, retry.headers()), Some(case.at_most_once), "{case:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn not_executed_in_error_chain_allows_retry() {
    for depth in 0..3 {
        let upstream = Upstream::new(move |call_index| async move {
            if call_index > 0 {
                return Ok(created("done"));
            }
            let not_executed: oncekey_tower::BodyError = NotExecuted::because("refused").into();
            Err((0..depth).fold(not_executed, |error, _| WrapperError(error).into()))
        });
        let harness = Harness::new(upstream).await;
        assert_eq!(problem(&harness.send(order("k")).await), Some("upstream-unreachable"));
        assert_eq!(harness.state("k").await, Some(State::Failed));
        let retry = harness.send(order("k")).await;
        assert_eq!((retry.body().as_ref(), replayed(&retry)), (&b"done"[..], false));
        assert!(replayed(&harness.send(order("k")).await));
    }
}

async fn assert_unknown(upstream: Upstream) {
    let harness = Harness::new(upstream).await;
    for _ in 0..3 {
        let response = harness.send(order("k")).await;
        assert_eq!(problem(&response), Some("outcome-unknown"));
        assert_eq!(harness.state("k").await, Some(State::Unknown));
    }
    assert_eq!(harness.runs(), 1, "a retry never executes");
}

#[tokio::test(start_paused = true)]
async fn truncated_response_leaves_outcome_unknown() {
    let truncated = || Response::new(from_chunks([Ok("half".into()), Err("reset")]));
    assert_unknown(Upstream::respond_with(truncated)).await;
    assert_unknown(Upstream::respond_with(|| Response::new(from_chunks([Err("reset")])))).await;
}

#[tokio::test(start_paused = true)]
async fn rejection_with_truncated_body_is_delivered_and_allows_retry() {
    for status in [401, 429] {
        let harness = Harness::new(Upstream::new(move |call_index| async move {
            let truncated = Response::builder().status(status).body(from_chunks([Ok("half".into()), Err("reset")]))?;
            Ok(if call_index == 0 { truncated } else { created("done") })
        }))
        .await;
        let rejection = harness.send(order("k")).await;
        assert_eq!((rejection.status().as_u16(), rejection.body().len()), (status, 0));
        assert_eq!(harness.send(order("k")).await.body(), "done");
    }
}

#[tokio::test(start_paused = true)]
async fn not_executed_in_body_error_is_ignored() {
    let truncated = || {
        let (sender, body) = channel_body();
        sender.send(Err(NotExecuted::because("body error").into())).unwrap();
        Response::new(body)
    };
    assert_unknown(Upstream::respond_with(truncated)).await;
}

#[tokio::test(start_paused = true)]
async fn panic_leaves_outcome_unknown() {
    assert_unknown(Upstream::new(|_| async { panic!("injected panic") })).await;
}

#[tokio::test(start_paused = true)]
async fn upstream_timeout_leaves_outcome_unknown() {
    for stalls_in_body in [false, true] {
        let upstream = Upstream::new(move |_| async move {
            if !stalls_in_body {
                std::future::pending::<()>().await;
            }
            let (sender, body) = channel_body();
            sender.send(Ok("half".into())).unwrap();
            // Leak the sender, so that the body never ends.
            std::mem::forget(sender);
            Ok(Response::new(body))
        });
        let limits = |policy: &mut oncekey_tower::policy::Policy| {
            policy.timing.upstream_timeout = MINUTE;
            policy.timing.response_timeout = Some(2 * MINUTE);
        };
        let harness = Setup::with_policy(limits).start(upstream).await;
        assert_eq!(problem(&harness.send(order("k")).await), Some("outcome-unknown"));
        assert_eq!(harness.state("k").await, Some(State::Unknown));
    }
}

#[tokio::test(start_paused = true)]
async fn route_overrides_status_classification() {
    let setup = Setup::with_policy(|policy| {
        policy.recording.retry_status = StatusSet::new(&[503, 201]);
        policy.recording.unknown_status = StatusSet::new(&[500]);
    });
    let upstream = Upstream::new(|call_index| async move {
        Ok(Response::builder().status([503, 201, 500][call_index]).body(full("")).unwrap())
    });
    let harness = setup.start(upstream).await;
    // The 503 and the 201 allow a retry. The 500 leaves the outcome unknown, so the fourth request
    // gets oncekey's own 504 without executing.
    for status in [503, 201, 500, 504] {
        assert_eq!(harness.send(order("k")).await.status(), status);
    }
    assert_eq!(harness.runs(), 3);
}

#[tokio::test(start_paused = true)]
async fn unknown_outcome_is_settled_only_by_success_or_outcome_header() {
    use State::{Completed, Failed, Unknown};

    // `first` is the record's state if a first attempt gets this response. `retried` is its state if
    // an earlier attempt had an unknown outcome. `None` means that the record is deleted.
    for (status, headers, first, retried) in [
        (201, &[][..], Some(Completed), Some(Completed)),
        (307, &[("location", "/orders/")], Some(Completed), Some(Unknown)),
        (308, &[], Some(Completed), Some(Unknown)),
        (401, &[], None, Some(Unknown)),
        (402, &[("www-authenticate", "Payment id=1")], None, Some(Unknown)),
        (402, &[("payment-required", "e30=")], None, Some(Unknown)),
        (402, &[], Some(Completed), Some(Unknown)),
        (400, &[("www-authenticate", "Bearer")], Some(Completed), Some(Unknown)),
        (403, &[], None, Some(Unknown)),
        (409, &[], Some(Completed), Some(Unknown)),
        (429, &[], Some(Failed), Some(Unknown)),
        (500, &[], Some(Completed), Some(Unknown)),
        (200, &[("content-type", "application/grpc"), ("grpc-status", "6")], Some(Completed), Some(Unknown)),
        (402, &[("oncekey-outcome", "completed")], Some(Completed), Some(Completed)),
        (500, &[("oncekey-outcome", "failed")], Some(Failed), Some(Failed)),
        (422, &[("oncekey-outcome", "released")], None, None),
    ] {
        let setup = Setup::with_policy(|policy| {
            policy.on_unknown = OnUnknown::Retry;
            policy.recording.trust_outcome = true;
        });
        let upstream = Upstream::new(move |call_index| {
            let response =
                headers.iter().fold(Response::builder(), |builder, (name, value)| builder.header(*name, *value));
            std::future::ready(if call_index == 0 {
                Err("reset".into())
            } else {
                Ok(response.status(status).body(full("")).unwrap())
            })
        });
        let harness = setup.start(upstream).await;
        harness.send(order("retried")).await;
        for (key, state) in [("first", first), ("retried", retried)] {
            assert_eq!(harness.send(order(key)).await.status().as_u16(), status);
            assert_eq!(harness.state(key).await, state, "{key} {status} {headers:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn waiters_keep_own_headers_and_share_only_identical_bodies() {
    let (gate, upstream) = gated(|_| Ok(Response::builder().status(422).body(full("")).unwrap()));
    let harness = Setup::with_route(orders().release_status(&[422])).start(upstream).await;
    // The padding takes the bodies over 4 KiB, above which identical bodies share one buffer. All three
    // have the same fingerprint, but only the first two have the same bytes.
    let bodies = [8000, 8000, 8001].map(|width| format!("{:width$}", "{}"));
    let mut calls = Vec::new();
    for (index, body) in bodies.iter().enumerate() {
        let mut request = order("k").map(|_| full(body.clone()));
        request.headers_mut().insert("authorization", index.into());
        calls.push(harness.spawn(request));
        run_pending_tasks().await;
    }
    for call in calls {
        gate.notify_one();
        let response = call.await.unwrap();
        assert_eq!((response.status().as_u16(), replayed(&response)), (422, false));
    }
    let requests = harness.requests.lock();
    for (index, body) in bodies.iter().enumerate() {
        assert_eq!(requests[index].headers()["authorization"], index.to_string());
        assert_eq!(requests[index].body(), body);
    }
    assert_eq!(requests[0].body().as_ptr(), requests[1].body().as_ptr());
}
