//! `sweep`, `stats`, and exit statuses for store errors.

use std::time::Duration;

use oncekey_store::{AuditFilter, Filter};
use oncekey_store_test::{Fault, FaultyStore, Op, samples};
use serde_json::json;

use super::{TestConsole, confirmed, exit_status, failed, fixture, insert_record};
use crate::exit::ExitStatus;
use crate::operator::{Detail, RecordRef, Selection, audit, list, purge, report, resolve, show, stats, sweep};

#[tokio::test]
async fn store_errors_map_to_exit_statuses() {
    let fixture = fixture();
    let store = FaultyStore::new(fixture.store.clone());
    let id = samples::identity("acc-1", "k-1").id();
    for (fault, exit) in [
        (Fault::NotApplied, ExitStatus::Unavailable),
        (Fault::RequestLost, ExitStatus::Unavailable),
        (Fault::Corrupt, ExitStatus::Failed),
    ] {
        for op in [Op::List, Op::Get, Op::Purge, Op::Resolve, Op::Stats, Op::AuditLog, Op::LoadShadowCounts] {
            store.fail_always(op, fault.clone());
        }
        let mut session = TestConsole::default();
        let mut console = session.console();
        let all = Filter::default();
        assert_eq!(exit_status(list(&store, &all, &mut console).await), exit);
        assert_eq!(exit_status(show(&store, &RecordRef::Id(id), Detail::Record, &mut console).await), exit);
        assert_eq!(exit_status(resolve(&store, Selection::Id(id), &failed(), &confirmed(), &mut console).await), exit);
        assert_eq!(exit_status(purge(&store, Selection::Id(id), &confirmed(), &mut console).await), exit);
        assert_eq!(exit_status(purge(&store, Selection::Matching(all), &confirmed(), &mut console).await), exit);
        assert_eq!(exit_status(sweep(&store, &samples::operator("c"), &mut console).await), exit);
        assert_eq!(exit_status(stats(&store, &[], &mut console).await), exit);
        let period = (oncekey_store_test::START, 7);
        assert_eq!(exit_status(report(&store, &oncekey_core::Namespace::default(), period, &mut console).await), exit);
        assert_eq!(exit_status(audit(&store, &AuditFilter::default(), 1, &mut console).await), exit);
        assert_eq!(session.stdout(), "");
    }
}

#[tokio::test]
async fn sweep_processes_all_batches() {
    let fixture = fixture();
    for number in 0..2500 {
        insert_record(&fixture, "acc-1", &format!("k-{number}"), samples::completed("made")).await;
    }
    fixture.clock.advance(Duration::from_hours(48));
    let owner = fixture.owner().await;
    fixture.store.claim(samples::claim(&samples::identity("acc-1", "late"), owner)).await.unwrap();
    fixture.store.release_lease(owner).await.unwrap();
    let mut session = TestConsole::default();
    sweep(fixture.admin(), &samples::operator("c"), &mut session.console()).await.unwrap();
    assert_eq!(session.stdout(), "deleted         2500\nmarked unknown  1\n");
    let mut session = TestConsole::json();
    sweep(fixture.admin(), &samples::operator("c"), &mut session.console()).await.unwrap();
    assert_eq!(session.stdout_json(), json!({"deleted": 0, "lapsed": 0}));
}

#[tokio::test]
async fn stats_match_admin_api_format() {
    let fixture = fixture();
    insert_record(&fixture, "acc-1", "k-1", samples::completed("made")).await;
    let bytes = fixture.admin().stats().await.unwrap().bytes;
    let mut session = TestConsole::json();
    stats(fixture.admin(), &[], &mut session.console()).await.unwrap();
    let expected = json!({
        "records": {"processing": 0, "completed": 1, "failed": 0, "unknown": 0},
        "bytes": bytes,
        "class": "best_effort",
        "classes": {},
        "store": "memory",
        "version": env!("CARGO_PKG_VERSION"),
    });
    assert_eq!(session.stdout_json(), expected);

    let mut session = TestConsole::default();
    stats(fixture.admin(), &[], &mut session.console()).await.unwrap();
    assert!(
        session.stdout().contains("\ncompleted   1\n") || session.stdout().starts_with("completed   1\n"),
        "{}",
        session.stdout()
    );
    assert!(session.stdout().contains("\nguarantee   best_effort\n"), "{}", session.stdout());
}
