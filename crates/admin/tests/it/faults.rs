//! Behavior when the store fails or hangs.

use std::sync::Arc;

use axum::body::Body;
use http::{Method, Request};
use oncekey_core::State;
use oncekey_store::Store;
use oncekey_store_test::{Fault, Gate, Op};
use parking_lot::Mutex;

use crate::fixture::{faulty_router, fixture, send_request};

const OPS: [Op; 8] = [Op::Get, Op::List, Op::Sweep, Op::Resolve, Op::Purge, Op::Stats, Op::AuditLog, Op::LogSweep];
const ID: &str = "00000000-0000-8000-8000-000000000000";

fn request(method: &Method, path: &str) -> Request<Body> {
    let request = Request::builder().method(method).uri(path).header("host", "localhost");
    let body = match path {
        "/api/records/resolve" => r#"{"all":true,"as":"failed"}"#,
        "/api/records/purge" => r#"{"all":true}"#,
        path if path.ends_with("/resolve") => r#"{"as":"failed"}"#,
        _ => "",
    };
    request.header("content-type", "application/json").body(Body::from(body)).unwrap()
}

fn calls() -> [(Method, String); 9] {
    [
        (Method::GET, "/api/records".to_owned()),
        (Method::GET, "/api/stats".to_owned()),
        (Method::GET, format!("/api/records/{ID}")),
        (Method::DELETE, format!("/api/records/{ID}")),
        (Method::POST, format!("/api/records/{ID}/resolve")),
        (Method::POST, "/api/sweep".to_owned()),
        (Method::GET, "/api/audit".to_owned()),
        (Method::POST, "/api/records/resolve".to_owned()),
        (Method::POST, "/api/records/purge".to_owned()),
    ]
}

#[tokio::test(start_paused = true)]
async fn hung_store_affects_only_store_endpoints() {
    let (store, router) = faulty_router(&fixture().await);
    for op in OPS {
        store.fail_always(op, Fault::HeldBefore(Gate::default()));
    }
    for (method, path) in calls() {
        assert_eq!(send_request(&router, request(&method, &path)).await.status, 503, "{method} {path}");
    }
    for (path, status) in [("/healthz", 200), ("/readyz", 200), ("/readyz?store", 503), ("/metrics", 200)] {
        assert_eq!(send_request(&router, request(&Method::GET, path)).await.status, status, "{path}");
    }
}

#[tokio::test]
async fn store_errors_give_retry_advice_without_internal_details() {
    let (store, router) = faulty_router(&fixture().await);
    let cases = [
        (Fault::NotApplied, 503, "nothing was changed"),
        (Fault::RequestLost, 503, "may have been applied"),
        (Fault::Corrupt, 500, "never treated as absent"),
    ];
    for (fault, status, hint) in cases {
        for op in OPS {
            store.fail_always(op, fault.clone());
        }
        for (method, path) in calls() {
            let response = send_request(&router, request(&method, &path)).await;
            assert_eq!(response.status, status, "{fault:?} {method} {path}");
            let detail = response.detail();
            assert!(detail.contains(hint) && !detail.contains("injected"), "{detail}");
        }
    }
}

#[tokio::test]
async fn unacknowledged_change_invalidates_cache() {
    let fixture = fixture().await;
    let (store, router) = faulty_router(&fixture);
    let id = fixture.unknown("k-1").await;
    store.fail_next(Op::Resolve, Fault::ReplyLost);
    let response = send_request(&router, request(&Method::POST, &format!("/api/records/{id}/resolve"))).await;
    assert_eq!(response.status, 503);
    assert_eq!(fixture.store.get(id).await.unwrap().unwrap().record.state, State::Failed);
    store.fail_next(Op::Purge, Fault::ReplyLost);
    assert_eq!(send_request(&router, request(&Method::DELETE, &format!("/api/records/{id}"))).await.status, 503);
    assert!(fixture.store.get(id).await.unwrap().is_none());
    assert_eq!(*fixture.invalidated.lock(), [id, id]);
}

#[tokio::test(start_paused = true)]
async fn saturated_api_does_not_block_health_check() {
    let (store, router) = faulty_router(&fixture().await);
    store.fail_always(Op::Stats, Fault::HeldBefore(Gate::default()));
    let statuses = Arc::new(Mutex::new(Vec::new()));
    let mut tasks = tokio::task::JoinSet::new();
    for _ in 0..200 {
        let (router, statuses) = (router.clone(), Arc::clone(&statuses));
        tasks.spawn(async move {
            let status = send_request(&router, request(&Method::GET, "/api/stats")).await.status;
            statuses.lock().push(status);
        });
    }
    tokio::task::yield_now().await;
    assert_eq!(store.calls(Op::Stats), 16);
    assert_eq!(send_request(&router, request(&Method::GET, "/healthz")).await.status, 200);
    assert!(statuses.lock().is_empty());
    tasks.join_all().await;
    assert_eq!(*statuses.lock(), [503; 200]);
}

#[tokio::test(start_paused = true)]
async fn stalled_body_times_out() {
    let router = fixture().await.router;
    let (parts, _) = request(&Method::POST, &format!("/api/records/{ID}/resolve")).into_parts();
    let endless = futures_util::stream::pending::<Result<http_body::Frame<bytes::Bytes>, std::convert::Infallible>>();
    let endless = Body::new(http_body_util::StreamBody::new(endless));
    assert_eq!(send_request(&router, Request::from_parts(parts, endless)).await.status, 503);
}
