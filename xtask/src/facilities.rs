//! Finds the operating system facility that this machine lacks, and the tests that cannot run without it.
//!
//! A missing server or program is not such a facility. It can be installed, so it always fails the tests.

use crate::tools::{is_root, succeeds};

/// A facility, and what needs it.
#[derive(Debug)]
pub(crate) struct Facility {
    /// Completes the phrase "NOT RUN, because".
    pub(crate) reason: &'static str,
    /// Steps of `cargo xtask test` and `cargo xtask ci`.
    pub(crate) steps: &'static [&'static str],
    /// Tests in the step `tests`.
    pub(crate) tests: &'static [&'static str],
}

/// The Rust tests read `/proc`, and change the limits of other processes.
pub(crate) const LINUX: Facility = Facility {
    reason: "they need Linux",
    steps: &["clippy", "tests", "doctests", "threads", "doc", "features"],
    tests: &[],
};

pub(crate) const PRIVATE_MOUNTS: Facility = Facility {
    reason: "this user cannot mount a file system in a private namespace (see \"Tests that are not run\" in \
             docs/internals/testing.md)",
    steps: &[],
    tests: &[
        "faults::postgres::full_disk::full_disk_rejects_claims_and_preserves_outcomes",
        "faults::postgres::full_disk::control_failing_open",
    ],
};

/// Returns the missing facility whose tests are to be left out. In CI, they run and fail instead.
pub(crate) fn missing() -> Option<&'static Facility> {
    let facility = if cfg!(target_os = "linux") { (!can_mount()).then_some(&PRIVATE_MOUNTS)? } else { &LINUX };
    if std::env::var_os("CI").is_some_and(|value| !value.is_empty()) {
        eprintln!("warning: CI is set, so no test is left out. Some will fail, because {}.", facility.reason);
        return None;
    }
    Some(facility)
}

/// Tries a mount, because AppArmor and containers may allow the namespace and still deny that. The mount
/// ends with the command, and no other process sees it.
fn can_mount() -> bool {
    let user: &[&str] = if is_root() { &[] } else { &["--user", "--map-root-user"] };
    succeeds(&[&["unshare"], user, &["--mount", "mount", "-t", "tmpfs", "tmpfs", "/tmp"]].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_full_disk_test_is_listed() {
        let source = include_str!("../../gateway/tests/it/faults/postgres/full_disk.rs");
        let functions =
            source.split("#[tokio::test]").skip(1).filter_map(|rest| rest.split_once("fn ")?.1.split_once('('));
        let names: Vec<_> = functions.map(|(name, _)| format!("faults::postgres::full_disk::{name}")).collect();
        assert_eq!(names, PRIVATE_MOUNTS.tests);
    }
}
