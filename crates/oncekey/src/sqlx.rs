//! [`Database`] for sqlx 0.9.

use sqlx::{AssertSqlSafe, Connection as _, Error, PgPool, PgTransaction};

use crate::database::Database;

impl Database for PgPool {
    type Transaction = PgTransaction<'static>;
    type Error = Error;

    async fn begin(&self) -> Result<Self::Transaction, Error> {
        PgPool::begin(self).await
    }

    async fn commit(transaction: Self::Transaction) -> Result<(), Error> {
        transaction.commit().await
    }

    async fn rollback(transaction: Self::Transaction) -> Result<(), Error> {
        transaction.rollback().await
    }

    async fn query(transaction: &mut Self::Transaction, sql: &str, params: &[&[u8]]) -> Result<Option<Vec<u8>>, Error> {
        // Keep the statement prepared only if the application does so with its own. Behind a pooler without
        // prepared statements, the next transaction may get a connection that lacks it.
        let is_persistent = transaction.cached_statements_size() > 0;
        let mut query = sqlx::query_scalar(AssertSqlSafe(sql)).persistent(is_persistent);
        for param in params {
            query = query.bind(*param);
        }
        query.fetch_optional(&mut **transaction).await
    }

    fn sqlstate(error: &Error) -> Option<String> {
        Some(error.as_database_error()?.code()?.into_owned())
    }
}
