//! The transactional variants on deadpool-postgres. They prepare each of their statements once.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, post};
use deadpool_postgres::{Client, GenericClient, Manager, Pool};
use futures_util::future::try_join;
use oncekey::Once;
use oncekey::axum::Idempotent;
use sha2::{Digest as _, Sha256};
use sqlx::PgPool;
use tokio_postgres::types::ToSql;
use tokio_postgres::{NoTls, Row};

use crate::handwritten::{CLAIM, FIND, RECORD};
use crate::orders::{Error, INSERT, OrderRequest, Reply};

/// Returns the handler of a variant, with a pool of its own.
pub(crate) async fn handler(
    url: &str,
    pool_size: usize,
    keys: &str,
) -> Result<MethodRouter<PgPool>, Box<dyn std::error::Error>> {
    let pool = Pool::builder(Manager::new(url.parse()?, NoTls)).max_size(pool_size).build()?;
    match keys {
        "deadpool-handwritten" => Ok(post(handwritten).with_state(pool)),
        "deadpool-pipelined" => Ok(post(pipelined).with_state(pool)),
        "deadpool-library" => {
            let once = Once::new(pool);
            once.install().await?;
            Ok(post(library).with_state(once))
        }
        _ => Err(format!("unknown protection {keys:?}").into()),
    }
}

async fn library(State(once): State<Once<Pool>>, request: Idempotent<OrderRequest>) -> Response {
    let account = request.account.clone();
    request.run(&once, account, async |tx, request| insert::<Client>(tx, &request).await).await
}

/// Uses the table of keys in the driver's own transaction, one statement at a time.
async fn handwritten(State(pool): State<Pool>, request: OrderRequest) -> Result<Response, Error> {
    let OrderRequest { account, key, body, .. } = &request;
    let hash = &Sha256::digest(body)[..];
    let mut client = pool.get().await?;
    let transaction = client.transaction().await?;
    let claim = transaction.prepare_cached(CLAIM).await?;
    if transaction.execute(&claim, &[account, key, &hash]).await? == 0 {
        let find = transaction.prepare_cached(FIND).await?;
        return replay(&transaction.query_one(&find, &[account, key]).await?, hash);
    }
    let reply = insert(&transaction, &request).await?;
    let record = transaction.prepare_cached(RECORD).await?;
    transaction.execute(&record, &[account, key, &201, &reply.location, &reply.body]).await?;
    transaction.commit().await?;
    Ok(reply.into_response())
}

/// Uses the same table, but sends `BEGIN` and `COMMIT` together with its statements, as the library does.
///
/// It runs in a task, and closes the connection after an error. Without the driver's `Transaction`, a cancellation or
/// an error would otherwise leave a transaction open in the pool.
async fn pipelined(State(pool): State<Pool>, request: OrderRequest) -> Result<Response, Error> {
    let client = pool.get().await?;
    #[allow(clippy::disallowed_methods, reason = "the benchmark kills this process, so nothing waits for tasks")]
    let task = tokio::spawn(async move {
        let result = run_pipelined(&client, &request).await;
        if result.is_err() {
            drop(Client::take(client));
        }
        result
    });
    task.await?
}

async fn run_pipelined(client: &Client, request: &OrderRequest) -> Result<Response, Error> {
    let OrderRequest { account, key, body, .. } = request;
    let hash = &Sha256::digest(body)[..];
    let claim = client.prepare_cached(CLAIM).await?;
    let ((), claimed) = try_join(client.batch_execute("BEGIN"), client.execute(&claim, &[account, key, &hash])).await?;
    if claimed == 0 {
        let find = client.prepare_cached(FIND).await?;
        let (row, ()) = try_join(client.query_one(&find, &[account, key]), client.batch_execute("COMMIT")).await?;
        return replay(&row, hash);
    }
    let reply = insert(client, request).await?;
    let record = client.prepare_cached(RECORD).await?;
    let params: [&(dyn ToSql + Sync); 5] = [account, key, &201, &reply.location, &reply.body];
    try_join(client.execute(&record, &params), client.batch_execute("COMMIT")).await?;
    Ok(reply.into_response())
}

async fn insert<C: GenericClient>(client: &C, request: &OrderRequest) -> Result<Reply, Error> {
    let OrderRequest { account, key, order, .. } = request;
    let insert = client.prepare_cached(INSERT).await?;
    let row = client.query_one(&insert, &[account, key, &order.items_json()?, &order.amount, &order.currency]).await?;
    request.reply(row.get("id"))
}

fn replay(row: &Row, hash: &[u8]) -> Result<Response, Error> {
    if row.get::<_, &[u8]>("request_hash") != hash {
        return Ok(StatusCode::UNPROCESSABLE_ENTITY.into_response());
    }
    let status = StatusCode::from_u16(row.get::<_, i32>("status").try_into()?)?;
    let reply = Reply { status, location: row.get("location"), body: row.get("body") };
    Ok(([("idempotent-replayed", "true")], reply).into_response())
}
