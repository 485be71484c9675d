//! Filtering and pagination of `GET /api/v1/records`.
//!
//! Lists are ordered newest first.

use std::time::Duration;

use http::Method;

use crate::admin::fixture::{Fixture, LEASE, fixture};

async fn keys(fixture: &Fixture, query: &str) -> Vec<String> {
    let response = fixture.get(&format!("/api/v1/records?{query}")).await;
    assert_eq!(response.status, 200, "{query}: {}", response.text());
    let json = response.json();
    let records = json["records"].as_array().unwrap();
    records.iter().map(|record| record["key"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn applies_filters_and_ignores_empty_values() {
    let fixture = fixture().await;
    fixture.completed("old").await;
    fixture.clock.advance(Duration::from_secs(10));
    fixture.processing("acc-2", "running").await;
    fixture.unknown("timed-out").await;
    let cases = [
        ("", vec!["timed-out", "running", "old"]),
        ("scope=&key=&state=&limit=&cursor=&route=&older_than=", vec!["timed-out", "running", "old"]),
        ("scope=acc-2", vec!["running"]),
        ("key=old", vec!["old"]),
        ("scope=acc-2&key=old", vec![]),
        ("state=unknown", vec!["timed-out"]),
        ("state=completed", vec!["old"]),
        ("state=failed", vec![]),
        ("route=%2Forders", vec!["timed-out", "running", "old"]),
        ("route=*", vec![]),
        ("older_than=10s", vec!["old"]),
        ("key=old", vec!["old"]),
    ];
    for (query, expected) in cases {
        assert_eq!(keys(&fixture, query).await, expected, "{query}");
    }
}

#[tokio::test]
async fn page_fills_past_expired_records() {
    let fixture = fixture().await;
    fixture.unknown("retained-1").await;
    fixture.completed("expired-1").await;
    fixture.completed("expired-2").await;
    fixture.unknown("retained-2").await;
    // The completed records expire now. Unknown records are retained for longer.
    fixture.clock.advance(Duration::from_hours(48));
    assert_eq!(keys(&fixture, "limit=2").await, ["retained-2", "retained-1"]);
}

#[tokio::test]
async fn later_read_names_the_versions_that_matched_at_the_first() {
    let fixture = fixture().await;
    fixture.processing("acc-1", "expires-unswept").await;
    fixture.unknown("old").await;
    let corrected = fixture.unknown("resolved").await;
    fixture.clock.advance(Duration::from_secs(10));
    fixture.unknown("young").await;
    fixture.clock.advance(Duration::from_secs(1));
    let first = fixture.get("/api/v1/records?limit=1").await.json();
    let as_of = first["read_at"].as_str().unwrap();

    fixture.clock.advance(Duration::from_mins(20));
    fixture.unknown("new").await;
    assert_eq!(fixture.resolve(corrected, r#"{"as":"failed"}"#).await.status, 200);
    for (query, listed, expected) in [("", 5, vec!["young", "old"]), ("older_than=5s", 4, vec!["old"])] {
        let page = fixture.get(&format!("/api/v1/records?as_of={as_of}&{query}")).await.json();
        let (records, versions) = (page["records"].as_array().unwrap(), page["unchanged"].as_array().unwrap());
        let unchanged = records.iter().filter(|record| versions.contains(&record["version"]));
        let unchanged: Vec<_> = unchanged.map(|record| record["key"].as_str().unwrap()).collect();
        assert_eq!((records.len(), unchanged), (listed, expected), "{query}");
    }
}

#[tokio::test]
async fn lost_claim_has_changed_only_if_its_lease_expired_after_the_first_read() {
    let second = Duration::from_secs(1);
    for (searched_after, unchanged) in [(LEASE.saturating_sub(second), 0), (LEASE + second, 2)] {
        let fixture = fixture().await;
        for key in ["k-1", "k-2"] {
            fixture.processing("acc-1", key).await;
        }
        fixture.clock.advance(searched_after);
        let first = fixture.get("/api/v1/records?limit=1").await.json();
        let later = format!("/api/v1/records?state=unknown&as_of={}", first["read_at"].as_str().unwrap());
        fixture.clock.advance(LEASE);

        for phase in ["before a sweep", "after a sweep"] {
            let page = fixture.get(&later).await.json();
            let counts = ["records", "unchanged"].map(|name| page[name].as_array().unwrap().len());
            assert_eq!(counts, [2, unchanged], "{phase}");
            assert_eq!(fixture.send(Method::POST, "/api/v1/sweep", "").await.status, 200);
        }
    }
}

#[tokio::test]
async fn default_limit_is_100() {
    let fixture = fixture().await;
    for number in 0..101 {
        fixture.completed(&format!("k-{number}")).await;
    }
    assert_eq!(keys(&fixture, "").await.len(), 100);
    assert_eq!(keys(&fixture, "limit=1000").await.len(), 101);
}

#[tokio::test]
async fn invalid_query_reports_allowed_values() {
    let fixture = fixture().await;
    let cases = [
        ("stat=unknown", "allowed: scope, scope_source, key, state, status, route"),
        ("stat=", "scope, scope_source, key, state"),
        ("state=done", "processing, completed, failed, unknown"),
        ("older_than=yesterday", "48h"),
        ("as_of=yesterday", "a time like"),
        ("limit=0", "1 to 1000"),
        ("limit=1001", "1 to 1000"),
        ("limit=-1", "1 to 1000"),
        ("cursor=garbage", "next"),
        ("cursor=00000000-1", "next"),
        ("scope=a&scope=b", "twice"),
        ("scope=a%00b", "NUL"),
        ("older_than=-1s", "48h"),
        ("limit=99999999999999999999", "1 to 1000"),
    ];
    for (query, hint) in cases {
        let response = fixture.get(&format!("/api/v1/records?{query}")).await;
        assert_eq!(response.status, 400, "{query}");
        let detail = response.detail();
        assert!(detail.contains(hint), "{query}: {detail}");
    }
}

#[tokio::test]
async fn filters_combine_and_match_literally() {
    let fixture = fixture().await;
    fixture.completed("old").await;
    fixture.clock.advance(Duration::from_secs(10));
    fixture.unknown("old-2").await;
    fixture.unknown("new").await;
    let cases = [
        ("scope=acc-1&key=old&state=completed&route=%2Forders&older_than=10s", vec!["old"]),
        ("scope=acc-1&key=old&state=completed&route=%2Forders&older_than=11s", vec![]),
        ("scope=acc-1&state=unknown&older_than=0s", vec!["new", "old-2"]),
        ("older_than=100000000000000d", vec![]),
        ("scope=acc-1'%20OR%20'1'%3D'1", vec![]),
        ("key=%25", vec![]),
        ("key=o_d", vec![]),
        ("key=OLD", vec![]),
        ("scope=%E2%80%AE%F0%9F%98%80", vec![]),
        ("key=old%20", vec![]),
    ];
    for (query, expected) in cases {
        assert_eq!(keys(&fixture, query).await, expected, "{query}");
    }
    let long = "x".repeat(7000);
    assert!(keys(&fixture, &format!("scope={long}")).await.is_empty());
}

#[tokio::test]
async fn new_records_do_not_shift_pages() {
    let fixture = fixture().await;
    for number in 0..5 {
        fixture.completed(&format!("k-{number}")).await;
    }
    let mut seen = Vec::new();
    let mut query = "limit=2".to_owned();
    loop {
        let page = fixture.get(&format!("/api/v1/records?{query}")).await.json();
        seen.extend(
            page["records"].as_array().unwrap().iter().map(|record| record["key"].as_str().unwrap().to_owned()),
        );
        fixture.completed(&format!("later-{}", seen.len())).await;
        let Some(next) = page["next"].as_str() else { break };
        query = format!("limit=2&cursor={next}");
    }
    assert_eq!(seen, ["k-4", "k-3", "k-2", "k-1", "k-0"]);
}

#[tokio::test]
async fn audit_and_record_cursors_are_not_interchangeable() {
    let fixture = fixture().await;
    for number in 0..2 {
        let id = fixture.unknown(&format!("k-{number}")).await;
        fixture.purge(id, "").await;
        fixture.completed(&format!("kept-{number}")).await;
    }
    let audit_cursor = fixture.get("/api/v1/audit?limit=1").await.json()["next"].as_str().unwrap().to_owned();
    let record_cursor = fixture.get("/api/v1/records?limit=1").await.json()["next"].as_str().unwrap().to_owned();
    for path in [format!("/api/v1/records?cursor={audit_cursor}"), format!("/api/v1/audit?cursor={record_cursor}")] {
        assert_eq!(fixture.get(&path).await.status, 400, "{path}");
    }
}
