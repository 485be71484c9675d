//! The gateways' role temporarily loses privileges. Pending outcomes are recorded afterwards.
//!
//! The `x-test-gate` header keeps a request running at the upstream until the test opens the gate, so that
//! the privilege is revoked between its claim and its outcome.

use futures_util::future::join_all;
use oncekey_testkit::shared::POSTGRES_15;

use crate::faults::fixture::Fixture;
use crate::faults::history::{Stats, all_created};
use crate::server::database;

/// Revokes `UPDATE` while eight executions finish.
async fn revoke_before_recording() -> Result<Stats, String> {
    let database = database().await;
    let role = format!("role_of_{database}");
    let sql = async |sql: String| POSTGRES_15.execute(&database, &sql).await.expect("execute SQL");
    sql(format!("CREATE ROLE {role} LOGIN; CREATE SCHEMA oncekey AUTHORIZATION {role}")).await;
    let url = POSTGRES_15.url(&database).replace("//postgres@", &format!("//{role}@"));
    let fixture = Fixture::on_store(url).await;
    // The short `record_timeout` lets the gateway respond while it cannot record the outcome.
    let builder = fixture.gateway().set("node_lease", "1m").set("record_timeout", "300ms");
    let (gateway_a, gateway_b) = (builder.start().await, builder.start().await);
    // The role owns the tables it created. Change the owner so that access depends on grants.
    sql(format!(
        "ALTER TABLE oncekey.idempotency_keys OWNER TO postgres; \
         GRANT ALL ON oncekey.idempotency_keys, oncekey.idempotency_claims TO {role}"
    ))
    .await;

    let keys: Vec<_> = (0..8).map(|number| format!("key-{number}")).collect();
    let requests =
        join_all(keys.iter().map(|key| fixture.send(gateway_a.address, key, &[("x-test-gate", "response")])));
    let revoke = async {
        fixture.upstream.wait_for_requests(8).await;
        sql(format!("REVOKE UPDATE ON oncekey.idempotency_keys FROM {role}")).await;
        fixture.upstream.open_gate("response");
    };
    let (responses, ()) = tokio::join!(requests, revoke);
    assert!(all_created(&responses), "{responses:?}");
    for key in &keys {
        assert_eq!(gateway_a.records().await.state(key), "processing", "nothing was recorded yet");
    }
    sql(format!("GRANT UPDATE ON oncekey.idempotency_keys TO {role}")).await;
    for key in &keys {
        fixture.send(gateway_b.address, key, &[]).await;
    }
    fixture.check(&gateway_b.records().await)?.all_completed()
}

#[tokio::test]
async fn outcomes_are_recorded_after_privilege_is_restored() {
    let stats = revoke_before_recording().await.expect("history should be consistent");
    assert_eq!(stats.executions, 8);
    assert_eq!(stats.completed, 8);
    assert_eq!(stats.replays, 8);
}
