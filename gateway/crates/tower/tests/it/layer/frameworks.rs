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
use oncekey_store::MemoryStore;
use oncekey_tower::{Attempt, Oncekey, RequestBody, ScopeExtractor};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tower::{ServiceBuilder, ServiceExt};

use crate::layer::harness::{builder, spawn};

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

#[derive(Debug, PartialEq)]
struct Reply {
    status: u16,
    replayed: bool,
    body: String,
}

async fn send(app: &Router, request: Request<Body>) -> Reply {
    let (head, body) = app.clone().oneshot(request).await.unwrap().into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    Reply {
        status: head.status.as_u16(),
        replayed: head.headers.contains_key("idempotent-replayed"),
        body: String::from_utf8(body.to_vec()).unwrap(),
    }
}

#[tokio::test]
async fn wraps_axum_router_route_and_handler() {
    let runs = || Extension(Arc::new(AtomicU32::new(0)));
    let oncekey = builder().build().await.unwrap();
    let apps = [
        Router::new().route("/a", post(create_order)).layer(oncekey.layer()).layer(runs()),
        Router::new().route("/b", post(create_order)).route_layer(oncekey.layer()).layer(runs()),
        Router::new().route("/c", post(create_order).layer(oncekey.layer()).get(|| async { "c" })).layer(runs()),
        Router::new().route("/d", post(create_order)).layer(ServiceBuilder::new().layer(oncekey.layer())).layer(runs()),
        Router::new().route("/twice", post(create_order).layer(oncekey.layer())).layer(oncekey.layer()).layer(runs()),
    ];
    for (app, path) in apps.iter().zip(["/a", "/b", "/c", "/d", "/twice"]) {
        let Reply { status, replayed, body } = send(app, order(path, Some(path.trim_matches('/')))).await;
        assert_eq!((status, replayed), (201, false));
        assert!(body.starts_with("run 1, attempt 1 of "), "{body}");
        assert_eq!(
            send(app, order(path, Some(path.trim_matches('/')))).await,
            Reply { status: 201, replayed: true, body }
        );
        assert_eq!(
            send(app, order(path, None)).await,
            Reply { status: 201, replayed: false, body: "run 2".to_owned() },
            "without a key"
        );
    }
    oncekey.shutdown().await;
}

#[tokio::test]
async fn extractor_gets_body_and_rejection_is_recorded() {
    async fn amount(Json(amount): Json<u32>) -> String {
        amount.to_string()
    }
    let oncekey = builder().build().await.unwrap();
    let app = Router::new().route("/amount", post(amount)).route("/", get(|| async { "home" })).layer(oncekey.layer());
    let request = |key: &str, body: &'static str| {
        let builder = Request::post("/amount").header("X-Account-Id", "acc-1").header("Idempotency-Key", key);
        builder.header("Content-Type", "application/json").body(Body::from(body)).unwrap()
    };
    for replayed in [false, true] {
        assert_eq!(send(&app, request("k", "12")).await, Reply { status: 200, replayed, body: "12".to_owned() });
        let Reply { status, replayed: is_replay, .. } = send(&app, request("wrong", "{")).await;
        assert_eq!((status, is_replay), (422, replayed));
    }
    let home = Request::get("/").header("Idempotency-Key", "k").body(Body::empty()).unwrap();
    assert_eq!(send(&app, home).await, Reply { status: 200, replayed: false, body: "home".to_owned() });
    oncekey.shutdown().await;
}

#[tokio::test]
async fn scope_comes_from_axum_extension() {
    #[derive(Clone)]
    struct User(&'static str);
    let scope = ScopeExtractor::extension("user", |user: &User| user.0.to_owned());
    let oncekey = Oncekey::builder(MemoryStore::default(), scope).build().await.unwrap();
    let runs = Extension(Arc::new(AtomicU32::new(0)));
    let app = Router::new().route("/a", post(create_order)).layer(oncekey.layer()).layer(runs);
    let app_for = |user| app.clone().layer(Extension(User(user)));
    for (user, run, replayed) in [("ann", "run 1", false), ("bob", "run 2", false), ("ann", "run 1", true)] {
        let Reply { status, replayed: is_replay, body } = send(&app_for(user), order("/a", Some("k"))).await;
        assert_eq!((status, is_replay), (201, replayed), "{user}");
        assert!(body.starts_with(run), "{user}: {body}");
    }
    assert_eq!(send(&app, order("/a", Some("k"))).await.status, 400, "`X-Account-Id` is not a fallback");
    oncekey.shutdown().await;
}

#[tokio::test]
async fn wraps_hyper_service() {
    let runs = Arc::new(AtomicU32::new(0));
    let oncekey = builder().build().await.unwrap();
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

#[cfg(feature = "axum")]
mod nested_routers {
    use axum::extract::OriginalUri;
    use http::Uri;
    use oncekey_testkit::store::advance_time;
    use oncekey_tower::{OncekeyBuilder, Route};

    use super::*;
    use crate::layer::harness::{SECOND, account_scope, header_values, id};

    /// Responds with the URI that the handler sees.
    fn api() -> Router {
        Router::new().route("/orders", post(async |uri: Uri, _body: Bytes| uri.to_string()))
    }

    fn nest_twice(api: Router) -> Router {
        Router::new().nest("/a", api.clone()).nest("/b", api)
    }

    #[tokio::test]
    async fn relative_pattern_keeps_prefix_in_fingerprint_and_record() {
        let store = oncekey_store::StoreHandle::from(MemoryStore::default());
        let oncekey =
            Oncekey::builder(store.clone(), account_scope()).route(Route::post("/orders")).build().await.unwrap();
        let app = nest_twice(api().layer(oncekey.layer()));
        for replayed in [false, true] {
            assert_eq!(
                send(&app, order("/a/orders", Some("k"))).await,
                Reply { status: 200, replayed, body: "/orders".to_owned() }
            );
        }
        assert_eq!(send(&app, order("/b/orders", Some("k"))).await.status, 409);
        assert_eq!(&*store.get(id("k")).await.unwrap().unwrap().record.origin.path, "/a/orders");
    }

    #[tokio::test]
    async fn routes_match_full_path() {
        let oncekey = builder().route(Route::post("/a/orders").require_key()).build().await.unwrap();
        let app = nest_twice(api().layer(oncekey.layer()));
        assert_eq!(send(&app, order("/a/orders", None)).await.status, 400);
        assert_eq!(send(&app, order("/b/orders", None)).await.status, 200);
    }

    #[tokio::test]
    async fn most_specific_full_or_relative_pattern_applies() {
        // Only the winner requires a key, so a 400 for a request without one shows that it matched.
        for (winner, loser) in [
            ("/orders", Route::all()),
            ("/orders", Route::post("/{*rest}")),
            ("/orders", Route::post("/a/{*rest}")),
            ("/orders", Route::post("/a/{name}")),
            ("/{name}", Route::post("/a/{*rest}")),
            ("/a/orders", Route::post("/orders")),
            ("/a/{*rest}", Route::post("/{*rest}")),
        ] {
            let case = format!("{winner} should take precedence over {}", loser.name());
            let oncekey = builder().route(loser).route(Route::post(winner).require_key()).build().await.unwrap();
            let app = nest_twice(api().layer(oncekey.layer()));
            assert_eq!(send(&app, order("/a/orders", None)).await.status, 400, "{case}");
        }
    }

    /// Removes a trailing slash before routing, like tower-http's `NormalizePath`.
    fn trim_slash(api: Router) -> Router {
        Router::new().fallback_service(api.map_request(|mut request: Request<Body>| {
            *request.uri_mut() = request.uri().path().trim_end_matches('/').parse().unwrap();
            request
        }))
    }

    /// Returns a handler that outlasts the `response_timeout` of [`with_polls`].
    fn slow(respond: fn(Uri, Uri) -> String) -> axum::routing::MethodRouter {
        post(async move |OriginalUri(original): OriginalUri, uri: Uri| {
            advance_time(3 * SECOND).await;
            respond(original, uri)
        })
    }

    fn slow_api() -> Router {
        Router::new().route("/orders", slow(|_, uri| uri.to_string()))
    }

    /// Sends a request and follows its `Location` to the handler's response.
    async fn send_and_poll(app: &Router, uri: &str) -> String {
        let accepted = app.clone().oneshot(order(uri, Some("k"))).await.unwrap();
        assert_eq!(accepted.status(), 202, "{uri}");
        let mut request = poll(header_values(&accepted, "Location")[0], "acc-1");
        request.headers_mut().insert("prefer", "wait=30".parse().unwrap());
        let Reply { status, body, .. } = send(app, request).await;
        assert_eq!(status, 200, "{uri}");
        body
    }

    fn poll(url: &str, account: &str) -> Request<Body> {
        Request::get(url).header("X-Account-Id", account).body(Body::empty()).unwrap()
    }

    fn with_polls(pattern: &str) -> OncekeyBuilder {
        builder().route(Route::post(pattern).response_timeout(SECOND))
    }

    #[tokio::test(start_paused = true)]
    async fn rewritten_path_is_protected() {
        for (pattern, path) in [("/orders", "/orders/"), ("/orders", "/a/orders/"), ("/a/orders", "/a/orders/")] {
            let oncekey = with_polls(pattern).build().await.unwrap();
            let api = slow_api().layer(oncekey.layer());
            let app = trim_slash(api.clone().nest("/a", api));
            assert_eq!(send_and_poll(&app, path).await, "/orders");
            assert_eq!(
                send(&app, order(path, Some("k"))).await,
                Reply { status: 200, replayed: true, body: "/orders".to_owned() }
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn nested_router_gets_its_own_requests_and_not_the_polls() {
        let api =
            Router::new().route("/orders", slow(|original, uri| format!("{original} {uri}")).get(async || "list"));
        for pattern in ["/a/orders", "/orders"] {
            let oncekey = with_polls(pattern).build().await.unwrap();
            let app = nest_twice(api.clone().layer(oncekey.layer()));
            assert_eq!(send_and_poll(&app, "/a/orders?q=1").await, "/a/orders?q=1 /orders?q=1");
            assert_eq!(send(&app, poll("/a/orders?q=1", "acc-1")).await.body, "list");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn location_answers_the_owner_only() {
        let oncekey = with_polls("/orders").build().await.unwrap();
        let app = nest_twice(slow_api().layer(oncekey.layer()));
        let location = format!("/a/orders?oncekey-operation={}", id("k"));
        for request in [order("/a/orders", Some("k")), poll(&location, "acc-1")] {
            assert_eq!(header_values(&app.clone().oneshot(request).await.unwrap(), "Location"), [&location]);
        }
        assert_eq!(send(&app, poll(&location, "acc-1")).await.status, 202);
        assert_eq!(send(&app, poll(&location, "acc-2")).await.status, 404);
    }

    #[tokio::test(start_paused = true)]
    async fn location_encodes_a_path_in_raw_utf8() {
        let oncekey = with_polls("/orders").build().await.unwrap();
        let app = Router::new().nest("/{shop}", slow_api().layer(oncekey.layer()));
        let location = format!("/caf%C3%A9/orders?oncekey-operation={}", id("k"));
        let raw_location = location.replace("%C3%A9", "é");
        for request in [order("/café/orders", Some("k")), poll(&location, "acc-1"), poll(&raw_location, "acc-1")] {
            assert_eq!(header_values(&app.clone().oneshot(request).await.unwrap(), "Location"), [&location]);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn location_never_names_another_host() {
        // A browser would resolve `//orders` to the host `orders`. The prefix `/.` keeps it a path.
        let oncekey = with_polls("/orders").build().await.unwrap();
        let mut request = order("/orders", Some("k"));
        request.extensions_mut().insert(OriginalUri(Uri::from_static("//orders")));
        let accepted = slow_api().layer(oncekey.layer()).oneshot(request).await.unwrap();
        assert!(header_values(&accepted, "Location")[0].starts_with("/.//orders?"));
    }
}
