//! Workspace paths, and builds of the programs to measure.

use std::path::{Path, PathBuf};
use std::process::Command;

use oncekey_testkit::TempDir;

use crate::Result;

pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("this crate is in the workspace")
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

/// Runs `cargo build` with this program's profile and returns the output directory.
pub(crate) fn build(args: &[&str]) -> Result<PathBuf> {
    let profile = if cfg!(debug_assertions) { "dev" } else { "release" };
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    if !cargo.args(["build", "--profile", profile]).args(args).current_dir(root()).status()?.success() {
        return Err(format!("`cargo build {}` failed", args.join(" ")).into());
    }
    Ok(std::env::current_exe()?.parent().expect("a program is in a directory").to_owned())
}
