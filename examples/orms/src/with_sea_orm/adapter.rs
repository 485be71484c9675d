//! The adapter for SeaORM.

use sea_orm::{ConnectionTrait, DatabaseTransaction, DbBackend, DbErr, Statement};

/// Lets oncekey run statements in a SeaORM transaction.
pub struct SeaOrm<'a>(pub &'a DatabaseTransaction);

impl oncekey_tower::postgres::Transaction for SeaOrm<'_> {
    type Error = DbErr;

    async fn query_bytes(&mut self, sql: &str, params: &[&[u8]]) -> Result<Vec<u8>, DbErr> {
        let values = params.iter().map(|param| param.to_vec().into());
        let statement = Statement::from_sql_and_values(DbBackend::Postgres, sql, values);
        let row = self.0.query_one_raw(statement).await?;
        row.ok_or_else(|| DbErr::RecordNotFound(sql.to_owned()))?.try_get("", "result")
    }
}
