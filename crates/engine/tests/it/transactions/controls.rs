//! Negative controls. Each runs in a subprocess because `ONCEKEYTEST_BREAK` affects the whole process.

use std::process::Command;

/// Whether a test of this binary passes while a rule is broken; an empty rule breaks nothing.
fn passes(test: &str, rule: &str) -> bool {
    let binary = std::env::current_exe().expect("this binary has a path");
    let run = Command::new(binary)
        .args(["--exact", test])
        .env("ONCEKEYTEST_BREAK", rule)
        .output()
        .expect("the test binary runs");
    let stdout = String::from_utf8_lossy(&run.stdout).into_owned();
    assert!(stdout.contains("running 1 test"), "there is no test `{test}`: {stdout}");
    run.status.success()
}

#[test]
fn control_each_broken_rule_fails_its_test() {
    for (rule, test) in [
        ("answer_before_record", "commit_precedes_response_and_survives_disconnect"),
        ("tie_to_client", "commit_precedes_response_and_survives_disconnect"),
        ("commit_errors", "retryable_response_rolls_back_everything"),
        ("keep_declined_rows", "recorded_error_rolls_back_rows"),
        ("no_flights", "five_hundred_duplicates_hold_one_transaction"),
        ("unsettled_commits", "finish::ambiguous_commit_is_resolved_by_retry"),
    ] {
        let test = format!("transactions::{test}");
        assert!(passes(&test, ""), "{test} must pass when no rule is broken");
        assert!(!passes(&test, rule), "{test} must fail with {rule}");
    }
}
