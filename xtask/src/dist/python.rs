//! The Python package `oncekey`. One wheel serves every supported version of CPython, and the source distribution
//! serves the platforms without a wheel, such as Alpine.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::licenses::{self, THIRD_PARTY_FILE};
use super::{VERSION, build_wheel, scratch_dir};
use crate::workspace::{read, root, run};
use crate::{Result, tools};

/// The ends of paths that the wheel must contain. None of them is needed to import the package.
const REQUIRED_FILES: [&str; 8] = [
    "oncekey/py.typed",
    "oncekey/_core.pyi",
    "oncekey/django/migrations/0001_initial.py",
    "oncekey/django/templates/oncekey/resolve_operation.html",
    "oncekey/django/templates/oncekey/unknown_operations.html",
    "/licenses/LICENSE-APACHE",
    "/licenses/LICENSE-MIT",
    "/licenses/LICENSE-THIRD-PARTY",
];

pub(super) fn build(maturin: &Path, output: &Path) -> Result<PathBuf> {
    let directory = root().join("python");
    fs::write(directory.join(THIRD_PARTY_FILE), licenses::third_party_notices("oncekey-python")?)?;
    let wheel = build_wheel(maturin, &directory, "oncekey", output, &[]);
    fs::remove_file(directory.join(THIRD_PARTY_FILE))?;
    wheel
}

pub(super) fn build_source(maturin: &Path, output: &Path) -> Result<PathBuf> {
    let mut maturin = Command::new(maturin.join("bin/maturin"));
    run(maturin.current_dir(root().join("python")).args(["sdist", "--out"]).arg(output))?;
    Ok(output.join(format!("oncekey-{VERSION}.tar.gz")))
}

/// Has pip compile and install the source distribution in a new environment, and imports it.
pub(super) fn check_source(source: &Path) -> Result {
    let venv = scratch_dir("source-check")?;
    // Without this option, pip would install the wheel that it built from an earlier file with the same path.
    run(tools::create_venv(Path::new("python3"), &venv)?.arg("--no-cache-dir").arg(source))?;
    run(Command::new(venv.join("bin/python")).args(["-I", "-c", "import oncekey, oncekey._core"]))
}

/// Checks the wheel's files, installs it in a new environment and imports it. Returns that environment.
///
/// With `cli_wheel`, it installs `oncekey[cli]`, so the environment also has the command.
pub(super) fn check(wheel: &Path, cli_wheel: Option<&Path>) -> Result<PathBuf> {
    let venv = scratch_dir("wheel-check")?;
    let mut pip = tools::create_venv(Path::new("python3"), &venv)?;
    // Without source packages, pip cannot use a compiler.
    pip.args(["--only-binary", ":all:"]);
    match cli_wheel {
        Some(cli_wheel) => run(pip.arg(format!("{}[cli]", wheel.display())).arg(cli_wheel))?,
        None => run(pip.arg(wheel))?,
    }
    let python = |code| read(Command::new(venv.join("bin/python")).args(["-I", "-c", code]).arg(wheel));
    python("import oncekey, oncekey._core")?;

    let files = python("import sys, zipfile; print(*zipfile.ZipFile(sys.argv[1]).namelist(), sep='\\n')")?;
    if let Some(missing) = REQUIRED_FILES.iter().find(|required| !files.lines().any(|file| file.ends_with(*required))) {
        return Err(format!("the wheel lacks {missing}").into());
    }
    let metadata = format!("oncekey-{VERSION}.dist-info/");
    if let Some(extra) = files.lines().find(|file| !file.starts_with("oncekey/") && !file.starts_with(&metadata)) {
        return Err(format!("the wheel must not contain {extra}").into());
    }
    println!("The Python package is complete and can be imported.");
    Ok(venv)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cli_extra_requires_this_version() {
        let project = fs::read_to_string(root().join("python/pyproject.toml")).unwrap();
        assert!(project.contains(&format!("\"oncekey-cli=={VERSION}\"")), "update `cli` in python/pyproject.toml");
    }
}
