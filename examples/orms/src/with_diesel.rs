//! A route and a consumer with diesel-async.

mod adapter;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use diesel::ExpressionMethods;
use diesel_async::pooled_connection::deadpool::Pool;
use diesel_async::{AsyncConnection, AsyncPgConnection, RunQueryDsl};
use oncekey_tower::postgres::{Claim, ClaimResult, Operation};

pub use self::adapter::Diesel;
use self::schema::orders;
use crate::{AppError, Verdict};

mod schema {
    diesel::table! {
        orders {
            id -> Integer,
            item -> Text,
        }
    }
}

/// Handles a request on a transactional route.
pub async fn create_order(
    State(pool): State<Pool<AsyncPgConnection>>,
    claim: Claim,
    item: String,
) -> Result<Response, AppError> {
    let mut connection = pool.get().await?;
    connection
        .transaction(async |tx| {
            let insert = diesel::insert_into(orders::table).values(orders::item.eq(item));
            let id: i32 = insert.returning(orders::id).get_result(tx).await?;
            let response = (StatusCode::CREATED, Json(id)).into_response();
            Ok(claim.complete(&mut Diesel(tx), response).await?)
        })
        .await
}

/// Handles a message from a queue.
pub async fn consume(pool: &Pool<AsyncPgConnection>, message_id: &str, item: &str) -> Result<Verdict, AppError> {
    let operation = Operation::new("orders", message_id, item);
    let mut connection = pool.get().await?;
    connection
        .transaction(async |tx| match operation.claim(&mut Diesel(tx)).await? {
            ClaimResult::Claimed(claim) => {
                diesel::insert_into(orders::table).values(orders::item.eq(item)).execute(tx).await?;
                claim.complete(&mut Diesel(tx), &Response::new("placed")).await?;
                Ok(Verdict::Acknowledge)
            }
            ClaimResult::Completed(_) | ClaimResult::CompletedWithoutBody(_) => Ok(Verdict::Acknowledge),
            ClaimResult::InProgress => Ok(Verdict::DeliverAgain),
            ClaimResult::KeyReused | ClaimResult::Unknown => Ok(Verdict::Reject),
        })
        .await
}
