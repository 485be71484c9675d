//! `report`.

use oncekey_core::Namespace;
use oncekey_store::ShadowCount;
use oncekey_store_test::{START, samples};
use serde_json::json;

use super::{TestConsole, fixture};
use crate::operator::report;

/// The fixture clock's date, in days since the Unix epoch.
const TODAY: u32 = 20_788;

fn shadow_count(route: &str, kind: &str, day: u32, count: u64) -> ShadowCount {
    ShadowCount { namespace: Namespace::default(), route: route.to_owned(), kind: kind.to_owned(), day, count }
}

#[tokio::test]
async fn report_sums_days_and_nodes_by_route() {
    let fixture = fixture();
    let (node_a, node_b) = (samples::owner(), samples::owner());
    let counts = [
        shadow_count("/orders", "executed", TODAY, 10),
        shadow_count("/orders", "executed", TODAY - 6, 5),
        shadow_count("/orders", "executed", TODAY - 7, 1000),
        shadow_count("/orders", "replayed", TODAY, 2),
        shadow_count("/orders", "other_scope", TODAY, 3),
        shadow_count("/orders", "key-missing", TODAY, 4),
        shadow_count("*\u{1b}[2J", "no_key", TODAY, 6),
    ];
    fixture.shadow_stats().save_shadow_counts(node_a, &counts).await.unwrap();
    fixture.shadow_stats().save_shadow_counts(node_b, &[shadow_count("/orders", "waited", TODAY, 1)]).await.unwrap();
    let period = (START, 7);
    let mut session = TestConsole::json();
    report(fixture.shadow_stats(), &Namespace::default(), period, &mut session.console()).await.unwrap();
    let value = session.stdout_json();
    assert_eq!((&value["since"], &value["until"]), (&json!("2026-11-25"), &json!("2026-12-01")));
    let expected = json!({
        "route": "/orders", "requests": 22, "executed": 15, "replayed": 2, "waited": 1, "mismatch": 0, "unknown": 0,
        "failed": 0, "other_scope": 3, "no_key": 0, "refused": {"key-missing": 4}, "store_error": 0, "missed": 0,
    });
    assert_eq!(value["routes"][1], expected);

    let mut session = TestConsole::default();
    report(fixture.shadow_stats(), &Namespace::default(), period, &mut session.console()).await.unwrap();
    let lines: Vec<_> = session.stdout().lines().collect();
    assert_eq!(lines.len(), 3);
    assert!(lines[1].ends_with("*\\u{1b}[2J"), "{}", lines[1]);
    assert!(lines[2].starts_with("22        15        2         1 "), "{}", lines[2]);
    assert!(session.stderr().contains("of 28 requests, 3 were duplicates"), "{}", session.stderr());
    assert!(session.stderr().contains("key-missing 4"), "{}", session.stderr());

    let mut session = TestConsole::default();
    let other_namespace = "staging".parse().unwrap();
    report(fixture.shadow_stats(), &other_namespace, period, &mut session.console()).await.unwrap();
    assert_eq!(session.stdout(), "");
    assert!(session.stderr().contains("`staging` since 2026-11-25"), "{}", session.stderr());
}
