//! The adapter for diesel-async.

use diesel::QueryableByName;
use diesel::sql_types::Binary;
use diesel_async::{AsyncPgConnection, RunQueryDsl};

/// Lets oncekey run statements in a diesel-async transaction.
pub struct Diesel<'a>(pub &'a mut AsyncPgConnection);

#[derive(QueryableByName)]
struct Row {
    #[diesel(sql_type = Binary)]
    result: Vec<u8>,
}

impl oncekey_tower::postgres::Transaction for Diesel<'_> {
    type Error = diesel::result::Error;

    async fn query_bytes(&mut self, sql: &str, params: &[&[u8]]) -> Result<Vec<u8>, Self::Error> {
        let mut query = diesel::sql_query(sql).into_boxed();
        for param in params {
            query = query.bind::<Binary, _>(param.to_vec());
        }
        Ok(query.get_result::<Row>(self.0).await?.result)
    }
}
