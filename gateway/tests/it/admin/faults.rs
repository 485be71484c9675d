//! Behavior when the store fails or hangs.
//!
//! The fixture's store injects a `Fault` into the store method named by an `Op`. `HeldBefore` with a gate
//! that is never opened makes the call hang. `RequestLost` skips the call and `ReplyLost` applies it, and
//! both report that it may have been applied.

use std::time::Duration;

use axum::body::Body;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use http::{Method, Request};
use oncekey_store::{State, Store};
use oncekey_testkit::store::{Fault, Gate, Op};
use tokio::time::{Instant, timeout};

use crate::admin::fixture::{fixture, send_request};

const OPS: [Op; 9] =
    [Op::Get, Op::GetMany, Op::List, Op::Sweep, Op::Resolve, Op::Purge, Op::Count, Op::AuditLog, Op::LogSweep];
const ID: &str = "00000000-0000-8000-8000-000000000000";

/// Returns the method, path and body of API requests that need the store.
fn calls() -> [(Method, String, &'static str); 9] {
    [
        (Method::GET, "/api/v1/records".to_owned(), ""),
        (Method::GET, "/api/v1/stats".to_owned(), ""),
        (Method::GET, format!("/api/v1/records/{ID}"), ""),
        (Method::DELETE, format!("/api/v1/records/{ID}"), ""),
        (Method::POST, format!("/api/v1/records/{ID}/resolve"), r#"{"as":"failed"}"#),
        (Method::POST, "/api/v1/sweep".to_owned(), ""),
        (Method::GET, "/api/v1/audit".to_owned(), ""),
        (Method::POST, "/api/v1/records/resolve".to_owned(), r#"{"all":true,"as":"failed"}"#),
        (Method::POST, "/api/v1/records/purge".to_owned(), r#"{"all":true}"#),
    ]
}

#[tokio::test(start_paused = true)]
async fn hung_store_affects_only_store_endpoints() {
    let fixture = fixture().await;
    for op in OPS {
        fixture.store.fail_always(op, Fault::HeldBefore(Gate::default()));
    }
    for (method, path, body) in calls() {
        assert_eq!(fixture.send(method.clone(), &path, body).await.status, 503, "{method} {path}");
    }
    for (path, status) in [("/healthz", 200), ("/readyz", 200), ("/readyz?store", 503), ("/metrics", 200)] {
        assert_eq!(fixture.get(path).await.status, status, "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn purge_of_one_record_gives_up_on_a_hung_store_as_soon_as_a_read() {
    let fixture = fixture().await;
    for op in OPS {
        fixture.store.fail_always(op, Fault::HeldBefore(Gate::default()));
    }
    let mut waits = Vec::new();
    for method in [Method::GET, Method::DELETE] {
        let started = Instant::now();
        assert_eq!(fixture.send(method, &format!("/api/v1/records/{ID}"), "").await.status, 503);
        waits.push(started.elapsed());
    }
    assert_eq!(waits[1], waits[0]);
}

#[tokio::test]
async fn store_errors_give_retry_advice_without_internal_details() {
    let fixture = fixture().await;
    let cases = [
        (Fault::NotApplied, 503, "nothing was changed"),
        (Fault::RequestLost, 503, "may have been applied"),
        (Fault::Corrupt, 500, "never treated as absent"),
    ];
    for (fault, status, hint) in cases {
        for op in OPS {
            fixture.store.fail_always(op, fault.clone());
        }
        for (method, path, body) in calls() {
            let response = fixture.send(method.clone(), &path, body).await;
            assert_eq!(response.status, status, "{fault:?} {method} {path}");
            let detail = response.detail();
            assert!(detail.contains(hint) && !detail.contains("injected"), "{detail}");
        }
    }
}

#[tokio::test]
async fn unacknowledged_change_invalidates_cache() {
    let fixture = fixture().await;
    let id = fixture.unknown("k-1").await;
    fixture.store.fail_next(Op::Resolve, Fault::ReplyLost);
    let response = fixture.resolve(id, r#"{"as":"failed"}"#).await;
    assert_eq!(response.status, 503);
    assert_eq!(fixture.store.get(id).await.unwrap().unwrap().record.state, State::Failed);
    fixture.store.fail_next(Op::Purge, Fault::ReplyLost);
    assert_eq!(fixture.purge(id, "").await.status, 503);
    assert!(fixture.store.get(id).await.unwrap().is_none());
    assert_eq!(*fixture.invalidated.lock(), [id, id]);
}

#[tokio::test(start_paused = true)]
async fn saturated_api_does_not_block_health_check() {
    let fixture = fixture().await;
    fixture.store.fail_always(Op::Count, Fault::HeldBefore(Gate::default()));
    let mut calls: FuturesUnordered<_> = (0..200).map(|_| fixture.get("/api/v1/stats")).collect();
    assert!(timeout(Duration::from_secs(1), calls.next()).await.is_err());
    // The API runs 16 requests at a time. The others wait.
    assert_eq!(fixture.store.calls(Op::Count), 16);
    assert_eq!(fixture.get("/healthz").await.status, 200);
    assert!(calls.next().now_or_never().is_none());
    assert_eq!(calls.map(|response| response.status).collect::<Vec<_>>().await, [503; 200]);
}

#[tokio::test(start_paused = true)]
async fn stalled_body_times_out() {
    let router = fixture().await.router;
    let endless = Body::from_stream(futures_util::stream::pending::<std::io::Result<String>>());
    let request = Request::post(format!("/api/v1/records/{ID}/resolve")).header("authorization", "Bearer fixture");
    let request = request.header("content-type", "application/json").body(endless).unwrap();
    assert_eq!(send_request(&router, request).await.status, 503);
}

#[tokio::test(start_paused = true)]
async fn search_for_a_scope_and_key_needs_no_scan() {
    let fixture = fixture().await;
    let id = fixture.completed("k-1").await;
    let found = fixture.get("/api/v1/records?scope=acc-1&key=k-1").await.json();
    assert_eq!(found["records"][0]["id"], id.to_string());
    assert_eq!(fixture.store.calls(Op::List), 0);

    let is_empty = async |path| fixture.get(path).await.json()["records"] == serde_json::json!([]);
    assert!(is_empty("/api/v1/records?scope=acc-1&key=k-1&state=unknown").await);
    fixture.clock.advance(Duration::from_hours(48));
    assert!(is_empty("/api/v1/records?scope=acc-1&key=k-1").await);
}

#[tokio::test(start_paused = true)]
async fn scan_may_take_a_minute_and_reports_no_change() {
    let fixture = fixture().await;
    for (op, path) in
        [(Op::List, "/api/v1/records?key=k"), (Op::AuditLog, "/api/v1/audit?key=k"), (Op::Count, "/api/v1/stats")]
    {
        let gate = fixture.store.hold_before(op);
        let mut slow = Box::pin(fixture.get(path));
        assert!(timeout(Duration::from_secs(59), &mut slow).await.is_err(), "{path}");
        gate.open();
        assert_eq!(slow.await.status, 200, "{path}");

        fixture.store.hold_before(op);
        assert!(fixture.get(path).await.detail().contains("nothing was changed"), "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn node_describes_itself_while_every_call_waits_for_the_store() {
    let fixture = fixture().await;
    let _gates: Vec<_> = (0..16).map(|_| fixture.store.hold_before(Op::List)).collect();
    let searches = futures_util::future::join_all((0..16).map(|_| fixture.get("/api/v1/records")));
    let describe = async {
        for path in ["status", "metrics", "key-reuse", "unmatched"] {
            assert_eq!(fixture.get(&format!("/api/v1/{path}")).await.status, 200, "{path}");
        }
    };
    tokio::select! {
        biased;
        _ = searches => panic!("the node answered only after the searches had timed out"),
        () = describe => {}
    }
}
