//! [`Database`] for the `Pool` of deadpool-postgres. A closure gets a `&mut` [`Transaction`].

use std::ops::Deref;

use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Error};

use super::guard::{Guard, Pooled};
use crate::database::Database;

/// A connection with an open transaction. `C` is `deadpool_postgres::Client`.
///
/// It dereferences to a shared `Client`, which has every method for queries. That leaves out `Client::transaction`,
/// which would end oncekey's transaction. Use [`savepoint`](Self::savepoint) instead.
pub struct Transaction<C: Pooled>(Guard<C>);

impl<C: Pooled + Deref<Target: Deref<Target = Client>>> Transaction<C> {
    /// Runs `work`, and undoes only its writes if it fails. The transaction can then go on.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future keeps the writes that `work` has made so far.
    pub async fn savepoint<T, E: From<Error>>(&self, work: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        self.batch_execute("SAVEPOINT nested").await?;
        let result = work.await;
        let end = if result.is_ok() { "RELEASE nested" } else { "ROLLBACK TO nested; RELEASE nested" };
        self.batch_execute(end).await?;
        result
    }

    async fn end(self, statement: &str) -> Result<(), Error> {
        self.batch_execute(statement).await?;
        self.0.release();
        Ok(())
    }
}

impl<C: Pooled> Deref for Transaction<C> {
    type Target = C;

    fn deref(&self) -> &C {
        self.0.get()
    }
}

/// Runs a statement without preparing it, so that it works behind any pooler.
async fn query(client: &Client, sql: &str, params: &[&[u8]]) -> Result<Option<Vec<u8>>, Error> {
    let params: Vec<_> = params.iter().map(|param| (param as &(dyn ToSql + Sync), Type::BYTEA)).collect();
    client.query_typed(sql, &params).await?.first().map(|row| row.try_get("result")).transpose()
}

/// Implements the traits for one version of deadpool-postgres.
macro_rules! implement {
    ($deadpool:ident) => {
        impl Database for $deadpool::Pool {
            type Transaction = Box<Transaction<$deadpool::Client>>;
            type Error = $deadpool::PoolError;

            const IS_BEGIN_CANCEL_SAFE: bool = true;

            async fn begin(&self) -> Result<Self::Transaction, Self::Error> {
                let transaction = Box::new(Transaction(Guard::new(self.get().await?)));
                transaction.batch_execute("BEGIN").await?;
                Ok(transaction)
            }

            async fn commit(transaction: Self::Transaction) -> Result<(), Self::Error> {
                Ok(transaction.end("COMMIT").await?)
            }

            async fn rollback(transaction: Self::Transaction) -> Result<(), Self::Error> {
                Ok(transaction.end("ROLLBACK").await?)
            }

            async fn query(
                transaction: &mut Self::Transaction,
                sql: &str,
                params: &[&[u8]],
            ) -> Result<Option<Vec<u8>>, Self::Error> {
                Ok(query(transaction, sql, params).await?)
            }

            fn sqlstate(error: &Self::Error) -> Option<String> {
                let $deadpool::PoolError::Backend(error) = error else { return None };
                Some(error.code()?.code().to_owned())
            }
        }

        impl Pooled for $deadpool::Client {
            async fn roll_back(&mut self) -> bool {
                self.batch_execute("ROLLBACK").await.is_ok()
            }

            fn close(self) {
                drop(Self::take(self));
            }
        }
    };
}

#[cfg(feature = "deadpool-postgres-0_14")]
implement!(deadpool_postgres_0_14);
#[cfg(feature = "deadpool-postgres-0_15")]
implement!(deadpool_postgres);
