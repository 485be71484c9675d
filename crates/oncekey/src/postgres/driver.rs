//! Runs statements in the transactions of the supported drivers.

use tokio_postgres::types::{ToSql, Type};

use super::error::Error;

/// An open transaction of tokio-postgres, deadpool-postgres or sqlx.
///
/// Pass the outermost transaction. Committing a nested one only releases its savepoint.
pub trait Transaction: private::Driver {}

impl<T: private::Driver> Transaction for T {}

pub(super) use private::Param;

/// The columns that every statement selects: its result as JSON, and a response body.
pub(super) type Row = (String, Option<Vec<u8>>);

mod private {
    use super::{Error, Row};

    /// A statement's parameter. Other types are passed as text and cast in SQL.
    #[derive(Clone, Copy)]
    pub enum Param<'a> {
        Text(&'a str),
        Bytes(&'a [u8]),
    }

    pub trait Driver: Send + Sized {
        fn fetch_row(&mut self, sql: &str, params: &[Param<'_>]) -> impl Future<Output = Result<Row, Error>> + Send;

        fn commit_transaction(self) -> impl Future<Output = Result<(), Error>> + Send;
    }
}

/// Does not prepare the statement, which saves a round trip and works behind any pooler.
async fn fetch_row(
    transaction: &tokio_postgres::Transaction<'_>,
    sql: &str,
    params: &[Param<'_>],
) -> Result<Row, Error> {
    let params = params.iter().map(|param| -> (&(dyn ToSql + Sync), Type) {
        match param {
            Param::Text(text) => (text, Type::TEXT),
            Param::Bytes(bytes) => (bytes, Type::BYTEA),
        }
    });
    let params: Vec<_> = params.collect();
    let row = transaction.query_typed_one(sql, &params).await?;
    Ok((row.try_get(0)?, row.try_get(1)?))
}

impl private::Driver for tokio_postgres::Transaction<'_> {
    async fn fetch_row(&mut self, sql: &str, params: &[Param<'_>]) -> Result<Row, Error> {
        fetch_row(self, sql, params).await
    }

    async fn commit_transaction(self) -> Result<(), Error> {
        self.commit().await.map_err(|error| Error::Commit(error.into()))
    }
}

impl private::Driver for deadpool_postgres::Transaction<'_> {
    async fn fetch_row(&mut self, sql: &str, params: &[Param<'_>]) -> Result<Row, Error> {
        fetch_row(self, sql, params).await
    }

    async fn commit_transaction(self) -> Result<(), Error> {
        self.commit().await.map_err(|error| Error::Commit(error.into()))
    }
}

#[cfg(feature = "sqlx")]
impl private::Driver for sqlx::Transaction<'_, sqlx::Postgres> {
    async fn fetch_row(&mut self, sql: &str, params: &[Param<'_>]) -> Result<Row, Error> {
        // Only the schema's name varies, and `Schema` has validated it.
        let mut query = sqlx::query_as(sqlx::AssertSqlSafe(sql));
        for param in params {
            query = match *param {
                Param::Text(text) => query.bind(text),
                Param::Bytes(bytes) => query.bind(bytes),
            };
        }
        Ok(query.fetch_one(&mut **self).await?)
    }

    async fn commit_transaction(self) -> Result<(), Error> {
        self.commit().await.map_err(|error| Error::Commit(error.into()))
    }
}
