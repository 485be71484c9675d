//! An upgrade that needs the table's lock while others hold it (protocol rule Q13).

use std::time::Duration;

use oncekey_core::sql::{Schema, Upgrade, VERSION};
use oncekey_testkit::{PostgresServer, Release};
use tokio::task::JoinSet;
use tokio_postgres::error::SqlState;
use tokio_util::sync::CancellationToken;

use crate::fixture::{Shop, SqlClient, Target, installed_database};

const INSTALLED_VERSION: &str = "SELECT version::bigint FROM oncekey.oncekey_schema";

/// Returns the installer of a release that adds a column.
fn next_release() -> String {
    let statements = "ALTER TABLE oncekey.idempotency_keys ADD note text;";
    Schema::default().install_statement_with(&[Upgrade { statements, oldest_supported_version: VERSION }])
}

/// Returns a statement that claims a new key, runs for `duration`, and records a response.
fn request(duration: Duration) -> String {
    format!(
        "SELECT pg_sleep({}), oncekey.complete_text(claim, 201, '{{}}', '') \
         FROM oncekey.claim('a', gen_random_uuid()::text, sha256(''))",
        duration.as_secs_f64()
    )
}

#[tokio::test]
async fn upgrade_gets_its_lock_among_overlapping_handlers() {
    let shop = Shop::open(Target::Postgres15).await;
    let (mut clients, done) = (JoinSet::new(), CancellationToken::new());
    for number in 0..10 {
        // Give each client another duration, so that their transactions do not end together.
        let request = request(Duration::from_millis(500 + 23 * number));
        let (client, done) = (shop.connect().await, done.clone());
        clients.spawn(async move {
            while !done.is_cancelled() {
                client.execute(&request).await;
            }
            client.execute(&request).await;
        });
    }
    let installer = shop.connect().await;
    installer.wait_for("count(*) >= 30 FROM oncekey.idempotency_keys").await;
    installer.execute(&next_release()).await;
    done.cancel();
    clients.join_all().await;
    assert_eq!(installer.count(INSTALLED_VERSION).await, i64::from(VERSION) + 1);
}

/// Autovacuum yields only to a statement that has waited for `deadlock_timeout`, which is one second.
#[tokio::test]
#[ignore = "slow"]
async fn upgrade_gets_its_lock_from_autovacuum() {
    let server = PostgresServer::start_with(Release::V15, "autovacuum_naptime = 1s", &[]).unwrap();
    let db = SqlClient::connect(&server.url(&installed_database(&server).await)).await;
    db.execute(&request(Duration::ZERO)).await;
    // Copy that record into thousands of pages, and make autovacuum pause after each.
    db.execute(
        "ALTER TABLE oncekey.idempotency_keys SET (autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1);
         INSERT INTO oncekey.idempotency_keys SELECT copied.*
         FROM oncekey.idempotency_keys AS k, generate_series(1, 60000) AS n,
            jsonb_populate_record(k, jsonb_build_object('id', md5(n::text))) AS copied;
         SELECT pg_stat_force_next_flush()",
    )
    .await;
    let is_vacuuming = "query ~ '^autovacuum: .*idempotency_keys' AND wait_event = 'VacuumDelay'";
    db.wait_for(&format!("EXISTS (SELECT FROM pg_stat_activity WHERE {is_vacuuming})")).await;
    db.execute(&next_release()).await;
    assert_eq!(db.count(INSTALLED_VERSION).await, i64::from(VERSION) + 1);
}

#[tokio::test]
async fn upgrade_that_never_gets_its_lock_changes_nothing_and_can_be_repeated() {
    let shop = Shop::open(Target::Postgres15).await;
    let (installer, blocker) = (shop.connect().await, shop.connect().await);
    blocker.execute(&format!("BEGIN; {}", request(Duration::ZERO))).await;

    let without_waits = next_release().replace("200 * attempt", "1").replace("pg_sleep(1)", "pg_sleep(0)");
    let error = installer.client.batch_execute(&without_waits).await.expect_err("the table is in use");
    assert_eq!(error.code(), Some(&SqlState::LOCK_NOT_AVAILABLE));
    assert!(format!("{error:?}").contains("docs/upgrade.md"), "{error:?}");
    assert_eq!(installer.count(INSTALLED_VERSION).await, i64::from(VERSION));

    let query = oncekey_testkit::docs::samples()
        .into_iter()
        .find(|sample| sample.page == "docs/upgrade.md" && sample.code.contains("pg_locks"))
        .expect("the guide has a query for the blockers");
    let rows = installer.client.query(&query.code, &[]).await.expect("list the blockers");
    let pid = blocker.count("SELECT pg_backend_pid()::bigint").await;
    assert_eq!(rows.iter().map(|row| i64::from(row.get::<_, i32>("pid"))).collect::<Vec<_>>(), [pid]);

    blocker.execute("COMMIT").await;
    installer.execute(&next_release()).await;
}
