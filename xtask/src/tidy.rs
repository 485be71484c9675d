//! `cargo xtask tidy`: checks what the two Rust libraries add to an application's build.
//!
//! Neither may need a C compiler, except for the layer's features that say so. Both providers of rustls are written in
//! C, so this also shows that the layer leaves that choice to its user. The `oncekey` crate must add no TLS and no
//! tower crate either. `.config/layers.toml` keeps the engine and the stores out of it.

use std::collections::BTreeSet;

use crate::Result;
use crate::workspace::{cargo, read};

/// Crates that build scripts use to compile C or to find a native library.
const NATIVE_BUILD: &[&str] = &["bindgen", "cc", "cmake", "pkg-config", "system-deps", "vcpkg"];
const TLS: &[&str] = &["native-tls", "openssl", "rustls"];
const TOWER: &[&str] = &["tower", "tower-http", "tower-layer", "tower-service"];

/// Fails with one line for each forbidden dependency.
pub(crate) fn run() -> Result {
    let violations = check()?;
    if violations.is_empty() { Ok(()) } else { Err(violations.join("\n").into()) }
}

fn check() -> Result<Vec<String>> {
    let mut violations = find("oncekey-tower", &["--features=postgres,redis"], NATIVE_BUILD)?;
    violations.extend(find("oncekey", &["--all-features"], &[NATIVE_BUILD, TLS].concat())?);
    // axum is built on tower, so its users have those crates already.
    violations.extend(find("oncekey", &["--all-features", "--prune=axum"], TOWER)?);
    Ok(violations)
}

/// Reports each `forbidden` crate that `package` needs by itself, without the features that other workspace members
/// enable. `options` are for `cargo tree`.
fn find(package: &str, options: &[&str], forbidden: &[&str]) -> Result<Vec<String>> {
    let mut command = cargo();
    command.args(["tree", "--edges=normal,build", "--target=x86_64-unknown-linux-gnu", "--prefix=none"]);
    let tree = read(command.args(["--package", package]).args(options))?;
    let names: BTreeSet<_> = tree.lines().filter_map(|line| line.split(' ').next()).collect();
    let found = names.into_iter().filter(|name| forbidden.contains(name));
    Ok(found.map(|name| format!("{package}: may not depend on {name}; see xtask/src/tidy.rs")).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "tests a linter"]
    fn libraries_have_no_forbidden_dependencies() {
        assert_eq!(check().unwrap(), Vec::<String>::new());
    }

    #[test]
    #[ignore = "tests a linter"]
    fn control_forbidden_dependencies_are_found() {
        for (package, features, forbidden) in [
            ("oncekey-tower", "--features=sqlite", NATIVE_BUILD),
            ("oncekey-tower", "--features=postgres,aws-lc-rs", NATIVE_BUILD),
            ("oncekey-tower", "--features=postgres", TLS),
            ("oncekey", "--features=axum", TOWER),
        ] {
            assert!(!find(package, &[features], forbidden).unwrap().is_empty(), "{package} {features}");
        }
    }
}
