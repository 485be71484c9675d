//! The adapter for diesel-async 0.10, with its deadpool feature.

use std::ops::{Deref, DerefMut};

use diesel::result::{DatabaseErrorKind, Error};
use diesel::sql_types::Binary;
use diesel::{OptionalExtension, QueryableByName};
use diesel_async::pooled_connection::PoolableConnection;
use diesel_async::pooled_connection::deadpool::{Object, Pool};
use diesel_async::{AnsiTransactionManager, AsyncPgConnection, RunQueryDsl, TransactionManager};

/// Lets oncekey use a pool of diesel-async. A closure gets a `&mut AsyncPgConnection`.
#[derive(Clone)]
pub struct Diesel(pub Pool<AsyncPgConnection>);

impl oncekey::Database for Diesel {
    type Transaction = Transaction;
    type Error = Error;

    async fn begin(&self) -> Result<Transaction, Error> {
        let unavailable = |message| Error::DatabaseError(DatabaseErrorKind::UnableToSendCommand, Box::new(message));
        let mut tx = Transaction(Some(self.0.get().await.map_err(|error| unavailable(error.to_string()))?));
        AnsiTransactionManager::begin_transaction(&mut *tx).await?;
        Ok(tx)
    }

    async fn commit(mut tx: Transaction) -> Result<(), Error> {
        AnsiTransactionManager::commit_transaction(&mut *tx).await?;
        tx.return_to_pool()
    }

    async fn rollback(mut tx: Transaction) -> Result<(), Error> {
        AnsiTransactionManager::rollback_transaction(&mut *tx).await?;
        tx.return_to_pool()
    }

    async fn query(tx: &mut Transaction, sql: &str, params: &[&[u8]]) -> Result<Option<Vec<u8>>, Error> {
        #[derive(QueryableByName)]
        struct Row {
            #[diesel(sql_type = Binary)]
            result: Vec<u8>,
        }
        let mut query = diesel::sql_query(sql).into_boxed();
        for param in params {
            query = query.bind::<Binary, _>(param.to_vec());
        }
        Ok(query.get_result::<Row>(&mut **tx).await.optional()?.map(|row| row.result))
    }

    fn sqlstate(error: &Error) -> Option<String> {
        let Error::DatabaseError(_, details) = error else { return None };
        details.sqlstate().map(|state| state.to_string())
    }
}

/// A connection with an open transaction.
pub struct Transaction(Option<Object<AsyncPgConnection>>);

impl Transaction {
    /// Fails if the transaction is still open. If the closure has cancelled a nested transaction, Diesel ends only
    /// that one's savepoint, and a client would be told of a success that never committed.
    fn return_to_pool(mut self) -> Result<(), Error> {
        if self.is_broken() {
            return Err(Error::BrokenTransactionManager);
        }
        self.0 = None;
        Ok(())
    }
}

impl Drop for Transaction {
    /// Closes the connection, which rolls back. In the pool, it would keep the transaction open and the key blocked.
    fn drop(&mut self) {
        drop(self.0.take().map(Object::take));
    }
}

impl Deref for Transaction {
    type Target = AsyncPgConnection;

    fn deref(&self) -> &AsyncPgConnection {
        self.0.as_ref().expect("the transaction is open")
    }
}

impl DerefMut for Transaction {
    fn deref_mut(&mut self) -> &mut AsyncPgConnection {
        self.0.as_mut().expect("the transaction is open")
    }
}
