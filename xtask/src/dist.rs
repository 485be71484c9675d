//! Builds and checks the packages.

mod manifests;

use crate::Result;
use crate::workspace::root;

pub(crate) fn check() -> Result {
    manifests::package_chart(&root().join("target/packages"))?;
    manifests::check(&root().join("target/debug/oncekey"))
}
