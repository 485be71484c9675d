//! A route and a consumer with SeaORM.

mod adapter;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use oncekey_tower::postgres::{Claim, ClaimResult, Operation};
use sea_orm::{ActiveModelTrait, DatabaseConnection, Set, TransactionTrait};

pub use self::adapter::SeaOrm;
use crate::{AppError, Verdict};

#[allow(unreachable_pub, reason = "SeaORM's macros make everything public")]
mod order {
    use sea_orm::entity::prelude::*;

    #[derive(Clone, Debug, DeriveEntityModel)]
    #[sea_orm(table_name = "orders")]
    pub struct Model {
        #[sea_orm(primary_key)]
        pub id: i32,
        pub item: String,
    }

    #[derive(Clone, Copy, Debug, EnumIter, DeriveRelation)]
    pub enum Relation {}

    impl ActiveModelBehavior for ActiveModel {}
}

/// Handles a request on a transactional route.
pub async fn create_order(
    State(db): State<DatabaseConnection>,
    claim: Claim,
    item: String,
) -> Result<Response, AppError> {
    let tx = db.begin().await?;
    let order = order::ActiveModel { item: Set(item), ..Default::default() }.insert(&tx).await?;
    let response = (StatusCode::CREATED, Json(order.id)).into_response();
    let response = claim.complete(&mut SeaOrm(&tx), response).await?;
    tx.commit().await?;
    Ok(response)
}

/// Handles a message from a queue.
pub async fn consume(db: &DatabaseConnection, message_id: &str, item: &str) -> Result<Verdict, AppError> {
    let tx = db.begin().await?;
    let verdict = match Operation::new("orders", message_id, item).claim(&mut SeaOrm(&tx)).await? {
        ClaimResult::Claimed(claim) => {
            order::ActiveModel { item: Set(item.to_owned()), ..Default::default() }.insert(&tx).await?;
            claim.complete(&mut SeaOrm(&tx), &Response::new("placed")).await?;
            Verdict::Acknowledge
        }
        ClaimResult::Completed(_) | ClaimResult::CompletedWithoutBody(_) => Verdict::Acknowledge,
        ClaimResult::InProgress => Verdict::DeliverAgain,
        ClaimResult::KeyReused | ClaimResult::Unknown => Verdict::Reject,
    };
    tx.commit().await?;
    Ok(verdict)
}
