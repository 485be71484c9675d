//! Integration with axum and hyper.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use axum::body::Body;
use axum::extract::Json;
use axum::routing::{get, post};
use axum::{Extension, Router};
use bytes::Bytes;
use http::{Request, Response, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use hyper_util::service::TowerToHyperService;
use oncekey_engine::Attempt;
use oncekey_store::{MemoryStore, SystemClock};
use oncekey_tower::{InvalidScope, Oncekey, Options, RequestBody, RequestRules, Route, ScopeExtractor};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tower::{ServiceBuilder, ServiceExt};

use crate::harness::spawn;

async fn oncekey() -> Oncekey {
    start(Options::default()).await
}

async fn start(options: Options) -> Oncekey {
    Oncekey::start(Arc::new(MemoryStore::new(Arc::new(SystemClock))), options).await.unwrap()
}

/// Responds with the call count, attempt number and operation ID.
async fn create_order(
    Extension(runs): Extension<Arc<AtomicU32>>,
    attempt: Option<Extension<Attempt>>,
) -> (StatusCode, String) {
    let run = runs.fetch_add(1, Ordering::SeqCst) + 1;
    let attempt = attempt.map(|Extension(attempt)| format!(", attempt {} of {}", attempt.number, attempt.id));
    (StatusCode::CREATED, format!("run {run}{}", attempt.unwrap_or_default()))
}

fn order(path: &str, key: Option<&str>) -> Request<Body> {
    let mut request = Request::post(path).header("X-Account-Id", "acc-1").body(Body::from("{}")).unwrap();
    if let Some(key) = key {
        request.headers_mut().insert("idempotency-key", key.parse().unwrap());
    }
    request
}

/// Returns the status, the replay flag and the body.
async fn send(app: &Router, request: Request<Body>) -> (u16, bool, String) {
    let (head, body) = app.clone().oneshot(request).await.unwrap().into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    let replayed = head.headers.contains_key("idempotent-replayed");
    (head.status.as_u16(), replayed, String::from_utf8(body.to_vec()).unwrap())
}

#[tokio::test]
async fn wraps_axum_router_route_and_handler() {
    let runs = || Extension(Arc::new(AtomicU32::new(0)));
    let oncekey = oncekey().await;
    let apps = [
        Router::new().route("/a", post(create_order)).layer(oncekey.layer()).layer(runs()),
        Router::new().route("/b", post(create_order)).route_layer(oncekey.layer()).layer(runs()),
        Router::new().route("/c", post(create_order).layer(oncekey.layer()).get(|| async { "c" })).layer(runs()),
        Router::new().route("/d", post(create_order)).layer(ServiceBuilder::new().layer(oncekey.layer())).layer(runs()),
    ];
    for (app, path) in apps.iter().zip(["/a", "/b", "/c", "/d"]) {
        let (status, replayed, body) = send(app, order(path, Some(path.trim_matches('/')))).await;
        assert_eq!((status, replayed), (201, false));
        assert!(body.starts_with("run 1, attempt 1 of "), "{body}");
        assert_eq!(send(app, order(path, Some(path.trim_matches('/')))).await, (201, true, body));
        assert_eq!(send(app, order(path, None)).await, (201, false, "run 2".to_owned()), "without a key");
    }
    oncekey.shutdown().await;
}

#[tokio::test]
async fn extractor_gets_body_and_rejection_is_recorded() {
    async fn amount(Json(amount): Json<u32>) -> String {
        amount.to_string()
    }
    let oncekey = oncekey().await;
    let app = Router::new().route("/amount", post(amount)).route("/", get(|| async { "home" })).layer(oncekey.layer());
    let request = |key: &str, body: &'static str| {
        let builder = Request::post("/amount").header("X-Account-Id", "acc-1").header("Idempotency-Key", key);
        builder.header("Content-Type", "application/json").body(Body::from(body)).unwrap()
    };
    for replayed in [false, true] {
        assert_eq!(send(&app, request("k", "12")).await, (200, replayed, "12".to_owned()));
        let (status, is_replay, _) = send(&app, request("wrong", "{")).await;
        assert_eq!((status, is_replay), (422, replayed));
    }
    let home = Request::get("/").header("Idempotency-Key", "k").body(Body::empty()).unwrap();
    assert_eq!(send(&app, home).await, (200, false, "home".to_owned()));
    oncekey.shutdown().await;
}

#[tokio::test]
async fn scope_comes_from_axum_extension() {
    #[derive(Clone)]
    struct User(&'static str);
    let user = ScopeExtractor::new("user", |head| match head.extensions.get::<User>() {
        Some(user) => Ok(Some(user.0.to_owned())),
        None => Err(InvalidScope::new("Sign in first.")),
    });
    let rules = RequestRules { scope: vec![user], ..RequestRules::default() };
    let oncekey = start(Options { routes: vec![Route { rules, ..Route::default() }], ..Options::default() }).await;
    let runs = Extension(Arc::new(AtomicU32::new(0)));
    let app = Router::new().route("/a", post(create_order)).layer(oncekey.layer()).layer(runs);
    let app_for = |user| app.clone().layer(Extension(User(user)));
    for (user, run, replayed) in [("ann", "run 1", false), ("bob", "run 2", false), ("ann", "run 1", true)] {
        let (status, is_replay, body) = send(&app_for(user), order("/a", Some("k"))).await;
        assert_eq!((status, is_replay, &body[..5]), (201, replayed, run), "{user}");
    }
    assert_eq!(send(&app, order("/a", Some("k"))).await.0, 400, "no user");
    oncekey.shutdown().await;
}

#[tokio::test]
async fn wraps_hyper_service() {
    let runs = Arc::new(AtomicU32::new(0));
    let oncekey = oncekey().await;
    let function = tower::service_fn(move |request: Request<RequestBody>| {
        let run = runs.fetch_add(1, Ordering::SeqCst) + 1;
        async move {
            let len = request.into_body().collect().await.map_or(0, |body| body.to_bytes().len());
            Ok::<_, Infallible>(Response::new(Full::new(Bytes::from(format!("run {run}, {len} bytes")))))
        }
    });
    let service = ServiceBuilder::new().layer(oncekey.layer()).service(function);
    let (mut client, server) = tokio::io::duplex(64 * 1024);
    let server_task = spawn(async move {
        let server = TokioIo::new(server);
        auto::Builder::new(TokioExecutor::new())
            .serve_connection(server, TowerToHyperService::new(service))
            .await
            .unwrap();
    });
    let request = "POST / HTTP/1.1\r\nHost: a\r\nIdempotency-Key: k\r\nX-Account-Id: a\r\nContent-Length: 3\r\n";
    client.write_all(format!("{request}\r\nabc{request}Connection: close\r\n\r\nabc").as_bytes()).await.unwrap();
    let mut responses = String::new();
    client.read_to_string(&mut responses).await.unwrap();
    server_task.await.unwrap();
    assert_eq!(responses.matches("run 1, 3 bytes").count(), 2, "{responses}");
    assert_eq!(responses.matches("idempotent-replayed: true").count(), 1, "{responses}");
    oncekey.shutdown().await;
}
