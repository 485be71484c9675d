//! What the default features of the facade link: nothing that is compiled from C, so that adding oncekey to a program needs no
//! C compiler.

use crate::Result;
use crate::workspace::{cargo, read};

/// Crates that compile C or look for a compiled library. Whoever builds either uses one of these.
const BUILDERS: [&str; 6] = ["bindgen", "cc", "cmake", "pkg-config", "system-deps", "vcpkg"];

/// Asks cargo what the facade is built from, with its default features and by nothing else in the workspace.
pub(super) fn check() -> Result<Vec<String>> {
    check_with("")
}

fn check_with(features: &str) -> Result<Vec<String>> {
    let mut command = cargo();
    command.args(["tree", "--package", "oncekey", "--edges", "normal,build", "--target", "all", "--prefix", "none"]);
    Ok(findings(&read(command.args(["--features", features]))?))
}

/// Judges the output of `cargo tree`: a crate and its version a line.
fn findings(tree: &str) -> Vec<String> {
    let mut builders: Vec<_> = tree.lines().filter_map(|line| line.split(' ').next()).collect();
    builders.retain(|name| BUILDERS.contains(name));
    builders.sort_unstable();
    builders.dedup();
    let finding = |name| format!("oncekey: its default features build C, by way of {name}");
    builders.into_iter().map(finding).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_builds_c_is_found_once() {
        let tree = "oncekey v0.1.0 (/oncekey)\nlibsqlite3-sys v0.35.0\ncc v1.2.0\npkg-config v0.3.0\ncc v1.2.0 (*)\n";
        let findings: Vec<_> = findings(tree);
        assert_eq!(
            findings,
            ["cc", "pkg-config"].map(|name| format!("oncekey: its default features build C, by way of {name}"))
        );
        assert!(super::findings("oncekey v0.1.0\naccess v1.0.0\nccs v1.0.0\n").is_empty());
    }

    #[test]
    fn the_facade_needs_no_c_compiler() {
        assert_eq!(check().unwrap(), Vec::<String>::new());
        assert!(!check_with("sqlite").unwrap().is_empty(), "SQLite is C");
    }
}
