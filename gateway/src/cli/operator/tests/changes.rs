//! Tests of the `records resolve` and `records purge` commands.

use std::io::{BufReader, Read};
use std::time::Duration;

use futures_util::FutureExt as _;
use oncekey_core::OperationId;
use oncekey_store::{ActionResult, AdminAction, AdminCommand, Resolution, State};
use oncekey_testkit::store::{Actions as _, Fault, Op, samples};
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::{faulty_fixture, fixture, insert_record, records, state, try_records, try_records_on};
use crate::error::ExitStatus;

const SOURCE: &str = "(scope source: header:X-Account-Id)";
const RETRY_HINT: &str = "The next retry of the same request executes again.";
const PURGE_HINT: &str = "The next request with a purged key executes as a new operation.";

fn response_file(body: &str) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    serde_json::to_writer(&file, &json!({"status": 201, "headers": {"X-A": "1"}, "body": body})).unwrap();
    file
}

/// The JSON output for a change that matched one record.
fn expected_json(changed: u32, id: OperationId, retry: &str) -> Value {
    json!({"matched": 1, "changed": changed, "ids": [id.to_string()], "has_more": false, "retry_message": retry})
}

#[tokio::test]
async fn resolve_by_id_skips_prompt_and_prints_hint() {
    let fixture = fixture();
    let first = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    let second = insert_record(&fixture, "acc-1", "k-2", samples::unknown()).await;
    let file = response_file("created");
    let path = file.path().display();

    let output = records(&fixture, &format!("resolve {first} --as completed --response {path}")).await;
    assert_eq!(output.stdout, format!("{first}\n"));
    assert_eq!(output.stderr, "Resolved as completed. The next retry gets the given response (status 201).\n");
    assert_eq!(state(&fixture, first).await, Some(State::Completed));

    let output = records(&fixture, &format!("resolve {second} --as failed --json")).await;
    assert_eq!(output.json(), expected_json(1, second, RETRY_HINT));
    assert_eq!(output.stderr, "Resolved as failed. The next retry of the same request executes again.\n");
    assert_eq!(state(&fixture, second).await, Some(State::Failed));
}

#[tokio::test]
async fn resolve_rejects_known_outcome() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::completed("created")).await;
    for options in ["", " --dry-run"] {
        let output = try_records(&fixture, &format!("resolve {id} --as failed{options}"), None).await;
        assert_eq!(output.status, ExitStatus::Failed);
        assert!(output.error.contains("completed"), "{output:?}");
        assert_eq!(output.stdout, "");
    }
    assert_eq!(state(&fixture, id).await, Some(State::Completed));
}

#[tokio::test]
async fn resolve_by_filter_only_changes_unknown_records() {
    let fixture = fixture();
    let unknown = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    let completed = insert_record(&fixture, "acc-1", "k-2", samples::completed("created")).await;
    let other = insert_record(&fixture, "acc-2", "k-3", samples::unknown()).await;
    let output = records(&fixture, "resolve --scope acc-1 --as failed --yes --json").await;
    assert_eq!(output.json(), expected_json(1, unknown, RETRY_HINT));
    assert_eq!(state(&fixture, completed).await, Some(State::Completed));
    assert_eq!(state(&fixture, other).await, Some(State::Unknown));

    let output = try_records(&fixture, "resolve --state completed --as failed --yes", None).await;
    assert_eq!(output.status, ExitStatus::Usage);
}

#[tokio::test]
async fn purge_skips_running_operations() {
    let fixture = fixture();
    let running = fixture.claimed("acc-1", "k-0").await.identity.id();
    let old = insert_record(&fixture, "acc-1", "k-1", samples::completed("created")).await;
    let output = records(&fixture, "purge --scope acc-1 --yes").await;
    assert_eq!(output.stdout, format!("{old}\n"));
    assert_eq!(
        output.stderr,
        "1 record skipped: still in use, or changed in the meantime.\n\
         Purged. The next request with a purged key executes as a new operation.\n"
    );
    assert_eq!((state(&fixture, old).await, state(&fixture, running).await), (None, Some(State::Processing)));

    let output = try_records(&fixture, &format!("purge {running}"), None).await;
    assert_eq!(output.status, ExitStatus::Failed);
    assert!(output.error.contains("being executed"), "{output:?}");
    let output = try_records(&fixture, &format!("purge {old}"), None).await;
    assert_eq!(output.status, ExitStatus::Failed);
}

#[tokio::test]
async fn older_than_uses_claim_time() {
    let fixture = fixture();
    let old = insert_record(&fixture, "acc-1", "k-1", samples::completed("created")).await;
    fixture.clock.advance(Duration::from_mins(10));
    let recent = insert_record(&fixture, "acc-1", "k-2", samples::completed("created")).await;
    records(&fixture, "purge --scope acc-1 --older-than 5m --yes").await;
    assert_eq!((state(&fixture, old).await, state(&fixture, recent).await), (None, Some(State::Completed)));
}

#[tokio::test]
async fn dry_run_lists_records_without_changes() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    for selection in [&id.to_string(), "--all"] {
        let output = records(&fixture, &format!("resolve {selection} --as failed --dry-run --json")).await;
        let mut expected = expected_json(0, id, RETRY_HINT);
        (expected["unknown"], expected["unfinished"]) = (json!(1), json!(0));
        assert_eq!(output.json(), expected);
        assert_eq!(
            output.stderr,
            format!("Would resolve 1 record {SOURCE} as failed; nothing was changed. If applied: {RETRY_HINT}\n")
        );

        let output = records(&fixture, &format!("purge {selection} --dry-run")).await;
        assert_eq!(output.stdout, format!("{id}\n"));
        assert_eq!(
            output.stderr,
            format!(
                "Would purge 1 record {SOURCE}, including 1 with an unknown outcome; nothing was changed. If applied: {PURGE_HINT}\n"
            )
        );
    }
    assert_eq!(state(&fixture, id).await, Some(State::Unknown));
}

#[tokio::test]
async fn filter_requires_confirmation() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;

    let output = try_records(&fixture, "purge --all", None).await;
    assert_eq!(output.status, ExitStatus::Usage);
    assert!(output.error.contains("--yes"), "{output:?}");

    for input in ["", "\n", "n\n", "yessir\n"] {
        let output = try_records(&fixture, "purge --all", Some(input)).await;
        assert_eq!(output.status, ExitStatus::Failed, "{input:?}");
        let question = format!("Purge 1 record {SOURCE}, including 1 with an unknown outcome? [y/N] ");
        assert_eq!(output.streams(), ("", &*question), "{input:?}");
    }
    assert_eq!(state(&fixture, id).await, Some(State::Unknown));

    for (number, input) in ["y\n", "YES\n", "y"].into_iter().enumerate() {
        let id = insert_record(&fixture, "acc-1", &format!("again-{number}"), samples::unknown()).await;
        try_records(&fixture, "purge --all", Some(input)).await.success();
        assert_eq!(state(&fixture, id).await, None, "{input:?}");
    }
}

#[tokio::test]
async fn empty_match_succeeds_without_prompt() {
    let fixture = fixture();
    let output = records(&fixture, "purge --scope missing-account").await;
    assert_eq!(
        output.streams(),
        ("", "No record matches. A scope and a key must be exact, so check for spaces and quotes.\n")
    );
}

#[tokio::test]
async fn json_limits_ids_but_counts_all() {
    let fixture = fixture();
    for number in 0..101 {
        insert_record(&fixture, "acc-1", &format!("k-{number}"), samples::unknown()).await;
    }
    let output = records(&fixture, "purge --all --yes --json").await;
    let value = output.json();
    assert_eq!((&value["matched"], &value["changed"]), (&json!(101), &json!(101)));
    assert_eq!(value["ids"].as_array().unwrap().len(), 100);
    assert!(output.stderr.starts_with("101 of 101 records changed.\n"));
}

#[tokio::test]
async fn store_failure_reports_partial_progress() {
    let (fixture, store) = faulty_fixture();
    let mut ids = Vec::new();
    for number in 0..101 {
        ids.push(insert_record(&fixture, "acc-1", &format!("k-{number}"), samples::unknown()).await);
    }
    // The purge runs in batches of 100, newest first, which leaves the oldest record for the second
    // batch. Each batch consumes one queued fault. An open gate lets the first batch succeed, so only
    // the second fails.
    store.hold_after(Op::Purge).open();
    store.fail_next(Op::Purge, Fault::NotApplied);
    let output = try_records(&fixture, "purge --all --yes", None).await;
    assert_eq!(output.status, ExitStatus::Unavailable);
    assert_eq!(output.stdout.lines().count(), 100);
    assert!(
        output.stderr.starts_with("100 of 101 records changed for certain, and others may have too.\n"),
        "{output:?}"
    );
    assert_eq!(state(&fixture, ids[0]).await, Some(State::Unknown));
}

#[tokio::test]
async fn concurrently_changed_record_is_skipped() {
    let (fixture, store) = faulty_fixture();
    let resolved = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    let purged = insert_record(&fixture, "acc-1", "k-2", samples::unknown()).await;
    let gate = store.hold_before(Op::Purge);
    let concurrent_resolve = async {
        gate.reached().await;
        fixture.store.resolve(resolved, Resolution::Failed).await.unwrap();
        gate.open();
    };
    let (output, ()) = tokio::join!(records(&fixture, "purge --scope acc-1 --state unknown --yes"), concurrent_resolve);
    assert_eq!(output.stdout, format!("{purged}\n"));
    let expected = format!(
        "{resolved} has changed since it was read.\n\
         1 record skipped: still in use, or changed in the meantime.\n1 of 2 records changed.\n"
    );
    assert!(output.stderr.starts_with(&expected), "{output:?}");
    assert_eq!((state(&fixture, resolved).await, state(&fixture, purged).await), (Some(State::Failed), None));
}

#[tokio::test]
async fn bulk_resolve_limits_response_size() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    let file = response_file(&"x".repeat(65_537));
    let path = file.path().display();
    let output = try_records(&fixture, &format!("resolve --all --as completed --response {path} --yes"), None).await;
    assert_eq!(output.status, ExitStatus::Usage);
    records(&fixture, &format!("resolve {id} --as completed --response {path}")).await;
}

#[tokio::test]
async fn resolution_is_corrected_by_id_only() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    records(&fixture, &format!("resolve {id} --as failed")).await;
    let file = response_file("created");
    let correction = format!("--as completed --response {} --yes", file.path().display());
    for (selection, expected) in [
        ("--all".to_owned(), State::Failed),
        (format!("{id} --dry-run"), State::Failed),
        (id.to_string(), State::Completed),
    ] {
        records(&fixture, &format!("resolve {selection} {correction}")).await;
        assert_eq!(state(&fixture, id).await, Some(expected), "{selection}");
    }
}

#[tokio::test]
async fn resolving_a_record_again_requires_confirmation() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
    let file = response_file("created");
    records(&fixture, &format!("resolve {id} --as completed --response {}", file.path().display())).await;
    let command = format!("resolve {id} --as failed");
    assert_eq!(try_records(&fixture, &command, None).await.status, ExitStatus::Usage);
    let declined = try_records(&fixture, &command, Some("n\n")).await;
    assert!(declined.stderr.contains("Resolved from unknown as completed"), "{declined:?}");
    assert_eq!((declined.status, state(&fixture, id).await), (ExitStatus::Failed, Some(State::Completed)));
    try_records(&fixture, &command, Some("y\n")).await.success();
    assert_eq!(state(&fixture, id).await, Some(State::Failed));
}

#[tokio::test]
async fn only_a_failure_is_shared_between_scopes() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k", samples::unknown()).await;
    insert_record(&fixture, "acc-2", "k", samples::unknown()).await;
    let file = response_file("created");
    let command = format!("resolve --all --as completed --response {} --yes", file.path().display());
    assert_eq!(try_records(&fixture, &command, None).await.status, ExitStatus::Usage);
    assert_eq!(state(&fixture, id).await, Some(State::Unknown));
    assert_eq!(records(&fixture, "resolve --all --as failed --yes --json").await.json()["changed"], 2);
}

#[tokio::test]
async fn purging_an_unknown_record_requires_confirmation() {
    let fixture = fixture();
    let completed = insert_record(&fixture, "acc-1", "completed", samples::completed("created")).await;
    records(&fixture, &format!("purge {completed}")).await;
    let unknown = insert_record(&fixture, "acc-1", "unknown", samples::unknown()).await;
    let lapsed = fixture.claimed("acc-1", "lapsed").await.identity.id();
    fixture.clock.advance(oncekey_testkit::store::LEASE);
    for (id, flag, input) in [(unknown, " --yes", None), (lapsed, "", Some("y\n"))] {
        let command = format!("purge {id}");
        assert_eq!(try_records(&fixture, &command, None).await.status, ExitStatus::Usage);
        assert_eq!(try_records(&fixture, &command, Some("n\n")).await.status, ExitStatus::Failed);
        try_records(&fixture, &format!("{command}{flag}"), input).await.success();
        assert_eq!(state(&fixture, id).await, None);
    }
}

#[tokio::test]
async fn confirmation_applies_only_to_the_record_that_it_asked_about() {
    let completed = || Resolution::Completed { response: samples::response("created"), token: samples::token() };
    for (command, is_resolved) in
        [("purge ID", false), ("purge --scope acc-1", false), ("resolve ID --as failed", true)]
    {
        let fixture = fixture();
        let id = insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
        if is_resolved {
            fixture.store.resolve(id, completed()).await.unwrap();
        }
        // A colleague sets the outcome while the command waits for its answer.
        let correction = AdminCommand { may_correct: true, ..samples::command(AdminAction::Resolve(completed())) };
        let mut terminal = BufReader::new(SlowYes(|| {
            let ids = [id];
            let results = fixture.store.apply(&ids, &correction).now_or_never().unwrap().unwrap();
            assert_eq!(results, [ActionResult::Done]);
        }));
        let output = try_records_on(&fixture, &command.replace("ID", &id.to_string()), Some(&mut terminal)).await;
        assert!((output.stderr + &output.error).contains("has changed since it was read"), "{command}");
        assert_eq!(state(&fixture, id).await, Some(State::Completed), "{command}");
    }
}

#[tokio::test]
async fn bulk_change_reports_a_record_that_has_appeared_during_its_question() {
    for command in ["purge --scope acc-1", "resolve --scope acc-1 --as failed"] {
        let fixture = fixture();
        insert_record(&fixture, "acc-1", "k-1", samples::unknown()).await;
        let mut terminal = BufReader::new(SlowYes(|| {
            insert_record(&fixture, "acc-1", "k-2", samples::unknown()).now_or_never().unwrap();
        }));
        let output = try_records_on(&fixture, command, Some(&mut terminal)).await.success();
        assert!(output.stderr.contains("still matches 1 record."), "{output:?}");
        let repeated = try_records(&fixture, command, Some("y\n")).await.success();
        assert!(!repeated.stderr.contains("still matches"), "{repeated:?}");
    }
}

/// A terminal that answers "y" after it has called a function.
struct SlowYes<F>(F);

impl<F: Fn()> Read for SlowYes<F> {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        self.0();
        b"y\n".as_slice().read(buffer)
    }
}

#[tokio::test]
async fn scope_from_several_sources_needs_a_choice() {
    let fixture = fixture();
    let account = insert_record(&fixture, "7", "k", samples::unknown()).await;
    let identity = samples::with_scope(&samples::identity("7", "k"), "header:X-Partner-Id", "7");
    let claim = samples::claim(&identity, fixture.owner().await);
    fixture.store.claim(claim.clone()).await.unwrap();
    fixture.store.finish(identity.id(), claim.token, samples::unknown()).await.unwrap();
    for command in ["purge", "resolve --as failed"] {
        let output = try_records(&fixture, &format!("{command} --scope 7 --yes"), None).await;
        assert_eq!(output.status, ExitStatus::Usage);
        assert!(output.error.contains("header:X-Account-Id, header:X-Partner-Id"), "{output:?}");
        assert!(output.error.contains("--scope-source"), "{output:?}");
    }

    let partner = "--scope 7 --scope-source header:X-Partner-Id";
    let shown = records(&fixture, &format!("show {partner} --key k --json")).await;
    assert_eq!(shown.json()["id"], identity.id().to_string());
    assert_eq!(records(&fixture, &format!("purge {partner} --yes")).await.stdout, format!("{}\n", identity.id()));
    assert_eq!(state(&fixture, account).await, Some(State::Unknown));
}

#[tokio::test]
async fn erasure_names_the_records_whose_source_cannot_be_told() {
    let fixture = fixture();
    let account = samples::identity("8", "k");
    let digest = account.scope().for_endpoint(&"/long".repeat(60));
    let identity = samples::with_scope(&account, digest.source(), "8");
    let claim = samples::claim(&identity, fixture.owner().await);
    fixture.store.claim(claim.clone()).await.unwrap();
    fixture.store.finish(identity.id(), claim.token, samples::completed("created")).await.unwrap();
    for options in ["--dry-run", "--yes", "--yes --scope-source header:X-Account-Id"] {
        let output = records(&fixture, &format!("purge --scope 8 --json {options}")).await;
        assert_eq!((&output.json()["matched"], &output.json()["unattributed"]), (&json!(0), &json!(1)), "{options}");
        assert!(output.stderr.contains(&identity.id().to_string()), "{output:?}");
        assert!(!output.stderr.contains("No record matches"), "{output:?}");
    }
    assert_eq!(state(&fixture, identity.id()).await, Some(State::Completed));
}
