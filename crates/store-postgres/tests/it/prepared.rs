//! Prepared statements on direct connections, behind a pooler, and after invalidation.

use oncekey_store::Store;
use oncekey_store_test::samples::claim_for;
use oncekey_store_test::{granted, samples, written};
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::{CommitFaultProxy, Pooler};
use tokio::task::JoinSet;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, NoTls};

use crate::fixture::{clock, migrated, open};

const CLAIM: &str = "ON CONFLICT (id) DO NOTHING";
const OUTCOME: &str = "SET status = o.state";
const READ: &str = "WHERE k.id = ANY";

async fn run_requests(store: &impl Store) {
    for n in 0..10 {
        let claim = claim_for(&format!("key-{n}"));
        granted(&store.claim(claim.clone()).await);
        written(&store.record_outcome(claim.identity.id(), claim.token, samples::completed("x")).await);
        store.get(claim.identity.id()).await.expect("read").expect("record exists");
    }
}

async fn connect(url: &str, driver: &mut JoinSet<()>) -> Client {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await.expect("connects");
    driver.spawn(async move { drop(connection.await) });
    client
}

#[tokio::test]
async fn prepares_only_on_direct_connections() {
    let pooler = Pooler::start(&POSTGRES_15).expect("PgBouncer starts");
    for (address, parses) in [(POSTGRES_15.address(), 1), (pooler.address(), 10)] {
        let (database, cutter) = (migrated(&POSTGRES_15).await, CommitFaultProxy::start(address).await);
        run_requests(&open(&cutter.url(&database), clock()).await).await;
        for statement in [CLAIM, OUTCOME, READ] {
            assert_eq!(cutter.statements(statement), 10, "{statement}");
            assert_eq!(cutter.parsed(statement), parses, "{statement}");
        }
    }
}

/// As a control, the second half shows that named statements fail behind PgBouncer.
#[tokio::test]
async fn leaves_no_state_in_pooled_sessions() {
    let database = migrated(&POSTGRES_15).await;
    let pooler = Pooler::start_with(&POSTGRES_15, 2).expect("PgBouncer starts");
    run_requests(&open(&pooler.url(&database), clock()).await).await;
    let mut drivers = JoinSet::new();
    let [one, other] =
        [connect(&pooler.url(&database), &mut drivers).await, connect(&pooler.url(&database), &mut drivers).await];
    // Hold both backends at once.
    for client in [&one, &other] {
        client.batch_execute("BEGIN").await.expect("begun");
        let session_state = "SELECT (SELECT count(*) FROM pg_prepared_statements WHERE name <> '')::text || current_setting('enable_seqscan')";
        let row = client.query_typed(session_state, &[]).await.expect("a row");
        assert_eq!(row[0].get::<_, &str>(0), "0on");
    }
    for client in [&one, &other] {
        client.batch_execute("COMMIT").await.expect("ended");
    }

    let named = one.prepare("SELECT 1").await.expect("prepared on one of them");
    let is_missing = async |client: &Client| {
        let result = client.query(&named, &[]).await;
        result.is_err_and(|error| error.code() == Some(&SqlState::INVALID_SQL_STATEMENT_NAME))
    };
    // Try each backend while the other is held.
    other.batch_execute("BEGIN").await.expect("begun");
    let missing_on_one = is_missing(&one).await;
    one.batch_execute("BEGIN").await.expect("begun");
    other.batch_execute("COMMIT").await.expect("ended");
    let missing_on_other = is_missing(&other).await;
    assert!(missing_on_one || missing_on_other, "the named statement exists on both backends");
}

/// Altering the table changes the result type of a prepared statement.
#[tokio::test]
async fn stale_statement_is_resent() {
    let (database, cutter) = (migrated(&POSTGRES_15).await, CommitFaultProxy::start(POSTGRES_15.address()).await);
    let store = open(&cutter.url(&database), clock()).await;
    run_requests(&store).await;
    let alter = "ALTER TABLE idempotency_keys ALTER COLUMN namespace TYPE varchar, ADD COLUMN later integer";
    POSTGRES_15.execute(&database, alter).await.expect("altered");
    let before = cutter.statements(READ);
    for n in 0..10 {
        store.get(claim_for(&format!("key-{n}")).identity.id()).await.expect("read").expect("record exists");
    }
    // One statement was rejected and resent.
    assert_eq!(cutter.statements(READ), before + 11);
    granted(&store.claim(claim_for("later")).await);
}
