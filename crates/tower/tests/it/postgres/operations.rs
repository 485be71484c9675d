//! `Operation` without the layer, on each driver.

use std::time::Duration;

use deadpool_postgres::{Manager, Pool};
use http::{HeaderValue, Response};
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::wait_until;
use oncekey_tower::postgres::{ClaimResult, Error, Operation, OperationClaim, Schema, Transaction};
use tokio_postgres::NoTls;
use tokio_postgres::error::SqlState;

const BODY: &[u8] = b"\n\0\xff\\x00";

/// Returns the URL of a new database that has only the schema `custom`.
async fn database() -> String {
    let url = POSTGRES_15.url(&POSTGRES_15.database().await.unwrap());
    oncekey_tower::postgres::open(&format!("{url}?oncekey_schema=custom")).await.unwrap();
    url
}

fn pool(url: &str) -> Pool {
    Pool::builder(Manager::new(url.parse().unwrap(), NoTls)).build().unwrap()
}

fn schema() -> Schema {
    "custom".parse().unwrap()
}

fn operation(key: &str, payload: &str) -> Operation {
    Operation::new("acc-1", key, payload).schema(schema()).route("invoices")
}

async fn claim(operation: &Operation, transaction: &mut impl Transaction) -> OperationClaim {
    match operation.claim(transaction).await.unwrap() {
        ClaimResult::Claimed(claim) => claim,
        other => panic!("expected a claim: {other:?}"),
    }
}

/// Takes one key through every result. `first` and `second` are open transactions.
async fn assert_results<T: Transaction>(mut first: T, commit: impl AsyncFnOnce(T), second: &mut impl Transaction) {
    let invoice = operation("k", "invoice");
    let claim = claim(&invoice, &mut first).await;
    assert!(matches!(invoice.claim(second).await.unwrap(), ClaimResult::InProgress));

    let response = Response::builder().status(201).header("Link", "b").header("Link", "a").header("X-Name", "é");
    let sent = response.body(BODY).unwrap();
    claim.complete(&mut first, &sent).await.unwrap();
    commit(first).await;
    let ClaimResult::Completed(replay) = invoice.claim(second).await.unwrap() else { panic!("expected a replay") };
    assert_eq!((replay.status(), replay.headers(), &replay.body()[..]), (sent.status(), sent.headers(), BODY));

    assert!(matches!(operation("k", "other").claim(second).await.unwrap(), ClaimResult::KeyReused));
    let elsewhere = invoice.namespace("other".parse().unwrap()).claim(second).await.unwrap();
    assert!(matches!(elsewhere, ClaimResult::Claimed(_)));
    let invalid = operation("not a key", "").claim(second).await.unwrap_err();
    let is_about_key = |source: &dyn std::error::Error| format!("{source:?}").contains("visible ASCII");
    assert!(
        matches!(&invalid, Error::Database(source) if source.is::<T::Error>() && is_about_key(&**source)),
        "{invalid:?}"
    );
}

#[tokio::test]
async fn tokio_postgres_reports_each_result() {
    let pool = pool(&database().await);
    let (mut first, mut second) = (pool.get().await.unwrap(), pool.get().await.unwrap());
    let unpooled = tokio_postgres::Client::transaction(&mut first).await.unwrap();
    let commit = async |transaction: tokio_postgres::Transaction| transaction.commit().await.unwrap();
    assert_results(unpooled, commit, &mut *second.transaction().await.unwrap()).await;
}

#[tokio::test]
async fn sqlx_reports_each_result() {
    let pool = sqlx::PgPool::connect(&database().await).await.unwrap();
    let commit = async |transaction: sqlx::PgTransaction| transaction.commit().await.unwrap();
    assert_results(pool.begin().await.unwrap(), commit, &mut pool.begin().await.unwrap()).await;
}

#[tokio::test]
async fn outcomes_of_claims_with_a_lease_are_reported() {
    let mut client = pool(&database().await).get().await.unwrap();
    for outcome in ["unknown", "completed"] {
        let claim = format!("custom.claim('acc-1', '{outcome}', sha256('invoice'), lease => '1 hour')");
        client.batch_execute(&format!("SELECT custom.finish(claim, '{outcome}', 201) FROM {claim}")).await.unwrap();
    }
    let mut transaction = tokio_postgres::Client::transaction(&mut client).await.unwrap();
    let result = operation("unknown", "invoice").claim(&mut transaction).await.unwrap();
    assert!(matches!(result, ClaimResult::Unknown), "{result:?}");
    let result = operation("completed", "invoice").claim(&mut transaction).await.unwrap();
    assert!(matches!(&result, ClaimResult::CompletedWithoutBody(head) if head.status() == 201), "{result:?}");
}

#[tokio::test]
async fn key_is_free_unless_its_response_is_committed() {
    let mut client = pool(&database().await).get().await.unwrap();
    let invoice = operation("k", "invoice");

    let mut transaction = tokio_postgres::Client::transaction(&mut client).await.unwrap();
    let operation_id = claim(&invoice, &mut transaction).await.operation_id();
    let forgotten = transaction.commit().await.unwrap_err();
    assert_eq!(forgotten.code(), Some(&SqlState::INVALID_TRANSACTION_TERMINATION));

    let mut transaction = tokio_postgres::Client::transaction(&mut client).await.unwrap();
    claim(&invoice, &mut transaction).await.release(&mut transaction).await.unwrap();
    transaction.commit().await.unwrap();

    let mut transaction = tokio_postgres::Client::transaction(&mut client).await.unwrap();
    claim(&invoice, &mut transaction).await.complete(&mut transaction, &Response::new("sent")).await.unwrap();
    transaction.rollback().await.unwrap();

    let mut transaction = tokio_postgres::Client::transaction(&mut client).await.unwrap();
    let binary = Response::builder().header("X-Name", HeaderValue::from_bytes(b"\xff").unwrap());
    let response = binary.body("").unwrap();
    let error = claim(&invoice, &mut transaction).await.complete(&mut transaction, &response).await.unwrap_err();
    transaction.rollback().await.unwrap();
    assert!(matches!(error, Error::InvalidResponse(_)), "{error:?}");

    let mut transaction = tokio_postgres::Client::transaction(&mut client).await.unwrap();
    assert_eq!(claim(&invoice, &mut transaction).await.operation_id(), operation_id);
}

#[tokio::test]
async fn record_expires_after_its_ttl() {
    let pool = sqlx::PgPool::connect(&database().await).await.unwrap();
    let mut transaction = pool.begin().await.unwrap();
    for operation in [operation("kept", ""), operation("expired", "").ttl(Duration::from_millis(1))] {
        claim(&operation, &mut transaction).await.complete(&mut transaction, &Response::new("")).await.unwrap();
    }
    transaction.commit().await.unwrap();
    let deleted = wait_until("an expired record", async || {
        let sweep = sqlx::query_scalar::<_, i32>("SELECT custom.sweep()");
        Some(sweep.fetch_one(&pool).await.unwrap()).filter(|deleted| *deleted > 0)
    });
    assert_eq!(deleted.await, 1);
    let remaining = sqlx::query_as::<_, (String, String)>("SELECT idempotency_key, route FROM custom.idempotency_keys");
    assert_eq!(remaining.fetch_all(&pool).await.unwrap(), [("kept".to_owned(), "invoices".to_owned())]);
}

/// A batch can give each message a savepoint. Its record then shares the fate of its rows.
#[tokio::test]
async fn record_in_a_savepoint_lasts_only_if_the_outer_transaction_commits() {
    let pool = sqlx::PgPool::connect(&database().await).await.unwrap();
    let invoice = operation("k", "invoice");
    for commits in [false, true] {
        let mut batch = pool.begin().await.unwrap();
        let mut savepoint = sqlx::Acquire::begin(&mut batch).await.unwrap();
        claim(&invoice, &mut savepoint).await.complete(&mut savepoint, &Response::new("")).await.unwrap();
        savepoint.commit().await.unwrap();
        if commits { batch.commit().await.unwrap() } else { batch.rollback().await.unwrap() }
    }
    let result = invoice.claim(&mut pool.begin().await.unwrap()).await.unwrap();
    assert!(matches!(&result, ClaimResult::Completed(replay) if replay.body().is_empty()), "{result:?}");
}

/// The Python package gives the same key for this scope, key and name, so a consumer can move between the two.
#[tokio::test]
async fn derived_key_is_that_of_the_python_package() {
    let pool = sqlx::PgPool::connect(&database().await).await.unwrap();
    let claim = claim(&operation("k", ""), &mut pool.begin().await.unwrap()).await;
    assert_eq!(claim.derive_key("charge"), "b5833197-456a-4b97-8296-5f207aafb5c6");
}
