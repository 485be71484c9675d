//! Runs the scenario from the README.

#![expect(clippy::unwrap_used, reason = "test helpers may panic")]

use std::process::Command;

use oncekey_testkit::TempDir;

fn deliver(dir: &TempDir, messages: &[&str]) -> Vec<String> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_example-jobs"));
    let output = command.arg(dir.path().join("jobs.db")).args(messages).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().lines().map(ToOwned::to_owned).collect()
}

#[test]
fn message_is_handled_once_across_runs() {
    let dir = TempDir::new().unwrap();
    let first = deliver(&dir, &["m-1", "m-2", "m-1"]);
    assert!(first[0].starts_with("m-1: sent invoice ") && !first[0].ends_with("(replayed)"), "{first:?}");
    assert_eq!(first[2], format!("{} (replayed)", first[0]));
    let second = deliver(&dir, &["m-2", "m-3"]);
    assert_eq!(second[0], format!("{} (replayed)", first[1]));
    assert!(second[1].starts_with("m-3: sent invoice ") && !second[1].ends_with("(replayed)"), "{second:?}");
}
