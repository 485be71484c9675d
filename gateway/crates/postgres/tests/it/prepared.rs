//! Prepared statements on direct connections, behind a pooler, and after invalidation.
//!
//! The proxy injects no faults here. For the statements that contain a given text, `statements`
//! counts the executions and `parsed` counts how often they were parsed.

use oncekey_store::StoreHandle;
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::store::samples::claim_for;
use oncekey_testkit::store::{samples, written};
use oncekey_testkit::{CommitFaultProxy, Pooler};
use tokio_postgres::error::SqlState;

use crate::fixture::{SqlClient, StoreExt, clock, migrated, open};

// Fragments of SQL that identify the store's statements.
const CLAIM: &str = "ON CONFLICT (id) DO NOTHING";
const OUTCOME: &str = "state = outcome.state";
const READ: &str = "WHERE k.id = ANY";

async fn run_requests(store: &StoreHandle) {
    for n in 0..10 {
        let claim = store.grant(&format!("key-{n}")).await;
        written(&store.end(&claim, samples::completed("x")).await);
        store.snapshot(&claim).await;
    }
}

#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn prepares_only_on_direct_connections() {
    let pooler = Pooler::start(&POSTGRES_15).expect("PgBouncer starts");
    for (address, parses) in [(POSTGRES_15.address(), 1), (pooler.address(), 10)] {
        let database = migrated(&POSTGRES_15).await;
        let proxy = CommitFaultProxy::start(address).await;
        run_requests(&open(&proxy.url(&database), clock()).await).await;
        for statement in [CLAIM, OUTCOME, READ] {
            assert_eq!(proxy.statements(statement), 10, "{statement}");
            assert_eq!(proxy.parsed(statement), parses, "{statement}");
        }
    }
}

/// As a control, the second half shows that named statements fail behind PgBouncer.
#[tokio::test]
#[ignore = "needs PgBouncer"]
async fn leaves_no_state_in_pooled_sessions() {
    let database = migrated(&POSTGRES_15).await;
    let pooler = Pooler::start_with(&POSTGRES_15, 2).expect("PgBouncer starts");
    run_requests(&open(&pooler.url(&database), clock()).await).await;
    let one = SqlClient::connect_to(&pooler.url(&database)).await;
    let other = SqlClient::connect_to(&pooler.url(&database)).await;
    // Hold both backends at once.
    for db in [&one, &other] {
        db.execute("BEGIN").await;
        let session_state = "SELECT (SELECT count(*) FROM pg_prepared_statements WHERE name <> '')::text || current_setting('enable_seqscan')";
        let row = db.client.query_typed(session_state, &[]).await.expect("query should succeed");
        // No prepared statements ("0"), and `enable_seqscan` still has its default ("on").
        assert_eq!(row[0].get::<_, &str>(0), "0on");
    }
    for db in [&one, &other] {
        db.execute("COMMIT").await;
    }

    let named = one.client.prepare("SELECT 1").await.expect("prepared on one of them");
    let is_missing = async |db: &SqlClient| {
        let result = db.client.query(&named, &[]).await;
        result.is_err_and(|error| error.code() == Some(&SqlState::INVALID_SQL_STATEMENT_NAME))
    };
    // Try each backend while the other is held.
    other.execute("BEGIN").await;
    let missing_on_one = is_missing(&one).await;
    one.execute("BEGIN").await;
    other.execute("COMMIT").await;
    let missing_on_other = is_missing(&other).await;
    assert!(missing_on_one || missing_on_other, "the named statement exists on both backends");
}

/// Altering the table changes the result type of a prepared statement.
#[tokio::test]
async fn stale_statement_is_resent() {
    let database = migrated(&POSTGRES_15).await;
    let proxy = CommitFaultProxy::start(POSTGRES_15.address()).await;
    let store = open(&proxy.url(&database), clock()).await;
    run_requests(&store).await;
    let alter = "ALTER TABLE oncekey.idempotency_keys ALTER COLUMN namespace TYPE varchar, ADD COLUMN later integer";
    POSTGRES_15.execute(&database, alter).await.expect("altered");
    let before = proxy.statements(READ);
    for n in 0..10 {
        store.snapshot(&claim_for(&format!("key-{n}"))).await;
    }
    // One statement was rejected and resent.
    assert_eq!(proxy.statements(READ), before + 11);
    store.grant("later").await;
}
