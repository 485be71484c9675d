//! Checks that the `oncekey` library needs no C compiler with its default features and network stores.
//!
//! Both providers of rustls are written in C, so this also shows that the library leaves that choice to its user.

use std::collections::BTreeSet;

use crate::Result;
use crate::workspace::{cargo, read};

/// Crates that build scripts use to compile C or to find a native library.
const NATIVE_BUILD_CRATES: [&str; 6] = ["bindgen", "cc", "cmake", "pkg-config", "system-deps", "vcpkg"];

/// Checks the library alone, without the features that other workspace members enable.
pub(super) fn check() -> Result<Vec<String>> {
    check_with("postgres,sqlx,redis")
}

fn check_with(features: &str) -> Result<Vec<String>> {
    let mut command = cargo();
    command.args([
        "tree",
        "--package",
        "oncekey-tower",
        "--edges",
        "normal,build",
        "--target",
        "x86_64-unknown-linux-gnu",
        "--prefix",
        "none",
    ]);
    Ok(violations(&read(command.args(["--features", features]))?))
}

/// Checks the output of `cargo tree`, which has one package per line.
fn violations(tree: &str) -> Vec<String> {
    let packages: BTreeSet<_> = tree.lines().filter_map(|line| line.split(' ').next()).collect();
    packages
        .into_iter()
        .filter(|name| NATIVE_BUILD_CRATES.contains(name))
        .map(|name| format!("oncekey: its portable features build C code through {name}"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_each_native_builder_once() {
        let tree = "oncekey v0.1.0 (/oncekey)\nlibsqlite3-sys v0.35.0\ncc v1.2.0\npkg-config v0.3.0\ncc v1.2.0 (*)\n";
        assert_eq!(
            violations(tree),
            ["cc", "pkg-config"].map(|name| format!("oncekey: its portable features build C code through {name}"))
        );
        assert!(violations("oncekey v0.1.0\naccess v1.0.0\nccs v1.0.0\n").is_empty());
    }

    #[test]
    fn library_needs_no_c_compiler() {
        assert_eq!(check().unwrap(), Vec::<String>::new());
        for features in ["sqlite", "postgres,aws-lc-rs"] {
            assert!(!check_with(features).unwrap().is_empty(), "{features} builds C code");
        }
    }
}
