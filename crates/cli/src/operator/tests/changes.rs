//! `records resolve` and `records purge`.

use std::sync::Arc;
use std::time::Duration;

use oncekey_admin::resolution::{ResolveRequest, parse_response};
use oncekey_core::{RecordId, State};
use oncekey_store::{Filter, Resolution};
use oncekey_store_test::{Fault, FaultyStore, Op, samples};
use serde_json::{Value, json};

use super::{
    TestConsole, confirmed, dry_run, exit_status, failed, fixture, insert_record, interactive, scope_filter, state,
};
use crate::exit::ExitStatus;
use crate::operator::{Selection, purge, resolve};

const RETRY_HINT: &str = "The next retry of the same request executes again.";
const PURGE_HINT: &str = "The next request with a purged key executes as a new operation.";

/// The JSON output for a change that matched one record.
fn expected_json(changed: u32, id: RecordId, retry: &str) -> Value {
    json!({"matched": 1, "changed": changed, "ids": [id.to_string()], "more": false, "retry": retry})
}

#[tokio::test]
async fn resolve_by_id_skips_prompt_and_prints_hint() {
    let fixture = fixture();
    let [first, second] = [
        insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await,
        insert_record(&fixture, "acc-1", "k-2", samples::unknown()).await,
    ];
    let response = parse_response(br#"{"status":201,"headers":{"X-A":"1"},"body":"made"}"#).unwrap();
    let completed = ResolveRequest { response: Some(Arc::new(response)) };

    let mut session = TestConsole::default();
    let (store, options) = (fixture.admin(), interactive());
    resolve(store, Selection::Id(first), &completed, &options, &mut session.console()).await.unwrap();
    assert_eq!(session.stdout(), format!("{first}\n"));
    assert_eq!(session.stderr(), "Resolved as completed. The next retry gets the given response (status 201).\n");
    assert_eq!(state(&fixture, first).await, Some(State::Completed));

    let mut session = TestConsole::json();
    resolve(store, Selection::Id(second), &failed(), &options, &mut session.console()).await.unwrap();
    assert_eq!(session.stdout_json(), expected_json(1, second, RETRY_HINT));
    assert_eq!(session.stderr(), "Resolved as failed. The next retry of the same request executes again.\n");
    assert_eq!(state(&fixture, second).await, Some(State::Failed));
}

#[tokio::test]
async fn resolve_rejects_known_outcome() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::completed("made")).await;
    for options in [interactive(), dry_run()] {
        let mut session = TestConsole::default();
        let result =
            resolve(fixture.admin(), Selection::Id(id), &failed(), &options, &mut session.console()).await.unwrap_err();
        assert_eq!(result.exit_status(), ExitStatus::Failed);
        assert!(result.to_string().contains("completed"), "{result}");
        assert_eq!(session.stdout(), "");
    }
    assert_eq!(state(&fixture, id).await, Some(State::Completed));
}

#[tokio::test]
async fn resolve_by_filter_only_changes_unknown_records() {
    let fixture = fixture();
    let unknown = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    let completed = insert_record(&fixture, "acc-1", "k-2", samples::completed("made")).await;
    let other = insert_record(&fixture, "acc-2", "k-3", samples::unknown()).await;
    let mut session = TestConsole::json();
    let selection = Selection::Matching(scope_filter("acc-1"));
    resolve(fixture.admin(), selection, &failed(), &confirmed(), &mut session.console()).await.unwrap();
    assert_eq!(session.stdout_json(), expected_json(1, unknown, RETRY_HINT));
    assert_eq!(state(&fixture, completed).await, Some(State::Completed));
    assert_eq!(state(&fixture, other).await, Some(State::Unknown));

    let invalid = Selection::Matching(Filter { state: Some(State::Completed), ..Filter::default() });
    let result = resolve(fixture.admin(), invalid, &failed(), &confirmed(), &mut session.console()).await;
    assert_eq!(exit_status(result), ExitStatus::Usage);
}

#[tokio::test]
async fn purge_skips_running_operations() {
    let fixture = fixture();
    let running = fixture.claimed("acc-1", "k-0").await.identity.id();
    let old = insert_record(&fixture, "acc-1", "k-1", samples::completed("made")).await;
    let mut session = TestConsole::default();
    let selection = Selection::Matching(scope_filter("acc-1"));
    purge(fixture.admin(), selection, &confirmed(), &mut session.console()).await.unwrap();
    assert_eq!(session.stdout(), format!("{old}\n"));
    assert_eq!(session.stderr(), "Purged. The next request with a purged key executes as a new operation.\n");
    assert_eq!((state(&fixture, old).await, state(&fixture, running).await), (None, Some(State::Processing)));

    let result =
        purge(fixture.admin(), Selection::Id(running), &confirmed(), &mut session.console()).await.unwrap_err();
    assert_eq!(result.exit_status(), ExitStatus::Failed);
    assert!(result.to_string().contains("being executed"), "{result}");
    let absent = purge(fixture.admin(), Selection::Id(old), &confirmed(), &mut session.console()).await;
    assert_eq!(exit_status(absent), ExitStatus::Failed);
}

#[tokio::test]
async fn older_than_uses_claim_time() {
    let fixture = fixture();
    let old = insert_record(&fixture, "acc-1", "k-1", samples::completed("made")).await;
    fixture.clock.advance(Duration::from_mins(10));
    let recent = insert_record(&fixture, "acc-1", "k-2", samples::completed("made")).await;
    let filter = Filter { older_than: Some(Duration::from_mins(5)), ..Filter::default() };
    let mut session = TestConsole::default();
    purge(fixture.admin(), Selection::Matching(filter), &confirmed(), &mut session.console()).await.unwrap();
    assert_eq!((state(&fixture, old).await, state(&fixture, recent).await), (None, Some(State::Completed)));
}

#[tokio::test]
async fn dry_run_lists_records_without_changes() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    for selection in [Selection::Id(id), Selection::Matching(Filter::default())] {
        let mut session = TestConsole::json();
        resolve(fixture.admin(), selection.clone(), &failed(), &dry_run(), &mut session.console()).await.unwrap();
        assert_eq!(session.stdout_json(), expected_json(0, id, RETRY_HINT));
        assert_eq!(
            session.stderr(),
            format!("Would resolve 1 record as failed; nothing was changed. After that: {RETRY_HINT}\n")
        );

        let mut session = TestConsole::default();
        purge(fixture.admin(), selection, &dry_run(), &mut session.console()).await.unwrap();
        assert_eq!(session.stdout(), format!("{id}\n"));
        assert_eq!(session.stderr(), format!("Would purge 1 record; nothing was changed. After that: {PURGE_HINT}\n"));
    }
    assert_eq!(state(&fixture, id).await, Some(State::Unknown));
}

#[tokio::test]
async fn filter_requires_confirmation() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    let all = || Selection::Matching(Filter::default());
    let options = interactive();

    let mut session = TestConsole::default();
    let result = purge(fixture.admin(), all(), &options, &mut session.console()).await.unwrap_err();
    assert_eq!(result.exit_status(), ExitStatus::Usage);
    assert!(result.to_string().contains("--yes"), "{result}");

    for input in ["", "\n", "n\n", "yessir\n"] {
        let mut session = TestConsole::with_input(input);
        let result = purge(fixture.admin(), all(), &options, &mut session.console()).await;
        assert_eq!(exit_status(result), ExitStatus::Failed, "{input:?}");
        assert_eq!((session.stdout(), session.stderr()), ("", "Purge 1 record? [y/N] "), "{input:?}");
    }
    assert_eq!(state(&fixture, id).await, Some(State::Unknown));

    for (number, input) in ["y\n", "YES\n", "y"].into_iter().enumerate() {
        let id = insert_record(&fixture, "acc-1", &format!("again-{number}"), samples::unknown()).await;
        let mut session = TestConsole::with_input(input);
        purge(fixture.admin(), all(), &options, &mut session.console()).await.unwrap();
        assert_eq!(state(&fixture, id).await, None, "{input:?}");
    }
}

#[tokio::test]
async fn empty_match_succeeds_without_prompt() {
    let fixture = fixture();
    let mut session = TestConsole::default();
    let selection = Selection::Matching(scope_filter("nobody"));
    purge(fixture.admin(), selection, &interactive(), &mut session.console()).await.unwrap();
    assert_eq!((session.stdout(), session.stderr()), ("", "0 of 0 records changed.\n"));
}

#[tokio::test]
async fn json_limits_ids_but_counts_all() {
    let fixture = fixture();
    for number in 0..101 {
        insert_record(&fixture, "acc-1", &format!("k-{number}"), samples::unknown()).await;
    }
    let mut session = TestConsole::json();
    purge(fixture.admin(), Selection::Matching(Filter::default()), &confirmed(), &mut session.console()).await.unwrap();
    let value = session.stdout_json();
    assert_eq!((&value["matched"], &value["changed"]), (&json!(101), &json!(101)));
    assert_eq!(value["ids"].as_array().unwrap().len(), 100);
    assert!(session.stderr().starts_with("101 of 101 records changed.\n"));
}

#[tokio::test]
async fn store_failure_reports_partial_progress() {
    let fixture = fixture();
    let mut ids = Vec::new();
    for number in 0..101 {
        ids.push(insert_record(&fixture, "acc-1", &format!("k-{number}"), samples::unknown()).await);
    }
    let store = FaultyStore::new(fixture.store.clone());
    // Batches of 100 run newest first, so only the oldest record hits the failure.
    let gate = store.hold_after(Op::Purge);
    gate.open();
    store.fail_next(Op::Purge, Fault::NotApplied);
    let mut session = TestConsole::default();
    let result = purge(&store, Selection::Matching(Filter::default()), &confirmed(), &mut session.console()).await;
    assert_eq!(exit_status(result), ExitStatus::Unavailable);
    assert_eq!(session.stdout().lines().count(), 100);
    assert!(session.stderr().starts_with("100 of 101 records changed.\n"), "{}", session.stderr());
    assert_eq!(state(&fixture, ids[0]).await, Some(State::Unknown));
}

#[tokio::test]
async fn concurrently_changed_record_is_skipped() {
    let fixture = fixture();
    let (resolved, purged) = (
        insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await,
        insert_record(&fixture, "acc-1", "k-2", samples::unknown()).await,
    );
    let store = FaultyStore::new(fixture.store.clone());
    let gate = store.hold_before(Op::Purge);
    let mut session = TestConsole::default();
    let unknown = Filter { state: Some(State::Unknown), ..Filter::default() };
    let concurrent_resolve = async {
        gate.reached().await;
        fixture.store.resolve(resolved, Resolution::Failed).await.unwrap();
        gate.open();
    };
    let (options, mut console) = (confirmed(), session.console());
    let (result, ()) =
        tokio::join!(purge(&store, Selection::Matching(unknown), &options, &mut console), concurrent_resolve);
    result.unwrap();
    assert_eq!(session.stdout(), format!("{purged}\n"));
    assert!(
        session
            .stderr()
            .starts_with(&format!("{resolved} changed concurrently and no longer matches.\n1 of 2 records changed.\n")),
        "{}",
        session.stderr()
    );
    assert_eq!((state(&fixture, resolved).await, state(&fixture, purged).await), (Some(State::Failed), None));
}

#[tokio::test]
async fn bulk_resolve_limits_response_size() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    let large = ResolveRequest { response: Some(samples::with_body(vec![b'x'; 65_537].into())) };
    let mut session = TestConsole::default();
    let all = Selection::Matching(scope_filter("acc-1"));
    let result = resolve(fixture.admin(), all, &large, &confirmed(), &mut session.console()).await;
    assert_eq!(exit_status(result), ExitStatus::Usage);
    resolve(fixture.admin(), Selection::Id(id), &large, &confirmed(), &mut session.console()).await.unwrap();
}
