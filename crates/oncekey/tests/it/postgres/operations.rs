//! `Operation`, `Claim` and `sweep` without the layer, on each driver.

use std::time::Duration;

use deadpool_postgres::{Manager, Pool};
use http::{HeaderValue, Response};
use oncekey::postgres::{Claim, ClaimResult, Error, Operation, Schema, Transaction, sweep};
use oncekey_testkit::shared::POSTGRES_15;
use oncekey_testkit::wait_until;
use tokio_postgres::NoTls;

const BODY: &[u8] = b"\0\xff\\x00";

/// Returns the URL of a new database that has only the schema `custom`.
async fn database() -> String {
    let url = POSTGRES_15.url(&POSTGRES_15.database().await.unwrap());
    oncekey::postgres::open(&format!("{url}?oncekey_schema=custom")).await.unwrap();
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

async fn claim(operation: &Operation, transaction: &mut impl Transaction) -> Claim {
    match operation.claim(transaction).await.unwrap() {
        ClaimResult::Claimed(claim) => claim,
        other => panic!("expected a claim: {other:?}"),
    }
}

/// Takes one key through every result. `first` and `second` are open transactions.
async fn assert_results(mut first: impl Transaction, mut second: impl Transaction) {
    let invoice = operation("k", "invoice");
    let claim = claim(&invoice, &mut first).await;
    assert!(matches!(invoice.claim(&mut second).await.unwrap(), ClaimResult::InProgress));

    let response = Response::builder().status(201).header("Link", "b").header("Link", "a").header("X-Name", "é");
    let sent = claim.commit(first, response.body(axum::body::Body::from(BODY)).unwrap()).await.unwrap();
    let ClaimResult::Completed(replay) = invoice.claim(&mut second).await.unwrap() else { panic!("expected a replay") };
    assert_eq!((replay.status(), replay.headers(), &replay.body()[..]), (sent.status(), sent.headers(), BODY));
    assert_eq!(axum::body::to_bytes(sent.into_body(), usize::MAX).await.unwrap(), BODY);

    assert!(matches!(operation("k", "other").claim(&mut second).await.unwrap(), ClaimResult::KeyReused));
    let elsewhere = invoice.namespace("other".parse().unwrap()).claim(&mut second).await.unwrap();
    assert!(matches!(elsewhere, ClaimResult::Claimed(_)));
    let invalid = operation("not a key", "").claim(&mut second).await.unwrap_err();
    assert_eq!(invalid.sqlstate().as_deref(), Some("22023"));
}

#[tokio::test]
async fn tokio_postgres_reports_each_result() {
    let pool = pool(&database().await);
    let (mut first, mut second) = (pool.get().await.unwrap(), pool.get().await.unwrap());
    let unpooled = tokio_postgres::Client::transaction(&mut first).await.unwrap();
    assert_results(unpooled, second.transaction().await.unwrap()).await;
}

#[tokio::test]
async fn sqlx_reports_each_result() {
    let pool = sqlx::PgPool::connect(&database().await).await.unwrap();
    assert_results(pool.begin().await.unwrap(), pool.begin().await.unwrap()).await;
}

#[tokio::test]
async fn outcomes_of_claims_with_a_lease_are_reported() {
    let mut client = pool(&database().await).get().await.unwrap();
    for outcome in ["unknown", "completed"] {
        let claim = format!("custom.claim('acc-1', '{outcome}', sha256('invoice'), lease => '1 hour')");
        client.batch_execute(&format!("SELECT custom.finish(claim, '{outcome}', 201) FROM {claim}")).await.unwrap();
    }
    let mut transaction = client.transaction().await.unwrap();
    let result = operation("unknown", "invoice").claim(&mut transaction).await.unwrap();
    assert!(matches!(result, ClaimResult::Unknown), "{result:?}");
    let result = operation("completed", "invoice").claim(&mut transaction).await.unwrap();
    assert!(matches!(&result, ClaimResult::CompletedWithoutBody(head) if head.status() == 201), "{result:?}");
}

#[tokio::test]
async fn key_is_free_unless_its_response_is_committed() {
    let mut client = pool(&database().await).get().await.unwrap();
    let invoice = operation("k", "invoice");

    let mut transaction = client.transaction().await.unwrap();
    let operation_id = claim(&invoice, &mut transaction).await.operation_id();
    let forgotten = Error::from(transaction.commit().await.unwrap_err());
    assert_eq!(forgotten.sqlstate().as_deref(), Some("2D000"));

    let mut transaction = client.transaction().await.unwrap();
    claim(&invoice, &mut transaction).await.release(&mut transaction).await.unwrap();
    transaction.commit().await.unwrap();

    let mut transaction = client.transaction().await.unwrap();
    claim(&invoice, &mut transaction).await.complete(&mut transaction, &Response::new("sent")).await.unwrap();
    transaction.rollback().await.unwrap();

    let mut transaction = client.transaction().await.unwrap();
    let binary = Response::builder().header("X-Name", HeaderValue::from_bytes(b"\xff").unwrap());
    let response = binary.body(axum::body::Body::empty()).unwrap();
    let error = claim(&invoice, &mut transaction).await.commit(transaction, response).await.unwrap_err();
    assert!(matches!(error, Error::InvalidResponse(_)), "{error:?}");

    let mut transaction = client.transaction().await.unwrap();
    assert_eq!(claim(&invoice, &mut transaction).await.operation_id(), operation_id);
}

#[tokio::test]
async fn sweep_deletes_only_expired_records() {
    let pool = sqlx::PgPool::connect(&database().await).await.unwrap();
    let mut transaction = pool.begin().await.unwrap();
    for operation in [operation("kept", ""), operation("expired", "").ttl(Duration::from_millis(1))] {
        claim(&operation, &mut transaction).await.complete(&mut transaction, &Response::new("")).await.unwrap();
    }
    transaction.commit().await.unwrap();
    let deleted = wait_until("an expired record", async || {
        Some(sweep(pool.begin().await.unwrap(), &schema(), 10).await.unwrap()).filter(|deleted| *deleted > 0)
    });
    assert_eq!(deleted.await, 1);
    let remaining = sqlx::query_as::<_, (String, String)>("SELECT idempotency_key, route FROM custom.idempotency_keys");
    assert_eq!(remaining.fetch_all(&pool).await.unwrap(), [("kept".to_owned(), "invoices".to_owned())]);
}
