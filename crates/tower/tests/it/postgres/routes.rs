//! `Claim::complete` in the handler of a transactional route.

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::{Request, StatusCode};
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_tower::postgres::{Claim, Error};
use oncekey_tower::{Oncekey, Route, ScopeExtractor};
use sqlx::{Acquire as _, PgPool};
use tower::ServiceExt as _;

/// The unique constraint is checked only by `COMMIT`.
const TABLE: &str = "CREATE TABLE orders (item TEXT UNIQUE DEFERRABLE INITIALLY DEFERRED)";

/// The item's name selects what the handler does.
async fn create_order(State(pool): State<PgPool>, mut claim: Claim, item: String) -> Result<Response, Error> {
    let mut transaction = pool.begin().await?;
    let rows = match item.as_str() {
        "no-writes" | "allowed-no-writes" => 0,
        "failed-commit" => 2,
        _ => 1,
    };
    for _ in 0..rows {
        sqlx::query("INSERT INTO orders VALUES ($1)").bind(&item).execute(&mut *transaction).await?;
    }
    match item.as_str() {
        "rejected" => return Ok(StatusCode::CONFLICT.into_response()),
        "forgotten-commit" => return claim.complete(&mut transaction, StatusCode::CREATED.into_response()).await,
        "forgotten-commit-303" => return claim.complete(&mut transaction, StatusCode::SEE_OTHER.into_response()).await,
        "committed-303" => {
            let response = claim.complete(&mut transaction, StatusCode::SEE_OTHER.into_response()).await?;
            transaction.commit().await?;
            return Ok(response);
        }
        "rolled-back-409" => return claim.complete(&mut transaction, StatusCode::CONFLICT.into_response()).await,
        "savepoint" => {
            let mut savepoint = transaction.begin().await?;
            let response = claim.complete(&mut savepoint, StatusCode::CREATED.into_response()).await?;
            savepoint.commit().await?;
            return Ok(response);
        }
        "too-large" => return claim.complete(&mut transaction, "x".repeat(2 << 20).into_response()).await,
        "ignored-stale-claim" => {
            let replace =
                "UPDATE custom.idempotency_keys SET token = uuid_send(gen_random_uuid()) WHERE idempotency_key = $1";
            sqlx::query(replace).bind(&item).execute(&mut *transaction).await?;
            let refusal = claim.complete(&mut transaction, StatusCode::CREATED.into_response()).await;
            transaction.commit().await?;
            return refusal;
        }
        "rolled-back-savepoint" => transaction.begin().await?.rollback().await?,
        "allowed-no-writes" => claim = claim.allow_empty(),
        "ignored-error" => drop(sqlx::query("SELECT 1 / 0").execute(&mut *transaction).await.unwrap_err()),
        _ => {}
    }
    let response = (StatusCode::CREATED, [("Location", "/orders/1"), ("Set-Cookie", "a=1")], item).into_response();
    let response = claim.complete(&mut transaction, response).await?;
    transaction.commit().await?;
    Ok(response)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_and_response_commit_together_or_not_at_all() {
    let url = POSTGRES_15.url(&POSTGRES_15.database().await.unwrap());
    let pool = PgPool::connect(&url).await.unwrap();
    sqlx::raw_sql(TABLE).execute(&pool).await.unwrap();
    // The handler is not told the schema.
    let store = oncekey_tower::postgres::open(&format!("{url}?oncekey_schema=custom")).await.unwrap();
    let builder = Oncekey::builder(store, ScopeExtractor::authorization());
    let oncekey = builder.route(Route::post("/orders").transactional()).route(Route::all()).build().await.unwrap();
    let app = Router::new().route("/{path}", post(create_order)).with_state(pool.clone()).layer(oncekey.layer());

    for (path, item, status, is_recorded, rows) in [
        ("/orders", "tea", 201, true, 1),
        ("/orders", "allowed-no-writes", 201, true, 0),
        ("/orders", "rolled-back-savepoint", 201, true, 1),
        ("/orders", "forgotten-commit", 504, false, 0),
        ("/orders", "forgotten-commit-303", 504, false, 0),
        ("/orders", "committed-303", 303, true, 1),
        ("/orders", "rolled-back-409", 409, true, 0),
        ("/orders", "savepoint", 504, false, 0),
        ("/orders", "rejected", 409, true, 0),
        ("/orders", "too-large", 500, false, 0),
        ("/orders", "ignored-stale-claim", 500, false, 0),
        ("/orders", "no-writes", 500, false, 0),
        ("/orders", "ignored-error", 500, false, 0),
        ("/orders", "failed-commit", 500, false, 0),
        ("/at-most-once", "no-claim", 500, true, 0),
    ] {
        for is_retry in [false, true] {
            let request = Request::post(path).header("Idempotency-Key", item).header("Authorization", "Bearer a");
            let response = app.clone().oneshot(request.body(Body::from(item)).unwrap()).await.unwrap();
            let is_replay = response.headers().contains_key("Idempotent-Replayed");
            assert_eq!((response.status().as_u16(), is_replay), (status, is_retry && is_recorded), "{item}");
            if status == 201 {
                assert_eq!(response.headers()["Location"], "/orders/1");
                assert_eq!(response.headers().contains_key("Set-Cookie"), !is_replay, "{item}");
                assert_eq!(axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap(), item);
            }
        }
        let count = sqlx::query_scalar::<_, i64>("SELECT count(*) FROM orders WHERE item = $1").bind(item);
        assert_eq!(count.fetch_one(&pool).await.unwrap(), rows, "{item}");
    }
    oncekey.shutdown().await;
}
