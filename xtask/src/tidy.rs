//! `cargo xtask tidy`: checks crate dependencies, import cycles and documentation links.

mod cycles;
mod edges;
mod links;
mod native;

use crate::Result;
use crate::workspace;

/// Prints one line per violation, and fails if there is any.
pub(crate) fn run() -> Result {
    let mut violations = edges::check(&workspace::metadata()?);
    violations.extend(cycles::check(&workspace::root().join("crates"))?);
    violations.extend(native::check()?);
    violations.extend(links::check(workspace::root())?);
    for violation in &violations {
        println!("{violation}");
    }
    if violations.is_empty() { Ok(()) } else { Err("the tidy checks failed".into()) }
}
