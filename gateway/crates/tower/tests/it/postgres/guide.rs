//! Runs the samples of `docs/rust/layer.md`, with that page's imports and layout.
//!
//! The test `documented_samples_are_valid` fails if the page differs from this file.

use oncekey_testkit::shared::POSTGRES_15;

async fn new_database() -> String {
    POSTGRES_15.url(&POSTGRES_15.database().await.unwrap())
}

#[rustfmt::skip]
mod routes_and_scopes {
    use axum::{Router, middleware::from_fn, routing::post};
    use oncekey_tower::{Oncekey, Route, ScopeExtractor};
    use tokio::signal::unix::{SignalKind, signal};

    #[derive(Clone)]
    struct User {
        account_id: u64,
    }

    async fn serve(listener: tokio::net::TcpListener, database_url: &str) -> Result<(), Box<dyn std::error::Error>> {
        let store = oncekey_tower::postgres::open(database_url).await?;
        let scope = ScopeExtractor::extension("account", |user: &User| user.account_id.to_string());
        let oncekey = Oncekey::builder(store, scope).route(Route::post("/orders").require_key()).build().await?;

        let app = Router::new()
            .route("/orders", post(async || "created"))
            .layer(oncekey.layer())
            .layer(from_fn(authenticate)); // Your middleware, which inserts `User`. axum runs the last layer first.

        // Docker, Kubernetes and systemd stop a process with SIGTERM, not with Ctrl-C.
        let mut sigterm = signal(SignalKind::terminate())?;
        let stop = async move {
            tokio::select! { _ = sigterm.recv() => {}, _ = tokio::signal::ctrl_c() => {} }
        };
        axum::serve(listener, app).with_graceful_shutdown(stop).await?;
        oncekey.shutdown().await; // otherwise running operations become unknown
        Ok(())
    }

    async fn authenticate(mut request: axum::extract::Request, next: axum::middleware::Next) -> axum::response::Response {
        let account_id = request.headers()["X-Account-Id"].to_str().unwrap().parse().unwrap();
        request.extensions_mut().insert(User { account_id });
        next.run(request).await
    }

    #[tokio::test]
    async fn server_replays_to_each_account_and_stops_on_sigterm() {
        use oncekey_testkit::{Client, PostgresServer, Release, TEST_TIMEOUT, TestRequest};

        // The layer would refuse the shared server, which does not flush its writes.
        let server = PostgresServer::start_with(Release::V15, "fsync = on", &[]).unwrap();
        let url = server.url("postgres");
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let client = async {
            for (account, is_retry) in [("7", false), ("8", false), ("7", true)] {
                let request = TestRequest::post("/orders").scope(account).key("order-1");
                let response = Client::new(address).call(&request).await.unwrap();
                assert_eq!((response.status.as_u16(), response.is_replay()), (200, is_retry));
            }
            // Signal this process. The server has answered, so its handler is installed, and the process survives.
            assert!(std::process::Command::new("sh").args(["-c", "kill -TERM $PPID"]).status()?.success());
            Ok(())
        };
        let both = futures_util::future::try_join(serve(listener, &url), client);
        tokio::time::timeout(TEST_TIMEOUT, both).await.unwrap().unwrap();
    }
}

#[rustfmt::skip]
mod transactions {
    use axum::{Extension, extract::State, http::StatusCode};
    use oncekey_tower::Attempt;

    // The route is `Route::post("/orders").transactional()`, and the store is in the same database as `orders`.
    async fn order(State(pool): State<sqlx::PgPool>, Extension(attempt): Extension<Attempt>) -> Result<String, StatusCode> {
        save_order(&pool, &attempt).await.map_err(|error| {
            tracing::error!(%error, "the order failed");
            StatusCode::INTERNAL_SERVER_ERROR
        })
    }

    async fn save_order(pool: &sqlx::PgPool, attempt: &Attempt) -> Result<String, axum::BoxError> {
        let claim = attempt.claim_header().ok_or("the route is not transactional")?;
        let mut tx = pool.begin().await?;
        let id: String = sqlx::query_scalar("INSERT INTO orders DEFAULT VALUES RETURNING id::text").fetch_one(&mut *tx).await?;
        let complete = r#"SELECT oncekey.complete_text($1, 200, '{"Content-Type": "text/plain; charset=utf-8"}', $2)"#;
        sqlx::query(complete).bind(claim.to_str()?).bind(&id).execute(&mut *tx).await?;
        tx.commit().await?;
        Ok(id)
    }

    #[tokio::test]
    async fn retry_gets_the_first_order() {
        use axum::{Router, body::{Body, to_bytes}, http::Request, routing::post};
        use oncekey_tower::{Oncekey, Route, ScopeExtractor};
        use tower::ServiceExt as _;

        let url = super::new_database().await;
        let pool = sqlx::PgPool::connect(&url).await.unwrap();
        sqlx::query("CREATE TABLE orders (id bigserial)").execute(&pool).await.unwrap();
        let store = oncekey_tower::postgres::open(&url).await.unwrap();
        let route = Route::post("/orders").transactional();
        let oncekey = Oncekey::builder(store, ScopeExtractor::authorization()).accept_best_effort().route(route).build().await.unwrap();
        let app = Router::new().route("/orders", post(order)).with_state(pool.clone()).layer(oncekey.layer());

        for (key, id) in [("a", "1"), ("b", "2"), ("a", "1")] {
            let request = Request::post("/orders").header("Idempotency-Key", key).header("Authorization", "Bearer a");
            let response = app.clone().oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
            assert_eq!(response.status(), StatusCode::OK);
            assert_eq!(response.headers()["Content-Type"], "text/plain; charset=utf-8");
            assert_eq!(to_bytes(response.into_body(), usize::MAX).await.unwrap(), id);
        }
        assert_eq!(sqlx::query("SELECT id FROM orders").fetch_all(&pool).await.unwrap().len(), 2);
        oncekey.shutdown().await;
    }
}
