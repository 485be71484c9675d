//! One suite for every driver.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use axum::routing::{MethodRouter, post as route_post};
use axum::{Json, extract::State, response::Response};
use diesel_async::pooled_connection::AsyncDieselConnectionManager;
use diesel_async::{AsyncConnection as _, AsyncPgConnection, SimpleAsyncConnection as _};
use futures_util::future::join_all;
use http::StatusCode;
use oncekey::axum::Idempotent;
use oncekey::{Connection, Database, Error, IsolationLevel, Once, UsageKind};
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{FaultProxy, Pooler, PostgresServer, TEST_TIMEOUT, wait_until};
use sea_orm::ConnectionTrait as _;
use sea_orm_1::ConnectionTrait as _;
use sqlx_0_8::Connection as _;

use crate::fixture::{Driver, Log, Shop, post};
use crate::run_then::{created, never, send_then};
use crate::steps::{Table, handle, send};

macro_rules! suite {
    ($module:ident: $driver:ty) => {
        mod $module {
            use super::*;

            suite!(@tests $driver:
                responses_and_failures_have_the_results_of_fastapi,
                concurrent_duplicates_execute_once,
                transaction_of_a_service_becomes_a_savepoint,
                ended_transaction_blocks_the_key_until_it_is_resolved,
                long_wait_for_a_connection_is_explained,
                future_can_be_dropped_at_each_statement,
                cancelled_requests_keep_their_places_in_the_pool,
                isolation_level_can_be_chosen,
                missing_schema_names_the_fix,
                consumer_executes_once,
                second_closure_sees_the_commit_and_has_the_pool,
                run_then_can_be_dropped_at_each_statement
            );

            /// axum accepts only a handler whose future is `Send`.
            #[allow(dead_code, reason = "it only has to compile")]
            fn handler_is_send() -> MethodRouter<Once<$driver>> {
                async fn create(State(once): State<Once<$driver>>, request: Idempotent<Json<String>>) -> Response {
                    request.run(&once, 7, async |tx, Json(sql)| {
                        <$driver>::execute_nested(tx, &sql, true).await;
                        Ok::<_, StatusCode>(Json(<$driver as Driver>::execute(tx, &sql).await))
                    }).await
                }
                async fn pay(State(once): State<Once<$driver>>, request: Idempotent<Json<String>>) -> Response {
                    request.run_then(
                        &once,
                        7,
                        async |tx, Json(sql)| Ok::<_, StatusCode>(<$driver as Driver>::execute(tx, &sql).await),
                        async |is_saved| Ok(Json((is_saved, once.install().await.is_ok()))),
                    ).await
                }
                route_post(create).put(pay)
            }
        }
    };
    (@tests $driver:ty: $($test:ident),+) => {
        $(#[tokio::test]
        async fn $test() {
            Box::pin(super::$test::<$driver>()).await;
        })+
    };
}

suite!(with_sqlx_0_8: sqlx_0_8::PgPool);
suite!(with_sqlx_0_9: sqlx::PgPool);
suite!(with_sea_orm_1: Arc<sea_orm_1::DatabaseConnection>);
suite!(with_sea_orm_2: sea_orm::DatabaseConnection);
suite!(with_diesel_async_0_10: Diesel);
suite!(with_deadpool_postgres_0_14: deadpool_postgres_0_14::Pool);
suite!(with_deadpool_postgres_0_15: deadpool_postgres::Pool);

type Diesel = diesel_async::pooled_connection::deadpool::Pool<AsyncPgConnection>;

async fn open<D: Driver>(size: u32) -> (Shop, Once<D>) {
    let shop = Shop::without_schema().await;
    let once = Once::new(D::pool(&shop.url(), size).await).duplicate_wait(TEST_TIMEOUT);
    once.install().await.unwrap();
    (shop, once)
}

async fn responses_and_failures_have_the_results_of_fastapi<D: Driver>() {
    let (shop, once) = open::<D>(1).await;
    let once = once.require_key(false);
    Table::load().check(&shop, async |key, script| handle(&once, "alice", post(key, script)).await).await;
}

async fn concurrent_duplicates_execute_once<D: Driver>() {
    let (shop, once) = open::<D>(3).await;
    for (key, steps, entries) in [("success", "insert a", 1), ("refusal", "insert a, raise 409", 0)] {
        let answers = join_all((0..20).map(|_| send(&once, key, steps))).await;
        assert!(answers.iter().all(|answer| answer.body == answers[0].body), "{answers:?}");
        assert_eq!(answers.iter().filter(|answer| !answer.is_replay()).count(), 1);
        assert_eq!(shop.entries(key).await, entries);
    }
}

async fn transaction_of_a_service_becomes_a_savepoint<D: Driver>() {
    let (shop, once) = open::<D>(1).await;
    assert_eq!(send(&once, "k", "service a, raise 500").await.status, 500);
    assert_eq!(shop.entries("k").await, 0);
    assert_eq!(send(&once, "k", "service a, nested b").await.status, 201);
    assert_eq!(shop.entries("k").await, 1);
}

async fn ended_transaction_blocks_the_key_until_it_is_resolved<D: Driver>() {
    const STEPS: &str = "insert lost, sql ROLLBACK, insert kept";
    // The first level reserves a key, and the second claims it.
    for level in [IsolationLevel::ReadCommitted, IsolationLevel::Serializable] {
        let (shop, once) = open::<D>(1).await;
        let once = once.isolation_level(level);
        for expected in ["500", "504 outcome-unknown"] {
            assert_eq!(send(&once, "run", STEPS).await.summary(), expected);
            assert_eq!(send_then(&once, "then", STEPS, never).await.summary(), expected);
        }
        let consume = |sql| Box::pin(once.run("billing", 7, (), async move |tx| Ok(D::execute(tx, sql).await)));
        for expected in [UsageKind::TransactionEnded, UsageKind::OutcomeUnknown] {
            assert!(matches!(consume("ROLLBACK").await, Err(Error::Usage { kind, .. }) if kind == expected));
        }
        assert_eq!((shop.entries("run").await, shop.entries("then").await), (1, 1));

        let resolve = "oncekey.list_unknown() WHERE oncekey.resolve(operation_id, claim_no, 'failed', 'undone', 'ada')";
        assert_eq!(shop.count(resolve).await, 3);
        assert!(consume("SELECT").await.unwrap());
    }
}

async fn long_wait_for_a_connection_is_explained<D: Driver>() {
    let shop = Shop::open().await;
    let pool = D::pool(&shop.url(), 1).await;
    let (held, once, log) = (pool.begin().await.unwrap(), Once::new(pool), Log::capture());
    let (answer, ()) = tokio::join!(send(&once, "k", "insert a"), async {
        wait_until("a warning", async || (log.count("drop any connection before calling `run`") > 0).then_some(()))
            .await;
        drop(held);
    });
    assert_eq!(answer.status, 201);
}

/// Returns a pool of one connection through a proxy on this thread. No answer of the server can arrive before a future
/// has yielded, so the future yields during each statement.
async fn pool_behind_proxy<D: Driver>(shop: &Shop) -> (D, FaultProxy) {
    let proxy = FaultProxy::start(POSTGRES_15.address()).await;
    (D::pool(&PostgresServer::url_at(proxy.address(), &shop.name), 1).await, proxy)
}

/// Drops `future` when it yields for the `count`th time. Returns whether it had finished before.
async fn drop_after_yields(count: u32, future: impl Future) -> bool {
    let (mut future, mut yields) = (Box::pin(future), 0);
    poll_fn(|context| {
        let has_finished = future.as_mut().poll(context).is_ready();
        yields += 1;
        if has_finished || yields == count { Poll::Ready(has_finished) } else { Poll::Pending }
    })
    .await
}

/// Returns whether a write through the pool stays invisible, because its connection has an open transaction.
async fn has_leaked_transaction(shop: &Shop, pool: &impl Driver, tag: &str) -> bool {
    pool.execute_alone(&format!("INSERT INTO entries (tag, name) VALUES ('{tag}', '')")).await;
    shop.entries(tag).await == 0
}

async fn future_can_be_dropped_at_each_statement<D: Driver>() {
    let shop = Shop::open().await;
    let (pool, _proxy) = pool_behind_proxy::<D>(&shop).await;
    let once = Once::new(pool.clone()).duplicate_wait(TEST_TIMEOUT);
    for (steps, status, entries) in [("insert a", 201, 1), ("insert a, raise 409", 409, 0)] {
        let mut yields = 1;
        loop {
            let key = format!("{status}-{yields}");
            let has_finished = drop_after_yields(yields, send(&once, &key, steps)).await;
            assert!(!has_leaked_transaction(&shop, &pool, &format!("after-{key}")).await, "{key}");
            assert_eq!(send(&once, &key, steps).await.status, status, "{key}");
            assert_eq!(shop.entries(&key).await, entries, "{key}");
            if has_finished {
                break;
            }
            yields += 1;
        }
        assert!(yields > 5, "the future yielded only {yields} times, so some statements were not interrupted");
    }
}

async fn cancelled_requests_keep_their_places_in_the_pool<D: Driver>() {
    let shop = Shop::open().await;
    let pool = D::pool(&shop.url(), 2).await;
    let (once, gate) = (Once::new(pool.clone()).duplicate_wait(TEST_TIMEOUT), shop.close_gate().await);
    let send_both = || join_all(["a", "b"].map(|key| send(&once, key, "insert a, wait")));
    tokio::select! { _ = send_both() => unreachable!(), () = shop.wait_at_gate(2) => {} }

    // Both backends still wait for the lock, so a statement could only run now on a third connection.
    let third = tokio::time::timeout(Duration::from_secs(1), pool.execute_alone("SELECT")).await;
    assert!(third.is_err(), "the server has more connections than the pool allows");

    drop(gate);
    assert!(send_both().await.iter().all(|answer| answer.summary() == "201"));
    assert_eq!(shop.count("entries").await, 2);
}

#[tokio::test]
async fn control_sqlx_08_alone_leaks_a_transaction_that_is_dropped_during_begin() {
    let shop = Shop::open().await;
    let (pool, _proxy) = pool_behind_proxy::<sqlx_0_8::PgPool>(&shop).await;
    for yields in 1..10 {
        drop_after_yields(yields, Database::begin(&pool)).await;
        if has_leaked_transaction(&shop, &pool, &yields.to_string()).await {
            return;
        }
    }
    panic!("no transaction leaked");
}

async fn isolation_level_can_be_chosen<D: Driver>() {
    let (shop, once) = open::<D>(1).await;
    let steps = "sql INSERT INTO taken SELECT current_setting('transaction_isolation')";
    for (level, name) in
        [(IsolationLevel::Serializable, "serializable"), (IsolationLevel::RepeatableRead, "repeatable read")]
    {
        let (once, key) = (once.clone().isolation_level(level), format!("{level:?}"));
        assert_eq!(send(&once, &key, steps).await.summary(), "201");
        assert_eq!(send(&once, &key, steps).await.summary(), "201 replay");
        assert_eq!(shop.count(&format!("taken WHERE name = '{name}'")).await, 1);
    }
}

async fn missing_schema_names_the_fix<D: Driver>() {
    let shop = Shop::without_schema().await;
    let once = Once::new(D::pool(&shop.url(), 1).await);
    let answer = send(&once, "k", "insert a").await;
    assert!(answer.status == 500 && answer.text().contains("call `Once::install`"), "{answer:?}");
    once.install().await.unwrap();
    assert_eq!(send(&once, "k", "insert a").await.status, 201);
    assert_eq!(shop.entries("k").await, 1);
}

async fn consumer_executes_once<D: Driver>() {
    let (shop, once) = open::<D>(2).await;
    let consume = || {
        once.run("billing", 7, (), async |tx| {
            Ok::<_, oncekey::Error>(D::execute(tx, "INSERT INTO entries (tag, name) VALUES ('7', '')").await)
        })
    };
    assert!(join_all((0..5).map(|_| consume())).await.into_iter().all(Result::unwrap));
    assert_eq!(shop.entries("7").await, 1);
}

async fn second_closure_sees_the_commit_and_has_the_pool<D: Driver>() {
    let shop = Shop::open().await;
    let pool = D::pool(&shop.url(), 1).await;
    let once = Once::new(pool.clone()).duplicate_wait(TEST_TIMEOUT);
    let (shop, pool) = (&shop, &pool);
    let answers = join_all((0..10).map(|attempt| {
        send_then(&once, "k", "service a", async move |_| {
            assert_eq!(shop.entries("k").await, 1);
            pool.execute_alone("SELECT").await;
            created(attempt.to_string()).await
        })
    }))
    .await;
    assert!(answers.iter().all(|answer| answer.status == 201 && answer.body == answers[0].body), "{answers:?}");
    assert_eq!(answers.iter().filter(|answer| !answer.is_replay()).count(), 1);
}

async fn run_then_can_be_dropped_at_each_statement<D: Driver>() {
    let shop = Shop::open().await;
    let (pool, _proxy) = pool_behind_proxy::<D>(&shop).await;
    let once = Once::new(pool.clone()).duplicate_wait(TEST_TIMEOUT);
    for yields in 1.. {
        let key = yields.to_string();
        let has_finished = drop_after_yields(yields, send_then(&once, &key, "insert a", created)).await;
        assert!(!has_leaked_transaction(&shop, &pool, &format!("after-{key}")).await, "{key}");
        assert_eq!(send_then(&once, &key, "insert a", created).await.status, 201, "{key}");
        assert_eq!(shop.entries(&key).await, 1, "{key}");
        if has_finished {
            return assert!(yields > 9, "the future yielded only {yields} times");
        }
    }
}

/// Sends 200 requests through PgBouncer in transaction mode, without its support for prepared statements, and returns
/// how many failed. The pool has more connections than PgBouncer has to the server.
async fn failures_behind_pgbouncer<D: Driver>(prepare: impl AsyncFnOnce(&D)) -> usize {
    let shop = Shop::open().await;
    let settings = "pool_mode = transaction\ndefault_pool_size = 5\nignore_startup_parameters = extra_float_digits\n";
    let pooler = Pooler::pgbouncer(&POSTGRES_15, settings).unwrap();
    let pool = D::pool(&pooler.url(&shop.name), 20).await;
    prepare(&pool).await;
    let once = Once::new(pool).duplicate_wait(TEST_TIMEOUT);
    let answers = join_all((0..200).map(async |number| send(&once, &(number / 2).to_string(), "insert a").await)).await;
    let failures = answers.iter().filter(|answer| answer.status != 201).count();
    assert!(failures > 0 || shop.count("entries").await == 100);
    failures
}

#[tokio::test]
async fn works_behind_a_pooler_without_prepared_statements() {
    assert_eq!(failures_behind_pgbouncer::<sqlx::PgPool>(async |_| {}).await, 0);
    assert_eq!(failures_behind_pgbouncer::<sqlx_0_8::PgPool>(async |_| {}).await, 0);
    assert_eq!(failures_behind_pgbouncer::<deadpool_postgres::Pool>(async |_| {}).await, 0);
}

#[tokio::test]
async fn control_prepared_statements_fail_behind_that_pooler() {
    let prepare_on_each_connection = async |pool: &sqlx::PgPool| {
        for connection in join_all((0..20).map(|_| pool.acquire())).await {
            _ = sqlx::query("SELECT 1").execute(&mut *connection.unwrap()).await;
        }
    };
    assert!(failures_behind_pgbouncer(prepare_on_each_connection).await > 0);
}

#[tokio::test]
async fn diesel_reports_no_success_after_a_cancelled_savepoint() {
    let (shop, once) = open::<Diesel>(1).await;
    let result = once.run("billing", 7, (), async |tx| {
        let (begun, has_begun) = tokio::sync::oneshot::channel();
        let nested = tx.transaction::<(), diesel::result::Error, _>(async |_| {
            begun.send(()).unwrap();
            std::future::pending().await
        });
        tokio::select! { _ = nested => unreachable!(), _ = has_begun => {} }
        Ok(Diesel::execute(tx, "INSERT INTO entries (tag, name) VALUES ('7', '')").await)
    });
    assert!(matches!(result.await, Err(oncekey::Error::Database { .. })));
    assert_eq!(shop.entries("7").await, 0);
}

impl Driver for sqlx_0_8::PgPool {
    async fn pool(url: &str, size: u32) -> Self {
        let options = sqlx_0_8::postgres::PgPoolOptions::new().max_connections(size).acquire_timeout(TEST_TIMEOUT);
        options.connect_lazy(url).unwrap()
    }

    async fn execute_alone(&self, sql: &str) {
        sqlx_0_8::raw_sql(sql).execute(self).await.unwrap();
    }

    async fn execute(connection: &mut sqlx_0_8::PgConnection, sql: &str) -> bool {
        sqlx_0_8::query(sql).persistent(false).execute(connection).await.is_ok()
    }

    async fn execute_nested(connection: &mut sqlx_0_8::PgConnection, sql: &str, commits: bool) {
        let mut nested = connection.begin().await.unwrap();
        assert!(Self::execute(&mut nested, sql).await);
        if commits { nested.commit().await.unwrap() } else { nested.rollback().await.unwrap() }
    }
}

macro_rules! sea_orm_driver {
    ($sea_orm:ident, $pool:ty) => {
        impl Driver for $pool {
            async fn pool(url: &str, size: u32) -> Self {
                let mut options = $sea_orm::ConnectOptions::new(url);
                options.max_connections(size).acquire_timeout(TEST_TIMEOUT).connect_timeout(Duration::from_mins(1));
                $sea_orm::Database::connect(options).await.unwrap().into()
            }

            async fn execute_alone(&self, sql: &str) {
                self.execute_unprepared(sql).await.unwrap();
            }

            async fn execute(connection: &mut $sea_orm::DatabaseTransaction, sql: &str) -> bool {
                connection.execute_unprepared(sql).await.is_ok()
            }

            async fn execute_nested(connection: &mut $sea_orm::DatabaseTransaction, sql: &str, commits: bool) {
                let nested = $sea_orm::TransactionTrait::begin(&*connection).await.unwrap();
                nested.execute_unprepared(sql).await.unwrap();
                if commits { nested.commit().await.unwrap() } else { nested.rollback().await.unwrap() }
            }
        }
    };
}

sea_orm_driver!(sea_orm_1, Arc<sea_orm_1::DatabaseConnection>);
sea_orm_driver!(sea_orm, sea_orm::DatabaseConnection);

impl Driver for Diesel {
    async fn pool(url: &str, size: u32) -> Self {
        Self::builder(AsyncDieselConnectionManager::new(url)).max_size(size as usize).build().unwrap()
    }

    async fn execute_alone(&self, sql: &str) {
        self.get().await.unwrap().batch_execute(sql).await.unwrap();
    }

    async fn execute(connection: &mut AsyncPgConnection, sql: &str) -> bool {
        connection.batch_execute(sql).await.is_ok()
    }

    async fn execute_nested(connection: &mut AsyncPgConnection, sql: &str, commits: bool) {
        let nested = connection.transaction(async |nested| {
            nested.batch_execute(sql).await.unwrap();
            if commits { Ok(()) } else { Err(diesel::result::Error::RollbackTransaction) }
        });
        assert_eq!(nested.await.is_ok(), commits);
    }
}

macro_rules! deadpool_driver {
    ($deadpool:ident) => {
        impl Driver for $deadpool::Pool {
            async fn pool(url: &str, size: u32) -> Self {
                let manager = $deadpool::Manager::new(url.parse().unwrap(), tokio_postgres::NoTls);
                Self::builder(manager).max_size(size as usize).build().unwrap()
            }

            async fn execute_alone(&self, sql: &str) {
                self.get().await.unwrap().batch_execute(sql).await.unwrap();
            }

            async fn execute(connection: &mut Connection<Self>, sql: &str) -> bool {
                connection.batch_execute(sql).await.is_ok()
            }

            async fn execute_nested(connection: &mut Connection<Self>, sql: &str, commits: bool) {
                let nested = connection.savepoint(async {
                    connection.batch_execute(sql).await?;
                    if commits { Ok(()) } else { Err($deadpool::PoolError::Closed) }
                });
                assert_eq!(nested.await.is_ok(), commits);
            }
        }
    };
}

deadpool_driver!(deadpool_postgres_0_14);
deadpool_driver!(deadpool_postgres);
