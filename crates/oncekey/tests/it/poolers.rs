//! Each driver behind PgBouncer in transaction mode, without its support for prepared statements.
//!
//! Each test follows the advice of `docs/rust/production.md#pgbouncer`, and leaves it out as a control.

use std::sync::Arc;

use diesel::connection::CacheSize;
use diesel_async::AsyncConnection as _;
use diesel_async::pooled_connection::{AsyncDieselConnectionManager, ManagerConfig, RecyclingMethod};
use futures_util::future::join_all;
use oncekey::Once;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{Pooler, TEST_TIMEOUT, wait_until};

use crate::drivers::Diesel;
use crate::fixture::{Driver, Shop};
use crate::steps::send;

const SETTINGS: &str =
    "pool_mode = transaction\ndefault_pool_size = 5\nignore_startup_parameters = extra_float_digits\n";

/// More connections than PgBouncer has to the server.
const POOL_SIZE: u32 = 20;

const UNCACHED: &str = "insert a";
const CACHED: &str = "cached, insert a";

/// Sends 100 orders twice each, and returns whether all succeeded. `settings` are added to PgBouncer's.
async fn works<D: Driver>(steps: &str, settings: &str, connect: impl AsyncFnOnce(&str) -> D) -> bool {
    let shop = Shop::open().await;
    let pooler = Pooler::pgbouncer(&POSTGRES_15, &format!("{SETTINGS}{settings}")).unwrap();
    let once = Once::new(Box::pin(connect(&pooler.url(&shop.name))).await).duplicate_wait(TEST_TIMEOUT);
    let answers = join_all((0..200).map(async |number| send(&once, &(number / 2).to_string(), steps).await)).await;

    let orders = shop.count("entries").await;
    assert_eq!(orders, shop.count("oncekey.idempotency_keys WHERE state = 'completed'").await);
    orders == 100 && answers.iter().all(|answer| answer.status == 201)
}

async fn default_pool<D: Driver>(url: &str) -> D {
    D::pool(url, POOL_SIZE).await
}

async fn pool_without_cache<D: Driver>(url: &str) -> D {
    default_pool(&format!("{url}?statement-cache-capacity=0")).await
}

async fn assert_follows_the_application<D: Driver>() {
    assert!(works(UNCACHED, "", default_pool::<D>).await);
    assert!(!works(CACHED, "", default_pool::<D>).await);
}

#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn sqlx_works_if_no_query_is_persistent() {
    assert_follows_the_application::<sqlx_0_8::PgPool>().await;
    assert_follows_the_application::<sqlx::PgPool>().await;
}

#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn deadpool_works_without_prepare_cached() {
    assert_follows_the_application::<deadpool_postgres_0_14::Pool>().await;
    assert_follows_the_application::<deadpool_postgres::Pool>().await;
}

#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn sqlx_0_9_and_sea_orm_2_work_without_their_cache() {
    assert!(works(CACHED, "", pool_without_cache::<sqlx::PgPool>).await);
    assert!(works(CACHED, "", pool_without_cache::<sea_orm::DatabaseConnection>).await);
    assert!(!works(CACHED, "", default_pool::<sea_orm::DatabaseConnection>).await);
}

/// Even without its cache, SeaORM 1 leaves named statements on the server, whose names then collide.
#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn sea_orm_1_also_needs_a_reset_after_each_transaction() {
    const RESET: &str = "server_reset_query = DEALLOCATE ALL\nserver_reset_query_always = 1\n";
    let connect = pool_without_cache::<Arc<sea_orm_1::DatabaseConnection>>;
    assert!(works(CACHED, RESET, connect).await);
    assert!(!works(CACHED, "", connect).await);
}

/// Returns a pool without pings, whose connections are all open.
async fn diesel_pool(url: &str, cache_size: CacheSize) -> Diesel {
    let mut config = ManagerConfig::default();
    config.recycling_method = RecyclingMethod::Fast;
    let manager = AsyncDieselConnectionManager::new_with_config(url, config);
    let pool = Diesel::builder(manager).max_size(POOL_SIZE as usize).build().unwrap();
    let mut connections = Vec::new();
    for _ in 0..POOL_SIZE {
        // Try until it succeeds, because diesel-async prepares statements outside a transaction while it connects.
        let mut connection = wait_until("a connection", async || pool.get().await.ok()).await;
        connection.set_prepared_statement_cache_size(cache_size);
        connections.push(connection);
    }
    pool
}

#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn diesel_works_without_its_cache_once_it_has_connected() {
    assert!(works(CACHED, "", async |url| diesel_pool(url, CacheSize::Disabled).await).await);
    assert!(!works(CACHED, "", async |url| diesel_pool(url, CacheSize::Unbounded).await).await);
}
