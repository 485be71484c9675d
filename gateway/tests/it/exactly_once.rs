//! Applications that record their response in their own transaction, with and without a gateway.
//!
//! See `docs/gateway/exactly-once.md` and `docs/sql/interface.md`.

pub(crate) mod application;
mod crash_table;
mod dashboard;
mod django_admin;
mod examples;
mod express;
mod protocol;
mod resumable_records;
mod sql_records;
mod upgrades;

use oncekey_testkit::{TestRequest, wait_until};
use tokio::task::JoinSet;
use tokio_postgres::NoTls;

/// Builds an order that all examples accept. Its item is named after its key.
pub(crate) fn order(path: &str, key: &str) -> TestRequest {
    let body = format!(r#"{{"items":[{{"sku":"{key}","qty":2}}],"amount":12.50,"currency":"EUR"}}"#);
    TestRequest::post(path).scope("acc-1").key(key).json(body)
}

/// A database connection that can keep a transaction open.
pub(crate) struct Sql {
    pub(crate) client: tokio_postgres::Client,
    _driver: JoinSet<Result<(), tokio_postgres::Error>>,
}

impl Sql {
    pub(crate) async fn connect(url: &str) -> Self {
        let (client, connection) = tokio_postgres::connect(url, NoTls).await.expect("connect");
        Self { client, _driver: JoinSet::from_iter([connection]) }
    }

    pub(crate) async fn execute(&self, sql: &str) {
        self.client.batch_execute(sql).await.expect(sql);
    }

    /// Runs `SELECT count(*) FROM {rows}`. `rows` is a table name with an optional `WHERE` clause.
    pub(crate) async fn count(&self, rows: &str) -> i64 {
        let result = self.client.query_typed(&format!("SELECT count(*) FROM {rows}"), &[]).await.expect(rows);
        result[0].get(0)
    }

    async fn wait_for_any(&self, rows: &str) {
        wait_until(rows, async || (self.count(rows).await > 0).then_some(())).await;
    }
}
