//! Runs statements in the application's transaction, whichever library it belongs to.

use oncekey_core::sql::Schema;
use tokio_postgres::types::{ToSql, Type};

use super::error::Error;

/// An open PostgreSQL transaction, in which oncekey can run a statement.
///
/// It is implemented for the transactions of tokio-postgres and, with the `sqlx` feature, of sqlx. For
/// deadpool-postgres, pass `&mut *transaction`. For any other library, implement it on a wrapper. The guide
/// "SeaORM and Diesel" in the book has two to copy.
///
/// An implementation has nothing to guarantee. oncekey asks the server whether the statements run in a
/// transaction, and refuses a pool or an idle connection. It never commits, so it cannot take the release of a
/// savepoint for a commit.
///
/// ```
/// use oncekey_tower::postgres::Transaction;
/// use tokio_postgres::types::ToSql;
///
/// /// A connection on which the application has run `BEGIN` itself.
/// struct Begun<'a>(&'a tokio_postgres::Client);
///
/// impl Transaction for Begun<'_> {
///     type Error = tokio_postgres::Error;
///
///     async fn query_bytes(&mut self, sql: &str, params: &[&[u8]]) -> Result<Vec<u8>, Self::Error> {
///         let params: Vec<_> = params.iter().map(|param| param as &(dyn ToSql + Sync)).collect();
///         self.0.query_one(sql, &params).await?.try_get("result")
///     }
/// }
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a transaction that oncekey knows",
    note = "pass `&mut transaction`, and not a pool or a connection; sqlx 0.9 needs oncekey's feature `sqlx`",
    note = "for SeaORM, Diesel or another library, implement `oncekey_tower::postgres::Transaction` on a wrapper"
)]
pub trait Transaction: Send {
    /// The library's error, which becomes the source of [`Error::Database`].
    type Error: std::error::Error + Send + Sync + 'static;

    /// Runs `sql` with `params` as `$1`, `$2` and so on, and returns its only value.
    ///
    /// Every parameter is a `bytea`. The statement returns one row with one column, `result`, which is a `bytea`
    /// and never null. It contains no data, so there are only a few different ones to prepare.
    fn query_bytes(&mut self, sql: &str, params: &[&[u8]])
    -> impl Future<Output = Result<Vec<u8>, Self::Error>> + Send;
}

impl Transaction for tokio_postgres::Transaction<'_> {
    type Error = tokio_postgres::Error;

    /// Does not prepare the statement, which saves a round trip and works behind any pooler.
    async fn query_bytes(&mut self, sql: &str, params: &[&[u8]]) -> Result<Vec<u8>, Self::Error> {
        let params: Vec<_> = params.iter().map(|param| (param as &(dyn ToSql + Sync), Type::BYTEA)).collect();
        self.query_typed_one(sql, &params).await?.try_get(0)
    }
}

#[cfg(feature = "sqlx")]
impl Transaction for sqlx::Transaction<'_, sqlx::Postgres> {
    type Error = sqlx::Error;

    async fn query_bytes(&mut self, sql: &str, params: &[&[u8]]) -> Result<Vec<u8>, Self::Error> {
        // Only the schema's name varies, and `Schema` has validated it.
        let mut query = sqlx::query_scalar(sqlx::AssertSqlSafe(sql));
        for param in params {
            query = query.bind(*param);
        }
        query.fetch_one(&mut **self).await
    }
}

/// An SQL expression of the type `bytea`, whose value is never empty.
pub(super) struct Expression<'a> {
    pub(super) sql: &'static str,
    pub(super) schema: &'a Schema,
    pub(super) params: &'a [&'a [u8]],
}

impl Expression<'_> {
    /// Evaluates the expression, or fails with [`Error::NotInTransaction`].
    ///
    /// Outside a transaction, each statement has one of its own. So two statements see the same start time only if
    /// they share one.
    pub(super) async fn in_transaction(&self, transaction: &mut impl Transaction) -> Result<Vec<u8>, Error> {
        const STARTED: &str = "SELECT timestamptz_send(now()) AS result";
        let started = transaction.query_bytes(STARTED, &[]).await.map_err(Error::database)?;
        let params = [self.params, &[&started]].concat();
        let condition = format!("timestamptz_send(now()) = ${}", params.len());
        self.evaluate_if(transaction, &condition, &params).await?.ok_or(Error::NotInTransaction)
    }

    /// Evaluates the expression, or fails with [`Error::NoWrites`].
    ///
    /// Only an earlier statement can have written, so this proves a transaction too, in one round trip.
    pub(super) async fn after_writes(&self, transaction: &mut impl Transaction) -> Result<Vec<u8>, Error> {
        let condition = "pg_current_xact_id_if_assigned() IS NOT NULL";
        self.evaluate_if(transaction, condition, self.params).await?.ok_or(Error::NoWrites)
    }

    async fn evaluate_if(
        &self,
        transaction: &mut impl Transaction,
        condition: &str,
        params: &[&[u8]],
    ) -> Result<Option<Vec<u8>>, Error> {
        let sql = format!("SELECT CASE WHEN {condition} THEN {} ELSE '' END AS result", self.schema.qualify(self.sql));
        let result = transaction.query_bytes(&sql, params).await.map_err(Error::database)?;
        Ok(Some(result).filter(|result| !result.is_empty()))
    }
}
