//! `records audit` and the history in `records show`.

use oncekey_store::{AuditFilter, Filter};
use oncekey_store_test::samples;
use serde_json::{Value, json};

use super::{TestConsole, confirmed, dry_run, failed, fixture, insert_record};
use crate::operator::{Detail, RecordRef, Selection, audit, purge, resolve, show, sweep};

#[tokio::test]
async fn audit_lists_each_change_with_operator() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    let store = fixture.admin();
    let mut session = TestConsole::default();
    purge(store, Selection::Id(id), &dry_run(), &mut session.console()).await.unwrap();
    resolve(store, Selection::Id(id), &failed(), &confirmed(), &mut session.console()).await.unwrap();
    sweep(store, &samples::operator("call-2"), &mut session.console()).await.unwrap();
    purge(store, Selection::Matching(Filter::default()), &confirmed(), &mut session.console()).await.unwrap();

    let mut session = TestConsole::json();
    audit(store, &AuditFilter::default(), 100, &mut session.console()).await.unwrap();
    let value = session.stdout_json();
    let summarize = |entry: &Value| (entry["action"].clone(), entry["before"].clone(), entry["after"].clone());
    let entries: Vec<_> = value["audit"].as_array().unwrap().iter().map(summarize).collect();
    let expected = [
        (json!("purge"), json!("failed"), Value::Null),
        (json!("sweep"), Value::Null, Value::Null),
        (json!("resolve"), json!("unknown"), json!("failed")),
    ];
    assert_eq!(entries, expected);
    assert_eq!((&value["audit"][0]["via"], &value["next"]), (&json!("cli"), &Value::Null));

    let mut session = TestConsole::default();
    let filter = AuditFilter { id: Some(id), ..AuditFilter::default() };
    audit(store, &filter, 1, &mut session.console()).await.unwrap();
    assert_eq!(session.stdout().lines().count(), 2, "{}", session.stdout());
    assert!(session.stdout().contains("al'ice \\u{202e}(uid 1000)"), "not escaped: {}", session.stdout());
    let mut session = TestConsole::default();
    let no_match = AuditFilter { scope: Some("nobody".to_owned()), ..AuditFilter::default() };
    audit(store, &no_match, 100, &mut session.console()).await.unwrap();
    assert_eq!((session.stdout(), session.stderr()), ("", "No audit entries match.\n"));
}

#[tokio::test]
async fn show_includes_history() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    let store = fixture.admin();
    let mut session = TestConsole::default();
    resolve(store, Selection::Id(id), &failed(), &confirmed(), &mut session.console()).await.unwrap();
    let mut session = TestConsole::default();
    show(store, &RecordRef::Id(id), Detail::Record, &mut session.console()).await.unwrap();
    assert!(
        session.stdout().contains("resolved  Resolved from unknown as failed by al'ice \\u{202e}"),
        "{}",
        session.stdout()
    );
    let mut session = TestConsole::json();
    show(store, &RecordRef::Id(id), Detail::Record, &mut session.console()).await.unwrap();
    assert_eq!(session.stdout_json()["history"][1]["event"], "resolved");
}
