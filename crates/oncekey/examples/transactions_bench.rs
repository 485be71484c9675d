//! The server for `cargo xtask bench transactions`: an axum handler that inserts an order, either
//! without oncekey, in transactional mode, or with `oncekey.complete`.
//!
//! The arguments are the insert mode, the store URL and the response body. The modes are:
//!
//! - `statement`: a single INSERT, without oncekey.
//! - `transaction`: an INSERT between BEGIN and COMMIT, without oncekey. PostgreSQL only.
//! - `function`: the handler calls `oncekey.complete` in its own transaction. PostgreSQL only.
//! - `guarded`: transactional mode, in which oncekey provides the transaction.

use std::io::Write as _;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::serve::ListenerExt as _;
use deadpool_postgres::{Manager, Pool};
use oncekey::postgres::{PgTransaction, PgTransactions, TransactionOptions};
use oncekey::sqlite::SqliteTransaction;
use oncekey::sqlite::rusqlite::Connection;
use oncekey::{Oncekey, Route, ScopeExtractor, StoreHandle};
use tokio::net::TcpListener;
use tokio::sync::Mutex;
use tokio_postgres::NoTls;

type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// One connection per client, so that no client waits for the pool.
const POOL_SIZE: usize = 32;

#[tokio::main]
async fn main() -> Result<(), BoxError> {
    let mut arguments = std::env::args().skip(1);
    let mut argument = || arguments.next().ok_or("usage: transactions_bench MODE STORE BODY");
    let (mode, store, response) = (argument()?, argument()?, Created(argument()?.leak()));
    let (app, _oncekey) = match store.strip_prefix("sqlite:") {
        Some(path) => sqlite_app(&mode, path, response).await?,
        None => postgres_app(&mode, &store, response).await?,
    };
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    writeln!(std::io::stdout(), "listening on {}", listener.local_addr()?)?;
    let listener = listener.tap_io(|tcp| drop(tcp.set_nodelay(true)));
    Ok(axum::serve(listener, app).await?)
}

/// A 201 response with the given JSON body.
#[derive(Clone, Copy)]
struct Created(&'static str);

impl IntoResponse for Created {
    fn into_response(self) -> Response {
        (StatusCode::CREATED, [(header::CONTENT_TYPE, "application/json")], self.0).into_response()
    }
}

/// Becomes a 500 response, which aborts the benchmark.
struct DatabaseError;

impl<E: std::error::Error> From<E> for DatabaseError {
    fn from(error: E) -> Self {
        eprintln!("{error}");
        Self
    }
}

impl IntoResponse for DatabaseError {
    fn into_response(self) -> Response {
        StatusCode::INTERNAL_SERVER_ERROR.into_response()
    }
}

async fn with_oncekey(
    app: Router,
    store: impl Into<StoreHandle>,
    route: Route,
) -> Result<(Router, Option<Oncekey>), BoxError> {
    let oncekey = Oncekey::builder(store, ScopeExtractor::trusted_header("X-Account-Id")).route(route).build().await?;
    Ok((app.layer(oncekey.layer()), Some(oncekey)))
}

async fn postgres_app(mode: &str, url: &str, response: Created) -> Result<(Router, Option<Oncekey>), BoxError> {
    const CREATE_TABLE: &str = "CREATE TABLE IF NOT EXISTS orders (id BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, \
                         content TEXT NOT NULL)";
    const INSERT: &str = "INSERT INTO orders (content) VALUES ($1)";
    type Shared = State<(Pool, Created)>;
    async fn insert(State((pool, response)): Shared, order: String) -> Result<Created, DatabaseError> {
        let client = pool.get().await?;
        client.execute(&client.prepare_cached(INSERT).await?, &[&order]).await?;
        Ok(response)
    }
    async fn insert_in_transaction(State((pool, response)): Shared, order: String) -> Result<Created, DatabaseError> {
        let mut client = pool.get().await?;
        let transaction = client.transaction().await?;
        transaction.execute(&transaction.prepare_cached(INSERT).await?, &[&order]).await?;
        transaction.commit().await?;
        Ok(response)
    }
    async fn insert_and_complete(
        State((pool, response)): Shared,
        headers: HeaderMap,
        order: String,
    ) -> Result<Created, DatabaseError> {
        const COMPLETE: &str = r#"SELECT oncekey.complete($1, 201, '{"content-type": "application/json"}', $2)"#;
        let (claim, body) = (headers["oncekey-claim"].to_str()?, response.0.as_bytes());
        let mut client = pool.get().await?;
        let transaction = client.transaction().await?;
        transaction.execute(&transaction.prepare_cached(INSERT).await?, &[&order]).await?;
        transaction.execute(&transaction.prepare_cached(COMPLETE).await?, &[&claim, &body]).await?;
        transaction.commit().await?;
        Ok(response)
    }
    async fn insert_in_oncekey_transaction(
        State((_, response)): Shared,
        tx: PgTransaction,
        order: String,
    ) -> Result<Created, DatabaseError> {
        tx.execute(&tx.prepare_cached(INSERT).await?, &[&order]).await?;
        Ok(response)
    }
    let pool = Pool::builder(Manager::new(url.parse()?, NoTls)).max_size(POOL_SIZE).build()?;
    pool.get().await?.batch_execute(CREATE_TABLE).await?;
    let shared = (pool.clone(), response);
    let app = |route| Router::new().route("/orders", route).with_state(shared);
    match mode {
        "statement" => Ok((app(post(insert)), None)),
        "transaction" => Ok((app(post(insert_in_transaction)), None)),
        "function" => {
            let store = oncekey::postgres::open(url).await?;
            with_oncekey(app(post(insert_and_complete)), store, Route::all().complete_in_sql()).await
        }
        _ => {
            let store = oncekey::postgres::open(url).await?;
            let transactions = PgTransactions::with_pool(&store, pool, TransactionOptions::default()).await?;
            with_oncekey(app(post(insert_in_oncekey_transaction)), store, Route::all().transactional(transactions))
                .await
        }
    }
}

async fn sqlite_app(mode: &str, path: &str, response: Created) -> Result<(Router, Option<Oncekey>), BoxError> {
    const CREATE_TABLE: &str =
        "CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, content TEXT NOT NULL) STRICT";
    const INSERT: &str = "INSERT INTO orders (content) VALUES (?1)";
    type Shared = State<(Arc<Mutex<Connection>>, Created)>;
    async fn insert(State((connection, response)): Shared, order: String) -> Result<Created, DatabaseError> {
        let connection = connection.lock_owned().await;
        tokio::task::spawn_blocking(move || connection.prepare_cached(INSERT)?.execute([order])).await??;
        Ok(response)
    }
    if mode == "statement" {
        let connection = Connection::open(path)?;
        connection.execute_batch(&format!("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; {CREATE_TABLE}"))?;
        let shared = (Arc::new(Mutex::new(connection)), response);
        return Ok((Router::new().route("/orders", post(insert)).with_state(shared), None));
    }
    let store = oncekey::sqlite::open(path)?;
    store.create_tables(CREATE_TABLE).await?;
    let insert_in_oncekey_transaction = async move |transaction: SqliteTransaction, order: String| {
        transaction.run(move |connection| connection.prepare_cached(INSERT)?.execute([order]).map(|_| response))
    };
    with_oncekey(
        Router::new().route("/orders", post(insert_in_oncekey_transaction)),
        store.clone(),
        Route::all().transactional(store),
    )
    .await
}
