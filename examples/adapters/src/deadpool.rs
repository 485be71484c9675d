//! The adapter for deadpool-postgres 0.14.

use std::ops::Deref;

use deadpool_postgres::{Client, Pool, PoolError};
use tokio_postgres::Error;
use tokio_postgres::types::{ToSql, Type};

/// Lets oncekey use a pool of deadpool-postgres. A closure gets a `&mut Transaction`.
#[derive(Clone)]
pub struct Deadpool(pub Pool);

impl oncekey::Database for Deadpool {
    type Transaction = Box<Transaction>;
    type Error = PoolError;

    async fn begin(&self) -> Result<Self::Transaction, PoolError> {
        let tx = Box::new(Transaction(Some(self.0.get().await?)));
        tx.batch_execute("BEGIN").await?;
        Ok(tx)
    }

    async fn commit(tx: Self::Transaction) -> Result<(), PoolError> {
        tx.end("COMMIT").await
    }

    async fn rollback(tx: Self::Transaction) -> Result<(), PoolError> {
        tx.end("ROLLBACK").await
    }

    async fn query(tx: &mut Self::Transaction, sql: &str, params: &[&[u8]]) -> Result<Option<Vec<u8>>, PoolError> {
        // `query_typed_opt` does not prepare the statement, so it works behind any pooler.
        let params: Vec<_> = params.iter().map(|param| (param as &(dyn ToSql + Sync), Type::BYTEA)).collect();
        Ok(tx.query_typed_opt(sql, &params).await?.map(|row| row.try_get("result")).transpose()?)
    }

    fn sqlstate(error: &PoolError) -> Option<String> {
        let PoolError::Backend(error) = error else { return None };
        Some(error.code()?.code().to_owned())
    }
}

/// A connection with an open transaction.
///
/// It dereferences to a shared `Client`, which has every method for queries. That leaves out `Client::transaction`,
/// which would end oncekey's transaction. Use [`savepoint`](Self::savepoint) instead.
pub struct Transaction(Option<Client>);

impl Transaction {
    /// Runs `work`, and undoes only its writes if it fails.
    pub async fn savepoint<T, E: From<Error>>(&self, work: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        self.batch_execute("SAVEPOINT nested").await?;
        let result = work.await;
        self.batch_execute(if result.is_ok() { "RELEASE nested" } else { "ROLLBACK TO nested; RELEASE nested" })
            .await?;
        result
    }

    async fn end(mut self, statement: &str) -> Result<(), PoolError> {
        self.batch_execute(statement).await?;
        self.0 = None; // Returns the connection to the pool.
        Ok(())
    }
}

impl Drop for Transaction {
    /// Closes the connection, which rolls back. In the pool, it would keep the transaction open for its next user.
    fn drop(&mut self) {
        drop(self.0.take().map(Client::take));
    }
}

impl Deref for Transaction {
    type Target = Client;

    fn deref(&self) -> &Client {
        self.0.as_ref().expect("the transaction is open")
    }
}
