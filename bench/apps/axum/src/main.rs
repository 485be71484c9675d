//! An orders API on axum and sqlx. Its arguments are a database URL, and what protects its orders:
//!
//! - `none`;
//! - `library` or `library-two-steps`, the methods `run` and `run_then` of the crate `oncekey`;
//! - `transactional` or `at-most-once`, the modes of the layer;
//! - `handwritten-transactional`, `handwritten-two-steps` or `handwritten-at-most-once`, a table of keys with the same
//!   guarantee;
//! - `handwritten-try-lock`, a transactional table whose duplicates get 409 instead of waiting;
//! - a name that starts with `deadpool-`, for the variants in `deadpool.rs`.
//!
//! It is a package of its own, so that it has only the dependencies and features that such an application has.

#![allow(clippy::print_stdout, reason = "the benchmark reads the address from stdout")]

mod deadpool;
mod handwritten;
mod orders;

use axum::Router;
use axum::routing::post;
use axum::serve::ListenerExt as _;
use oncekey::Once;
use oncekey_tower::{Oncekey, Route, ScopeExtractor};
use sqlx::postgres::PgPoolOptions;
use tokio::net::TcpListener;

/// The size of every variant's pool, which is sqlx's default.
const POOL_SIZE: u32 = 10;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let [url, keys] = &arguments[..] else { return Err("usage: URL KEYS".into()) };
    let pool = PgPoolOptions::new().max_connections(POOL_SIZE).connect(url).await?;
    sqlx::raw_sql(orders::TABLE).execute(&pool).await?;
    sqlx::raw_sql(handwritten::TABLE).execute(&pool).await?;

    let (handler, route) = match keys.as_str() {
        "none" => (post(orders::create), None),
        "library" | "library-two-steps" => {
            let once = Once::new(pool.clone());
            once.install().await?;
            let handler = if keys == "library" { post(orders::create_once) } else { post(orders::create_then_reply) };
            (handler.with_state(once), None)
        }
        "at-most-once" => (post(orders::create), Some(Route::post("/orders"))),
        "transactional" => (post(orders::create_with_claim), Some(Route::post("/orders").transactional())),
        "handwritten-at-most-once" => (post(handwritten::at_most_once), None),
        "handwritten-transactional" => (post(handwritten::transactional), None),
        "handwritten-try-lock" => (post(handwritten::try_lock), None),
        "handwritten-two-steps" => (post(handwritten::two_steps), None),
        _ => (deadpool::handler(url, POOL_SIZE.try_into()?, keys).await?, None),
    };
    let mut app = Router::new().route("/orders", handler).with_state(pool);
    let mut oncekey = None;
    if let Some(route) = route {
        let store = oncekey_tower::postgres::open(url).await?;
        let builder = Oncekey::builder(store, ScopeExtractor::trusted_header("X-Account-Id")).route(route);
        app = app.layer(oncekey.insert(builder.build().await?).layer());
    }

    let listener = TcpListener::bind("127.0.0.1:0").await?;
    println!("listening on {}", listener.local_addr()?);
    let listener = listener.tap_io(|stream| _ = stream.set_nodelay(true));
    Ok(axum::serve(listener, app).await?)
}
