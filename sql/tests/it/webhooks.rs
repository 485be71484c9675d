//! Runs the statements that `docs/sql/interface.md` gives for a webhook.

use oncekey_testkit::docs;

use crate::fixture::{Shop, SqlClient, Target};

/// Handles a delivery of the tenant's event `evt-1`, and returns the result of its claim. The transaction stays open.
async fn deliver(db: &SqlClient, tenant: &str) -> String {
    let mut samples = docs::samples();
    samples.retain(|sample| sample.heading == "Webhooks" && sample.language == "sql");
    let [claim, complete] = samples.as_slice() else { panic!("expected two statements: {samples:?}") };

    db.begin("READ COMMITTED").await;
    let row = db.client.query_one(&claim.code, &[&tenant, &"evt-1"]).await.expect("the claim is valid");
    let result: String = row.get("result");
    if result == "claimed" {
        db.execute("INSERT INTO orders VALUES ('evt-1')").await;
        db.client.execute(&complete.code, &[&row.get::<_, &str>("claim")]).await.expect("the response is valid");
    }
    result
}

#[tokio::test]
async fn event_is_applied_once_despite_a_failure_and_a_late_redelivery() {
    let shop = Shop::open(Target::Postgres15).await;
    let (first, second) = (shop.connect().await, shop.connect().await);

    assert_eq!(deliver(&first, "").await, "claimed");
    assert_eq!(deliver(&second, "").await, "in_progress");
    first.execute("ROLLBACK").await;
    second.execute("ROLLBACK").await;

    assert_eq!(deliver(&second, "").await, "claimed");
    second.execute("COMMIT").await;

    // Age the record by the 30 days in which Stripe can resend an event.
    first.execute("UPDATE oncekey.idempotency_keys SET expires_at = expires_at - interval '30 days'").await;
    assert_eq!(deliver(&first, "").await, "completed");
    first.execute("COMMIT").await;
    first.assert_rows(1, 1).await;
}

#[tokio::test]
async fn tenants_with_the_same_event_id_each_apply_their_event() {
    let shop = Shop::open(Target::Postgres15).await;
    let db = shop.connect().await;

    for tenant in ["acme", "globex"] {
        assert_eq!(deliver(&db, tenant).await, "claimed", "{tenant}");
        db.execute("COMMIT").await;
    }
    db.assert_rows(2, 2).await;
}
