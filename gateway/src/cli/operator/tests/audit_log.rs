//! Tests of the `records audit` command and of the history that `records show` prints.

use oncekey_testkit::store::samples;
use serde_json::{Value, json};

use super::{TEXT, fixture, insert_record, records};
use crate::cli::operator::sweep;

#[tokio::test]
async fn audit_lists_each_change_with_operator() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    records(&fixture, &format!("purge {id} --dry-run")).await;
    records(&fixture, &format!("resolve {id} --as failed")).await;
    TEXT.run(async |console| sweep(&fixture.store, &samples::operator("c"), console).await).await.success();
    records(&fixture, "purge --all --yes").await;

    let value = records(&fixture, "audit --json").await.json();
    let summarize = |entry: &Value| (entry["action"].clone(), entry["before"].clone(), entry["after"].clone());
    let entries: Vec<_> = value["audit"].as_array().unwrap().iter().map(summarize).collect();
    let expected = [
        (json!("purge"), json!("failed"), Value::Null),
        (json!("sweep"), Value::Null, Value::Null),
        (json!("resolve"), json!("unknown"), json!("failed")),
    ];
    assert_eq!(entries, expected);
    assert_eq!((&value["audit"][0]["via"], &value["next"]), (&json!("cli"), &Value::Null));

    let output = records(&fixture, &format!("audit {id} --limit 1")).await;
    assert_eq!(output.stdout.lines().count(), 2, "{output:?}");
    assert!(output.stdout.contains("al'ice \\u{202e}(uid 1000)"), "not escaped: {}", output.stdout);
    let output = records(&fixture, "audit --scope missing-account").await;
    assert_eq!(output.streams(), ("", "No audit entries match.\n"));
}

#[tokio::test]
async fn show_includes_history() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    records(&fixture, &format!("resolve {id} --as failed")).await;
    let output = records(&fixture, &format!("show {id}")).await;
    assert!(output.stdout.contains("resolved  Resolved from unknown as failed by al'ice \\u{202e}"), "{output:?}");
    let output = records(&fixture, &format!("show {id} --json")).await;
    assert_eq!(output.json()["history"][1]["event"], "resolved");
}
