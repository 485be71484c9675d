//! CORS headers on replays and generated responses.

use http::{Request, Response};
use oncekey_tower::{AllowedOrigin, Cors, Idempotency, ResponseBody, Route};
use tower::Layer as _;

use crate::layer::bodies::full;
use crate::layer::harness::*;

const SHOP: &str = "https://shop.example";
const ADMIN: &str = "https://admin.example";
const ALLOW_ORIGIN: &str = "access-control-allow-origin";

/// Builds a layer that allows `origins`, around a service whose own CORS header always names [`SHOP`].
async fn service(origins: &[&str]) -> Idempotency<Upstream> {
    let cors = Cors::new(origins.iter().map(|origin| origin.parse().unwrap())).allow_credentials(true);
    let builder = builder().route(orders()).cors(cors);
    builder.build().await.unwrap().layer().layer(Upstream::respond_with(|| {
        let response = Response::builder().header(ALLOW_ORIGIN, SHOP).header("Vary", "Cookie");
        response.header("Access-Control-Expose-Headers", "X-Order").body(full("")).unwrap()
    }))
}

async fn send(
    service: &mut Idempotency<Upstream>,
    request: http::request::Builder,
    origin: &str,
) -> Response<ResponseBody> {
    call(service, request.header("Origin", origin).body(full("")).unwrap()).await.await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn replay_has_cors_headers_only_for_allowed_origins() {
    let mut service = service(&[SHOP, ADMIN]).await;
    for origin in [SHOP, ADMIN] {
        let response = send(&mut service, post("k"), origin).await;
        assert_eq!(header_values(&response, ALLOW_ORIGIN), [origin]);
        let exposed = header_values(&response, "access-control-expose-headers").concat();
        for name in ["X-Order", "Idempotent-Replayed", "Oncekey-Operation-Id", "idempotency-key"] {
            assert_eq!(exposed.matches(name).count(), 1, "{exposed}");
        }
    }
    for origin in ["https://shop.example.test", "http://shop.example", "null"] {
        let response = send(&mut service, post("k"), origin).await;
        assert!(replayed(&response) && !response.headers().contains_key(ALLOW_ORIGIN));
        assert_eq!(header_values(&response, "vary"), ["Cookie, Origin"]);
    }
}

#[tokio::test(start_paused = true)]
async fn shared_failure_has_cors_headers_for_the_waiter() {
    let (gate, upstream) =
        gated(|_| Ok(Response::builder().status(429).header(ALLOW_ORIGIN, SHOP).body(full("")).unwrap()));
    let cors = Cors::new([SHOP, ADMIN].map(|origin| origin.parse().unwrap()));
    let service = builder().route(orders()).cors(cors).build().await.unwrap().layer().layer(upstream);
    let mut clients = Vec::new();
    for origin in [SHOP, ADMIN] {
        let mut service = service.clone();
        clients.push((origin, spawn(async move { send(&mut service, post("k"), origin).await })));
        run_pending_tasks().await;
    }
    gate.notify_one();
    for (origin, client) in clients {
        let response = client.await.unwrap();
        assert_eq!((response.status().as_u16(), header_values(&response, ALLOW_ORIGIN)), (429, vec![origin]));
    }
}

#[tokio::test(start_paused = true)]
async fn generated_responses_have_cors_headers() {
    let cors = Cors::new([ADMIN.parse().unwrap()]).allow_credentials(true);
    let oncekey = builder().route(orders().response_timeout(SECOND)).cors(cors).build().await.unwrap();
    let mut service = oncekey.layer().layer(Upstream::hanging());
    let poll = |key| Request::get(format!("/oncekey/operations/{}", id(key))).header("X-Account-Id", "acc-1");
    // The key `a b` is invalid because it contains a space.
    for (request, status) in [(post("a b"), 400), (post("k"), 202), (poll("k"), 202), (poll("other"), 404)] {
        let response = send(&mut service, request, ADMIN).await;
        assert_eq!((response.status().as_u16(), header_values(&response, ALLOW_ORIGIN)), (status, vec![ADMIN]));
        assert_eq!(header_values(&response, "access-control-allow-credentials"), ["true"]);
        assert!(header_values(&response, "access-control-expose-headers").concat().contains("Location"));
    }
}

#[tokio::test(start_paused = true)]
async fn only_the_preflight_of_a_listed_origin_for_a_poll_is_answered() {
    let start = async |route: Route| {
        let cors = Cors::new([SHOP.parse().unwrap()]).allow_credentials(true);
        builder().route(route).cors(cors).build().await.unwrap().layer().layer(Upstream::counting())
    };
    let preflight = |path: &str| Request::options(path).header("Access-Control-Request-Method", "GET");
    let poll = format!("/oncekey/operations/{}", id("k"));
    let mut service = start(orders().response_timeout(SECOND)).await;

    let request = preflight(&poll).header("Access-Control-Request-Headers", "authorization,prefer");
    let response = send(&mut service, request, SHOP).await;
    assert_eq!((response.status().as_u16(), header_values(&response, ALLOW_ORIGIN)), (200, vec![SHOP]));
    assert_eq!(header_values(&response, "access-control-allow-headers"), ["authorization,prefer"]);
    assert_eq!(header_values(&response, "access-control-allow-credentials"), ["true"]);
    assert!(!response.headers().contains_key("access-control-allow-methods"));
    assert_eq!(send(&mut service, preflight(&poll), SHOP).await.status(), 200);

    // The inner service answers 201.
    for (request, origin) in [
        (preflight(&poll), ADMIN),
        (Request::options(&poll), SHOP),
        (preflight("/orders"), SHOP),
        (preflight(&format!("/orders?oncekey-operation={}", id("k"))), SHOP),
        (preflight("/oncekey/operations/..%2F..%2Forders"), SHOP),
        (preflight(&format!("{poll}/cancel")), SHOP),
    ] {
        let context = format!("{request:?} from {origin}");
        assert_eq!(send(&mut service, request, origin).await.status(), 201, "{context}");
    }
    assert_eq!(send(&mut start(orders()).await, preflight(&poll), SHOP).await.status(), 201, "no route has polls");
}

#[tokio::test(start_paused = true)]
async fn inner_service_cors_headers_pass_through() {
    let mut service = service(&[ADMIN]).await;
    for request in [Request::options("/orders"), Request::post("/orders"), post("k")] {
        assert_eq!(header_values(&send(&mut service, request, ADMIN).await, ALLOW_ORIGIN), [SHOP]);
    }
}

#[tokio::test(start_paused = true)]
async fn wildcard_never_allows_credentials() {
    let response = send(&mut service(&["*"]).await, post("a b"), ADMIN).await;
    assert_eq!(header_values(&response, ALLOW_ORIGIN), ["*"]);
    assert!(!response.headers().contains_key("access-control-allow-credentials"));
}

#[test]
fn origins_are_validated_and_normalized() {
    assert_eq!("HTTPS://Shop.Example:443".parse::<AllowedOrigin>().unwrap(), SHOP.parse().unwrap());
    for valid in ["http://[::1]:8080", "capacitor://localhost"] {
        valid.parse::<AllowedOrigin>().unwrap();
    }
    for invalid in ["", "null", "a.example", "https://a/", "https://a:1/b", "https://*.a", "https://u@a", "https://a:x"]
    {
        invalid.parse::<AllowedOrigin>().expect_err(invalid);
    }
}
