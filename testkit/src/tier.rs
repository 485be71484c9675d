//! The tier of the current test run, which says how thorough it is: default or full.
//!
//! `.config/nextest.toml` selects the tests of each tier. Tests use this module to choose how often
//! they repeat a scenario. A tier never changes what a scenario asserts.

/// Returns `full` under `cargo xtask test --full`, and `default` otherwise.
pub fn by_tier<T>(default: T, full: T) -> T {
    if is_profile("full") { full } else { default }
}

/// Returns whether the runner captures this process's output and shows it only on failure. Long chaos
/// runs show theirs in any case.
pub(crate) fn captures_output() -> bool {
    std::env::var_os("NEXTEST").is_some() && !is_profile("chaos")
}

fn is_profile(name: &str) -> bool {
    std::env::var_os("NEXTEST_PROFILE").is_some_and(|profile| profile == name)
}
