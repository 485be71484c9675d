//! Workspace paths.

use std::path::{Path, PathBuf};

use oncekey_testkit::TempDir;

use crate::Result;

pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this crate is in crates/bench")
}

/// Creates and returns a subdirectory of `target/bench`.
pub(crate) fn output_dir(name: &str) -> Result<PathBuf> {
    let dir = root().join("target/bench").join(name);
    std::fs::create_dir_all(&dir)?;
    Ok(dir)
}

/// Creates a directory on the workspace's disk. The system's temporary directory is often in memory.
pub(crate) fn data_dir() -> Result<TempDir> {
    Ok(TempDir::new_in(output_dir("data")?)?)
}
