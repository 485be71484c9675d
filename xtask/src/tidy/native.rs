//! Checks that the `oncekey` library needs no C compiler with its default features.

use crate::Result;
use crate::workspace::{cargo, read};

/// Crates that build scripts use to compile C or to find a native library.
const BUILDERS: [&str; 6] = ["bindgen", "cc", "cmake", "pkg-config", "system-deps", "vcpkg"];

/// Checks the library alone, without the features that other workspace members enable.
pub(super) fn check() -> Result<Vec<String>> {
    check_with("")
}

fn check_with(features: &str) -> Result<Vec<String>> {
    let mut command = cargo();
    command.args(["tree", "--package", "oncekey", "--edges", "normal,build", "--target", "all", "--prefix", "none"]);
    Ok(findings(&read(command.args(["--features", features]))?))
}

/// Checks the output of `cargo tree`, which has one package per line.
fn findings(tree: &str) -> Vec<String> {
    let mut builders: Vec<_> = tree.lines().filter_map(|line| line.split(' ').next()).collect();
    builders.retain(|name| BUILDERS.contains(name));
    builders.sort_unstable();
    builders.dedup();
    let finding = |name| format!("oncekey: its default features build C code through {name}");
    builders.into_iter().map(finding).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_each_native_builder_once() {
        let tree = "oncekey v0.1.0 (/oncekey)\nlibsqlite3-sys v0.35.0\ncc v1.2.0\npkg-config v0.3.0\ncc v1.2.0 (*)\n";
        let findings: Vec<_> = findings(tree);
        assert_eq!(
            findings,
            ["cc", "pkg-config"].map(|name| format!("oncekey: its default features build C code through {name}"))
        );
        assert!(super::findings("oncekey v0.1.0\naccess v1.0.0\nccs v1.0.0\n").is_empty());
    }

    #[test]
    fn library_needs_no_c_compiler() {
        assert_eq!(check().unwrap(), Vec::<String>::new());
        assert!(!check_with("sqlite").unwrap().is_empty(), "SQLite is C");
    }
}
