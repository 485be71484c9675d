//! Live request events from `oncekey tap` and `GET /api/tap`.
//!
//! The tests cause each outcome with `x-test-*` headers, which tell `CountingUpstream` how to respond.
//! A final request to `/last` shows when all earlier events have arrived.

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use oncekey_testkit::{Process, RawClient, TEST_TIMEOUT, TestRequest, wait_until};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::harness::{Gateway, order, setup};
use crate::command::{EXIT_UNAVAILABLE, EXIT_USAGE, assert_failure, oncekey, stderr};

/// Starts `oncekey tap` and waits until it has subscribed.
async fn start_tap(gateway: &Gateway, arguments: &[&str]) -> Process {
    let mut tap = tap_command(gateway, arguments);
    let tap = Process::start(&mut tap).expect("start oncekey");
    tap.stderr().wait_for("Streaming requests from").await.expect("subscribe to tap");
    tap
}

fn tap_command(gateway: &Gateway, arguments: &[&str]) -> Command {
    let mut tap = oncekey();
    tap.args(["tap", &gateway.admin.to_string()]).args(arguments);
    tap
}

/// Waits for the event for `path` and returns all events printed so far.
async fn events_until(tap: &Process, path: &str) -> Vec<Value> {
    tap.stdout().wait_for(&format!("\"path\":\"{path}\"")).await.expect("tap event");
    tap.stdout().all().iter().map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

/// Keeps only the fields that describe an event's outcome and are not null.
fn summarize(event: &Value) -> Value {
    let names = ["outcome", "status", "problem", "attempt", "follows", "key"];
    names.into_iter().filter(|name| !event[name].is_null()).map(|name| (name, event[name].clone())).collect()
}

const SETTINGS: &str =
    "[[route]]\npath = \"/orders\"\non_unknown = \"retry\"\n[[route]]\npath = \"/small\"\nmax_request = \"8\"\n";

#[tokio::test]
async fn events_describe_each_outcome() {
    let (_upstream, gateway) = setup(SETTINGS).await;
    gateway.send(&order("before")).await;
    let tap = start_tap(&gateway, &["--json"]).await;
    let first = gateway.send(&order("k")).await;
    gateway.send(&order("k")).await;
    gateway.send(&order("k").json("{}")).await;
    gateway.send(&order("lost").header("x-test-cut", "fin")).await;
    gateway.send(&order("lost")).await;
    gateway.send(&order("busy").header("x-test-status", "503").header("x-test-header", "Retry-After: 1")).await;
    gateway.send(&order("busy")).await;
    gateway.send(&TestRequest::post("/orders").json("{}")).await;
    gateway.send(&TestRequest::post("/orders").key("k").json("{}")).await;
    gateway.send(&TestRequest::post("/small").scope("acc-1").key("k").json("{\"larger\":1}")).await;
    gateway.send(&TestRequest::get("/last?secret=1")).await;
    let events = events_until(&tap, "/last").await;
    let actual: Vec<_> = events.iter().map(summarize).collect();
    // `follows` is the state of the record before this attempt.
    let expected = [
        json!({"outcome": "executed", "status": 201, "attempt": 1, "key": "k"}),
        json!({"outcome": "replayed", "status": 201, "key": "k"}),
        json!({"outcome": "key_reused", "status": 409, "problem": "key-reused", "key": "k"}),
        json!({"outcome": "unknown", "status": 504, "problem": "outcome-unknown", "attempt": 1, "key": "lost"}),
        json!({"outcome": "executed", "status": 201, "attempt": 2, "follows": "unknown", "key": "lost"}),
        json!({"outcome": "failed", "status": 503, "attempt": 1, "key": "busy"}),
        json!({"outcome": "executed", "status": 201, "attempt": 2, "follows": "failed", "key": "busy"}),
        json!({"outcome": "no_key"}),
        json!({"outcome": "rejected", "status": 400, "problem": "scope-missing"}),
        json!({"outcome": "rejected", "status": 413, "problem": "body-too-large", "key": "k"}),
        json!({"outcome": "unguarded"}),
    ];
    assert_eq!(actual, expected);

    let executed = &events[0];
    assert_eq!(executed["id"], first.header("oncekey-operation-id").expect("operation ID"));
    assert_eq!(executed["scope"], "acc-1");
    assert_eq!(executed["route"], "/orders");
    assert_eq!(executed["method"], "POST");
    let record = gateway.admin_get(&format!("/api/records/{}", executed["id"].as_str().expect("string"))).await.json();
    for name in ["id", "namespace", "scope", "scope_source", "key", "route", "method", "path"] {
        assert_eq!(executed[name], record[name], "event and record should have the same {name}");
    }
    assert_eq!(executed["node"], record["owner"]);
    let millis = |name: &str| executed[name].as_f64().expect("number");
    assert!(millis("executed_ms") > 0.0 && millis("took_ms") >= millis("executed_ms"), "{executed}");
    assert_eq!(events.last().expect("line")["route"], "-");
    drop(tap);
    gateway.stop().await;
}

#[tokio::test]
async fn waiter_event_includes_wait_time() {
    let (upstream, gateway) = setup("[defaults]\nwait = \"60s\"\n").await;
    let tap = start_tap(&gateway, &["--json"]).await;
    let slow = order("k").header("x-test-gate", "g");
    let release = async {
        gateway.wait_for_metric("oncekey_waiters 1").await;
        upstream.open_gate("g");
    };
    tokio::join!(gateway.send(&slow), gateway.send(&slow), release);
    gateway.send(&TestRequest::get("/last")).await;
    let events = events_until(&tap, "/last").await;
    let find_event =
        |outcome: &str| events.iter().find(|line| line["outcome"] == outcome).unwrap_or_else(|| panic!("{events:?}"));
    let (waited, executed) = (find_event("waited"), find_event("executed"));
    assert_eq!(waited["status"], 201);
    assert_eq!(waited["attempt"], Value::Null);
    assert_eq!(waited["id"], executed["id"]);
    assert!(waited["waited_ms"].as_f64().expect("number") > 0.0, "{waited}");
    assert_eq!(executed["attempt"], 1);
    assert_eq!(executed["waited_ms"], json!(0.0));
}

#[tokio::test]
async fn filters_events_and_escapes_text_output() {
    let (_upstream, gateway) = setup(SETTINGS).await;
    let mismatches =
        start_tap(&gateway, &["--json", "--outcome", "key_reused,shadow_key_reused", "--scope", "acc-1"]).await;
    let text_tap = start_tap(&gateway, &["--route", "/orders"]).await;
    // U+202E reverses the text after it, so a client could use it to disguise a line on the terminal.
    for scope in ["acc-1", "acc-2", "acc-\u{202e}3"] {
        let order = TestRequest::post("/orders").scope(scope).key("k");
        gateway.send(&order.clone().json("1")).await;
        gateway.send(&order.json("2")).await;
    }
    gateway.send(&TestRequest::get("/unguarded")).await;
    gateway.send(&order("k").json("3")).await;
    text_tap.stdout().wait_for("acc-\\u{202e}3").await.expect("control character should be escaped");
    let lines = wait_until("all events", || async { Some(text_tap.stdout().all()).filter(|all| all.len() >= 7) }).await;
    assert_eq!(lines.len(), 7, "{lines:?}");
    assert!(
        lines[1].contains("key_reused") && lines[1].contains("key-reused") && lines[1].ends_with("acc-1  k"),
        "{lines:?}"
    );
    wait_until("both mismatches", || async { (mismatches.stdout().all().len() >= 2).then_some(()) }).await;
    for line in mismatches.stdout().all() {
        assert!(line.contains(r#""scope":"acc-1""#) && line.contains(r#""key_reused""#), "{line}");
    }

    let invalid = tap_command(&gateway, &["--outcome", "replyed"]).output().expect("run command");
    assert_failure(&invalid, EXIT_USAGE, &["replayed", "shadow_key_reused"]);
    let invalid = gateway.admin_get("/api/tap?outcome=replyed").await;
    assert_eq!(invalid.status, 400);
    assert!(invalid.json()["detail"].as_str().expect("string").contains("allowed: executed, replayed"), "{invalid:?}");
}

#[tokio::test]
async fn slow_subscriber_skips_events_without_blocking() {
    const REQUESTS: u64 = 2000;
    let (_upstream, gateway) = setup("").await;
    let mut reader = tokio::net::TcpStream::connect(gateway.admin).await.expect("connect");
    reader.write_all(b"GET /api/tap HTTP/1.1\r\nHost: localhost\r\n\r\n").await.expect("send");
    let mut head = [0; 12];
    reader.read_exact(&mut head).await.expect("response head");
    assert_eq!(&head, b"HTTP/1.1 200");
    // The events that do not fit in the subscriber's queue total about 8 MB. That is more than the unread
    // socket can hold, because Linux limits a send buffer to 4 MiB by default.
    let path = "x".repeat(8000);
    let mut client: RawClient = gateway.raw().await;
    for _ in 0..REQUESTS {
        client.write(format!("GET /{path} HTTP/1.1\r\nHost: a\r\n\r\n")).await.expect("send");
        assert_eq!(client.read_response().await.expect("response").status, 200);
    }
    let (mut received, mut skipped) = (0, 0);
    let mut unread = Vec::new();
    while received + skipped < REQUESTS {
        let read = tokio::time::timeout(TEST_TIMEOUT, reader.read_buf(&mut unread))
            .await
            .expect("read timed out")
            .expect("read");
        assert!(read > 0, "stream closed after {received} events and {skipped} skipped");
        // Headers and chunk sizes are on separate lines, which are ignored.
        while let Some(end) = unread.iter().position(|byte| *byte == b'\n') {
            let line: Vec<_> = unread.drain(..=end).collect();
            match serde_json::from_slice::<Value>(&line) {
                Ok(line) if line["skipped"].is_u64() => skipped += line["skipped"].as_u64().expect("number"),
                Ok(line) if line["path"].is_string() => received += 1,
                _ => {}
            }
        }
    }
    // A subscriber's queue holds 1024 events, and none is skipped until it is full.
    assert!(skipped > 0 && received >= 1024, "{received} received, {skipped} skipped");
}

#[tokio::test]
async fn taps_are_limited_and_exit_on_shutdown() {
    let (upstream, mut gateway) = setup("").await;
    let mut taps = Vec::new();
    for _ in 0..8 {
        taps.push(start_tap(&gateway, &["--json"]).await);
    }
    let rejected = tap_command(&gateway, &[]).output().expect("run command");
    assert_eq!(rejected.status.code(), Some(EXIT_UNAVAILABLE), "{rejected:?}");
    assert!(stderr(&rejected).contains("8 taps are open"));

    let mut killed = taps.pop().expect("at least one item");
    killed.kill9().await.expect("SIGKILL");
    wait_until("the killed tap's permit to be released", async || {
        let mut client = RawClient::connect(gateway.admin).await.expect("connect");
        client.write("GET /api/tap HTTP/1.1\r\nHost: localhost\r\n\r\n").await.expect("send");
        client.read_until("\r\n").await.expect("status line").starts_with(b"HTTP/1.1 200").then_some(())
    })
    .await;

    // Subscribers receive events during the drain, then a shutdown notice.
    let slow = order("k").header("x-test-gate", "g");
    let client = gateway.client();
    let shutdown = async {
        upstream.wait_for_requests(1).await;
        gateway.process.terminate().expect("SIGTERM");
        gateway.wait_for_log("draining").await;
        upstream.open_gate("g");
        assert!(gateway.process.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit").success());
    };
    let (response, ()) = tokio::join!(client.call(&slow), shutdown);
    assert_eq!(response.expect("response").status, 201);
    for mut tap in taps {
        assert_eq!(tap.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit").code(), Some(EXIT_UNAVAILABLE));
        assert!(tap.stderr().wait_for_eof().await.iter().any(|line| line.contains("has shut down")));
        assert!(tap.stdout().wait_for_eof().await[0].contains("\"executed\""));
    }
    let unavailable = tap_command(&gateway, &[]).output().expect("run command");
    assert_eq!(unavailable.status.code(), Some(EXIT_UNAVAILABLE), "{unavailable:?}");
}

#[tokio::test]
async fn exit_code_distinguishes_gateway_crash_from_closed_pipe() {
    let (_upstream, mut gateway) = setup("").await;
    let mut tap = start_tap(&gateway, &[]).await;
    // Imitate `oncekey tap | head -1`: read one line and close the pipe.
    let mut piped =
        tap_command(&gateway, &["--json"]).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("run command");
    let mut stderr = BufReader::new(piped.stderr.take().expect("piped"));
    stderr.read_line(&mut String::new()).expect("subscribe to tap");
    gateway.send(&TestRequest::get("/1")).await;
    let mut stdout = BufReader::new(piped.stdout.take().expect("piped"));
    stdout.read_line(&mut String::new()).expect("line");
    drop(stdout);
    gateway.send(&TestRequest::get("/2")).await;
    assert!(piped.wait().expect("process should exit").success(), "closed stdout should not be an error");
    gateway.process.kill9().await.expect("SIGKILL");
    assert_eq!(tap.wait_for_exit(TEST_TIMEOUT).await.expect("process should exit").code(), Some(EXIT_UNAVAILABLE));
    assert!(tap.stderr().wait_for_eof().await.iter().any(|line| line.contains("lost the connection")));
}

#[tokio::test]
async fn tap_uses_read_token_from_config() {
    let directory = oncekey_testkit::scratch_dir().expect("create directory");
    let [write_token, read_token] = ["write", "read"].map(|name| directory.path().join(name));
    std::fs::write(&write_token, "write-secret").expect("write file");
    std::fs::write(&read_token, "read-secret").expect("write file");
    let settings = format!(
        "[admin]\ntoken = \"file:{}\"\nread_token = \"file:{}\"\n",
        write_token.display(),
        read_token.display()
    );
    let (_upstream, gateway) = setup(&settings).await;
    let rejected = tap_command(&gateway, &[]).output().expect("run command");
    assert_eq!(rejected.status.code(), Some(EXIT_USAGE), "{rejected:?}");
    let tap = start_tap(&gateway, &["--config", gateway.config_file(), "--json"]).await;
    let read_request = TestRequest::get("/api/records").header("authorization", "Bearer read-secret");
    assert_eq!(gateway.admin_send(&read_request).await.status, 200);
    gateway.send(&TestRequest::get("/last")).await;
    assert_eq!(events_until(&tap, "/last").await.len(), 1);
}
