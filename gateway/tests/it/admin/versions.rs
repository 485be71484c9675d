//! A change applies only to the records that its caller has seen.

use http::Method;
use oncekey_core::OperationId;
use oncekey_store::{Event, State};
use serde_json::{Value, json};

use crate::admin::fixture::{Fixture, fixture};

async fn version(fixture: &Fixture, id: OperationId) -> Value {
    fixture.get(&format!("/api/v1/records/{id}")).await.json()["version"].take()
}

async fn correct(fixture: &Fixture, id: OperationId, status: u16) {
    let resolution = json!({"as": "completed", "response": {"status": status}, "version": version(fixture, id).await});
    assert_eq!(fixture.resolve(id, &resolution.to_string()).await.status, 200);
}

#[tokio::test]
async fn outdated_version_changes_nothing() {
    let fixture = fixture().await;
    let id = fixture.unknown("k-1").await;
    // The last correction has the same state, status and time as the one before it.
    for status in [201, 402, 402] {
        let seen = version(&fixture, id).await;
        correct(&fixture, id, status).await;
        let resolved = fixture.resolve(id, &json!({"as": "failed", "version": seen}).to_string()).await;
        let purged = fixture.purge(id, &json!({"version": seen}).to_string()).await;
        for response in [resolved, purged] {
            assert_eq!(response.status, 409);
            assert_eq!(response.detail(), format!("{id} has changed since it was read. Nothing was changed."));
        }
        assert_eq!(fixture.state(id).await, Some(State::Completed));
    }
    assert_eq!(fixture.purge(id, &json!({"version": version(&fixture, id).await}).to_string()).await.status, 200);
}

#[tokio::test]
async fn bulk_change_applies_only_to_the_records_of_its_dry_run() {
    for (action, mut request, left) in
        [("purge", json!({}), None), ("resolve", json!({"as": "failed"}), Some(State::Failed))]
    {
        let fixture = fixture().await;
        let post = async |body: &Value| {
            fixture.send(Method::POST, &format!("/api/v1/records/{action}"), &body.to_string()).await.json()
        };
        request["filter"] = json!({"scope": "acc-1"});
        request["dry_run"] = json!(true);
        let versions_of_nothing = post(&request).await["versions"].take();
        let (untouched, corrected) = (fixture.unknown("k-1").await, fixture.unknown("k-2").await);
        fixture.finished("k-3", Event::Fail, None).await;
        let mut preview = post(&request).await;
        assert_eq!(preview["unknown"], 2, "{action}");

        correct(&fixture, corrected, 402).await;
        let new = fixture.unknown("k-4").await;
        request["dry_run"] = json!(false);
        request["versions"] = versions_of_nothing;
        assert_eq!(post(&request).await["changed"], 0, "{action}");
        request["versions"] = preview["versions"].take();
        assert_eq!(post(&request).await["changed"], preview["matched"].as_u64().unwrap() - 1, "{action}");
        let states = [fixture.state(untouched).await, fixture.state(corrected).await, fixture.state(new).await];
        assert_eq!(states, [left, Some(State::Completed), Some(State::Unknown)], "{action}");
    }
}
