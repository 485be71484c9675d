//! A payment API that charges cards through a provider. See the README for usage.
//!
//! The charge cannot be part of a database transaction, so a retry after a crash calls the provider
//! again. It sends the same key, and the provider returns the original charge. The payment's row and
//! the response then commit together.

mod provider;

use std::error::Error;
use std::time::Duration;

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Extension, Json, Router};
use deadpool_postgres::{Manager, Pool};
use oncekey_tower::{Attempt, Oncekey, Route, ScopeExtractor, Settings};
use provider::Provider;
use serde::{Deserialize, Serialize};
use tokio::signal::unix::{SignalKind, signal};

#[derive(Clone)]
struct App {
    pool: Pool,
    provider: Provider,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    tracing_subscriber::fmt().with_max_level(tracing_subscriber::filter::LevelFilter::WARN).init();
    let port: u16 = setting("PORT", "3000").parse()?;
    let database = setting("DATABASE_URL", "postgres://postgres@127.0.0.1/payments");
    let lease = Duration::from_millis(setting("LEASE_MS", "5000").parse()?);

    let store = oncekey_tower::postgres::open(&database).await?;
    let pool = Pool::builder(Manager::new(database.parse()?, tokio_postgres::NoTls)).max_size(10).build()?;
    pool.get().await?.batch_execute(TABLE).await?;
    let provider = Provider::new(&setting("PROVIDER_URL", "http://127.0.0.1:3001"))?;

    let route = Route::post("/payments").transactional();
    // A process counts as crashed after `lease` without a heartbeat.
    let set_lease = |settings: &mut Settings| settings.lease = lease;
    // A real API would take the account from its authentication middleware.
    let scope = ScopeExtractor::trusted_header("X-Account-Id");
    let oncekey = Oncekey::builder(store, scope).route(route).settings(set_lease).build().await?;
    let app = Router::new().route("/payments", post(pay)).with_state(App { pool, provider }).layer(oncekey.layer());

    let mut sigterm = signal(SignalKind::terminate())?;
    let stop = async move {
        tokio::select! { _ = sigterm.recv() => {}, _ = tokio::signal::ctrl_c() => {} }
    };
    let listener = tokio::net::TcpListener::bind(("127.0.0.1", port)).await?;
    eprintln!("listening on http://{}", listener.local_addr()?);
    axum::serve(listener, app).with_graceful_shutdown(stop).await?;
    oncekey.shutdown().await;
    Ok(())
}

const TABLE: &str = "
    CREATE TABLE IF NOT EXISTS payments (
        id BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, amount BIGINT NOT NULL, state TEXT NOT NULL, charge TEXT)
";

#[derive(Deserialize)]
struct Order {
    amount: i64,
    card: String,
}

#[derive(Serialize)]
struct Payment {
    payment: i64,
    charge: Option<String>,
}

async fn pay(
    State(app): State<App>,
    Extension(attempt): Extension<Attempt>,
    Json(order): Json<Order>,
) -> Result<Response, InternalError> {
    // Everything that the provider receives is the same on every attempt, so the card is charged once.
    // No database connection is held during the call.
    let key = attempt.derive_key("charge");
    let charge = match app.provider.charge(&key, &attempt.id.to_string(), order.amount, &order.card).await {
        Ok(charge) => charge.id,
        // After a 5xx without a commit, a retry executes again.
        Err(error) => return Ok((StatusCode::BAD_GATEWAY, format!("{error}\n")).into_response()),
    };
    let (state, status) =
        if charge.is_some() { ("paid", StatusCode::CREATED) } else { ("declined", StatusCode::PAYMENT_REQUIRED) };

    let mut client = app.pool.get().await?;
    let transaction = client.transaction().await?;
    let insert = "INSERT INTO payments (amount, state, charge) VALUES ($1, $2, $3) RETURNING id";
    let payment = transaction.query_one(insert, &[&order.amount, &state, &charge]).await?.try_get(0)?;

    // Record the response in the same transaction. This fails if another attempt has taken over the key, so only
    // one attempt can commit a payment.
    let body = serde_json::to_string(&Payment { payment, charge })?;
    let claim = attempt.claim_header().expect("the route is transactional");
    let complete = r#"SELECT oncekey.complete_text($1, $2, '{"Content-Type": "application/json"}', $3)"#;
    transaction.execute(complete, &[&claim.to_str()?, &i32::from(status.as_u16()), &body]).await?;
    transaction.commit().await?;
    Ok((status, [(header::CONTENT_TYPE, "application/json")], body).into_response())
}

/// Turns any error into a 500, after which a retry runs the handler again unless it has committed.
struct InternalError(Box<dyn Error + Send + Sync>);

impl<E: Error + Send + Sync + 'static> From<E> for InternalError {
    fn from(error: E) -> Self {
        Self(error.into())
    }
}

impl IntoResponse for InternalError {
    fn into_response(self) -> Response {
        tracing::error!(error = self.0, "the payment failed");
        StatusCode::INTERNAL_SERVER_ERROR.into_response()
    }
}

#[expect(clippy::disallowed_methods, reason = "all environment access goes through this function")]
fn setting(name: &str, default: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| default.to_owned())
}
