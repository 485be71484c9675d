//! The adapter for SeaORM 2.

use sea_orm::{ConnectionTrait, DatabaseConnection, DatabaseTransaction, DbBackend, DbErr};
use sea_orm::{RuntimeErr, Statement, TransactionTrait};

/// Lets oncekey use a pool of SeaORM. A closure gets a `&mut DatabaseTransaction`.
#[derive(Clone)]
pub struct SeaOrm(pub DatabaseConnection);

impl oncekey::Database for SeaOrm {
    type Transaction = Box<DatabaseTransaction>;
    type Error = DbErr;

    async fn begin(&self) -> Result<Self::Transaction, DbErr> {
        self.0.begin().await.map(Box::new)
    }

    async fn commit(tx: Self::Transaction) -> Result<(), DbErr> {
        tx.commit().await
    }

    async fn rollback(tx: Self::Transaction) -> Result<(), DbErr> {
        tx.rollback().await
    }

    async fn query(tx: &mut Self::Transaction, sql: &str, params: &[&[u8]]) -> Result<Option<Vec<u8>>, DbErr> {
        let values = params.iter().map(|param| param.to_vec().into());
        let row = tx.query_one_raw(Statement::from_sql_and_values(DbBackend::Postgres, sql, values)).await?;
        row.map(|row| row.try_get("", "result")).transpose()
    }

    fn sqlstate(error: &DbErr) -> Option<String> {
        let (DbErr::Query(RuntimeErr::SqlxError(error)) | DbErr::Exec(RuntimeErr::SqlxError(error))) = error else {
            return None;
        };
        Some(error.as_database_error()?.code()?.into_owned())
    }
}
