//! Transactional routes, whose handlers call `oncekey.complete_text` on a real PostgreSQL server.

mod guide;
mod migrations;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn};
use axum::response::Response;
use axum::routing::post;
use axum::{Extension, Router};
use oncekey_testkit::docs::{Retry, RetryCase, retry_cases};
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Client, PostgresServer, Release, TEST_TIMEOUT, TestRequest, wait_until};
use oncekey_tower::{Attempt, Oncekey, Route, ScopeExtractor};
use sqlx::postgres::PgPoolOptions;
use sqlx::{PgConnection, PgPool};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tower::ServiceExt as _;

const POOL_SIZE: u32 = 5;
const DUPLICATES: u32 = 500;

/// Synchronizes the test with the application. Each permit is one event.
struct Signals {
    arrived: Semaphore,
    executing: Semaphore,
    resume: Semaphore,
}

/// Records an empty 201 in the transaction.
async fn complete(transaction: &mut PgConnection, attempt: &Attempt) -> sqlx::Result<()> {
    let claim = attempt.claim_header().unwrap();
    let call = sqlx::query("SELECT oncekey.complete_text($1, 201, '{}', '')").bind(claim.to_str().unwrap());
    call.execute(transaction).await.map(drop)
}

/// The item `slow` blocks until the test signals `resume`.
async fn create_order(
    State((pool, signals)): State<(PgPool, Arc<Signals>)>,
    Extension(attempt): Extension<Attempt>,
    item: String,
) -> StatusCode {
    let mut transaction = pool.begin().await.unwrap();
    sqlx::query("INSERT INTO orders VALUES ($1)").bind(&item).execute(&mut *transaction).await.unwrap();
    if item == "slow" {
        signals.executing.add_permits(1);
        signals.resume.acquire().await.unwrap().forget();
    }
    complete(&mut transaction, &attempt).await.unwrap();
    transaction.commit().await.unwrap();
    StatusCode::CREATED
}

fn order(account: &str, item: String) -> TestRequest {
    TestRequest::post("/orders").scope(account).key("order-1").body(item)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_duplicates_do_not_block_other_requests() {
    let server = tokio::task::block_in_place(|| PostgresServer::start(Release::V15)).unwrap();
    let database = server.database().await.unwrap();
    server.execute(&database, "CREATE TABLE orders (item TEXT NOT NULL)").await.unwrap();
    let store = oncekey_tower::postgres::open(&server.url(&database)).await.unwrap();
    let pool = PgPoolOptions::new().max_connections(POOL_SIZE).connect(&server.url(&database)).await.unwrap();

    // The duplicates must not time out.
    let route = Route::post("/orders")
        .transactional()
        .duplicate_wait(TEST_TIMEOUT)
        .policy(|policy| policy.max_waiters_per_key = usize::MAX);
    let oncekey = Oncekey::builder(store, ScopeExtractor::trusted_header("X-Account-Id"))
        .accept_best_effort()
        .route(route)
        .build()
        .await
        .unwrap();
    let signals =
        Arc::new(Signals { arrived: Semaphore::new(0), executing: Semaphore::new(0), resume: Semaphore::new(0) });
    let layer_signals = signals.clone();
    let count_arrivals = from_fn(move |request: Request, next: Next| {
        layer_signals.arrived.add_permits(1);
        async move { Ok::<Response, StatusCode>(next.run(request).await) }
    });
    let app = Router::new().route("/orders", post(create_order)).layer(oncekey.layer()).layer(count_arrivals);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let mut server_task = JoinSet::new();
    let app = app.with_state((pool, signals.clone()));
    server_task.spawn(async move { axum::serve(listener, app).await.unwrap() });

    // Start one slow request and its duplicates, and wait until all have arrived and one is executing.
    let mut slow = JoinSet::new();
    for _ in 0..=DUPLICATES {
        slow.spawn(async move { Client::new(address).call(&order("slow", "slow".to_owned())).await.unwrap() });
    }
    drop(timeout(TEST_TIMEOUT, signals.arrived.acquire_many(DUPLICATES + 1)).await.unwrap().unwrap());
    timeout(TEST_TIMEOUT, signals.executing.acquire()).await.unwrap().unwrap().forget();

    // The duplicates hold no connections, so other requests can still use the pool.
    let mut others = JoinSet::new();
    for n in 0..50 {
        let call = order(&format!("acc-{n}"), format!("order of {n}"));
        others.spawn(async move { Client::new(address).call(&call).await.unwrap() });
    }
    for response in others.join_all().await {
        assert_eq!((response.status, response.is_replay()), (StatusCode::CREATED, false), "{response:?}");
    }
    assert!(slow.try_join_next().is_none(), "all 501 slow requests should still be pending");
    let check = "DO $$ BEGIN ASSERT (SELECT count(*) FROM orders) = 50, 'only the other orders are committed'; END $$";
    server.execute(&database, check).await.unwrap();
    // Poll, because the store's background tasks also open short transactions.
    let check = "DO $$ BEGIN \
        ASSERT (SELECT count(*) FROM pg_stat_activity WHERE state LIKE 'idle in transaction%') = 1; END $$";
    wait_until("exactly one open transaction", async || server.execute(&database, check).await.ok()).await;

    // Let the slow request finish. All duplicates replay its response.
    signals.resume.add_permits(1);
    let responses = slow.join_all().await;
    assert!(responses.iter().all(|response| response.status == StatusCode::CREATED), "{responses:?}");
    assert_eq!(responses.iter().filter(|response| !response.is_replay()).count(), 1);
    assert_eq!(signals.executing.available_permits(), 0, "executed once");
    let check = "DO $$ BEGIN ASSERT (SELECT count(*) FROM orders WHERE item = 'slow') = 1; END $$";
    server.execute(&database, check).await.unwrap();
    oncekey.shutdown().await;
}

/// Inserts an order, and then ends in the way that the item names.
async fn end_as_named(pool: &PgPool, attempt: &Attempt, item: &str) -> sqlx::Result<StatusCode> {
    let mut transaction = pool.begin().await?;
    for _ in 0..if item == "failed-commit" { 2 } else { 1 } {
        sqlx::query("INSERT INTO orders VALUES ($1)").bind(item).execute(&mut *transaction).await?;
    }
    if item == "rejected" {
        return Ok(StatusCode::CONFLICT);
    }
    if attempt.claim_header().is_some() {
        complete(&mut transaction, attempt).await?;
    }
    if item != "forgotten-commit" {
        transaction.commit().await?;
    }
    Ok(StatusCode::CREATED)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_and_response_commit_together_or_not_at_all() {
    let url = POSTGRES_15.url(&POSTGRES_15.database().await.unwrap());
    let pool = PgPool::connect(&url).await.unwrap();
    // The unique constraint is checked only by `COMMIT`.
    sqlx::raw_sql("CREATE TABLE orders (item TEXT UNIQUE DEFERRABLE INITIALLY DEFERRED)").execute(&pool).await.unwrap();
    let store = oncekey_tower::postgres::open(&url).await.unwrap();
    let builder = Oncekey::builder(store, ScopeExtractor::authorization()).accept_best_effort();
    let oncekey = builder.route(Route::post("/orders").transactional()).route(Route::all()).build().await.unwrap();
    let handler = async |State(pool): State<PgPool>, Extension(attempt): Extension<Attempt>, item: String| {
        end_as_named(&pool, &attempt, &item).await.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    };
    let app = Router::new().route("/{path}", post(handler)).with_state(pool.clone()).layer(oncekey.layer());

    for (path, item, status, is_recorded, rows) in [
        ("/orders", "tea", 201, true, 1),
        ("/orders", "rejected", 409, true, 0),
        ("/orders", "forgotten-commit", 504, false, 0),
        ("/orders", "failed-commit", 500, false, 0),
        ("/at-most-once", "no-claim", 201, true, 1),
    ] {
        for is_retry in [false, true] {
            let request = Request::post(path).header("Idempotency-Key", item).header("Authorization", "Bearer a");
            let response = app.clone().oneshot(request.body(Body::from(item)).unwrap()).await.unwrap();
            let is_replay = response.headers().contains_key("Idempotent-Replayed");
            assert_eq!((response.status().as_u16(), is_replay), (status, is_retry && is_recorded), "{item}");
        }
        let count = sqlx::query_scalar::<_, i64>("SELECT count(*) FROM orders WHERE item = $1").bind(item);
        assert_eq!(count.fetch_one(&pool).await.unwrap(), rows, "{item}");
    }
    oncekey.shutdown().await;
}

/// Counts its run, and ends as the case says. Only a success is committed.
async fn end_as_documented(
    State((pool, case, runs)): State<(PgPool, RetryCase, Arc<AtomicUsize>)>,
    Extension(attempt): Extension<Attempt>,
) -> Response {
    runs.fetch_add(1, Ordering::SeqCst);
    let status = case.status.expect("injected panic");
    if status < 300 {
        let mut transaction = pool.begin().await.unwrap();
        let claim = attempt.claim_header().unwrap();
        let call = sqlx::query("SELECT oncekey.complete_text($1, $2, '{}', '', allow_empty => true)");
        call.bind(claim.to_str().unwrap()).bind(i32::from(status)).execute(&mut *transaction).await.unwrap();
        transaction.commit().await.unwrap();
    }
    let head = Response::builder().status(status);
    let head = if case.has_retry_after { head.header("Retry-After", "1") } else { head };
    head.body(Body::empty()).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn transactional_route_follows_the_table_of_retries() {
    let url = POSTGRES_15.url(&POSTGRES_15.database().await.unwrap());
    let pool = PgPool::connect(&url).await.unwrap();
    let store = oncekey_tower::postgres::open(&url).await.unwrap();
    let builder = Oncekey::builder(store, ScopeExtractor::authorization()).accept_best_effort();
    let oncekey = builder.route(Route::post("/orders").transactional()).build().await.unwrap();

    for (number, case) in retry_cases().into_iter().enumerate() {
        let runs = Arc::new(AtomicUsize::new(0));
        let state = (pool.clone(), case, Arc::clone(&runs));
        let app = Router::new().route("/orders", post(end_as_documented)).with_state(state).layer(oncekey.layer());
        let request = || {
            let head = Request::post("/orders").header("Idempotency-Key", format!("case-{number}"));
            head.header("Authorization", "Bearer a").body(Body::empty()).unwrap()
        };
        app.clone().oneshot(request()).await.unwrap();
        let retry = app.oneshot(request()).await.unwrap();
        let has_run = runs.load(Ordering::SeqCst) == 2;
        assert_eq!(Retry::observe(has_run, retry.headers()), Some(case.safe_to_repeat), "{case:?}");
    }
    oncekey.shutdown().await;
}

/// The guide's recipe for a payment. Each attempt runs on a new engine, as after a crash.
#[tokio::test]
async fn every_attempt_gives_the_provider_the_same_derived_key() {
    let url = POSTGRES_15.url(&POSTGRES_15.database().await.unwrap());
    let pool = PgPool::connect(&url).await.unwrap();
    let (provider, calls) = std::sync::mpsc::channel();
    for (account, commits, status) in [("a", false, 500), ("a", true, 201), ("a", true, 201), ("b", true, 201)] {
        let (pool, provider) = (pool.clone(), provider.clone());
        let pay = async move |Extension(attempt): Extension<Attempt>| {
            provider.send(attempt.derive_key("charge")).unwrap();
            if !commits {
                return StatusCode::INTERNAL_SERVER_ERROR;
            }
            let mut transaction = pool.begin().await.unwrap();
            sqlx::query("SELECT pg_current_xact_id()").execute(&mut *transaction).await.unwrap(); // Counts as a write.
            complete(&mut transaction, &attempt).await.unwrap();
            transaction.commit().await.unwrap();
            StatusCode::CREATED
        };
        let store = oncekey_tower::postgres::open(&url).await.unwrap();
        let builder = Oncekey::builder(store, ScopeExtractor::trusted_header("X-Account-Id")).accept_best_effort();
        let oncekey = builder.route(Route::post("/payments").transactional()).build().await.unwrap();
        let app = Router::new().route("/payments", post(pay)).layer(oncekey.layer());
        let request = Request::post("/payments").header("X-Account-Id", account).header("Idempotency-Key", "pay-1");
        assert_eq!(app.oneshot(request.body(Body::empty()).unwrap()).await.unwrap().status(), status);
        oncekey.shutdown().await;
    }
    let [failed, retry, other_account] = calls.try_iter().collect::<Vec<_>>().try_into().unwrap();
    assert_eq!(failed, retry);
    assert_ne!(retry, other_account);
}
