//! [`Database`] for diesel-async's deadpool `Pool`. A closure gets a `&mut AsyncPgConnection`.

use std::ops::{Deref, DerefMut};

use diesel::result::{DatabaseErrorKind, Error};
use diesel::sql_types::Binary;
use diesel::{OptionalExtension as _, QueryableByName};
use diesel_async::pooled_connection::PoolableConnection as _;
use diesel_async::pooled_connection::deadpool::{Object, Pool};
use diesel_async::{AnsiTransactionManager, AsyncPgConnection};
use diesel_async::{RunQueryDsl as _, SimpleAsyncConnection as _, TransactionManager as _};

use super::guard::{Guard, Pooled};
use crate::database::Database;

impl Database for Pool<AsyncPgConnection> {
    type Transaction = Transaction;
    type Error = Error;

    const IS_BEGIN_CANCEL_SAFE: bool = true;

    async fn begin(&self) -> Result<Transaction, Error> {
        let unavailable = |message| Error::DatabaseError(DatabaseErrorKind::UnableToSendCommand, Box::new(message));
        let connection = self.get().await.map_err(|error| unavailable(error.to_string()))?;
        let mut transaction = Transaction(Guard::new(connection));
        AnsiTransactionManager::begin_transaction(&mut *transaction).await?;
        Ok(transaction)
    }

    async fn commit(mut transaction: Transaction) -> Result<(), Error> {
        AnsiTransactionManager::commit_transaction(&mut *transaction).await?;
        transaction.release()
    }

    async fn rollback(mut transaction: Transaction) -> Result<(), Error> {
        AnsiTransactionManager::rollback_transaction(&mut *transaction).await?;
        transaction.release()
    }

    async fn query(transaction: &mut Transaction, sql: &str, params: &[&[u8]]) -> Result<Option<Vec<u8>>, Error> {
        #[derive(QueryableByName)]
        struct Row {
            #[diesel(sql_type = Binary)]
            result: Vec<u8>,
        }
        let mut query = diesel::sql_query(sql).into_boxed();
        for param in params {
            query = query.bind::<Binary, _>(param.to_vec());
        }
        Ok(query.get_result::<Row>(&mut **transaction).await.optional()?.map(|row| row.result))
    }

    fn sqlstate(error: &Error) -> Option<String> {
        let Error::DatabaseError(_, details) = error else { return None };
        details.sqlstate().map(|state| state.to_string())
    }
}

impl Pooled for Object<AsyncPgConnection> {
    /// Sends `ROLLBACK` directly, because Diesel's transaction manager may have been interrupted, or would end only a
    /// savepoint. If the manager still counts a transaction as open, the connection is not used again.
    async fn roll_back(&mut self) -> bool {
        self.batch_execute("ROLLBACK").await.is_ok() && !self.is_broken()
    }

    fn close(self) {
        drop(Self::take(self));
    }
}

/// A connection with an open transaction.
pub struct Transaction(Guard<Object<AsyncPgConnection>>);

impl Transaction {
    /// Returns the connection to the pool, or fails if its transaction is still open. If the closure has cancelled a
    /// nested transaction, Diesel ends only that one's savepoint, and a client would be told of a success that never
    /// committed.
    fn release(mut self) -> Result<(), Error> {
        if self.is_broken() {
            return Err(Error::BrokenTransactionManager);
        }
        self.0.release();
        Ok(())
    }
}

impl Deref for Transaction {
    type Target = AsyncPgConnection;

    fn deref(&self) -> &AsyncPgConnection {
        self.0.get()
    }
}

impl DerefMut for Transaction {
    fn deref_mut(&mut self) -> &mut AsyncPgConnection {
        self.0.get_mut()
    }
}
