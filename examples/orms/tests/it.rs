//! Sends duplicates and failures through both ORMs, and misuses their adapters.

#![expect(clippy::unwrap_used, reason = "test helpers may panic")]

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::State;
use axum::http::{Request, StatusCode};
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use diesel_async::pooled_connection::AsyncDieselConnectionManager;
use diesel_async::pooled_connection::deadpool::Pool;
use diesel_async::{AsyncConnection as _, AsyncPgConnection};
use example_orms::with_diesel::{self, Diesel};
use example_orms::with_sea_orm::{self, SeaOrm};
use example_orms::{AppError, TABLE, Verdict};
use futures_util::future::join_all;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_tower::postgres::{Claim, Error, Operation, Transaction};
use oncekey_tower::{Oncekey, Route, ScopeExtractor};
use sea_orm::{ConnectionTrait as _, DatabaseConnection, DbBackend, DbErr, Statement, TransactionTrait as _};
use tower::ServiceExt as _;

struct Shop {
    sea_orm: DatabaseConnection,
    diesel: Pool<AsyncPgConnection>,
    oncekey: Oncekey,
}

impl Shop {
    async fn open() -> Self {
        let url = POSTGRES_15.url(&POSTGRES_15.database().await.unwrap());
        let store = oncekey_tower::postgres::open(&url).await.unwrap();
        let sea_orm = sea_orm::Database::connect(&url).await.unwrap();
        sea_orm.execute_unprepared(TABLE).await.unwrap();
        let diesel = Pool::builder(AsyncDieselConnectionManager::new(url)).max_size(4).build().unwrap();
        let builder = Oncekey::builder(store, ScopeExtractor::fixed("shop")).route(Route::all().transactional());
        Self { sea_orm, diesel, oncekey: builder.build().await.unwrap() }
    }

    /// Returns the status, whether it is a replay, and the body.
    async fn post(&self, app: &Router, key: &str, item: &str) -> (u16, bool, String) {
        let request = Request::post("/").header("Idempotency-Key", key).body(Body::from(item.to_owned())).unwrap();
        let (head, body) = app.clone().layer(self.oncekey.layer()).oneshot(request).await.unwrap().into_parts();
        let body = String::from_utf8(to_bytes(body, usize::MAX).await.unwrap().into()).unwrap();
        (head.status.as_u16(), head.headers.contains_key("Idempotent-Replayed"), body)
    }

    /// Returns the number of orders and of completed records.
    async fn rows(&self) -> (i64, i64) {
        let select =
            "SELECT (SELECT count(*) FROM orders), count(*) FROM oncekey.idempotency_keys WHERE state = 'completed'";
        let row = self.sea_orm.query_one_raw(Statement::from_string(DbBackend::Postgres, select)).await;
        row.unwrap().unwrap().try_get_many_by_index().unwrap()
    }

    async fn assert_route_places_once(&self, app: Router) {
        let responses = join_all((0..20).map(|_| self.post(&app, "k", "tea"))).await;
        assert!(responses.iter().all(|(status, _, body)| *status == 201 && body == "1"), "{responses:?}");
        assert_eq!(responses.iter().filter(|(_, is_replay, _)| !is_replay).count(), 1);
        // The table refuses an empty item. Nothing is recorded, so the retry executes again.
        for _ in 0..2 {
            assert_eq!(self.post(&app, "invalid", "").await, (500, false, String::new()));
        }
        assert_eq!(self.rows().await, (1, 1));
    }

    async fn assert_consumer_places_once(&self, consume: impl AsyncFn(&str, &str) -> Result<Verdict, AppError>) {
        let verdicts: Vec<_> =
            join_all((0..20).map(|_| consume("m", "tea"))).await.into_iter().map(Result::unwrap).collect();
        assert!(verdicts.contains(&Verdict::Acknowledge) && !verdicts.contains(&Verdict::Reject), "{verdicts:?}");
        assert_eq!(consume("m", "tea").await.unwrap(), Verdict::Acknowledge);
        assert_eq!(consume("m", "coffee").await.unwrap(), Verdict::Reject);
        consume("invalid", "").await.unwrap_err();
        assert_eq!(self.rows().await, (1, 1));
    }

    async fn assert_not_committed(&self, app: Router) {
        for _ in 0..2 {
            let (status, is_replay, body) = self.post(&app, "k", "").await;
            assert!(status == 504 && !is_replay && body.contains("outcome-unknown"), "{status} {body}");
        }
        assert_eq!(self.rows().await, (0, 0));
    }
}

#[tokio::test]
async fn sea_orm_route_places_each_order_once() {
    let shop = Shop::open().await;
    let app = Router::new().route("/", post(with_sea_orm::create_order)).with_state(shop.sea_orm.clone());
    shop.assert_route_places_once(app).await;
}

#[tokio::test]
async fn diesel_route_places_each_order_once() {
    let shop = Shop::open().await;
    let app = Router::new().route("/", post(with_diesel::create_order)).with_state(shop.diesel.clone());
    shop.assert_route_places_once(app).await;
}

#[tokio::test]
async fn sea_orm_consumer_places_each_order_once() {
    let shop = Shop::open().await;
    shop.assert_consumer_places_once(async |id, item| with_sea_orm::consume(&shop.sea_orm, id, item).await).await;
}

#[tokio::test]
async fn diesel_consumer_places_each_order_once() {
    let shop = Shop::open().await;
    shop.assert_consumer_places_once(async |id, item| with_diesel::consume(&shop.diesel, id, item).await).await;
}

/// A wrong adapter, whose statements each run on any connection of the pool.
struct SeaOrmPool(DatabaseConnection);

impl Transaction for SeaOrmPool {
    type Error = DbErr;

    async fn query_bytes(&mut self, sql: &str, params: &[&[u8]]) -> Result<Vec<u8>, DbErr> {
        let statement =
            Statement::from_sql_and_values(DbBackend::Postgres, sql, params.iter().map(|param| (*param).into()));
        self.0.query_one_raw(statement).await?.unwrap().try_get_by_index(0)
    }
}

#[tokio::test]
async fn consumer_refuses_a_pool_and_an_idle_connection() {
    let shop = Shop::open().await;
    with_diesel::consume(&shop.diesel, "completed", "tea").await.unwrap();
    let mut connection = shop.diesel.get().await.unwrap();
    for key in ["new", "completed"] {
        let operation = Operation::new("orders", key, "tea");
        let on_pool = operation.claim(&mut SeaOrmPool(shop.sea_orm.clone())).await;
        let on_connection = operation.claim(&mut Diesel(&mut connection)).await;
        for result in [on_pool, on_connection] {
            assert!(matches!(result, Err(Error::NotInTransaction)), "{key}: {result:?}");
        }
    }
    assert_eq!(shop.rows().await, (1, 1));
}

#[tokio::test]
async fn route_refuses_a_pool_and_an_idle_connection() {
    let shop = Shop::open().await;
    let (sea_orm, diesel) = (shop.sea_orm.clone(), shop.diesel.clone());
    let handler = async move |claim: Claim, item: String| {
        let claim = if item.ends_with("empty") { claim.allow_empty() } else { claim };
        let response = StatusCode::CREATED.into_response();
        let result = if item.starts_with("pool") {
            claim.complete(&mut SeaOrmPool(sea_orm), response).await
        } else {
            claim.complete(&mut Diesel(&mut diesel.get().await.unwrap()), response).await
        };
        result.map_err(|error| (StatusCode::INTERNAL_SERVER_ERROR, format!("{error:?}")))
    };
    let app = Router::new().route("/", post(handler));
    for (item, error) in [
        ("pool", "NoWrites"),
        ("connection", "NoWrites"),
        ("pool-empty", "NotInTransaction"),
        ("connection-empty", "NotInTransaction"),
    ] {
        assert_eq!(shop.post(&app, item, item).await, (500, false, error.to_owned()), "{item}");
    }
    assert_eq!(shop.rows().await, (0, 0));
}

#[tokio::test]
async fn sea_orm_savepoint_does_not_pass_for_a_commit() {
    async fn handler(State(db): State<DatabaseConnection>, claim: Claim) -> Result<Response, AppError> {
        let outer = db.begin().await?;
        let savepoint = outer.begin().await?;
        savepoint.execute_unprepared("INSERT INTO orders (item) VALUES ('tea')").await?;
        let response = claim.complete(&mut SeaOrm(&savepoint), StatusCode::CREATED.into_response()).await?;
        savepoint.commit().await?;
        Ok(response)
    }
    let shop = Shop::open().await;
    shop.assert_not_committed(Router::new().route("/", post(handler)).with_state(shop.sea_orm.clone())).await;
}

#[tokio::test]
async fn diesel_savepoint_does_not_pass_for_a_commit() {
    async fn handler(State(pool): State<Pool<AsyncPgConnection>>, claim: Claim) -> Result<Response, AppError> {
        let mut connection = pool.get().await?;
        connection.begin_test_transaction().await?;
        let response = StatusCode::CREATED.into_response();
        let savepoint = connection.transaction::<_, AppError, _>(async |savepoint| {
            Ok(claim.allow_empty().complete(&mut Diesel(savepoint), response).await?)
        });
        let response = savepoint.await?;
        // Closing the connection rolls the outer transaction back.
        drop(diesel_async::pooled_connection::deadpool::Object::take(connection));
        Ok(response)
    }
    let shop = Shop::open().await;
    shop.assert_not_committed(Router::new().route("/", post(handler)).with_state(shop.diesel.clone())).await;
}
