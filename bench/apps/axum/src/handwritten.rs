//! The table of keys that an application would have without oncekey.
//!
//! It has the same columns as the Python applications' table. Each request takes one connection from the pool, and
//! sqlx prepares every statement once. Nothing sweeps, because no record expires during a run.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use sha2::{Digest as _, Sha256};
use sqlx::{PgConnection, PgPool};

use crate::orders::{Error, OrderRequest, Reply};

pub(crate) const TABLE: &str = "
    CREATE TABLE handwritten_keys (
        account_id TEXT, key TEXT, request_hash BYTEA NOT NULL, status INTEGER, location TEXT, body BYTEA,
        expires_at TIMESTAMPTZ NOT NULL DEFAULT now() + '48 hours', order_id BIGINT, PRIMARY KEY (account_id, key)
    );
    CREATE INDEX ON handwritten_keys (expires_at)";

/// Inserts the key. If another transaction has inserted it, this waits until that one ends.
pub(crate) const CLAIM: &str =
    "INSERT INTO handwritten_keys (account_id, key, request_hash) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING";

/// Inserts the key, unless another transaction holds its lock. The lock takes no round trip of its own.
const TRY_CLAIM: &str = "INSERT INTO handwritten_keys (account_id, key, request_hash) SELECT $1, $2, $3 \
    WHERE pg_try_advisory_xact_lock(hashtext($1), hashtext($2)) ON CONFLICT DO NOTHING";

pub(crate) const FIND: &str =
    "SELECT request_hash, status, location, body FROM handwritten_keys WHERE account_id = $1 AND key = $2";

pub(crate) const RECORD: &str =
    "UPDATE handwritten_keys SET status = $3, location = $4, body = $5 WHERE account_id = $1 AND key = $2";

/// Commits the key, the order and the response one after the other. After a crash, the key stays claimed.
pub(crate) async fn at_most_once(State(pool): State<PgPool>, request: OrderRequest) -> Result<Response, Error> {
    let mut connection = pool.acquire().await?;
    if let Some(response) = claim(&mut connection, CLAIM, &request).await? {
        return Ok(response);
    }
    let reply = request.commit(&mut connection).await?;
    record(&mut connection, &request, &reply).await?;
    Ok(reply.into_response())
}

/// Commits the key, the order and the response together. A duplicate waits for that commit in its insert.
pub(crate) async fn transactional(State(pool): State<PgPool>, request: OrderRequest) -> Result<Response, Error> {
    in_one_transaction(&pool, CLAIM, &request).await
}

/// Commits like [`transactional`], but a duplicate gets 409 at once, and gives its connection back.
pub(crate) async fn try_lock(State(pool): State<PgPool>, request: OrderRequest) -> Result<Response, Error> {
    in_one_transaction(&pool, TRY_CLAIM, &request).await
}

async fn in_one_transaction(pool: &PgPool, insert: &'static str, request: &OrderRequest) -> Result<Response, Error> {
    let mut transaction = pool.begin().await?;
    if let Some(response) = claim(&mut transaction, insert, request).await? {
        return Ok(response);
    }
    let reply = request.insert(&mut transaction).await?;
    record(&mut transaction, request, &reply).await?;
    transaction.commit().await?;
    Ok(reply.into_response())
}

/// Commits the key with the order's ID, and records the response afterwards. Until then, a retry continues with that
/// ID.
pub(crate) async fn two_steps(State(pool): State<PgPool>, request: OrderRequest) -> Result<Response, Error> {
    const SAVE: &str = "UPDATE handwritten_keys SET order_id = $3 WHERE account_id = $1 AND key = $2";
    const LOAD: &str = "SELECT order_id FROM handwritten_keys WHERE account_id = $1 AND key = $2";

    let OrderRequest { account, key, .. } = &request;
    let mut transaction = pool.begin().await?;
    let order_id = match claim(&mut transaction, CLAIM, &request).await? {
        None => {
            let order_id = request.insert_row(&mut transaction).await?;
            sqlx::query(SAVE).bind(account).bind(key).bind(order_id).execute(&mut *transaction).await?;
            order_id
        }
        Some(unfinished) if unfinished.status() == StatusCode::CONFLICT => {
            sqlx::query_scalar(LOAD).bind(account).bind(key).fetch_one(&mut *transaction).await?
        }
        Some(response) => return Ok(response),
    };
    transaction.commit().await?;

    let reply = request.reply(order_id)?;
    record(&mut *pool.acquire().await?, &request, &reply).await?;
    Ok(reply.into_response())
}

/// Claims the key with the statement `insert`. If it is taken, returns the response to send instead.
async fn claim(
    connection: &mut PgConnection,
    insert: &'static str,
    request: &OrderRequest,
) -> Result<Option<Response>, Error> {
    type Row = (Vec<u8>, Option<i32>, Option<String>, Option<Vec<u8>>);

    let OrderRequest { account, key, body, .. } = request;
    let hash = Sha256::digest(body);
    let claimed = sqlx::query(insert).bind(account).bind(key).bind(&hash[..]).execute(&mut *connection).await?;
    if claimed.rows_affected() == 1 {
        return Ok(None);
    }
    let row: Option<Row> = sqlx::query_as(FIND).bind(account).bind(key).fetch_optional(connection).await?;
    Ok(Some(match row {
        Some((recorded_hash, ..)) if recorded_hash != hash[..] => StatusCode::UNPROCESSABLE_ENTITY.into_response(),
        Some((_, Some(status), Some(location), Some(body))) => {
            let reply = Reply { status: StatusCode::from_u16(status.try_into()?)?, location, body };
            ([("idempotent-replayed", "true")], reply).into_response()
        }
        _ => StatusCode::CONFLICT.into_response(),
    }))
}

async fn record(connection: &mut PgConnection, request: &OrderRequest, reply: &Reply) -> Result<(), Error> {
    let update = sqlx::query(RECORD).bind(&request.account).bind(&request.key);
    update.bind(i32::from(reply.status.as_u16())).bind(&reply.location).bind(&reply.body).execute(connection).await?;
    Ok(())
}
