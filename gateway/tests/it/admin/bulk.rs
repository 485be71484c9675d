//! Bulk resolve and purge.

use std::time::Duration;

use http::Method;
use oncekey_core::OperationId;
use oncekey_store::{Event, State, Store as _};
use oncekey_testkit::store::samples::{self, with_scope};
use oncekey_testkit::store::{Fault, Op};
use serde_json::{Value, json};

use crate::admin::fixture::{Fixture, TestResponse, claim, fixture};

const FAILED_MESSAGE: &str = "The next retry of the same request executes again.";
const PURGED_MESSAGE: &str = "The next request with a purged key executes as a new operation.";

async fn post_bulk(fixture: &Fixture, action: &str, body: &Value) -> TestResponse {
    fixture.send(Method::POST, &format!("/api/v1/records/{action}"), &body.to_string()).await
}

#[tokio::test]
async fn dry_run_reports_matches_without_changes() {
    let fixture = fixture().await;
    let unknown = fixture.unknown("k-1").await;
    fixture.completed("k-2").await;
    let resolve = json!({"filter": {"scope": "acc-1"}, "as": "failed", "dry_run": true});
    let version = fixture.get(&format!("/api/v1/records/{unknown}")).await.json()["version"].take();
    let expected = json!({
        "matched": 1, "changed": 0, "ids": [unknown.to_string()], "has_more": false, "retry_message": FAILED_MESSAGE,
        "unknown": 1, "unfinished": 0, "versions": [version],
    });
    assert_eq!(post_bulk(&fixture, "resolve", &resolve).await.json(), expected);
    let completed = json!({
        "filter": {"scope": "acc-1"}, "as": "completed", "response": {"status": 201, "body": "x"}, "dry_run": true,
    });
    let retry = "The next retry gets the given response (status 201).";
    assert_eq!(post_bulk(&fixture, "resolve", &completed).await.json()["retry_message"], retry);
    let purge = json!({"filter": {"scope": "acc-1"}, "dry_run": true});
    let purged = post_bulk(&fixture, "purge", &purge).await.json();
    assert_eq!(
        (&purged["matched"], &purged["changed"], &purged["retry_message"]),
        (&json!(2), &json!(0), &json!(PURGED_MESSAGE))
    );
    assert_eq!(fixture.state(unknown).await, Some(State::Unknown));
    assert!(fixture.invalidated.lock().is_empty());
    assert_eq!(fixture.get("/api/v1/audit").await.json()["audit"], json!([]), "a dry run is not audited");
}

#[tokio::test]
async fn resolve_affects_only_unknown_records() {
    let fixture = fixture().await;
    let (first, second) = (fixture.unknown("k-1").await, fixture.unknown("k-2").await);
    let completed = fixture.completed("k-3").await;
    let running = fixture.processing("acc-2", "k-4").await;
    let resolution = json!({
        "filter": {"scope": "acc-1", "state": "unknown"}, "as": "completed",
        "response": {"status": 200, "body": "settled"}, "reason": "seen in the ledger",
    });
    let response = post_bulk(&fixture, "resolve", &resolution).await.json();
    assert_eq!((&response["matched"], &response["changed"]), (&json!(2), &json!(2)));
    assert_eq!(response["ids"], json!([second.to_string(), first.to_string()]));
    for id in [first, second] {
        let record = fixture.get(&format!("/api/v1/records/{id}?body=true")).await.json();
        assert_eq!((&record["state"], &record["response"]["body"]), (&json!("completed"), &json!("settled")));
        assert!(fixture.invalidated.lock().contains(&id), "the cache entry is invalidated");
    }
    assert_eq!(fixture.state(completed).await, Some(State::Completed));
    assert_eq!(fixture.state(running).await, Some(State::Processing));
    let repeated = post_bulk(&fixture, "resolve", &resolution).await.json();
    assert_eq!(
        (&repeated["matched"], &repeated["changed"]),
        (&json!(0), &json!(0)),
        "repeating the call has no effect"
    );
}

#[tokio::test]
async fn purge_skips_running_operations() {
    let fixture = fixture().await;
    let running = fixture.processing("acc-1", "k-1").await;
    let failed = fixture.finished("k-2", Event::Fail, None).await;
    let response = post_bulk(&fixture, "purge", &json!({"filter": {"scope": "acc-1"}})).await.json();
    let expected = json!({"matched": 1, "changed": 1, "skipped": 1, "ids": [failed.to_string()],
            "has_more": false, "retry_message": PURGED_MESSAGE});
    assert_eq!(response, expected);
    assert_eq!((fixture.state(failed).await, fixture.state(running).await), (None, Some(State::Processing)));
}

#[tokio::test]
async fn validates_filter_and_requires_explicit_all() {
    let fixture = fixture().await;
    fixture.unknown("k-1").await;
    for (filter, hint) in [
        (json!({}), "\"all\": true"),
        (json!({"filter": {}}), "\"all\": true"),
        (json!({"filter": null, "all": false}), "\"all\": true"),
        (json!({"filter": {"scope_source": "header:X-Account-Id"}}), "\"all\": true"),
        (json!({"filter": {"scope_source": "header:X-Account-Id"}, "all": true}), "contradict"),
        (json!({"filter": {"scope": ""}}), "`filter.scope` is empty"),
        (json!({"filter": {"scope": "a\0b"}}), "NUL"),
        (json!({"filter": {"scope": "acc-1"}, "all": true}), "contradict"),
        (json!({"filter": {"scope": "acc-1", "kee": "k"}}), "unknown field `kee`"),
        (json!({"filter": {"state": "done"}}), "processing, completed, failed, unknown"),
        (json!({"filter": {"older_than": "long"}}), "48h"),
        (json!({"filter": {"scope": 7}}), "expected a string"),
        (json!({"all": true, "reason": "r".repeat(1001)}), "1000"),
        (json!({"all": true, "dryrun": true}), "unknown field `dryrun`"),
        (json!({"all": true, "dry_run": "yes"}), "expected a boolean"),
        (json!([]), "\"dry_run\": true"),
    ] {
        let mut resolve = filter.clone();
        if let Some(members) = resolve.as_object_mut() {
            members.insert("as".to_owned(), json!("failed"));
        }
        for (action, body) in [("purge", &filter), ("resolve", &resolve)] {
            let response = post_bulk(&fixture, action, body).await;
            assert_eq!(response.status, 400, "{action} {body}");
            assert!(response.detail().contains(hint), "{action} {body}: {}", response.detail());
        }
    }
    assert_eq!(fixture.get("/api/v1/audit").await.json()["audit"], json!([]));
    let purged = post_bulk(&fixture, "purge", &json!({"all": true})).await.json();
    assert_eq!(purged["changed"], 1);
}

#[tokio::test]
async fn purge_by_filter_needs_a_scope() {
    let fixture = fixture().await;
    let id = fixture.unknown("k-1").await;
    for filter in [json!({"older_than": "0s"}), json!({"state": "unknown"}), json!({"key": "k-1"})] {
        let response = post_bulk(&fixture, "purge", &json!({"filter": filter})).await;
        assert_eq!(response.status, 400, "{filter}");
        assert!(response.detail().contains("must name a scope"), "{}", response.detail());
    }
    assert_eq!(fixture.state(id).await, Some(State::Unknown));
}

#[tokio::test]
async fn validates_resolution_and_limits_body_size() {
    let fixture = fixture().await;
    let id = fixture.unknown("k-1").await;
    for (members, hint) in [
        (json!({}), "missing field `as`"),
        (json!({"as": "completed"}), "response"),
        (json!({"as": "failed", "response": {"status": 200}}), "takes no"),
        (json!({"as": "completed", "response": {"status": 99}}), "200 to 599"),
        (json!({"as": "completed", "response": {"status": 200, "body": "x".repeat(65_537)}}), "65536"),
        (json!({"as": "failed", "filter": {"state": "completed"}}), "Only unknown records"),
    ] {
        let mut body = json!({"filter": {"scope": "acc-1"}});
        body.as_object_mut().unwrap().extend(members.as_object().unwrap().clone());
        let response = post_bulk(&fixture, "resolve", &body).await;
        assert_eq!(response.status, 400, "{members}");
        assert!(response.detail().contains(hint), "{members}: {}", response.detail());
    }
    assert_eq!(fixture.state(id).await, Some(State::Unknown));
}

#[tokio::test]
async fn stops_at_record_limit_and_resumes() {
    let fixture = fixture().await;
    // One call changes at most 10,000 records and lists at most 100 of their IDs.
    for number in 0..10_001 {
        fixture.unknown(&format!("k-{number}")).await;
    }
    let purge = json!({"filter": {"scope": "acc-1", "state": "unknown"}});
    let first = post_bulk(&fixture, "purge", &purge).await.json();
    assert_eq!(
        (&first["matched"], &first["changed"], &first["has_more"]),
        (&json!(10_000), &json!(10_000), &json!(true))
    );
    assert_eq!(first["ids"].as_array().unwrap().len(), 100);
    let second = post_bulk(&fixture, "purge", &purge).await.json();
    assert_eq!((&second["matched"], &second["changed"], &second["has_more"]), (&json!(1), &json!(1), &json!(false)));
}

#[tokio::test(start_paused = true)]
async fn interrupted_purge_never_says_that_nothing_was_changed() {
    // The first batch commits. Then either its acknowledgement is late, or the second batch is refused.
    for is_late in [true, false] {
        let fixture = fixture().await;
        for number in 0..150 {
            fixture.unknown(&format!("k-{number}")).await;
        }
        let gate = fixture.store.hold_after(Op::Purge);
        if !is_late {
            gate.open();
            fixture.store.fail_next(Op::Purge, Fault::NotApplied);
        }
        let detail = post_bulk(&fixture, "purge", &json!({"all": true})).await.detail();
        assert!(detail.contains("others may have been changed") && !detail.contains("nothing"), "{detail}");
        let left = fixture.get("/api/v1/records").await.json();
        assert_eq!(left["records"].as_array().unwrap().len(), 50);
    }
}

#[tokio::test]
async fn store_failure_reports_progress_and_can_be_retried() {
    let fixture = fixture().await;
    for number in 0..150 {
        fixture.unknown(&format!("k-{number}")).await;
    }
    // A batch has 100 records, and each batch consumes one queued fault. An open gate lets the first
    // batch succeed. The second batch is applied, but its acknowledgement is lost.
    fixture.store.hold_after(Op::Purge).open();
    fixture.store.fail_next(Op::Purge, Fault::ReplyLost);
    let purge = json!({"filter": {"scope": "acc-1", "state": "unknown"}});
    let failed = post_bulk(&fixture, "purge", &purge).await;
    assert_eq!(failed.status, 503);
    assert!(failed.detail().contains("100 of 150 records were changed"), "{}", failed.detail());
    let rest = post_bulk(&fixture, "purge", &purge).await.json();
    assert_eq!(rest["changed"], 0, "the unacknowledged batch was applied");
    let entries = fixture.get("/api/v1/audit?limit=1000").await.json();
    assert_eq!(entries["audit"].as_array().unwrap().len(), 150, "one audit entry per record");
}

#[tokio::test]
async fn older_than_uses_claim_time() {
    let fixture = fixture().await;
    let old = fixture.completed("old").await;
    fixture.clock.advance(Duration::from_mins(10));
    let young = fixture.completed("young").await;
    let response =
        post_bulk(&fixture, "purge", &json!({"filter": {"older_than": "5m", "scope": "acc-1"}})).await.json();
    assert_eq!(response["ids"], json!([old.to_string()]));
    assert_eq!(fixture.state(young).await, Some(State::Completed));
}

#[tokio::test]
async fn one_response_is_refused_for_several_scopes() {
    let fixture = fixture().await;
    // The oldest record is listed last, beyond the limit of one call.
    fixture.processing("acc-2", "k").await;
    for number in 0..10_001 {
        fixture.unknown(&format!("k-{number}")).await;
    }
    fixture.clock.advance(crate::admin::fixture::LEASE);
    for is_dry_run in [true, false] {
        let resolution = json!({"all": true, "as": "completed", "response": {"status": 200}, "dry_run": is_dry_run});
        let response = post_bulk(&fixture, "resolve", &resolution).await;
        assert_eq!(response.status, 400);
        assert!(response.detail().contains("several scopes"), "{}", response.detail());
    }
    assert_eq!(fixture.get("/api/v1/audit").await.json()["audit"], json!([]));
}

/// Creates an unknown record in the scope `7` of `source`.
async fn unknown_from(fixture: &Fixture, source: &str, key: &str) -> OperationId {
    let mut claim = claim("7", key);
    claim.identity = with_scope(&claim.identity, source, "7");
    let (id, token) = (claim.identity.id(), claim.token);
    fixture.store.claim(claim).await.unwrap();
    fixture.store.finish(id, token, samples::unknown()).await.unwrap();
    id
}

#[tokio::test]
async fn scope_from_several_sources_is_refused_until_one_is_chosen() {
    let fixture = fixture().await;
    let partner = unknown_from(&fixture, "header:X-Partner-Id", "k").await;
    // Neither an endpoint nor a redirect makes another caller.
    for source in ["header:X-Account-Id", "header:X-Account-Id /carts/1", "header:X-Account-Id Redirect 1"] {
        unknown_from(&fixture, source, "k").await;
    }
    for (action, body) in [
        ("purge", json!({"filter": {"scope": "7"}})),
        ("purge", json!({"filter": {"scope": "7", "key": "k"}, "dry_run": true})),
        ("resolve", json!({"filter": {"scope": "7"}, "as": "failed"})),
        ("resolve", json!({"filter": {"scope": "7"}, "as": "completed", "response": {"status": 200}})),
    ] {
        let response = post_bulk(&fixture, action, &body).await;
        assert_eq!(response.status, 400, "{body}");
        for hint in ["sources: header:X-Account-Id, header:X-Partner-Id.", "`scope_source`"] {
            assert!(response.detail().contains(hint), "{}", response.detail());
        }
    }
    let every_caller = json!({"filter": {"key": "k"}, "dry_run": true});
    assert_eq!(post_bulk(&fixture, "purge", &every_caller).await.json()["matched"], 4);
    let listed = fixture.get("/api/v1/records?scope=7&key=k&scope_source=header:X-Partner-Id").await.json();
    assert_eq!(listed["records"][0]["id"], partner.to_string());

    let chosen = json!({"filter": {"scope": "7", "scope_source": "header:x-account-ID"}});
    assert_eq!(post_bulk(&fixture, "purge", &chosen).await.json()["changed"], 3);
    assert_eq!(fixture.state(partner).await, Some(State::Unknown));
}

#[tokio::test]
async fn record_whose_source_cannot_be_told_is_counted_and_changed_only_on_request() {
    const ACCOUNT: &str = "header:X-Account-Id";
    let source = |name, path: &str| oncekey_core::Scope::new(name, "7").unwrap().for_endpoint(path).source().to_owned();
    let [own_digest, partner_digest] = [ACCOUNT, "header:X-Partner-Id"].map(|name| source(name, &"/long".repeat(60)));
    for (action, body) in [
        ("purge", json!({"filter": {"scope": "7"}})),
        ("purge", json!({"filter": {"scope": "7", "scope_source": ACCOUNT}})),
        ("resolve", json!({"filter": {"route": "/orders", "scope_source": ACCOUNT}, "as": "failed"})),
        ("resolve", json!({"filter": {"scope": "7"}, "as": "failed"})),
        ("resolve", json!({"filter": {"scope": "7"}, "as": "completed", "response": {"status": 200}})),
    ] {
        let fixture = fixture().await;
        let short = unknown_from(&fixture, &source(ACCOUNT, "/orders"), "k").await;
        let own = unknown_from(&fixture, &own_digest, "k").await;
        let partner = unknown_from(&fixture, &partner_digest, "k").await;
        let result = post_bulk(&fixture, action, &body).await.json();
        assert_eq!((&result["ids"], &result["unattributed"]), (&json!([short.to_string()]), &json!(2)), "{body}");

        let by_digest = json!({"filter": {"scope": "7", "scope_source": own_digest}});
        assert_eq!(post_bulk(&fixture, "purge", &by_digest).await.json()["ids"], json!([own.to_string()]));
        assert_eq!(fixture.state(partner).await, Some(State::Unknown));
        post_bulk(&fixture, "resolve", &json!({"filter": {"route": "/orders"}, "as": "failed"})).await;
        assert_eq!(
            fixture.state(partner).await,
            Some(State::Failed),
            "a filter that names no caller includes the record"
        );
    }
}

#[tokio::test]
async fn second_source_is_found_beyond_the_limit_of_one_call() {
    let fixture = fixture().await;
    unknown_from(&fixture, "header:X-Partner-Id", "k").await;
    for number in 0..11_001 {
        unknown_from(&fixture, "header:X-Account-Id", &format!("k-{number}")).await;
    }
    assert_eq!(post_bulk(&fixture, "purge", &json!({"filter": {"scope": "7"}})).await.status, 400);
}

/// A call that started at the newest record would read all the records that do not match again. The new record shows
/// where each call starts.
#[tokio::test]
async fn repeated_call_continues_the_search_and_misses_nothing() {
    let fixture = fixture().await;
    for number in 0..20_001 {
        fixture.unknown(&format!("k-{number}")).await;
    }
    let mut purge = json!({"filter": {"scope": "acc-1"}});
    assert_eq!(post_bulk(&fixture, "purge", &purge).await.json()["has_more"], true);
    let newest = fixture.unknown("newest").await;

    let dry_run = json!({"filter": {"scope": "acc-1"}, "dry_run": true});
    purge["versions"] = post_bulk(&fixture, "purge", &dry_run).await.json()["versions"].take();
    let second = post_bulk(&fixture, "purge", &purge).await.json();
    assert_eq!((&second["changed"], &second["has_more"]), (&json!(10_000), &json!(true)));
    assert_eq!(fixture.state(newest).await, Some(State::Unknown));

    let last = post_bulk(&fixture, "purge", &json!({"filter": {"scope": "acc-1"}})).await.json();
    assert_eq!((&last["changed"], &last["has_more"]), (&json!(2), &json!(false)));
    assert_eq!(fixture.state(newest).await, None);
}

#[tokio::test]
async fn body_is_refused_only_above_the_limit_that_the_error_names() {
    let fixture = fixture().await;
    let padded = |mebibytes: usize| r#"{"all":true}"#.to_owned() + &" ".repeat(mebibytes << 20);
    assert_eq!(fixture.send(Method::POST, "/api/v1/records/purge", &padded(11)).await.status, 200);
    let response = fixture.send(Method::POST, "/api/v1/records/purge", &padded(16)).await;
    assert_eq!(response.status, 413);
    assert!(response.detail().contains("16777216"), "{}", response.detail());
}
