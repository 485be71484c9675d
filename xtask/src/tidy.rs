//! `cargo xtask tidy`: checks crate dependencies and documentation links.

mod edges;
mod links;
mod native;
mod providers;

use crate::Result;
use crate::workspace::{self, cargo};

/// Prints one line per violation, and fails if there is any.
pub(crate) fn run() -> Result {
    let tree = ["tree", "--workspace", "--all-features", "--edges", "all", "--prefix", "none", "--format", "{p}"];
    let mut violations = edges::check(&workspace::metadata()?);
    violations.extend(native::check()?);
    violations.extend(providers::check(&workspace::read(cargo().args(tree))?));
    violations.extend(links::check(workspace::root())?);
    for violation in &violations {
        println!("{violation}");
    }
    if violations.is_empty() { Ok(()) } else { Err("the tidy checks failed".into()) }
}
