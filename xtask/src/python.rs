//! Installs the Python package's extension module, and checks and tests the package.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::workspace::{root, run};
use crate::{Result, tools};

/// The code that ruff checks, relative to the package's directory.
const SOURCES: [&str; 4] = [".", "../examples/django", "../examples/fastapi", "../crates/bench/apps"];

/// Copies the library that Cargo has built to where Python imports it.
pub(crate) fn place_extension() -> Result {
    let library = built_file("lib_core.so")?;
    // Overwriting the file in place would crash the processes that have loaded it.
    let temporary = directory().join(format!("oncekey/_core.{}.so", std::process::id()));
    fs::copy(&library, &temporary).map_err(|error| format!("cannot copy {}: {error}", library.display()))?;
    Ok(fs::rename(temporary, directory().join("oncekey/_core.abi3.so"))?)
}

/// Runs ruff, mypy and pytest. The workspace must have been built.
pub(crate) fn check() -> Result {
    let programs = tools::install_python_apps()?.join("bin");
    let scratch = root().join("target/python");
    for arguments in [&["format", "--check"][..], &["check"]] {
        let mut ruff = command(&programs.join("ruff"));
        run(ruff.args(arguments).args(["--no-cache", "--config", "pyproject.toml"]).args(SOURCES))?;
    }
    run(command(&programs.join("mypy")).arg("--cache-dir").arg(scratch.join("mypy")))?;
    run(command(&built_file("with-servers")?).arg(scratch.join("server-logs")).arg(programs.join("pytest")))
}

fn command(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.current_dir(directory()).env("PYTHONPATH", directory());
    command
}

fn directory() -> PathBuf {
    root().join("python")
}

/// The build step puts its programs and libraries next to our own executable.
fn built_file(name: &str) -> Result<PathBuf> {
    Ok(std::env::current_exe()?.with_file_name(name))
}
