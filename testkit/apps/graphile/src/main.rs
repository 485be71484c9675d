//! Places orders and emails their receipts through graphile_worker. `python/tests/docs/test_jobs.py` runs it.
//!
//! Its arguments are `worker`, or `serve` and a listening socket. `MISTAKE` selects a negative control.

use std::env;
use std::error::Error;
use std::os::fd::{FromRawFd, RawFd};

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use axum::routing::{get, post};
use graphile_worker::errors::GraphileWorkerError;
use graphile_worker::{
    IntoTaskHandlerResult, JobSpec, TaskHandler, WorkerContext, WorkerOptions, WorkerRecoveryConfig, WorkerUtils,
};
use oncekey::Once;
use oncekey::axum::Idempotent;
use serde::{Deserialize, Serialize};
use sqlx::{Connection, PgConnection, PgPool};

#[derive(Deserialize, Serialize)]
struct SendReceipt {
    order_id: i64,
}

impl TaskHandler for SendReceipt {
    const IDENTIFIER: &'static str = "send_receipt";

    async fn run(self, _: WorkerContext) -> impl IntoTaskHandlerResult {
        email_receipt(self.order_id).await
    }
}

async fn queue_receipt(tx: &mut PgConnection, queue: &WorkerUtils, order_id: i64) -> Result<(), GraphileWorkerError> {
    queue.clone().with_executor(tx).add_job(SendReceipt { order_id }, JobSpec::default()).await?;
    Ok(())
}

fn worker_options(pool: PgPool) -> WorkerOptions {
    let recovery = WorkerRecoveryConfig::default().enabled(true);
    WorkerOptions::default().pg_pool(pool).define_job::<SendReceipt>().worker_recovery(recovery)
}

/// Stands in for a mail server, with a row that commits on its own connection.
async fn email_receipt(order_id: i64) -> sqlx::Result<()> {
    let mut connection = PgConnection::connect(&database_url()).await?;
    sqlx::query("SELECT send_email($1)").bind(order_id).execute(&mut connection).await?;
    connection.close().await
}

#[derive(Clone)]
struct App {
    once: Once<PgPool>,
    queue: WorkerUtils,
}

async fn create_order(State(app): State<App>, headers: HeaderMap, request: Idempotent<String>) -> Response {
    request
        .run(&app.once, "alice", async |tx, _| {
            let insert = sqlx::query_scalar("INSERT INTO orders DEFAULT VALUES RETURNING id");
            let order_id = insert.fetch_one(&mut *tx).await.map_err(internal_error)?;
            if makes_mistake("own pool") {
                app.queue.add_job(SendReceipt { order_id }, JobSpec::default()).await.map_err(internal_error)?;
            } else {
                queue_receipt(tx, &app.queue, order_id).await.map_err(internal_error)?;
            }
            if headers.contains_key("X-Fail") {
                return Err(StatusCode::SERVICE_UNAVAILABLE);
            }
            Ok(order_id.to_string())
        })
        .await
}

fn internal_error(error: impl Error) -> StatusCode {
    eprintln!("{error}");
    StatusCode::INTERNAL_SERVER_ERROR
}

fn makes_mistake(name: &str) -> bool {
    env::var("MISTAKE").is_ok_and(|mistake| mistake == name)
}

fn database_url() -> String {
    env::var("DATABASE_URL").expect("the test sets DATABASE_URL")
}

async fn serve(pool: PgPool, socket: RawFd) -> Result<(), Box<dyn Error>> {
    let queue = WorkerUtils::new(pool.clone(), "graphile_worker");
    queue.migrate().await?;
    let routes = Router::new().route("/orders", post(create_order)).route("/health", get(()));
    // SAFETY: The test passes an open socket, which nothing else in this process owns.
    let listener = unsafe { std::net::TcpListener::from_raw_fd(socket) };
    listener.set_nonblocking(true)?;
    let listener = tokio::net::TcpListener::from_std(listener)?;
    Ok(axum::serve(listener, routes.with_state(App { once: Once::new(pool), queue })).await?)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let pool = PgPool::connect(&database_url()).await?;
    if let Some(socket) = env::args().nth(2) {
        return serve(pool, socket.parse()?).await;
    }
    let mut options = worker_options(pool).concurrency(1);
    if makes_mistake("no recovery") {
        options = options.worker_recovery(WorkerRecoveryConfig::default());
    }
    Ok(options.init().await?.run().await?)
}
