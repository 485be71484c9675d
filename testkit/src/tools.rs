//! Locates the programs that `cargo xtask setup` installs.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

const TOOLS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../target/test-tools");
const PYTHON_PACKAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../python");

/// Returns the installation directory of a tool.
pub fn directory(name: &str) -> io::Result<PathBuf> {
    let missing = |error| io::Error::other(format!("{name} is not installed ({error}); run `cargo xtask setup`"));
    Path::new(TOOLS).join(name).canonicalize().map_err(missing)
}

/// Returns the Python interpreter that has the packages in `apps/requirements.txt`.
pub fn python() -> io::Result<PathBuf> {
    Ok(directory("python")?.join("bin/python"))
}

/// Returns a command for [`python`] that can also import the `oncekey` package of this workspace.
///
/// Fails if `cargo xtask setup` has not built the package's extension module.
pub fn python_with_oncekey() -> io::Result<Command> {
    let package = Path::new(PYTHON_PACKAGE).canonicalize()?;
    if !package.join("oncekey/_core.abi3.so").exists() {
        return Err(io::Error::other("the Python package is not built; run `cargo xtask setup`"));
    }
    let mut command = Command::new(python()?);
    command.env("PYTHONPATH", package);
    Ok(command)
}

/// Returns a Node.js command that can load the packages in `apps/package.json`.
///
/// Fails if `cargo xtask setup` has not installed them.
pub fn node() -> io::Result<Command> {
    let mut command = Command::new(directory("node")?.join("bin/node"));
    command.env("NODE_PATH", directory("node-apps")?.join("node_modules"));
    // This directory exists only where the distribution has no Chromium package.
    match directory("browsers") {
        Ok(browsers) => command.env("PLAYWRIGHT_BROWSERS_PATH", browsers),
        Err(_) => command.env_remove("PLAYWRIGHT_BROWSERS_PATH"),
    };
    Ok(command)
}
