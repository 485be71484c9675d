//! Negative controls. Each runs in a subprocess because `ONCEKEYTEST_BREAK` affects the whole process.
//!
//! A control injects a bug that the variable names, and checks that the corresponding test fails. The
//! bugs are listed in `crates/store/src/fault.rs`.

use std::process::Command;

/// Returns whether `test` passes with the bug named `bug` injected. An empty name injects none.
fn passes(test: &str, bug: &str) -> bool {
    let binary = std::env::current_exe().expect("this binary has a path");
    let run = Command::new(binary)
        .args(["--exact", test])
        .env("ONCEKEYTEST_BREAK", bug)
        .output()
        .expect("the test binary runs");
    let stdout = String::from_utf8_lossy(&run.stdout).into_owned();
    assert!(stdout.contains("running 1 test"), "there is no test `{test}`: {stdout}");
    run.status.success()
}

#[test]
fn control_each_injected_bug_fails_its_test() {
    for (bug, test) in [
        ("respond_before_record", "commit_precedes_response_and_survives_disconnect"),
        ("cancel_on_disconnect", "commit_precedes_response_and_survives_disconnect"),
        ("commit_errors", "retryable_response_rolls_back_everything"),
        ("commit_rows_on_error", "recorded_error_rolls_back_rows"),
        ("disable_single_flight", "five_hundred_duplicates_hold_one_transaction"),
        ("assume_commit_succeeded", "finish::ambiguous_commit_is_resolved_by_retry"),
    ] {
        let test = format!("transactions::{test}");
        assert!(passes(&test, ""), "{test} must pass without an injected bug");
        assert!(!passes(&test, bug), "{test} must fail with {bug}");
    }
}
