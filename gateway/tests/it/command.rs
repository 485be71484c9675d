//! Runs the `oncekey` binary and reads its output.

use std::net::SocketAddr;
use std::process::{Command, Output};

use oncekey_testkit::TestRequest;
use serde_json::Value;

/// The exit code for invalid arguments or configuration.
pub(crate) const EXIT_USAGE: i32 = 64;

/// The exit code for a store, upstream or other service that is unavailable.
pub(crate) const EXIT_UNAVAILABLE: i32 = 69;

/// The variable for the scope that `TestRequest::scope` sends.
pub(crate) const SCOPE: (&str, &str) = ("ONCEKEY_SCOPE", "header:X-Account-Id");

/// The variable for the admin token that [`authorized`] sends.
pub(crate) const ADMIN_TOKEN: (&str, &str) = ("ONCEKEY_ADMIN_TOKEN", "token-of-the-tests");

/// The variable that accepts the tests' stores, which mostly do not flush their writes to a disk.
pub(crate) const ANY_STORE: (&str, &str) = ("ONCEKEY_MIN_GUARANTEE", "best_effort");

/// Returns a copy of a request that has [`ADMIN_TOKEN`].
pub(crate) fn authorized(request: &TestRequest) -> TestRequest {
    request.clone().header("authorization", &format!("Bearer {}", ADMIN_TOKEN.1))
}

/// Returns the link that opens a dashboard with [`ADMIN_TOKEN`].
pub(crate) fn dashboard_link(admin: SocketAddr) -> String {
    format!("http://{admin}/#token={}", ADMIN_TOKEN.1)
}

/// Returns a command for the `oncekey` binary with an empty environment.
pub(crate) fn oncekey() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_oncekey"));
    command.env_clear();
    command
}

/// Runs `oncekey` to completion.
pub(crate) fn run(arguments: &[&str]) -> Output {
    run_with_env(arguments, &[])
}

/// Like [`run`], with environment variables.
pub(crate) fn run_with_env(arguments: &[&str], environment: &[(&str, &str)]) -> Output {
    oncekey().args(arguments).envs(environment.iter().copied()).output().expect("run oncekey")
}

/// Returns the first code block in `language` after a heading of `docs/PAGE`.
pub(crate) fn guide_block(page: &str, heading: &str, language: &str) -> String {
    let page = oncekey_testkit::docs::read(&format!("docs/{page}"));
    let (_, section) = page.split_once(&format!("# {heading}\n")).expect(heading);
    let (_, block) = section.split_once(&format!("```{language}\n")).expect(language);
    let (code, _) = block.split_once("```").expect("closing fence");
    code.to_owned()
}

/// Runs the shell commands after a heading of `docs/PAGE` with [`run_script`].
pub(crate) fn run_guide(page: &str, heading: &str, variables: &[(&str, &str)]) -> String {
    run_script(&guide_block(page, heading, "sh"), variables)
}

/// Runs shell commands, asserts that all succeed and returns their output.
pub(crate) fn run_script(script: &str, variables: &[(&str, &str)]) -> String {
    let binaries = env!("CARGO_BIN_EXE_oncekey").trim_end_matches("oncekey");
    let tools = concat!(env!("CARGO_MANIFEST_DIR"), "/../target/test-tools");
    let mut shell = Command::new("/bin/sh");
    shell.env_clear().envs(variables.iter().copied());
    shell.env("PATH", format!("{binaries}:{tools}/postgres-15/bin:{tools}/redis-7/bin:/usr/bin:/bin"));
    let output = shell.arg("-euc").arg(script).output().expect("run shell");
    assert!(output.status.success(), "{script}: {}", stderr(&output));
    stdout(&output).to_owned()
}

pub(crate) fn stdout(output: &Output) -> &str {
    std::str::from_utf8(&output.stdout).expect("UTF-8")
}

pub(crate) fn stderr(output: &Output) -> &str {
    std::str::from_utf8(&output.stderr).expect("UTF-8")
}

/// Parses the output of a command that must have succeeded.
pub(crate) fn stdout_json(output: &Output) -> Value {
    assert!(output.status.success(), "{}", stderr(output));
    serde_json::from_slice(&output.stdout).expect("JSON")
}

/// Asserts that a command exited with `code`, with empty stdout and all `fragments` in stderr.
#[track_caller]
pub(crate) fn assert_failure(output: &Output, code: i32, fragments: &[&str]) {
    assert_eq!((output.status.code(), stdout(output)), (Some(code), ""), "{}", stderr(output));
    for fragment in fragments {
        assert!(stderr(output).contains(fragment), "`{fragment}` is missing in: {}", stderr(output));
    }
}
