//! Tests of the `records list` and `records show` commands.

use std::time::Duration;

use bytes::Bytes;
use oncekey_store::{Filter, Outcome};
use oncekey_testkit::store::{Op, samples};
use serde_json::{Value, json};

use super::{TEXT, faulty_fixture, fixture, insert_record, records, try_records};
use crate::cli::console::Console;
use crate::cli::operator::list;
use crate::error::ExitStatus;

#[tokio::test]
async fn list_prints_newest_claim_first() {
    let fixture = fixture();
    let first = insert_record(&fixture, "acc-1", "k-1", samples::completed("created")).await;
    let second = fixture.claimed("acc-22", "key-2").await.identity.id();
    let output = records(&fixture, "list").await;
    let expected = format!(
        "ID                                    STATE       STARTED                      STATUS  ATTEMPTS  REPLAYS  ROUTE    SCOPE   KEY\n\
         {second}  processing  2026-12-01T00:00:00.000000Z  -       1         0        /orders  acc-22  key-2\n\
         {first}  completed   2026-12-01T00:00:00.000000Z  201     1         0        /orders  acc-1   k-1\n"
    );
    assert_eq!(output.stdout, expected);
    assert_eq!(output.stderr, "");
}

#[tokio::test]
async fn json_list_joins_pages_into_one_document() {
    let fixture = fixture();
    let output = records(&fixture, "list --json").await;
    assert_eq!(output.json(), json!({"records": [], "next": null}));

    for number in 0..1001 {
        insert_record(&fixture, "acc-1", &format!("k-{number}"), samples::unknown()).await;
    }
    let value = records(&fixture, "list --json").await.json();
    assert_eq!(value["records"].as_array().unwrap().len(), 1001);
    assert_eq!(value["records"][0]["key"], "k-1000");
    assert_eq!(value["records"][1000]["key"], "k-0");
    assert_eq!(value["next"], Value::Null);
}

#[tokio::test]
async fn empty_list_prints_note_to_stderr() {
    let output = TEXT.run(async |console| list(&fixture().store, &Filter::default(), console).await).await.success();
    assert_eq!(output.streams(), ("", "No record matches.\n"));
}

#[tokio::test]
async fn client_input_is_escaped() {
    let fixture = fixture();
    let scope = "a\u{202e}b\u{200b}<script>é";
    let id = fixture.claimed(scope, "k-1").await.identity.id();
    let escaped = "a\\u{202e}b\\u{200b}<script>é";
    for command in ["list", &format!("show {id}")] {
        let output = records(&fixture, command).await;
        assert_eq!(output.stdout.matches(escaped).count(), 1, "{output:?}");
        assert!(!output.stdout.contains('\u{202e}'));
    }

    // JSON output keeps the exact value, in escapes that any JSON parser reads.
    let scope = "a\u{202e}b\u{e0041}é";
    let id = fixture.claimed(scope, "k-1").await.identity.id();
    for (command, pointer) in [("list", "/records/0/scope"), (&format!("show {id}"), "/scope")] {
        let output = records(&fixture, &format!("{command} --json")).await;
        assert!(output.stdout.contains(r#""a\u202eb\udb40\udc41é""#), "{output:?}");
        assert_eq!(output.json().pointer(pointer), Some(&json!(scope)));
    }
}

#[tokio::test]
async fn body_is_opt_in_and_escaped() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::completed("one\n\u{1b}[31mtwo\r\n")).await;
    let output = records(&fixture, &format!("show {id}")).await;
    assert!(!output.stdout.contains("one"));
    assert!(output.stdout.contains("\nkey              k-1\n"), "{output:?}");

    let output = records(&fixture, &format!("show {id} --body")).await;
    let expected = "\n\n201\ncontent-type: text/plain\n\none\n\\u{1b}[31mtwo\\u{d}\n\n";
    assert!(output.stdout.ends_with(expected), "{output:?}");

    let output = records(&fixture, &format!("show {id} --body --json")).await;
    assert_eq!(output.json()["response"]["body"], "one\n\u{1b}[31mtwo\r\n");
}

#[tokio::test]
async fn binary_and_missing_responses_are_labeled() {
    let fixture = fixture();
    let response = Some(samples::with_body(Bytes::from_static(b"\xff\x00")));
    let binary = Outcome { event: oncekey_store::Event::Complete, response };
    let cases = [(binary, "\n(base64) /wA=\n"), (samples::unknown(), "\nNo response is recorded.\n")];
    for (number, (outcome, expected)) in cases.into_iter().enumerate() {
        let id = insert_record(&fixture, "acc-1", &format!("k-{number}"), outcome).await;
        let output = records(&fixture, &format!("show {id} --body")).await;
        assert!(output.stdout.ends_with(expected), "{output:?}");
    }
}

#[tokio::test]
async fn show_by_key_requires_unique_match() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::failed()).await;
    let output = records(&fixture, "show --scope acc-1 --key k-1 --json").await;
    assert_eq!(output.json()["id"], id.to_string());

    let output = try_records(&fixture, "show --scope acc-1 --key k-2", None).await;
    assert_eq!(output.status, ExitStatus::Failed);

    let other = samples::with_scope(&samples::identity("acc-1", "k-1"), "static", "acc-1");
    fixture.store.claim(samples::claim(&other, samples::owner())).await.unwrap();
    let output = try_records(&fixture, "show --scope acc-1 --key k-1", None).await;
    assert_eq!(output.status, ExitStatus::Failed);
    assert!(output.error.contains(&id.to_string()) && output.error.contains(&other.id().to_string()), "{output:?}");
}

#[tokio::test]
async fn show_by_key_scans_only_for_ids_that_it_cannot_compute() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let routes = "[[route]]\nscope = ['jwt:sub']\n[[route]]\npath = '/Carts'\nscope_by_path = true";
    std::fs::write(&file, routes).unwrap();
    let show = format!("show --scope acc-1 --key k-1 --json --config {}", file.path().display());
    for (source, scans) in [("jwt:sub", 0), ("sql", 0), ("header:X-Account-Id /carts", 0), ("cookie:former", 1)] {
        let (fixture, store) = faulty_fixture();
        let identity = samples::with_scope(&samples::identity("acc-1", "k-1"), source, "acc-1");
        fixture.store.claim(samples::claim(&identity, samples::owner())).await.unwrap();
        assert_eq!(records(&fixture, &show).await.json()["id"], identity.id().to_string());
        assert_eq!(store.calls(Op::List), scans, "{source}");
    }
}

#[tokio::test]
async fn show_by_key_scans_if_a_caller_can_have_a_record_on_a_variable_path() {
    let by_path = "path = '/carts/{id}'\nscope_by_path = true\nscope = ['header:X-Partner-Id']";
    let webhook = "path = '/hooks'\nprofile = 'webhook'\nkey_from = ['json:/id']";
    let static_webhook = format!("{webhook}\nscope = ['static:stripe']");
    for (route, option, scans) in [
        (by_path, "", 1),
        (by_path, " --scope-source header:X-Account-Id", 0),
        (webhook, "", 0),
        (&static_webhook, "", 0),
    ] {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, format!("[[route]]\nscope = ['header:X-Account-Id']\n[[route]]\n{route}")).unwrap();
        let (fixture, store) = faulty_fixture();
        insert_record(&fixture, "acc-1", "k-1", samples::failed()).await;
        records(&fixture, &format!("show --scope acc-1 --key k-1 --config {}{option}", file.path().display())).await;
        assert_eq!(store.calls(Op::List), scans, "{route}{option}");
    }
}

#[tokio::test]
async fn expired_record_is_not_shown() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::failed()).await;
    fixture.clock.advance(Duration::from_hours(48));
    let output = try_records(&fixture, &format!("show {id}"), None).await;
    assert_eq!((output.status, output.stdout.as_str()), (ExitStatus::Failed, ""));
}

#[tokio::test]
async fn list_stops_quietly_on_closed_pipe() {
    let fixture = fixture();
    insert_record(&fixture, "acc-1", "k-1", samples::completed("created")).await;
    let (_, mut closed_pipe) = std::io::pipe().unwrap();
    let mut stderr = Vec::new();
    let mut console = Console { stdout: &mut closed_pipe, stderr: &mut stderr, stdin: None, json: false };
    list(&fixture.store, &Filter::default(), &mut console).await.unwrap();
    assert!(stderr.is_empty());
}
