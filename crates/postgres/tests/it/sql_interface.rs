//! The SQL interface (protocol rules Q1 to Q8), which applications call in their own transactions.
//!
//! `sql_completion.rs` covers the claims of a gateway.

mod arguments;
mod claims;
mod commits;
mod escalation;
mod leases;
mod operations;
mod resumable;
mod unknown;
mod webhooks;

use tokio_postgres::Row;
use tokio_postgres::error::{DbError, SqlState};

use crate::fixture::{SqlClient, Target, TestDatabase};

const TARGETS: [Target; 3] = [Target::Postgres15, Target::Postgres18, Target::Pooled];
const ISOLATION_LEVELS: [&str; 3] = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"];

/// A database with the schema and an application's table, `orders`.
struct Shop {
    url: String,
    database: TestDatabase,
}

impl Shop {
    async fn open(target: Target) -> Self {
        let database = TestDatabase::create(target.server()).await;
        let shop = Self { url: target.url(&database.name), database };
        shop.connect().await.execute("CREATE TABLE orders (key text)").await;
        shop
    }

    async fn connect(&self) -> SqlClient {
        SqlClient::connect_to(&self.url).await
    }
}

/// What an application does. Statements are not prepared, so that they work behind PgBouncer.
impl SqlClient {
    /// Begins a transaction. A call that wrongly waits for a lock fails instead of hanging.
    async fn begin(&self, isolation: &str) {
        self.execute(&format!("BEGIN ISOLATION LEVEL {isolation}; SET LOCAL lock_timeout = '10s'")).await;
    }

    async fn row(&self, sql: &str) -> Row {
        self.client.query_typed(sql, &[]).await.expect(sql).remove(0)
    }

    /// Asserts an SQL condition.
    async fn assert(&self, condition: &str) {
        assert_eq!(self.row(&format!("SELECT {condition}")).await.get::<_, Option<bool>>(0), Some(true), "{condition}");
    }

    /// Runs statements that must fail with `code`.
    async fn assert_error(&self, sql: &str, code: &SqlState) -> DbError {
        let error = self.client.batch_execute(sql).await.expect_err(sql);
        assert_eq!(error.code(), Some(code), "{sql}: {error:?}");
        error.as_db_error().expect("an error with a code is the server's").clone()
    }

    /// Claims `key` for the request `order`, and returns the result.
    async fn claim(&self, key: &str) -> String {
        self.row(&format!("SELECT result FROM {}", claim_call(key, "order"))).await.get(0)
    }

    /// Claims a free key, writes an order and returns the claim as an SQL literal.
    async fn place_order(&self, key: &str) -> String {
        let row = self.row(&format!("SELECT result, quote_literal(claim) FROM {}", claim_call(key, "order"))).await;
        assert_eq!(row.get::<_, &str>(0), "claimed", "{key}");
        self.execute(&format!("INSERT INTO orders VALUES ('{key}')")).await;
        row.get(1)
    }

    /// Places and completes an order in one transaction.
    async fn commit_order(&self, key: &str) {
        self.begin("READ COMMITTED").await;
        let claim = self.place_order(key).await;
        self.execute(&format!("{}; COMMIT", complete(&claim))).await;
    }

    async fn expire(&self, key: &str) {
        let update = "UPDATE oncekey.idempotency_keys SET expires_at = now() - interval '1 minute'";
        self.execute(&format!("{update} WHERE idempotency_key = '{key}'")).await;
    }

    async fn assert_rows(&self, orders: u32, records: u32) {
        let counts = "((SELECT count(*) FROM orders), (SELECT count(*) FROM oncekey.idempotency_keys))";
        self.assert(&format!("{counts} = ({orders}, {records})")).await;
    }
}

fn claim_call(key: &str, request: &str) -> String {
    format!("oncekey.claim('acc-1', '{key}', sha256('{request}'))")
}

fn complete(claim: &str) -> String {
    format!(r#"SELECT oncekey.complete_text({claim}, 201, '{{"Content-Type": "text/plain"}}', 'order')"#)
}
