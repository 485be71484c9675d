//! End-to-end tests of `oncekey explain`.
//!
//! A *recipe* is the encoding version (`v3`) and the settings used to compute a fingerprint. The output
//! shows the request in canonical form, in which 1200.0 is `12e2`. The route `*` is the default route.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use serde_json::{Value, json};

use crate::command::{EXIT_USAGE, oncekey, stdout};

const ORDER: &str = "POST /orders?b=2&a=1 HTTP/1.1\nHost: localhost\nIdempotency-Key: \"k-1\"\nX-Account-Id: acc-1\n\
                     Content-Type: application/json\n\n{\"amount\": 1200.0, \"at\": \"10:00\"}\n";

/// Writes the requests to `1.http`, `2.http`, … and runs `oncekey explain` on them.
fn explain(requests: &[&str], arguments: &[&str]) -> Output {
    let directory = tempfile::tempdir().expect("create temp dir");
    let mut command = explain_command(directory.path());
    for (index, request) in requests.iter().enumerate() {
        let name = format!("{}.http", index + 1);
        std::fs::write(directory.path().join(&name), request).expect("write file");
        command.args(["--request", &name]);
    }
    command.args(arguments).output().expect("run oncekey")
}

fn explain_command(directory: &Path) -> Command {
    let mut command = oncekey();
    command.arg("explain").current_dir(directory);
    command
}

fn stdout_json(output: &Output) -> Value {
    serde_json::from_slice(&output.stdout).expect("JSON")
}

#[test]
fn prints_identity_and_fingerprint() {
    let output = explain(&[ORDER], &[]);
    assert_eq!((output.status.code(), output.stderr.as_slice()), (Some(0), &b""[..]));
    let text = stdout(&output);
    for line in [
        "route        *\n",
        "key          k-1\n",
        "scope        acc-1 (header:X-Account-Id)\n",
        "recipe       v3\n",
        "\nPOST /orders\nquery a = 1\nquery b = 2\nmedia type application/json\nbody, read as JSON:\n\
         {\"amount\":12e2,\"at\":\"10:00\"}\n",
    ] {
        assert!(text.contains(line), "{line}\n{text}");
    }
    let json = stdout_json(&explain(&[ORDER], &["--json"]));
    assert_eq!(json["same"], Value::Null);
    assert_eq!(json["differences"], Value::Null);
    let request = &json["requests"][0];
    for (name, value) in [
        ("key", "k-1"),
        ("scope", "acc-1"),
        ("scope_source", "header:X-Account-Id"),
        ("route", "*"),
        ("recipe", "v3"),
        ("read_as", "JSON"),
    ] {
        assert_eq!(request[name], value, "{name}");
    }
    let fingerprint = request["fingerprint"].as_str().expect("fingerprint should exist");
    assert!(fingerprint.len() == 64 && text.contains(fingerprint));
    assert!(text.contains(request["operation_id"].as_str().expect("ID should be a string")));
}

#[test]
fn reads_request_from_stdin() {
    let directory = tempfile::tempdir().expect("create temp dir");
    for arguments in [&[][..], &["-"], &["--request", "-"]] {
        let mut child = explain_command(directory.path())
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("run oncekey");
        child.stdin.take().expect("piped").write_all(ORDER.as_bytes()).expect("write file");
        let output = child.wait_with_output().expect("process exits");
        assert_eq!(output.status.code(), Some(0), "{arguments:?}");
        assert_eq!(output.stdout, explain(&[ORDER], &[]).stdout, "{arguments:?}");
    }
}

#[test]
fn lists_differences_between_requests() {
    let equivalent = ORDER
        .replace("b=2&a=1", "a=1&b=%32")
        .replace("\"k-1\"", "k-1")
        .replace("1200.0, \"at\": \"10:00\"", "1.2e3,\"at\":\"10:0\\u0030\"");
    let same = explain(&[ORDER, &equivalent], &[]);
    assert_eq!(same.status.code(), Some(0), "{}", stdout(&same));
    assert!(stdout(&same).ends_with("\nthe second is a retry of the first\n"));
    assert_eq!(stdout_json(&explain(&[ORDER, &equivalent], &["--json"]))["same"], true);

    let other = ORDER.replace("1200.0", "1300").replace("a=1", "a=3&c");
    let differs = explain(&[ORDER, &other], &[]);
    assert_eq!(differs.status.code(), Some(1));
    let expected = "\nthe second is not a retry of the first:\n  query a\n    - 1\n    + 3\n  query c\n    - (absent)\n    + \n  \
                    JSON /amount\n    - 12e2\n    + 13e2\n";
    assert!(stdout(&differs).ends_with(expected), "{}", stdout(&differs));
    let json = stdout_json(&explain(&[ORDER, &other], &["--json"]));
    assert_eq!(json["differences"][2], json!({"part": "json", "name": "/amount", "values": ["12e2", "13e2"]}));
}

/// The fingerprints are equal, but the operations are still distinct.
#[test]
fn different_key_or_scope_is_not_retry() {
    for (from, to, part) in [("k-1", "k-2", "key"), ("acc-1", "acc-2", "scope")] {
        let output = explain(&[ORDER, &ORDER.replace(from, to)], &["--json"]);
        assert_eq!(output.status.code(), Some(1));
        let json = stdout_json(&output);
        assert_eq!(json["differences"].as_array().expect("value should be an array").len(), 1);
        assert_eq!(json["differences"][0]["part"], part);
        assert_eq!(json["same"], false);
        assert_eq!(json["requests"][0]["fingerprint"], json["requests"][1]["fingerprint"]);
    }
}

/// Both requests would execute, so a user who forgot the key must not see a success.
#[test]
fn requests_without_record_are_not_retries() {
    let keyless = ORDER.replace("Idempotency-Key: \"k-1\"\n", "");
    let unprotected = ORDER.replace("POST", "GET");
    let scopeless = ORDER.replace("X-Account-Id: acc-1\n", "");
    for request in [keyless, unprotected, scopeless] {
        let output = explain(&[&request, &request], &[]);
        assert_eq!(output.status.code(), Some(1), "{request}");
        assert!(
            stdout(&output).contains("the requests are identical, but retries are only detected"),
            "{}",
            stdout(&output)
        );
        let json = stdout_json(&explain(&[&request, &request], &["--json"]));
        assert_eq!(json["same"], false);
        assert_eq!(json["differences"], json!([]));
    }
}

#[test]
fn reports_same_problems_as_gateway() {
    let padded = |length: usize| format!("{ORDER}{}", "x".repeat(length));
    for (request, status, code) in [
        (ORDER.replace("\"k-1\"", "\"k-1"), 400, "key-invalid"),
        (ORDER.replace("X-Account-Id", "X-Other"), 400, "scope-missing"),
        (ORDER.replace("Host: localhost", "Host: a\nHost: b"), 400, "request-invalid"),
        (ORDER.replace("Host: localhost", "Host: api\nContent-Length: 99"), 400, "request-invalid"),
        (padded(1 << 20), 413, "body-too-large"),
    ] {
        let output = explain(&[&request], &["--json"]);
        assert_eq!(output.status.code(), Some(1), "{code}");
        let problem = &stdout_json(&output)["requests"][0]["problem"];
        assert_eq!(problem["status"], status);
        assert_eq!(problem["code"], code);
        assert_eq!(problem["body"]["code"], code);
        assert_eq!(problem["body"]["status"], status);
        let text = explain(&[&request], &[]);
        assert!(stdout(&text).contains(&format!("rejected     {status} {code}: ")), "{}", stdout(&text));
    }
    assert_eq!(explain(&[ORDER, &ORDER.replace("k-1\"", "k-1")], &[]).status.code(), Some(1));
}

#[test]
fn says_why_a_webhook_passes_without_its_key() {
    let directory = tempfile::tempdir().expect("create temp dir");
    let config = directory.path().join("oncekey.toml");
    std::fs::write(&config, "profile = 'webhook'").expect("write file");
    let output = explain(&[&ORDER.replace("\"k-1\"", "\"k-1")], &["--config", &config.display().to_string()]);
    let text = stdout(&output);
    assert!(output.status.success() && text.contains("none (passed through)\nunreadable "), "{output:?}");
}

#[test]
fn uses_configured_route_and_recipe() {
    let directory = tempfile::tempdir().expect("create temp dir");
    let config = directory.path().join("oncekey.toml");
    let text = "profile = \"ietf\"\n[[route]]\npath = \"/orders\"\nmethods = [\"POST\"]\nkey = \"required\"\n\
                fingerprint = { ignore = [\"/at\"], headers = [\"X-Region\"] }\n";
    std::fs::write(&config, text).expect("write file");
    let config = config.display().to_string();
    let with_config = |requests: &[&str]| explain(requests, &["--json", "--config", &config]);

    let later = ORDER.replace("10:00", "10:05");
    let json = stdout_json(&with_config(&[ORDER, &later]));
    assert_eq!(json["same"], true);
    assert_eq!(json["requests"][1]["recipe"], "v3 headers=x-region ignore=/at");
    let json = stdout_json(&with_config(&[ORDER, &later.replace("Host", "X-Region: eu\nHost")]));
    assert_eq!(json["differences"], json!([{"part": "header", "name": "x-region", "values": [null, "eu"]}]));

    let json = stdout_json(&with_config(&[&ORDER.replace("Idempotency-Key", "X-Other")]));
    assert_eq!(json["requests"][0]["problem"]["code"], "key-missing");
    let unprotected = with_config(&[&ORDER.replace("/orders", "/else")]);
    let request = &stdout_json(&unprotected)["requests"][0];
    assert_eq!(request["route"], Value::Null);
    assert_eq!(request["passes"], true);
    assert_eq!(unprotected.status.code(), Some(0));
}

#[test]
fn client_input_is_escaped() {
    let output = explain(&[&ORDER.replace("10:00", "\u{202e}\\u001b[2J").replace("a=1", "a=%1b%0a")], &[]);
    assert_eq!(output.status.code(), Some(0));
    assert!(!stdout(&output).contains(['\u{1b}', '\u{202e}']), "{}", stdout(&output));
}

#[test]
fn unreadable_input_is_usage_error() {
    for (requests, arguments) in [
        (&["no request"][..], &[][..]),
        (&[], &["--request", "absent.http"]),
        (&[ORDER], &["--config", "absent.toml"]),
        (&[ORDER, ORDER, ORDER], &[]),
        (&[ORDER], &["-"]),
        (&[], &["--request", "-", "--request", "-"]),
        (&[], &["file.http"]),
    ] {
        let output = explain(requests, arguments);
        assert_eq!(output.status.code(), Some(EXIT_USAGE), "{requests:?} {arguments:?}");
        assert!(output.stdout.is_empty() && !output.stderr.is_empty());
    }
}

#[test]
fn normalizes_path_and_reads_key_sources() {
    let directory = tempfile::tempdir().expect("create temp dir");
    let config = directory.path().join("oncekey.toml");
    std::fs::write(&config, "[[route]]\npath = '/Orders/'\nkey_from = ['query:a', 'json:/at']").expect("write file");
    let json = stdout_json(&explain(&[ORDER], &["--json", "--config", &config.display().to_string()]));
    // The key joins the values `1` and `10:00` with a colon, and escapes the colon within a value.
    assert_eq!(json["requests"][0]["key"], "1:10%3A00");
}

#[test]
fn spaces_at_the_ends_of_lines_are_ignored() {
    let form = ORDER.replace("json\n\n{", "x-www-form-urlencoded\n\na={");
    for (request, ending) in [(ORDER, " \n"), (&form, " \n"), (&form, " \t\r\n")] {
        let output = explain(&[request, &request.replace('\n', ending)], &[]);
        assert!(output.status.success(), "{output:?}");
    }
}

#[test]
fn compares_host_names_like_the_gateway() {
    let at = |host: &str| ORDER.replace("Host: localhost", &format!("Host: {host}"));
    for (first, second, is_retry) in [
        ("a.example", "A.example:443", true),
        ("localhost", "b.example", true),
        ("blue", "green", true),
        ("a.example", "b.example", false),
        ("api\nForwarded: host=a.example", "api\nForwarded: host=b.example", false),
        ("a.example", "localhost", false),
        ("api\nX-Forwarded-Host: a.example", "api\nX-Forwarded-Host: b.example", false),
    ] {
        let report = stdout_json(&explain(&[&at(first), &at(second)], &["--json"]));
        assert_eq!(report["same"], is_retry, "{first}, then {second}");
        assert_eq!(report["differences"][0]["part"] == "host", !is_retry, "{report}");
    }
    let recipe = stdout_json(&explain(&[&at("a.example")], &["--json"]))["requests"][0]["recipe"].take();
    assert!(recipe.as_str().is_some_and(|recipe| recipe.starts_with("v3 headers=host3+")), "{recipe}");
    let text = explain(&[&at("a.example"), &at("b.example")], &[]);
    assert!(stdout(&text).ends_with("  host\n    - a.example\n    + b.example\n"), "{text:?}");
}
