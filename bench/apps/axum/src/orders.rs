//! The work that every variant of the application does: it inserts one order in a transaction.

use std::fmt::Display;

use axum::body::{Body, Bytes};
use axum::extract::{Extension, FromRequest, Request, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use oncekey::Once;
use oncekey::axum::Idempotent;
use oncekey_tower::Attempt;
use serde::{Deserialize, Serialize};
use sqlx::{Connection as _, PgConnection, PgPool};

/// `request_key` lets the benchmark check that each request made one row.
pub(crate) const TABLE: &str = "
    CREATE TABLE orders (
        id BIGSERIAL PRIMARY KEY, account_id TEXT NOT NULL, request_key TEXT NOT NULL, items JSONB NOT NULL,
        amount BIGINT NOT NULL, currency TEXT NOT NULL
    )";

pub(crate) const INSERT: &str = "INSERT INTO orders (account_id, request_key, items, amount, currency) \
    VALUES ($1, $2, $3::text::jsonb, $4, $5) RETURNING id";

#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Order {
    items: Vec<Item>,
    pub(crate) amount: i64,
    pub(crate) currency: String,
}

impl Order {
    pub(crate) fn items_json(&self) -> serde_json::Result<String> {
        serde_json::to_string(&self.items)
    }
}

#[derive(Clone, Deserialize, Serialize)]
struct Item {
    sku: String,
    qty: u32,
}

#[derive(Serialize)]
struct PlacedOrder<'a> {
    order_id: i64,
    #[serde(flatten)]
    order: &'a Order,
    status: &'static str,
}

/// A valid request for an order.
#[derive(Clone)]
pub(crate) struct OrderRequest {
    pub(crate) account: String,
    pub(crate) key: String,
    pub(crate) body: Bytes,
    pub(crate) order: Order,
}

impl<S: Send + Sync> FromRequest<S> for OrderRequest {
    type Rejection = StatusCode;

    async fn from_request(request: Request, state: &S) -> Result<Self, StatusCode> {
        let account = required_header(&request, "x-account-id")?;
        let key = required_header(&request, "idempotency-key")?;
        let body = Bytes::from_request(request, state).await.map_err(|rejection| rejection.status())?;
        let order = serde_json::from_slice(&body).map_err(|_| StatusCode::BAD_REQUEST)?;
        Ok(Self { account, key, body, order })
    }
}

fn required_header(request: &Request, name: &str) -> Result<String, StatusCode> {
    let value = request.headers().get(name).and_then(|value| value.to_str().ok());
    value.filter(|value| (1..=255).contains(&value.len())).map(str::to_owned).ok_or(StatusCode::BAD_REQUEST)
}

/// A response, in the parts that a handwritten table stores.
pub(crate) struct Reply {
    pub(crate) status: StatusCode,
    pub(crate) location: String,
    pub(crate) body: Vec<u8>,
}

impl IntoResponse for Reply {
    fn into_response(self) -> Response {
        let content_type = [(header::CONTENT_TYPE, header::HeaderValue::from_static("application/json"))];
        (self.status, content_type, [(header::LOCATION, self.location)], Body::from(self.body)).into_response()
    }
}

/// Becomes a 500, which fails the benchmark.
pub(crate) struct Error(String);

impl<E: Display> From<E> for Error {
    fn from(error: E) -> Self {
        Self(error.to_string())
    }
}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        (StatusCode::INTERNAL_SERVER_ERROR, self.0).into_response()
    }
}

impl OrderRequest {
    /// Inserts the order in the caller's transaction, and returns its response.
    pub(crate) async fn insert(&self, transaction: &mut PgConnection) -> Result<Reply, Error> {
        self.reply(self.insert_row(transaction).await?)
    }

    /// Inserts the order in the caller's transaction, and returns its ID.
    pub(crate) async fn insert_row(&self, transaction: &mut PgConnection) -> Result<i64, Error> {
        let Self { account, key, order, .. } = self;
        let insert = sqlx::query_scalar(INSERT).bind(account).bind(key).bind(order.items_json()?);
        Ok(insert.bind(order.amount).bind(&order.currency).fetch_one(transaction).await?)
    }

    pub(crate) fn reply(&self, order_id: i64) -> Result<Reply, Error> {
        let body = serde_json::to_vec(&PlacedOrder { order_id, order: &self.order, status: "created" })?;
        Ok(Reply { status: StatusCode::CREATED, location: format!("/orders/{order_id}"), body })
    }

    /// Inserts the order in a transaction of its own.
    pub(crate) async fn commit(&self, connection: &mut PgConnection) -> Result<Reply, Error> {
        let mut transaction = connection.begin().await?;
        let reply = self.insert(&mut transaction).await?;
        transaction.commit().await?;
        Ok(reply)
    }
}

/// The handler without protection, which the layer's at-most-once mode uses unchanged.
pub(crate) async fn create(State(pool): State<PgPool>, request: OrderRequest) -> Result<Reply, Error> {
    request.commit(&mut *pool.acquire().await?).await
}

/// The handler of the library.
pub(crate) async fn create_once(State(once): State<Once<PgPool>>, request: Idempotent<OrderRequest>) -> Response {
    let account = request.account.clone();
    request.run(&once, account, async |transaction, request| request.insert(transaction).await).await
}

/// The handler of the library's `run_then`. Its second closure only builds the response.
pub(crate) async fn create_then_reply(State(once): State<Once<PgPool>>, request: Idempotent<OrderRequest>) -> Response {
    let order = request.clone();
    request.run_then(&once, &order.account, async |tx, _| order.insert_row(tx).await, async |id| order.reply(id)).await
}

/// The handler of the layer's transactional route.
pub(crate) async fn create_with_claim(
    State(pool): State<PgPool>,
    Extension(attempt): Extension<Attempt>,
    request: OrderRequest,
) -> Result<Reply, Error> {
    const COMPLETE: &str = "SELECT oncekey.complete($1, $2, \
        jsonb_build_object('Content-Type', 'application/json', 'Location', $3), $4)";
    let claim = attempt.claim_header().ok_or("the route is not transactional")?;
    let mut transaction = pool.begin().await?;
    let reply = request.insert(&mut transaction).await?;
    let complete = sqlx::query(COMPLETE).bind(claim.to_str()?).bind(i32::from(reply.status.as_u16()));
    complete.bind(&reply.location).bind(&reply.body).execute(&mut *transaction).await?;
    transaction.commit().await?;
    Ok(reply)
}
