//! `cargo xtask latest`: tests the libraries with the newest releases of their dependencies.
//!
//! Our lock files do not apply to a library's users. No tier includes this, because it can fail without a commit.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::Command;

use crate::workspace::{self, cargo, root};
use crate::{Result, python, tools};

/// Tests both languages, even if the first one fails.
pub(crate) fn run() -> Result {
    let python = tools::install_for_python_tests().and_then(|()| python::build());
    let python = python.and_then(|()| python::test_latest_releases());
    python.and(test_rust())
}

/// Tests the Rust library and the layer after `cargo update`.
pub(crate) fn test_rust() -> Result {
    tools::install_pgbouncer()?;
    tools::install_servers()?;
    let nextest = tools::nextest()?;
    let directory = link_workspace()?;
    let target = directory.with_file_name("target");
    let run = |command: &mut Command| workspace::run(command.current_dir(&directory).env("CARGO_TARGET_DIR", &target));
    let packages = ["--package=oncekey", "--package=oncekey-tower", "--package=oncekey-testkit", "--all-features"];

    run(cargo().arg("update"))?;
    run(cargo().args(["build", "--tests", "--bins"]).args(packages))?;
    let mut tests = Command::new(target.join("debug/with-servers"));
    tests
        .arg("all")
        .arg(target.join("server-logs"))
        .arg(nextest)
        .args(["nextest", "run", "--run-ignored=all"])
        .args(packages);
    run(tests.args(["-E", "not package(oncekey-testkit) and not test(model_check)"]))
}

/// Returns a second workspace, which has links to our files and a copy of `Cargo.lock`. If the update happened in
/// place, an interrupted run would leave our lock file changed.
fn link_workspace() -> Result<PathBuf> {
    let directory = workspace::target_dir()?.join("latest/workspace");
    if directory.exists() {
        fs::remove_dir_all(&directory)?;
    }
    fs::create_dir_all(&directory)?;
    for entry in fs::read_dir(root())? {
        let name = entry?.file_name();
        if name != "Cargo.lock" && name != "target" && name != ".git" {
            symlink(root().join(&name), directory.join(&name))?;
        }
    }
    fs::copy(root().join("Cargo.lock"), directory.join("Cargo.lock"))?;
    Ok(directory)
}
