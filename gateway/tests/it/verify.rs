//! Runs `oncekey verify` against real gateways. The `oncekey-verify` crate tests each check.

use std::io::ErrorKind;
use std::net::TcpListener;
use std::process::Output;

use oncekey_testkit::tls::{TestCa, TlsProxy};
use oncekey_testkit::{CountingUpstream, free_address, scratch_dir};
use serde_json::Value;

use crate::command::{EXIT_UNAVAILABLE, EXIT_USAGE, assert_failure, oncekey, run, stderr, stdout, stdout_json};
use crate::gateway::harness::setup;

/// Makes the upstream slow enough to overlap and interrupt requests.
const SLOW: &str = "X-Test-Delay-Ms: 200";

/// Runs `oncekey verify` without blocking the servers on the test's runtime.
async fn verify(arguments: &[&str], environment: &[(&str, &str)]) -> Output {
    let mut command = oncekey();
    command.arg("verify").args(arguments).envs(environment.iter().copied());
    tokio::task::spawn_blocking(move || command.output().expect("run oncekey")).await.expect("join")
}

/// Returns the names of the checks with the given status.
fn with_status<'a>(report: &'a Value, status: &str) -> Vec<&'a str> {
    let checks = report["checks"].as_array().expect("checks").iter();
    checks.filter(|check| check["status"] == status).map(|check| check["name"].as_str().expect("name")).collect()
}

/// Asserts that all checks pass. A fast server may leave the two that depend on timing inconclusive.
pub(crate) async fn assert_verified(url: &str) {
    let output = verify(&[url, "--json"], &[]).await;
    assert!(output.status.success(), "{}", stdout(&output));
    let report = stdout_json(&output);
    let depends_on_timing = |name| matches!(name, "concurrent-duplicates" | "client-disconnect");
    assert!(with_status(&report, "inconclusive").into_iter().all(depends_on_timing), "{report:#}");
}

/// Asserts that all checks pass, including those that depend on timing.
pub(crate) async fn assert_verified_strictly(url: &str) {
    let output = verify(&[url, "--strict"], &[]).await;
    assert!(output.status.success(), "{}", stdout(&output));
}

#[tokio::test]
async fn gateway_passes_with_each_profile() {
    let profiles = [("default", 7), ("ietf", 7), ("stripe", 7), ("yookassa", 7), ("webhook", 3)];
    futures_util::future::join_all(profiles.map(async |(profile, passed)| {
        let (_upstream, gateway) = setup(&format!("[defaults]\nprofile = \"{profile}\"\n")).await;
        let url = format!("http://{}/orders", gateway.address);
        let confirm = "X-Test-Header: Oncekey-Outcome: completed";
        let output = verify(&[&url, "--profile", profile, "-H", SLOW, "-H", confirm, "--strict", "--json"], &[]).await;
        let report: Value = serde_json::from_slice(&output.stdout).expect("JSON");
        assert_eq!([&report["passed"], &report["skipped"]], [passed, 7 - passed], "{profile}: {report:#}");
        assert!(output.status.success());
    }))
    .await;
}

#[tokio::test]
async fn advice_for_an_unconfirmed_webhook_names_the_header() {
    let (_upstream, gateway) = setup("profile = 'webhook'").await;
    let output = verify(&[&format!("http://{}/hook", gateway.address), "--profile", "webhook", "--json"], &[]).await;
    let report: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let failures: Vec<_> =
        report["checks"].as_array().unwrap().iter().filter(|check| check["status"] == "fail").collect();
    assert_eq!(failures.len(), 2, "{report:#}");
    for failure in failures {
        assert!(failure["fix"].as_str().unwrap().contains("Oncekey-Outcome: completed"), "{failure:#}");
    }
}

#[tokio::test]
async fn header_may_have_utf8() {
    let (_upstream, gateway) = setup("").await;
    let output = verify(&[&format!("http://{}/orders", gateway.address), "-H", "X-Account-Id: Zoë"], &[]).await;
    assert!(output.status.success(), "{output:?}");
}

#[tokio::test]
async fn unprotected_api_fails() {
    let (upstream, directory) = (CountingUpstream::start().await, scratch_dir().expect("create directory"));
    let junit = directory.path().join("verify.xml");
    let output = verify(&[&format!("{}/orders", upstream.url()), "--junit", junit.to_str().expect("UTF-8")], &[]).await;
    assert_eq!(output.status.code(), Some(1));
    for text in ["FAIL          replay\n", "Risk: ", "Fix: ", &format!("Requests sent: {}.", upstream.total())] {
        assert!(stdout(&output).contains(text), "{}", stdout(&output));
    }
    assert!(std::fs::read_to_string(junit).expect("read report").contains(r#"failures="3""#));
}

#[tokio::test]
async fn api_with_another_key_header_passes_once_it_is_named() {
    let (_upstream, gateway) = setup("[defaults]\nkey_header = 'X-Idempotency-Key'\n").await;
    let url = format!("http://{}/orders", gateway.address);
    let unnamed = verify(&[&url], &[]).await;
    assert_eq!(unnamed.status.code(), Some(1));
    for text in ["executed again", "--key-header"] {
        assert!(stdout(&unnamed).contains(text), "{}", stdout(&unnamed));
    }
    let named = verify(&[&url, "--key-header", "X-Idempotency-Key", "--json"], &[]).await;
    assert!(named.status.success(), "{}", stdout(&named));
    assert!(with_status(&stdout_json(&named), "pass").contains(&"replay"), "{}", stdout(&named));
}

#[tokio::test]
async fn inconclusive_run_fails_only_if_strict() {
    // The gateway rejects every request, because none has this header.
    let (_upstream, gateway) = setup("[defaults]\nscope = [\"secret-header:X-Api-Key\"]\n").await;
    let url = format!("http://{}/orders", gateway.address);
    assert_eq!(stdout_json(&verify(&[&url, "--json"], &[]).await)["inconclusive"], 7);
    let strict = verify(&[&url, "--strict"], &[]).await;
    assert_eq!(strict.status.code(), Some(1));
    assert!(stderr(&strict).contains("7 of 7 checks were inconclusive"), "{}", stderr(&strict));
}

#[tokio::test]
async fn request_file_is_sent_over_https_without_a_proxy() {
    let (upstream, gateway) = setup("").await;
    let (ca, directory) = (TestCa::new("verify"), scratch_dir().expect("create directory"));
    let tls = TlsProxy::start(gateway.address, TestCa::server_config(&ca.issue(&["localhost"]), None)).await;
    let write = |name: &str, content: &str| {
        let path = directory.path().join(name);
        std::fs::write(&path, content).expect("write file");
        path.display().to_string()
    };
    let request = write("request.http", &format!("PUT /carts/7 HTTP/1.1\n{SLOW}\n\n{{\"qty\":2}}\n"));
    let arguments = [&tls.local_url(), "--request", &request, "--json"];

    let untrusted = verify(&arguments, &[("SSL_CERT_FILE", &write("other.pem", &TestCa::new("other").pem()))]).await;
    assert_eq!((untrusted.status.code(), upstream.total()), (Some(EXIT_UNAVAILABLE), 0), "{}", stderr(&untrusted));

    let proxy = format!("http://{}", free_address().expect("allocate port"));
    let environment = [("SSL_CERT_FILE", &*write("ca.pem", &ca.pem())), ("HTTPS_PROXY", &proxy), ("ALL_PROXY", &proxy)];
    let report = stdout_json(&verify(&arguments, &environment).await);
    assert_eq!(report["endpoint"], format!("PUT {}/carts/7", tls.local_url()));
    assert_eq!(report["passed"], 7, "{report:#}");
}

#[test]
fn closed_port_is_unavailable_in_every_format() {
    let url = format!("http://{}/orders", free_address().expect("allocate port"));
    assert_failure(&run(&["verify", &url]), EXIT_UNAVAILABLE, &["cannot reach"]);

    let junit = tempfile::NamedTempFile::new().expect("create file");
    let output = run(&["verify", &url, "--json", "--junit", junit.path().to_str().expect("UTF-8")]);
    assert_eq!(output.status.code(), Some(EXIT_UNAVAILABLE));
    let report: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    assert!(report["error"].is_string() && report["passed"] == 0, "{report}");
    assert!(std::fs::read_to_string(junit).expect("read report").contains(r#"errors="7""#));
}

#[test]
fn usage_errors_send_nothing_and_print_no_credentials() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("listen");
    let port = listener.local_addr().expect("address").port();
    // Linux connects 0.0.0.0 to this machine, although it is not a loopback address.
    let [local, remote, with_password] =
        ["127.0.0.1", "0.0.0.0", "ann:hunter2@127.0.0.1"].map(|host| format!("http://{host}:{port}/orders"));
    let get = tempfile::NamedTempFile::new().expect("create file");
    std::fs::write(&get, "GET /orders HTTP/1.1\n").expect("write file");
    let cases: [(&[&str], &str); 10] = [
        (&[&remote], "pass --yes"),
        (&[&with_password], "contains credentials"),
        (&["127.0.0.1/?hunter2"], "invalid URL"),
        (&[&local, "--header", "Bearer hunter2"], "expected 'NAME: VALUE'"),
        (&[&local, "--header", "A: 1", "--header", "A: 2", "--header", "A: hunter2"], "repeats a"),
        (&[&local, "--header", "Idempotency-Key: hunter2"], "cannot set idempotency-key"),
        (&[&local, "--key-header", "X-Key", "--header", "X-Key: hunter2"], "cannot set x-key"),
        (&[&local, "--profile", "paypal"], "default, ietf, stripe, yookassa, webhook"),
        (&[&local, "--request", get.path().to_str().expect("UTF-8")], "GET is not a write"),
        (&[&local, "--junit", "/nonexistent/verify.xml"], "cannot create file"),
    ];
    for (arguments, message) in cases {
        let output = run(&[&["verify"], arguments].concat());
        assert_failure(&output, EXIT_USAGE, &[message]);
        assert!(!stderr(&output).contains("hunter2"), "{}", stderr(&output));
    }
    listener.set_nonblocking(true).expect("set non-blocking");
    assert_eq!(listener.accept().expect_err("no connection").kind(), ErrorKind::WouldBlock);

    drop(listener);
    let closed = format!("http://0.0.0.0:{}", free_address().expect("allocate port").port());
    assert_failure(&run(&["verify", &closed, "--yes"]), EXIT_UNAVAILABLE, &["cannot reach"]);
}
