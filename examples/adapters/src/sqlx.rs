//! The adapter for sqlx 0.8.

use sqlx::{Connection, Error, PgPool, Postgres};

/// Lets oncekey use a pool of sqlx 0.8. A closure gets a `&mut PgConnection`.
#[derive(Clone)]
pub struct Sqlx(pub PgPool);

impl oncekey::Database for Sqlx {
    type Transaction = sqlx::Transaction<'static, Postgres>;
    type Error = Error;

    async fn begin(&self) -> Result<Self::Transaction, Error> {
        self.0.begin().await
    }

    async fn commit(tx: Self::Transaction) -> Result<(), Error> {
        tx.commit().await
    }

    async fn rollback(tx: Self::Transaction) -> Result<(), Error> {
        tx.rollback().await
    }

    async fn query(tx: &mut Self::Transaction, sql: &str, params: &[&[u8]]) -> Result<Option<Vec<u8>>, Error> {
        // Keep the statement prepared only if the application does so with its own. A pooler may not allow that.
        let mut query = sqlx::query_scalar(sql).persistent(tx.cached_statements_size() > 0);
        for param in params {
            query = query.bind(*param);
        }
        query.fetch_optional(&mut **tx).await
    }

    fn sqlstate(error: &Error) -> Option<String> {
        Some(error.as_database_error()?.code()?.into_owned())
    }
}
