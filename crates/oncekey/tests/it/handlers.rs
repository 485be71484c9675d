//! Handlers as applications write them, in a real axum router.

use axum::extract::{DefaultBodyLimit, FromRequestParts, Request, State};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router, routing};
use http::StatusCode;
use http::request::Parts;
use oncekey::axum::Idempotent;
use oncekey::{IsolationLevel, Once};
use sqlx::postgres::PgPoolOptions;
use sqlx::{Connection as _, PgConnection, PgPool};
use tower::ServiceExt as _;

use crate::fixture::{Answer, Driver as _, Log, Shop};

type App = State<Once<PgPool>>;

async fn call(router: &Router, path: &str, token: &str, key: &str, json: &str) -> Answer {
    let request = Request::post(path).header("authorization", token).header("idempotency-key", key);
    let request = request.header("content-type", "application/json").body(json.to_owned()).unwrap();
    Answer::read(router.clone().oneshot(request).await.unwrap()).await
}

async fn insert(connection: &mut PgConnection, tag: &str) -> Result<Json<i32>, StatusCode> {
    let insert = sqlx::query_scalar("INSERT INTO entries (tag, name) VALUES ($1, '') RETURNING id").bind(tag);
    insert.fetch_one(connection).await.map(Json).map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)
}

#[derive(Debug)]
struct User(i64);

impl<S: Sync> FromRequestParts<S> for User {
    type Rejection = StatusCode;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, StatusCode> {
        if parts.headers["authorization"] == "revoked" { Err(StatusCode::UNAUTHORIZED) } else { Ok(Self(7)) }
    }
}

#[tracing::instrument(skip(once))]
async fn transfer(user: User, State(once): App, request: Idempotent<Json<String>>) -> Response {
    tracing::info!("a transfer");
    request.run(&once, user.0, async |tx, Json(tag)| insert(tx, &tag).await).await
}

#[tokio::test]
async fn authentication_runs_before_each_replay() {
    let (shop, log) = (Shop::open().await, Log::capture());
    let router = Router::new().route("/", routing::post(transfer)).with_state(shop.once().await);
    for (token, expected) in [("first-secret", "200"), ("refreshed", "200 replay"), ("revoked", "401")] {
        assert_eq!(call(&router, "/", token, "k", r#""a""#).await.summary(), expected);
    }
    assert_eq!(shop.entries("a").await, 1);
    assert_eq!((log.count("Idempotent {"), log.count("first-secret"), log.count(r#""a""#)), (2, 0, 0));
}

#[tokio::test]
async fn rejection_of_the_extractor_is_not_recorded() {
    let once = Shop::open().await.once().await.max_request_size(4_000_000);
    let router = Router::new().route("/", routing::post(transfer)).layer(DefaultBodyLimit::disable()).with_state(once);
    assert_eq!(call(&router, "/", "", "k", "7").await.summary(), "422");
    let above_the_default_limit = format!(r#""a"{}"#, " ".repeat(3_000_000));
    assert_eq!(call(&router, "/", "", "k", &above_the_default_limit).await.summary(), "200");
}

#[tokio::test]
async fn prefix_of_a_nested_router_is_compared() {
    let shop = Shop::open().await;
    let inner = Router::new().route("/transfers", routing::post(transfer));
    let router = Router::new().nest("/{bank}", inner).with_state(shop.once().await);
    assert_eq!(call(&router, "/a/transfers", "", "k", r#""a""#).await.summary(), "200");
    assert_eq!(call(&router, "/b/transfers", "", "k", r#""a""#).await.summary(), "409 key-reused");
    assert_eq!(shop.count("oncekey.idempotency_keys WHERE route = '/{bank}/transfers'").await, 1);
}

#[tokio::test]
async fn success_that_changes_no_row_is_recorded() {
    async fn subscribe(State(once): App, request: Idempotent<Json<bool>>) -> Response {
        let run = request.run(&once, 7, async |tx, Json(returns_early)| {
            if !returns_early {
                sqlx::query("INSERT INTO taken VALUES ('taken') ON CONFLICT DO NOTHING").execute(tx).await.unwrap();
            }
            Ok::<_, StatusCode>("already subscribed")
        });
        run.await
    }
    let router = Router::new().route("/", routing::post(subscribe)).with_state(Shop::open().await.once().await);
    for returns_early in ["true", "false"] {
        assert_eq!(call(&router, "/", "", returns_early, returns_early).await.summary(), "200");
        assert_eq!(call(&router, "/", "", returns_early, returns_early).await.summary(), "200 replay");
    }
}

#[tokio::test]
async fn task_locals_and_middleware_work_as_without_oncekey() {
    tokio::task_local!(static TENANT: &'static str);
    #[derive(Clone)]
    struct Audit;

    async fn create(State(once): App, request: Idempotent) -> Response {
        let run = request.run(&once, TENANT.get(), async |tx, _| {
            let setting = sqlx::query_scalar("SELECT current_setting('app.tenant')").fetch_one(&mut *tx).await;
            let (id, setting): (_, String) = (insert(tx, TENANT.get()).await?, setting.unwrap());
            Ok::<_, StatusCode>((
                axum::Extension(Audit),
                [("x-internal", "secret"), ("x-tenant", &*setting.leak())],
                id,
            ))
        });
        run.await
    }
    async fn with_tenant(request: Request, next: Next) -> Response {
        let mut response = TENANT.scope("acme", next.run(request)).await.into_response();
        let is_replay = response.headers().contains_key("idempotent-replayed");
        assert!(is_replay || response.extensions().get::<Audit>().is_some());
        response.headers_mut().remove("x-internal");
        response
    }

    let shop = Shop::open().await;
    let options = PgPoolOptions::new().after_connect(|connection, _| {
        let select_tenant = sqlx::query("SELECT set_config('app.tenant', $1, false)").bind(TENANT.try_get().ok());
        Box::pin(async move { select_tenant.execute(connection).await.map(drop) })
    });
    let once = Once::new(options.connect_lazy(&shop.url()).unwrap());
    let router =
        Router::new().route("/", routing::post(create)).layer(middleware::from_fn(with_tenant)).with_state(once);
    for expected in ["200", "200 replay"] {
        let answer = call(&router, "/", "", "k", "").await;
        assert_eq!(answer.summary(), expected);
        assert_eq!((answer.header("x-internal"), answer.header("x-tenant")), (None, Some("acme")));
    }
    assert_eq!(shop.entries("acme").await, 1);
}

#[tokio::test]
async fn closure_that_writes_through_the_pool_is_reported_once() {
    const WARNING: &str = "its transaction used no table";
    let (shop, log) = (Shop::open().await, Log::capture());
    let pool = PgPool::pool(&shop.url(), 4).await;
    let once = Once::new(pool.clone());
    let mistaken = async move |State(once): App, request: Idempotent| {
        request.run(&once, 7, async |_, _| insert(&mut pool.acquire().await.unwrap(), "a").await).await
    };
    let router = Router::new().route("/right", routing::post(transfer)).route("/wrong", routing::post(mistaken));
    let router = router.with_state(once);

    call(&router, "/right", "", "1", r#""a""#).await;
    assert_eq!(log.count(WARNING), 0);
    for key in ["2", "3"] {
        assert_eq!(call(&router, "/wrong", "", key, "").await.status, 200);
    }
    assert_eq!((log.count(WARNING), log.count("route=/wrong")), (1, 1));
}

#[tokio::test]
async fn rolled_back_writes_of_a_returned_error_are_reported_once() {
    let (once, log) = (Shop::open().await.once().await.isolation_level(IsolationLevel::Serializable), Log::capture());
    for (number, (steps, warnings)) in [
        ("insert a", 0),
        ("insert a, raise 409", 0),
        ("sql SELECT FROM entries FOR UPDATE, return 409", 0),
        ("insert a, header Oncekey-Outcome:failed, return 409", 0),
        ("insert a, return 409", 1),
        ("insert a, return 402", 1),
    ]
    .into_iter()
    .enumerate()
    {
        crate::steps::send(&once, &number.to_string(), steps).await;
        assert_eq!(log.count("`Oncekey-Outcome: completed`"), warnings, "{steps}");
    }
}

#[tokio::test]
async fn begin_after_an_ignored_error_repeats_no_rows() {
    async fn import(State(once): App, request: Idempotent<Json<u8>>) -> Response {
        let run = request.run(&once, 7, async |tx, Json(failing_row)| {
            for row in 0..5 {
                if row == failing_row {
                    PgPool::execute(tx, "INSERT INTO taken VALUES ('taken')").await;
                }
                let Ok(mut nested) = tx.begin().await else { continue };
                _ = insert(&mut nested, &failing_row.to_string()).await?;
                nested.commit().await.unwrap();
            }
            Ok::<_, StatusCode>(StatusCode::CREATED)
        });
        run.await
    }
    let (shop, log) = (Shop::open().await, Log::capture());
    let router = Router::new().route("/", routing::post(import)).with_state(shop.once().await);
    for (failing_row, rows, retry) in [("1", 2, "504 outcome-unknown"), ("4", 0, "500")] {
        let first = call(&router, "/", "", failing_row, failing_row).await;
        assert_eq!(call(&router, "/", "", failing_row, failing_row).await.summary(), retry);
        assert!(first.status == 500 && first.text().contains("ignored a database error"), "{first:?}");
        assert_eq!(shop.entries(failing_row).await, rows);
    }
    assert_eq!((log.count("its key is blocked"), log.count("used no table")), (1, 0));
}

#[tokio::test]
async fn body_that_middleware_has_taken_is_reported() {
    let handler =
        async |State(once): App, request: Idempotent| request.run(&once, 7, async |tx, _| insert(tx, "a").await).await;
    let take_body = middleware::map_request(async |request: Request| request.map(|_| axum::body::Body::empty()));
    let router = Router::new().route("/", routing::post(handler)).layer(take_body);
    let request = Request::post("/").header("idempotency-key", "k").header("content-length", 1).body("7".to_owned());
    let response = router.with_state(Shop::open().await.once().await).oneshot(request.unwrap()).await;
    let answer = Answer::read(response.unwrap()).await;
    assert!(answer.status == 500 && answer.text().contains("put the body back"), "{answer:?}");
}
