//! `Process`, tested with shell scripts.

use std::process::Command;
use std::time::Duration;

use oncekey_testkit::{CountingUpstream, Process, TEST_TIMEOUT, free_address, raise_open_files, wait_until};

fn shell(script: &str) -> Process {
    Process::start(Command::new("sh").args(["-c", script])).unwrap()
}

/// Returns the state of a process, if it exists. `T` means stopped, and `Z` exited but not yet reaped.
fn state(pid: i32) -> Option<char> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    stat.rsplit_once(')')?.1.trim().chars().next()
}

#[tokio::test]
async fn captures_output_before_and_after_exit() {
    let mut process = shell("echo one; echo two >&2; read never; echo three");
    assert_eq!(process.stdout().wait_for("on").await.unwrap(), "one");
    assert_eq!(process.stderr().wait_for("two").await.unwrap(), "two");
    process.wait_for_exit(TEST_TIMEOUT).await.unwrap();
    process.stdout().wait_for("three").await.unwrap();
    assert_eq!(process.stdout().all(), ["one", "three"]);
    assert_eq!(process.stderr().all(), ["two"]);
}

#[tokio::test]
async fn missing_line_error_includes_output() {
    let process = shell("echo something else");
    let error = process.stdout().wait_for("ready").await.unwrap_err().to_string();
    assert!(error.contains("ready") && error.contains("something else"), "{error}");
}

#[tokio::test]
async fn passes_arguments_environment_and_exit_code() {
    let mut command = Command::new("sh");
    command.args(["-c", "echo $GREETING; exit 64"]).env("GREETING", "hello");
    let mut process = Process::start(&mut command).unwrap();
    assert_eq!(process.wait_for_exit(TEST_TIMEOUT).await.unwrap().code(), Some(64));
    process.stdout().wait_for("hello").await.unwrap();
}

#[tokio::test]
async fn wait_can_be_retried_after_timeout() {
    let mut process = shell("exec sleep 600");
    let error = process.wait_for_exit(Duration::from_millis(10)).await.unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::TimedOut);
    let status = process.kill9().await.unwrap();
    assert_eq!(std::os::unix::process::ExitStatusExt::signal(&status), Some(9));
    assert!(process.terminate().is_err(), "a reaped PID must not be signaled");
}

#[tokio::test]
async fn process_can_handle_sigterm() {
    let mut process = shell("trap 'echo bye; exit 3' TERM; echo ready; while :; do sleep 0.01; done");
    process.stdout().wait_for("ready").await.unwrap();
    process.terminate().unwrap();
    assert_eq!(process.wait_for_exit(TEST_TIMEOUT).await.unwrap().code(), Some(3));
    process.stdout().wait_for("bye").await.unwrap();
}

#[tokio::test]
async fn pauses_and_resumes() {
    let mut process = shell("echo ready; while :; do :; done");
    process.stdout().wait_for("ready").await.unwrap();
    process.pause().unwrap();
    assert_eq!(state(process.id()), Some('T'));
    process.resume().unwrap();
    assert_ne!(state(process.id()), Some('T'));
    // The first stop notification must not satisfy the second wait.
    process.pause().unwrap();
    assert_eq!(state(process.id()), Some('T'));
}

#[tokio::test]
async fn drop_kills_paused_process() {
    let mut process = shell("trap '' TERM; exec sleep 600");
    let pid = process.id();
    process.pause().unwrap();
    drop(process);
    wait_until("the process to exit", || async { matches!(state(pid), None | Some('Z')).then_some(()) }).await;
}

#[tokio::test]
async fn ready_after_200_response() {
    let upstream = CountingUpstream::start().await;
    let mut process = shell("exec sleep 600");
    process.wait_until_ready(upstream.address(), "/readyz").await.unwrap();
    assert_eq!(upstream.requests()[0].target, "/readyz");
}

#[tokio::test]
async fn early_exit_error_includes_stderr() {
    let mut process = shell("echo no store >&2; exit 69");
    process.stderr().wait_for("no store").await.unwrap();
    let error = process.wait_until_ready(free_address().unwrap(), "/readyz").await.unwrap_err().to_string();
    assert!(error.contains("69") && error.contains("no store"), "{error}");
}

#[tokio::test]
async fn reports_memory_and_cpu_time() {
    let mut process = shell("i=0; while [ $i -lt 300000 ]; do i=$((i+1)); done; echo done; read never < /dev/zero");
    process.stdout().wait_for("done").await.unwrap();
    assert!(process.cpu_time().unwrap() >= Duration::from_millis(20));
    let memory = process.memory().unwrap();
    assert!(memory.resident > 100_000 && memory.peak >= memory.resident, "{memory:?}");
    process.kill9().await.unwrap();
    assert!(process.memory().is_err());
}

#[tokio::test]
async fn children_inherit_raised_file_limit() {
    let limit = raise_open_files().unwrap().map_or("unlimited".to_owned(), |limit| limit.to_string());
    let process = shell("ulimit -n; exec sleep 600");
    process.stdout().wait_for("").await.unwrap();
    assert_eq!(process.stdout().all(), [limit]);
}
