//! Installing the schema through an application's own driver.

use oncekey_testkit::shared::POSTGRES_15;
use oncekey_tower::postgres::{PostgresOptions, migration_sql};
use sqlx::{AssertSqlSafe, Connection as _, PgConnection};

/// sqlx's migrator runs a script in a transaction, and then writes to a table that it finds through the search path.
#[tokio::test]
async fn sqlx_installs_the_schema() {
    for is_prepared in [false, true] {
        let url = POSTGRES_15.url(&POSTGRES_15.database().await.unwrap());
        let script = AssertSqlSafe(migration_sql(&PostgresOptions::from_url(&url).unwrap()));
        let mut connection = PgConnection::connect(&url).await.unwrap();
        sqlx::query("CREATE TABLE migrations ()").execute(&mut connection).await.unwrap();

        let mut transaction = connection.begin().await.unwrap();
        if is_prepared {
            sqlx::query(script).execute(&mut *transaction).await.unwrap();
        } else {
            sqlx::raw_sql(script).execute(&mut *transaction).await.unwrap();
        }
        sqlx::query("INSERT INTO migrations DEFAULT VALUES").execute(&mut *transaction).await.unwrap();
        transaction.commit().await.unwrap();

        let claim = sqlx::query_scalar::<_, String>("SELECT result FROM oncekey.claim('a', 'k', sha256(''))");
        let mut transaction = connection.begin().await.unwrap();
        assert_eq!(claim.fetch_one(&mut *transaction).await.unwrap(), "claimed");
    }
}
