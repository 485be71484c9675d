//! `sweep`, `stats`, and exit statuses for store errors.

use std::time::Duration;

use oncekey_testkit::store::{Actions as _, Fault, Op, samples};
use serde_json::json;

use super::{JSON, TEXT, faulty_fixture, fixture, insert_record, try_records};
use crate::cli::operator::{stats, sweep};
use crate::error::ExitStatus;

#[tokio::test]
async fn store_errors_map_to_exit_statuses() {
    let (fixture, store) = faulty_fixture();
    let id = samples::identity("acc-1", "k-1").id();
    for (fault, exit) in [
        (Fault::NotApplied, ExitStatus::Unavailable),
        (Fault::RequestLost, ExitStatus::Unavailable),
        (Fault::Corrupt, ExitStatus::Failed),
    ] {
        for op in [Op::List, Op::Get, Op::GetMany, Op::Purge, Op::Resolve, Op::Count, Op::AuditLog] {
            store.fail_always(op, fault.clone());
        }
        let mut outputs = vec![
            TEXT.run(async |console| sweep(&fixture.store, &samples::operator("c"), console).await).await,
            TEXT.run(async |console| stats(&fixture.store, &[], None, console).await).await,
        ];
        for args in ["list", "show ID", "resolve ID --as failed", "purge ID", "purge --all --yes", "audit"] {
            outputs.push(try_records(&fixture, &args.replace("ID", &id.to_string()), None).await);
        }
        assert!(outputs.iter().all(|output| output.status == exit && output.stdout.is_empty()), "{outputs:#?}");
    }
}

#[tokio::test]
async fn sweep_processes_all_batches() {
    let fixture = fixture();
    for number in 0..2500 {
        insert_record(&fixture, "acc-1", &format!("k-{number}"), samples::completed("created")).await;
    }
    fixture.clock.advance(Duration::from_hours(48));
    let owner = fixture.owner().await;
    fixture.store.claim(samples::claim(&samples::identity("acc-1", "late"), owner)).await.unwrap();
    fixture.store.release_lease(owner).await.unwrap();
    let output =
        TEXT.run(async |console| sweep(&fixture.store, &samples::operator("c"), console).await).await.success();
    assert_eq!(output.stdout, "deleted         2500\nmarked unknown  1\n");
    let output =
        JSON.run(async |console| sweep(&fixture.store, &samples::operator("c"), console).await).await.success();
    assert_eq!(output.json(), json!({"deleted": 0, "marked_unknown": 0}));
}

#[tokio::test]
async fn stats_match_admin_api_format() {
    let fixture = fixture();
    insert_record(&fixture, "acc-1", "k-1", samples::completed("created")).await;
    let bytes = fixture.store.count().await.unwrap().bytes;
    let output = JSON.run(async |console| stats(&fixture.store, &[], None, console).await).await.success();
    let expected = json!({
        "records": {"processing": 0, "completed": 1, "failed": 0, "unknown": 0},
        "bytes": bytes,
        "guarantee": "best_effort",
        "route_guarantees": {},
        "store": "memory",
        "namespace": "default",
        "version": env!("CARGO_PKG_VERSION"),
    });
    assert_eq!(output.json(), expected);

    let output = TEXT.run(async |console| stats(&fixture.store, &[], None, console).await).await.success();
    assert!(output.stdout.lines().any(|line| line == "completed   1"), "{output:?}");
    assert!(output.stdout.contains("\ndurability  may lose records\n"), "{output:?}");
}
