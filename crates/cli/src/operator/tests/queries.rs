//! `records list` and `records show`.

use std::io::Write;
use std::time::Duration;

use bytes::Bytes;
use oncekey_store::{Filter, Outcome};
use oncekey_store_test::samples;
use serde_json::{Value, json};

use super::{TestConsole, exit_status, fixture, insert_record, scope_filter};
use crate::console::Console;
use crate::exit::ExitStatus;
use crate::operator::{Detail, RecordRef, list, show};

#[tokio::test]
async fn list_prints_newest_claim_first() {
    let fixture = fixture();
    let first = insert_record(&fixture, "acc-1", "k-1", samples::completed("made")).await;
    let second = fixture.claimed("acc-22", "key-2").await.identity.id();
    let mut session = TestConsole::default();
    list(fixture.admin(), &Filter::default(), &mut session.console()).await.unwrap();
    let expected = format!(
        "ID                                    STATE       STARTED                      STATUS  ATTEMPTS  REPLAYS  ROUTE    SCOPE   KEY\n\
         {second}  processing  2026-12-01T00:00:00.000000Z  -       1         0        /orders  acc-22  key-2\n\
         {first}  completed   2026-12-01T00:00:00.000000Z  201     1         0        /orders  acc-1   k-1\n"
    );
    assert_eq!(session.stdout(), expected);
    assert_eq!(session.stderr(), "");
}

#[tokio::test]
async fn json_list_joins_pages_into_one_document() {
    let fixture = fixture();
    let mut session = TestConsole::json();
    list(fixture.admin(), &Filter::default(), &mut session.console()).await.unwrap();
    assert_eq!(session.stdout_json(), json!({"records": [], "next": null}));

    for number in 0..1001 {
        insert_record(&fixture, "acc-1", &format!("k-{number}"), samples::unknown()).await;
    }
    let mut session = TestConsole::json();
    list(fixture.admin(), &Filter::default(), &mut session.console()).await.unwrap();
    let value = session.stdout_json();
    assert_eq!(value["records"].as_array().unwrap().len(), 1001);
    assert_eq!(value["records"][0]["key"], "k-1000");
    assert_eq!(value["records"][1000]["key"], "k-0");
    assert_eq!(value["next"], Value::Null);
}

#[tokio::test]
async fn empty_list_prints_note_to_stderr() {
    let mut session = TestConsole::default();
    list(fixture().admin(), &Filter::default(), &mut session.console()).await.unwrap();
    assert_eq!((session.stdout(), session.stderr()), ("", "No record matches.\n"));
    let mut session = TestConsole::default();
    let filter = Filter { namespace: Some("pay".to_owned()), ..Filter::default() };
    list(fixture().admin(), &filter, &mut session.console()).await.unwrap();
    assert_eq!((session.stdout(), session.stderr()), ("", "No record matches in the namespace `pay`.\n"));
}

#[tokio::test]
async fn client_input_is_escaped() {
    let fixture = fixture();
    let scope = "a\u{202e}b\u{200b}<script>é";
    let id = fixture.claimed(scope, "k-1").await.identity.id();
    let escaped = "a\\u{202e}b\\u{200b}<script>é";
    let mut session = TestConsole::default();
    list(fixture.admin(), &Filter::default(), &mut session.console()).await.unwrap();
    show(fixture.admin(), &RecordRef::Id(id), Detail::Record, &mut session.console()).await.unwrap();
    assert_eq!(session.stdout().matches(escaped).count(), 2, "{}", session.stdout());
    assert!(!session.stdout().contains('\u{202e}'));

    // JSON output keeps the exact value.
    let mut session = TestConsole::json();
    show(fixture.admin(), &RecordRef::Id(id), Detail::Record, &mut session.console()).await.unwrap();
    assert_eq!(session.stdout_json()["scope"], scope);
}

#[tokio::test]
async fn body_is_opt_in_and_escaped() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::completed("one\n\u{1b}[31mtwo\r\n")).await;
    let mut session = TestConsole::default();
    show(fixture.admin(), &RecordRef::Id(id), Detail::Record, &mut session.console()).await.unwrap();
    assert!(!session.stdout().contains("one"));
    assert!(session.stdout().contains("\nkey              k-1\n"), "{}", session.stdout());

    let mut session = TestConsole::default();
    show(fixture.admin(), &RecordRef::Id(id), Detail::WithResponse, &mut session.console()).await.unwrap();
    let expected = "\n\n201\ncontent-type: text/plain\n\none\n\\u{1b}[31mtwo\\u{d}\n\n";
    assert!(session.stdout().ends_with(expected), "{}", session.stdout());

    let mut session = TestConsole::json();
    show(fixture.admin(), &RecordRef::Id(id), Detail::WithResponse, &mut session.console()).await.unwrap();
    assert_eq!(session.stdout_json()["response"]["body"], "one\n\u{1b}[31mtwo\r\n");
}

#[tokio::test]
async fn binary_and_missing_responses_are_labeled() {
    let fixture = fixture();
    let response = Some(samples::with_body(Bytes::from_static(b"\xff\x00")));
    let binary = Outcome { event: oncekey_core::Event::Complete, response };
    let cases = [(binary, "\n(base64) /wA=\n"), (samples::unknown(), "\nNo response is recorded.\n")];
    for (number, (outcome, expected)) in cases.into_iter().enumerate() {
        let id = insert_record(&fixture, "acc-1", &format!("k-{number}"), outcome).await;
        let mut session = TestConsole::default();
        show(fixture.admin(), &RecordRef::Id(id), Detail::WithResponse, &mut session.console()).await.unwrap();
        assert!(session.stdout().ends_with(expected), "{}", session.stdout());
    }
}

#[tokio::test]
async fn show_by_key_requires_unique_match() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::failed()).await;
    let by_key = |key: &str| RecordRef::ByKey(Filter { key: Some(key.to_owned()), ..scope_filter("acc-1") });
    let mut session = TestConsole::json();
    show(fixture.admin(), &by_key("k-1"), Detail::Record, &mut session.console()).await.unwrap();
    assert_eq!(session.stdout_json()["id"], id.to_string());

    let absent = show(fixture.admin(), &by_key("k-2"), Detail::Record, &mut session.console()).await;
    assert_eq!(exit_status(absent), ExitStatus::Failed);

    let other = samples::with_scope(&samples::identity("acc-1", "k-1"), "static", "acc-1");
    fixture.store.claim(samples::claim(&other, samples::owner())).await.unwrap();
    let ambiguous = show(fixture.admin(), &by_key("k-1"), Detail::Record, &mut session.console()).await.unwrap_err();
    assert_eq!(ambiguous.exit_status(), ExitStatus::Failed);
    assert!(
        ambiguous.to_string().contains(&id.to_string()) && ambiguous.to_string().contains(&other.id().to_string()),
        "{ambiguous}"
    );
}

#[tokio::test]
async fn expired_record_is_not_shown() {
    let fixture = fixture();
    let id = insert_record(&fixture, "acc-1", "k-1", samples::failed()).await;
    fixture.clock.advance(Duration::from_hours(48));
    let mut session = TestConsole::default();
    let result = show(fixture.admin(), &RecordRef::Id(id), Detail::Record, &mut session.console()).await;
    assert_eq!((exit_status(result), session.stdout()), (ExitStatus::Failed, ""));
}

/// A pipe that closes after the given number of bytes.
struct ClosingPipe(usize);

impl Write for ClosingPipe {
    fn write(&mut self, data: &[u8]) -> std::io::Result<usize> {
        if self.0 == 0 {
            return Err(std::io::ErrorKind::BrokenPipe.into());
        }
        let len = data.len().min(self.0);
        self.0 -= len;
        Ok(len)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

#[tokio::test]
async fn list_stops_quietly_on_closed_pipe() {
    let fixture = fixture();
    insert_record(&fixture, "acc-1", "k-1", samples::completed("made")).await;
    let mut stderr = Vec::new();
    let mut console = Console { stdout: &mut ClosingPipe(10), stderr: &mut stderr, stdin: None, json: false };
    assert_eq!(exit_status(list(fixture.admin(), &Filter::default(), &mut console).await), ExitStatus::Success);
    assert!(stderr.is_empty());
}
