//! Runs the Rust samples of the guides. Where a guide warns of a mistake, that mistake is the control.
//!
//! The test `documented_samples_are_valid` fails if a guide differs from this file.

use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{FromRequest as _, State};
use axum::response::{IntoResponse, Response};
use futures_util::future::join_all;
use http::{HeaderMap, StatusCode};
use oncekey::Once;
use oncekey::axum::Idempotent;
use sqlx::{Connection as _, PgConnection, PgPool};
use tokio::sync::Mutex;

use crate::fixture::{Answer, Driver as _, Shop, post};
use crate::steps::send;

/// An application's error type, which turns every unexpected error into a 500.
#[derive(Debug, PartialEq)]
struct ApiError(StatusCode);

impl<E: std::error::Error> From<E> for ApiError {
    fn from(_: E) -> Self {
        Self(StatusCode::INTERNAL_SERVER_ERROR)
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        self.0.into_response()
    }
}

async fn open() -> (Shop, Once<PgPool>) {
    let shop = Shop::open().await;
    let tables = "CREATE TABLE orders (item text); CREATE TABLE labels (name text UNIQUE);
        CREATE TABLE products (id bigint, sold int); CREATE TABLE wallets AS SELECT 1 AS credits";
    shop.execute(tables).await;
    let once = shop.once().await;
    (shop, once)
}

async fn request(key: &str) -> Idempotent {
    Idempotent::from_request(post(key, ""), &()).await.unwrap()
}

async fn create_order(db: &mut PgConnection, item: &str) -> sqlx::Result<()> {
    let mut tx = db.begin().await?; // This was `pool.begin()`. Inside `run`, it is a savepoint.
    sqlx::query("INSERT INTO orders (item) VALUES ($1)").bind(item).execute(&mut *tx).await?;
    tx.commit().await
}

#[tokio::test]
async fn service_commits_by_itself_only_outside_run() {
    let (shop, once) = open().await;
    create_order(&mut PgConnection::connect(&shop.url()).await.unwrap(), "tea").await.unwrap();
    for (status, orders) in [(StatusCode::CONFLICT, 1), (StatusCode::CREATED, 2)] {
        let run = request(status.as_str()).await.run(&once, 7, async |tx, _| {
            create_order(tx, "tea").await?;
            Ok::<_, ApiError>(status)
        });
        assert_eq!((run.await.status(), shop.count("orders").await), (status, orders));
    }
}

async fn add_label(tx: &mut PgConnection, name: &str) -> sqlx::Result<()> {
    let mut savepoint = tx.begin().await?;
    match sqlx::query("INSERT INTO labels (name) VALUES ($1)").bind(name).execute(&mut *savepoint).await {
        Ok(_) => savepoint.commit().await,
        Err(sqlx::Error::Database(error)) if error.is_unique_violation() => savepoint.rollback().await,
        Err(error) => Err(error),
    }
}

fn declined() -> impl axum::response::IntoResponse {
    (axum::http::StatusCode::PAYMENT_REQUIRED, [("Oncekey-Outcome", "completed")], "The card was declined.")
}

#[tokio::test]
async fn savepoint_keeps_the_rows_before_a_failed_write() {
    let (shop, once) = open().await;
    shop.execute("INSERT INTO labels VALUES ('gift')").await;
    for (variant, orders) in [("control", 0), ("savepoint", 1)] {
        let run = request(variant).await.run(&once, 7, async |tx, _| {
            create_order(tx, "tea").await?;
            match variant {
                "savepoint" => add_label(tx, "gift").await?,
                _ => _ = PgPool::execute(tx, "INSERT INTO labels VALUES ('gift')").await,
            }
            Ok::<_, ApiError>(declined())
        });
        assert_eq!((run.await.status().as_u16(), shop.count("orders").await), (402, orders), "{variant}");
    }
}

/// Spends a credit if there is one. It reads and then writes, so its callers must hold a lock.
async fn debit_wallet(tx: &mut PgConnection) -> Result<Json<bool>, ApiError> {
    let select = sqlx::query_scalar("SELECT credits > (SELECT count(*) FROM orders) FROM wallets");
    let has_credit = select.fetch_one(&mut *tx).await?;
    if has_credit {
        create_order(tx, "tea").await?;
    }
    Ok(Json(has_credit))
}

async fn spend_credit(once: &Once<PgPool>, mutex: &Mutex<()>, account: i64, request: Idempotent) -> Response {
    let _guard = mutex.lock().await; // Outside `run`, so that it is held until after the commit.
    request.run(once, account, async |tx, _| debit_wallet(tx).await).await
}

#[tokio::test]
async fn mutex_outside_run_spends_a_credit_once() {
    let ((shop, once), mutex) = (open().await, Mutex::new(()));
    let spend = async |key: u8| spend_credit(&once, &mutex, 7, request(&key.to_string()).await).await.status();
    assert_eq!(join_all((0..20).map(spend)).await, [StatusCode::OK; 20]);
    assert_eq!(shop.count("orders").await, 1);
}

#[tokio::test]
async fn control_mutex_inside_run_spends_a_credit_twice() {
    let ((shop, once), mutex, before_commit) = (open().await, Mutex::new(()), tokio::sync::Barrier::new(2));
    let spend = async |key| {
        let run = request(key).await.run(&once, 7, async |tx, _| {
            let guard = mutex.lock().await;
            let result = debit_wallet(tx).await;
            drop(guard);
            before_commit.wait().await;
            result
        });
        run.await
    };
    join_all(["a", "b"].map(spend)).await;
    assert_eq!(shop.count("orders").await, 2);
}

#[derive(serde::Deserialize)]
struct Event {
    id: String,
    product: i64,
}

fn verify_signature(headers: &HeaderMap, _body: &[u8]) -> Result<(), ApiError> {
    if headers.contains_key("signature") { Ok(()) } else { Err(ApiError(StatusCode::UNAUTHORIZED)) }
}

async fn webhook(State(once): State<Once<PgPool>>, headers: HeaderMap, body: Bytes) -> Result<(), ApiError> {
    verify_signature(&headers, &body)?; // Do this first, or a forged event could suppress the real one.
    let event: Event = serde_json::from_slice(&body)?;
    // Name the sender and this handler, and also the tenant if you have several.
    let scope = ("shop", "count-sales");
    // The payload is the constant `()`, because the body of a redelivery can differ.
    once.run(scope, &event.id, (), async |tx| {
        let update = sqlx::query("UPDATE products SET sold = sold + 1 WHERE id = $1").bind(event.product);
        match update.execute(tx).await?.rows_affected() {
            0 => Err(ApiError(StatusCode::SERVICE_UNAVAILABLE)), // The event is early. `Err` frees its key.
            _ => Ok(()),
        }
    })
    .await
}

#[tokio::test]
async fn early_webhook_is_applied_once_by_its_redeliveries() {
    let (shop, _) = open().await;
    let once = Once::new(PgPool::pool(&shop.url(), 1).await);
    let signed = HeaderMap::from_iter([("signature".parse().unwrap(), "valid".parse().unwrap())]);
    let deliver = async |headers: &HeaderMap, attempt: u8| {
        let body = format!(r#"{{"id": "event-1", "product": 7, "attempt": {attempt}}}"#);
        Answer::read(webhook(State(once.clone()), headers.clone(), body.into()).await.into_response()).await.status
    };
    assert_eq!((deliver(&HeaderMap::new(), 0).await, deliver(&signed, 1).await), (401, 503));
    shop.execute("INSERT INTO products VALUES (7, 0)").await;
    assert_eq!((deliver(&signed, 2).await, deliver(&signed, 3).await), (200, 200));
    assert_eq!(shop.count("products WHERE sold = 1").await, 1);
}

#[tokio::test]
async fn deadpool_with_a_timeout_answers_instead_of_hanging() -> Result<(), ApiError> {
    use deadpool_postgres::{Manager, Pool, Runtime};

    let manager = Manager::new(Shop::open().await.url().parse()?, tokio_postgres::NoTls);
    let size = 1;
    let timeout = Some(Duration::from_secs(5));
    let pool = Pool::builder(manager).max_size(size).runtime(Runtime::Tokio1).wait_timeout(timeout).build()?;
    let once = Once::new(pool.clone());

    let _held = pool.get().await?;
    assert_eq!(send(&once, "k", "insert a").await.summary(), "503 store-unavailable");
    Ok(())
}

/// A payment with `run_then`, which spends a wallet's balance and delivers an order.
mod payment {
    use axum::Json;
    use futures_util::future::join_all;
    use http::StatusCode;
    use oncekey::Once;
    use sqlx::{PgConnection, PgPool};
    use tokio::sync::Barrier;

    use super::{ApiError, create_order, request};
    use crate::fixture::{Driver as _, Shop};

    #[derive(serde::Deserialize, serde::Serialize)]
    struct Payment {
        id: i64,
        cents: i32,
    }

    async fn record_result(pool: &PgPool, payment: &Payment, status: &str, charge: Option<String>) -> sqlx::Result<()> {
        let mut tx = pool.begin().await?;
        let update = sqlx::query("UPDATE payments SET status = $2, charge = $3 WHERE id = $1 AND status = 'pending'");
        // Only one attempt changes the row, even if several run concurrently.
        if update.bind(payment.id).bind(status).bind(charge).execute(&mut *tx).await?.rows_affected() == 1 {
            match status {
                "paid" => deliver_order(&mut tx, payment).await?,
                _ => restore_balance(&mut tx, payment).await?,
            }
        }
        tx.commit().await
    }

    async fn deliver_order(tx: &mut PgConnection, _: &Payment) -> sqlx::Result<()> {
        create_order(tx, "tea").await
    }

    async fn restore_balance(tx: &mut PgConnection, payment: &Payment) -> sqlx::Result<()> {
        sqlx::query("UPDATE wallets SET credits = credits + $1").bind(payment.cents).execute(tx).await.map(drop)
    }

    #[derive(Clone, Copy, Debug, PartialEq)]
    enum Mistake {
        /// The first closure only checks the balance, and the second closure debits it.
        OnlyChecks,
        /// The second closure delivers the order or restores the balance even if the payment was no longer pending.
        AlwaysWrites,
    }

    /// A shop whose only customer has a balance of 9,000.
    struct Checkout {
        shop: Shop,
        pool: PgPool,
        mistake: Option<Mistake>,
    }

    impl Checkout {
        async fn open(mistake: Option<Mistake>) -> Self {
            let (shop, _) = super::open().await;
            let setup = "CREATE TABLE payments (id bigserial, status text DEFAULT 'pending', charge text);
                UPDATE wallets SET credits = 9000";
            shop.execute(setup).await;
            Self { pool: PgPool::pool(&shop.url(), 4).await, shop, mistake }
        }

        /// Sends one attempt, and returns its status. `provider` gives the payment's status, or `None` for a timeout.
        async fn pay(&self, key: &str, cents: i32, provider: impl Future<Output = Option<&'static str>>) -> u16 {
            let once = Once::new(self.pool.clone()).duplicate_wait(oncekey_testkit::TEST_TIMEOUT);
            let run = Box::pin(request(key).await.run_then(
                &once,
                7,
                async |tx, _| self.save(tx, cents).await,
                async |payment| {
                    let status = provider.await.ok_or(ApiError(StatusCode::GATEWAY_TIMEOUT))?;
                    self.record(&payment, status).await?;
                    Ok(Json(status))
                },
            ));
            run.await.status().as_u16()
        }

        async fn save(&self, tx: &mut PgConnection, cents: i32) -> Result<Payment, ApiError> {
            let check = match self.mistake {
                Some(Mistake::OnlyChecks) => "SELECT 1 FROM wallets WHERE credits >= $1",
                _ => "UPDATE wallets SET credits = credits - $1 WHERE credits >= $1 RETURNING 1",
            };
            let wallet = sqlx::query(check).bind(cents).fetch_optional(&mut *tx).await?;
            wallet.ok_or(ApiError(StatusCode::BAD_REQUEST))?;
            let id = sqlx::query_scalar("INSERT INTO payments DEFAULT VALUES RETURNING id").fetch_one(tx).await?;
            Ok(Payment { id, cents })
        }

        async fn record(&self, payment: &Payment, status: &str) -> sqlx::Result<()> {
            if self.mistake == Some(Mistake::AlwaysWrites) {
                let mut db = self.pool.acquire().await?;
                return match status {
                    "paid" => deliver_order(&mut db, payment).await,
                    _ => restore_balance(&mut db, payment).await,
                };
            }
            if self.mistake == Some(Mistake::OnlyChecks) {
                self.shop.execute(&format!("UPDATE wallets SET credits = credits - {}", payment.cents)).await;
            }
            record_result(&self.pool, payment, status, None).await
        }

        async fn orders_and_balance(&self) -> (i64, i32) {
            let select = sqlx::query_as("SELECT (SELECT count(*) FROM orders), credits FROM wallets");
            select.fetch_one(&self.pool).await.unwrap()
        }
    }

    #[tokio::test]
    async fn balance_that_the_first_closure_takes_cannot_be_spent_before_the_retry() {
        for (mistake, other_status, expected) in [(Some(Mistake::OnlyChecks), 200, (2, -8999)), (None, 400, (1, 0))] {
            let checkout = Checkout::open(mistake).await;
            assert_eq!(checkout.pay("first", 9000, async { None }).await, 504);
            assert_eq!(checkout.pay("other", 8999, async { Some("paid") }).await, other_status, "{mistake:?}");
            assert_eq!(checkout.pay("first", 9000, async { Some("paid") }).await, 200);
            assert_eq!(checkout.orders_and_balance().await, expected, "{mistake:?}");
        }
    }

    #[tokio::test]
    async fn double_click_delivers_the_order_or_restores_the_balance_once() {
        for (mistake, status, expected) in [
            (Some(Mistake::AlwaysWrites), "paid", (2, 0)),
            (Some(Mistake::AlwaysWrites), "declined", (0, 18_000)),
            (None, "paid", (1, 0)),
            (None, "declined", (0, 9000)),
        ] {
            let (checkout, both_calling) = (Checkout::open(mistake).await, Barrier::new(2));
            let provider = async || {
                both_calling.wait().await;
                Some(status)
            };
            assert_eq!(join_all((0..2).map(|_| checkout.pay("k", 9000, provider()))).await, [200; 2]);
            assert_eq!(checkout.shop.count("payments").await, 1);
            assert_eq!(checkout.orders_and_balance().await, expected, "{mistake:?}, {status}");
        }
    }

    #[tokio::test]
    async fn failed_delivery_leaves_the_payment_pending_for_the_retry() {
        let checkout = Checkout::open(None).await;
        checkout.shop.execute("ALTER TABLE orders ADD CONSTRAINT closed CHECK (false)").await;
        assert_eq!(checkout.pay("k", 9000, async { Some("paid") }).await, 500);
        checkout.shop.execute("ALTER TABLE orders DROP CONSTRAINT closed").await;
        assert_eq!(checkout.pay("k", 9000, async { Some("paid") }).await, 200);
        assert_eq!(checkout.orders_and_balance().await, (1, 0));
    }
}

/// The handler of the READMEs, with their imports and layout.
#[rustfmt::skip]
mod readme {
    use axum::{Extension, Json, extract::State, http::StatusCode, response::Response};
    use oncekey::{Once, axum::Idempotent};

    // At startup: `let once = Once::new(pool); once.install().await?;`
    // On the router: `.layer(from_fn(oncekey::axum::finish_after_disconnect))`
    async fn create_order(
        Extension(user_id): Extension<i64>, // the scope, from your authentication
        State(once): State<Once<sqlx::PgPool>>,
        request: Idempotent<Json<String>>,
    ) -> Response {
        request.run(&once, user_id, async |tx, Json(item)| {
            let sql = "INSERT INTO orders (item) VALUES ($1) RETURNING id";
            let id: i64 = sqlx::query_scalar(sql)
                .bind(item)
                .fetch_one(tx)
                .await
                .map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?;
            // oncekey commits the row together with this response.
            Ok::<_, StatusCode>((StatusCode::CREATED, Json(id)))
        }).await
    }

    #[tokio::test]
    async fn retry_gets_the_first_order_of_its_user() {
        use axum::{body::{Body, to_bytes}, extract::FromRequest as _, http::Request};

        let (shop, once) = super::open().await;
        shop.execute("ALTER TABLE orders ADD id bigserial").await;
        for (user_id, order_id) in [(7, "1"), (8, "2"), (7, "1")] {
            let request = Request::post("/").header("Content-Type", "application/json").header("Idempotency-Key", "k");
            let request = Idempotent::from_request(request.body(Body::from(r#""tea""#)).unwrap(), &()).await.unwrap();
            let response = create_order(Extension(user_id), State(once.clone()), request).await;
            assert_eq!(response.status(), StatusCode::CREATED);
            assert_eq!(to_bytes(response.into_body(), usize::MAX).await.unwrap(), order_id);
        }
        assert_eq!(shop.count("orders").await, 2);
    }
}

/// The route and the test of `docs/rust/library.md`, with that page's imports and layout.
#[rustfmt::skip]
mod library {
    use axum::extract::{Extension, State};
    use axum::{Json, Router, http::StatusCode, middleware::from_fn, response::Response, routing::post};
    use oncekey::Once;
    use oncekey::axum::{Idempotent, finish_after_disconnect};
    use sqlx::{PgPool, postgres::PgPoolOptions};
    use std::time::Duration;

    #[derive(Clone)]
    struct User {
        id: i64,
    }

    async fn create_order(
        Extension(user): Extension<User>,
        State(once): State<Once<PgPool>>,
        request: Idempotent<Json<String>>,
    ) -> Response {
        request.run(&once, user.id, async |tx, Json(item)| {
            let insert = sqlx::query_scalar("INSERT INTO orders (item) VALUES ($1) RETURNING id").bind(item);
            let id: i64 = insert.fetch_one(&mut *tx).await.map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?;
            Ok::<_, StatusCode>((StatusCode::CREATED, Json(id)))
        }).await
    }

    async fn connect(url: &str) -> sqlx::Result<PgPool> {
        PgPoolOptions::new().acquire_timeout(Duration::from_secs(5)).connect(url).await
    }

    fn app(pool: PgPool) -> Router {
        Router::new()
            .route("/orders", post(create_order))
            .layer(from_fn(finish_after_disconnect)) // Applies to the routes above it.
            .with_state(Once::new(pool))
    }

    async fn test_pool() -> PgPool {
        let shop = crate::fixture::Shop::without_schema().await;
        shop.execute("CREATE TABLE orders (id bigserial, item text)").await;
        connect(&shop.url()).await.unwrap()
    }

    #[tokio::test]
    async fn pool_gives_up_after_a_few_seconds() {
        assert!(test_pool().await.options().get_acquire_timeout() <= Duration::from_secs(5));
    }

    #[tokio::test]
    async fn retry_is_replayed() {
        use axum::{body::Body, http::Request};
        use tower::ServiceExt;

        let pool = test_pool().await;
        Once::new(pool.clone()).install().await.unwrap();
        let router = app(pool.clone()).layer(Extension(User { id: 7 }));

        for is_retry in [false, true] {
            let request = Request::post("/orders")
                .header("Content-Type", "application/json")
                .header("Idempotency-Key", "order-1")
                .body(Body::from(r#""tea""#))
                .unwrap();
            let response = router.clone().oneshot(request).await.unwrap();
            assert_eq!(response.status(), StatusCode::CREATED);
            assert_eq!(response.headers().contains_key("Idempotent-Replayed"), is_retry);
        }
        let orders = sqlx::query("SELECT id FROM orders").fetch_all(&pool).await.unwrap();
        assert_eq!(orders.len(), 1);
    }
}

/// The consumer of `docs/consumers.md`, with that page's layout.
#[rustfmt::skip]
mod consumer {
    #[derive(serde::Deserialize)]
    struct Invoice {
        order_id: i64,
        cents: i64,
    }

    type Error = Box<dyn std::error::Error + Send + Sync>;

    async fn handle(once: &oncekey::Once<sqlx::PgPool>, message_id: &str, message: &[u8]) -> Result<i64, Error> {
        let invoice: Invoice = serde_json::from_slice(message)?;
        // Pass the message as it arrived. If `Invoice` gains a field, a parsed redelivery would no longer be equal.
        once.run("invoices", message_id, message, async |tx| {
            let insert = sqlx::query_scalar("INSERT INTO invoices (order_id, cents) VALUES ($1, $2) RETURNING id");
            Ok(insert.bind(invoice.order_id).bind(invoice.cents).fetch_one(tx).await?)
        }).await
    }

    #[tokio::test]
    async fn redelivery_gets_the_first_invoice() {
        let (shop, once) = super::open().await;
        shop.execute("CREATE TABLE invoices (id bigserial, order_id bigint, cents bigint)").await;
        for (message_id, invoice_id) in [("a", 1), ("b", 2), ("a", 1)] {
            assert_eq!(handle(&once, message_id, br#"{"order_id": 7, "cents": 1200}"#).await.unwrap(), invoice_id);
        }
        assert_eq!(shop.count("invoices").await, 2);
    }
}

/// A handler for actix-web, like the sample in the documentation of its `Idempotent`.
#[rustfmt::skip]
mod actix {
    use actix_web::{HttpResponse, error::ErrorInternalServerError, web};
    use oncekey::{Once, actix_web::Idempotent};

    async fn create_order(
        user_id: web::ReqData<i64>,
        once: web::Data<Once<sqlx::PgPool>>,
        request: Idempotent<web::Json<String>>,
    ) -> HttpResponse {
        request.run(&once, *user_id, async |tx, web::Json(item)| {
            let insert = sqlx::query("INSERT INTO orders (item) VALUES ($1)").bind(item);
            insert.execute(&mut *tx).await.map_err(ErrorInternalServerError)?;
            Ok::<_, actix_web::Error>(HttpResponse::Created())
        }).await
    }

    #[tokio::test]
    async fn retry_is_replayed_only_to_its_user() {
        use actix_web::{App, HttpMessage as _, test};

        let (shop, once) = super::open().await;
        let app = App::new().app_data(web::Data::new(once)).route("/", web::post().to(create_order));
        let app = test::init_service(app).await;
        for (user_id, is_retry) in [(7_i64, false), (8, false), (7, true)] {
            let request = test::TestRequest::post().insert_header(("Idempotency-Key", "order-1"));
            let request = request.set_json("tea").to_request();
            request.extensions_mut().insert(user_id);
            let response = test::call_service(&app, request).await;
            assert_eq!(response.status().as_u16(), 201);
            assert_eq!(response.headers().contains_key("Idempotent-Replayed"), is_retry);
        }
        assert_eq!(shop.count("orders").await, 2);
    }
}
