//! Claims in the transactions of an application, on a real PostgreSQL server.

mod migrations;
mod operations;
mod routes;

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use oncekey_testkit::{Client, PostgresServer, Release, TEST_TIMEOUT, TestRequest, wait_until};
use oncekey_tower::postgres::{Claim, Error};
use oncekey_tower::{Oncekey, Route, ScopeExtractor};
use sqlx::PgPool;
use sqlx::postgres::PgPoolOptions;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

const POOL_SIZE: u32 = 5;
const DUPLICATES: u32 = 500;

/// Synchronizes the test with the application. Each permit is one event.
struct Signals {
    arrived: Semaphore,
    executing: Semaphore,
    resume: Semaphore,
}

/// The item `slow` blocks until the test signals `resume`.
async fn create_order(
    State((pool, signals)): State<(PgPool, Arc<Signals>)>,
    claim: Claim,
    item: String,
) -> Result<Response, Error> {
    let mut transaction = pool.begin().await?;
    sqlx::query("INSERT INTO orders VALUES ($1)").bind(&item).execute(&mut *transaction).await?;
    if item == "slow" {
        signals.executing.add_permits(1);
        signals.resume.acquire().await.unwrap().forget();
    }
    let response = claim.complete(&mut transaction, StatusCode::CREATED.into_response()).await?;
    transaction.commit().await?;
    Ok(response)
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
    let oncekey =
        Oncekey::builder(store, ScopeExtractor::trusted_header("X-Account-Id")).route(route).build().await.unwrap();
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
