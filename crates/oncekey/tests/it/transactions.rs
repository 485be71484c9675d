//! Transactional mode on SQLite with axum and hyper handlers.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use oncekey::sqlite::{NoTransactionError, SqliteStore, SqliteTransaction, rusqlite};
use oncekey::{Oncekey, Route, ScopeExtractor, StoreHandle};
use oncekey_testkit::{Client, TempDir, TestRequest, TestResponse};
use tokio::task::JoinSet;

struct App {
    store: Arc<SqliteStore>,
    oncekey: Oncekey,
    client: Client,
    _server_task: JoinSet<()>,
    _dir: TempDir,
}

async fn app() -> App {
    let dir = TempDir::new().unwrap();
    let store = oncekey::sqlite::open(dir.path().join("orders.db")).unwrap();
    store.create_tables("CREATE TABLE orders (item TEXT NOT NULL) STRICT").await.unwrap();
    let scope = ScopeExtractor::trusted_header("X-Account-Id");
    let route = Route::all().transactional(store.clone());
    let oncekey = Oncekey::builder(store.clone(), scope).route(route).build().await.unwrap();
    let clear_extensions = axum::middleware::map_response(async |mut response: Response| {
        response.extensions_mut().clear();
        response
    });
    let without_axum = axum::routing::any_service(tower::service_fn(create_order_without_axum));
    let api = Router::new()
        .route("/orders", post(create_order))
        .route("/service", without_axum)
        .route("/cleared", post(create_order).layer(clear_extensions));
    let app = api.clone().layer(oncekey.layer()).nest("/unprotected", api);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let mut server_task = JoinSet::new();
    server_task.spawn(async move { axum::serve(listener, app).await.unwrap() });
    App { store, oncekey, client: Client::new(address), _server_task: server_task, _dir: dir }
}

impl App {
    async fn order(&self, key: &str, item: &'static str) -> TestResponse {
        self.client.call(&TestRequest::post("/orders").scope("acc-1").key(key).body(item)).await.unwrap()
    }

    async fn row_count(&self) -> i64 {
        let count = |connection: &rusqlite::Connection| {
            connection.query_row("SELECT count(*) FROM orders", [], |row| row.get(0))
        };
        self.store.query(count).await.unwrap().unwrap()
    }
}

/// Inserts a row, then produces the outcome that the request body names.
async fn create_order(transaction: SqliteTransaction, item: String) -> Response {
    if item == "invalid" {
        return (StatusCode::UNPROCESSABLE_ENTITY, "no order").into_response();
    }
    transaction.run(move |connection| {
        connection.execute("INSERT INTO orders VALUES (?1)", [&item])?;
        let response = match &*item {
            "declined" => (StatusCode::CONFLICT, "declined").into_response(),
            "rate-limited" => (StatusCode::TOO_MANY_REQUESTS, "rate-limited").into_response(),
            "server-error" => (StatusCode::INTERNAL_SERVER_ERROR, "server-error").into_response(),
            "oversized-response" => vec![b'x'; 9 * 1024 * 1024].into_response(),
            "sql-error" => return Err(connection.execute("INSERT INTO nowhere VALUES (1)", []).unwrap_err()),
            "panic" => panic!("injected panic"),
            _ => (StatusCode::CREATED, [("x-order", "1")], format!("placed {item}")).into_response(),
        };
        Ok(response)
    })
}

async fn create_order_without_axum(request: Request) -> Result<Response, Infallible> {
    let transaction = match SqliteTransaction::from_extensions(request.extensions()) {
        Ok(transaction) => transaction,
        Err(NoTransactionError) => return Ok(StatusCode::NOT_IMPLEMENTED.into_response()),
    };
    Ok(transaction.respond(|connection| {
        connection.execute("INSERT INTO orders VALUES ('tea')", [])?;
        Ok::<_, rusqlite::Error>(http::Response::new("placed".into()))
    }))
}

#[tokio::test]
async fn response_commits_with_rows_and_is_replayed() {
    let app = app().await;
    let first = app.order("k", "tea").await;
    assert_eq!(first.status, StatusCode::CREATED);
    assert_eq!(first.header("x-order"), Some("1"));
    assert_eq!(&first.body[..], b"placed tea");

    let retry = app.order("k", "tea").await;
    assert!(retry.is_replay());
    assert_eq!(retry.status, first.status);
    assert_eq!(retry.header("x-order"), Some("1"));
    assert_eq!(retry.body, first.body);
    assert_eq!(app.row_count().await, 1);
    app.oncekey.shutdown().await;
}

#[tokio::test]
async fn client_error_is_recorded_without_rows() {
    let app = app().await;
    for (item, status) in [("declined", 409), ("invalid", 422)] {
        for replayed in [false, true] {
            let response = app.order(item, item).await;
            assert_eq!((response.status.as_u16(), response.is_replay()), (status, replayed), "{item}");
        }
    }
    assert_eq!(app.row_count().await, 0);
}

#[tokio::test]
async fn failure_rolls_back_and_retry_executes() {
    let app = app().await;
    for (item, status) in
        [("rate-limited", 429), ("server-error", 500), ("oversized-response", 500), ("sql-error", 500)]
    {
        for _ in 0..2 {
            let response = app.order(item, item).await;
            assert_eq!((response.status.as_u16(), response.is_replay()), (status, false), "{item}: {response:?}");
        }
    }
    for _ in 0..2 {
        let response = app.order("panic", "panic").await;
        assert!(response.status.is_server_error() && !response.is_replay(), "{response:?}");
    }
    assert_eq!(app.row_count().await, 0);
    let records: u64 = StoreHandle::from(app.store).admin().unwrap().stats().await.unwrap().records.values().sum();
    assert_eq!(records, 0);
}

#[tokio::test]
async fn transactional_route_requires_key() {
    let app = app().await;
    let keyless = app.client.call(&TestRequest::post("/orders").scope("acc-1").body("tea")).await.unwrap();
    assert_eq!((keyless.problem(), app.row_count().await), (Some("key-missing"), 0));
}

#[tokio::test]
async fn unprotected_request_has_no_transaction() {
    let app = app().await;
    for (path, status) in [("/unprotected/orders", 500), ("/unprotected/service", 501)] {
        let response = app.client.call(&TestRequest::post(path).body("tea")).await.unwrap();
        assert_eq!((response.status.as_u16(), app.row_count().await), (status, 0));
    }
}

#[tokio::test]
async fn plain_service_can_use_transaction() {
    let app = app().await;
    for replayed in [false, true] {
        let call = TestRequest::post("/service").scope("acc-1").key("k");
        let response = app.client.call(&call).await.unwrap();
        assert_eq!(
            (response.status.as_u16(), response.is_replay(), &response.body[..]),
            (200, replayed, &b"placed"[..])
        );
    }
    assert_eq!(app.row_count().await, 1);
}

/// `SqliteTransaction::run` passes its closure to oncekey in the response extensions. The middleware on
/// `/cleared` removes all extensions, so the closure never runs.
#[tokio::test]
async fn dropped_closure_returns_server_error() {
    let app = app().await;
    for _ in 0..2 {
        let response = app.client.post("/cleared", "acc-1", "k", "tea").await.unwrap();
        assert_eq!((response.status.as_u16(), response.is_replay()), (500, false));
    }
}

#[cfg(feature = "encryption")]
#[tokio::test]
async fn store_and_transactions_must_agree_on_encryption() {
    use oncekey::encryption::{EncryptedStore, EncryptedTransactions, Keys, PlaintextPolicy};

    let dir = TempDir::new().unwrap();
    let sqlite = oncekey::sqlite::open(dir.path().join("orders.db")).unwrap();
    let keys = Arc::new(Keys::parse(["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="]).unwrap());
    let store = StoreHandle::from(EncryptedStore::new(sqlite.clone(), keys.clone(), PlaintextPolicy::Reject));
    let transactions = Arc::new(EncryptedTransactions::new(sqlite.clone(), keys, PlaintextPolicy::Reject));
    let build =
        |store: StoreHandle, route| Oncekey::builder(store, ScopeExtractor::authorization()).route(route).build();

    let plain_transactions = build(store.clone(), Route::all().transactional(sqlite.clone())).await;
    let plain_store = build(sqlite.clone().into(), Route::all().transactional(transactions.clone())).await;
    for result in [plain_transactions, plain_store] {
        let error = result.unwrap_err().to_string();
        assert!(error.contains("EncryptedTransactions"), "{error}");
    }
    let oncekey = build(store, Route::all().transactional(transactions.clone())).await.unwrap();

    let jobs = oncekey.jobs();
    let job = || oncekey::Job::new("invoice", "acc-1", "m-1").unwrap();
    let handler = |_| async { Ok::<_, Infallible>("sent") };
    assert_eq!(jobs.run(job().transactional(sqlite), handler).await, Err(oncekey::JobError::PartialEncryption));
    assert!(!jobs.run(job().transactional(transactions), handler).await.unwrap().is_replayed());
    oncekey.shutdown().await;
}
