//! `cargo xtask dist`: builds the release packages for this machine's architecture.
//!
//! maturin compiles the binary into the wheel `oncekey-cli`. The archive and the image contain a
//! copy of that binary. Nothing is uploaded.

mod archive;
mod image;
mod licenses;
mod manifests;
mod pgo;
mod python;
mod smoke_test;

use std::fs;
use std::hash::{BuildHasher as _, RandomState};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::workspace::{self, cargo, read, root, run};
use crate::{Result, tools};

/// All crates of the workspace have the same version.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The repository's address from the workspace's manifest. It may be empty.
const REPOSITORY: &str = env!("CARGO_PKG_REPOSITORY");

/// The oldest supported glibc, 2.28, is that of Debian 10 and Red Hat Enterprise Linux 8.
const WHEEL_PLATFORM: &str = "manylinux_2_28";

const CONFIG_SCHEMA: &str = "docs/oncekey.schema.json";

/// The files that [`build`] created.
pub(crate) struct Packages {
    cli_wheel: PathBuf,
    python_wheel: PathBuf,
    python_source: PathBuf,
    archive: PathBuf,
    image: PathBuf,
}

/// Builds every package into `target/packages`, replacing that directory's contents.
pub(crate) fn build() -> Result<Packages> {
    let maturin = tools::install_for_packaging()?;
    let output = empty_dir(root().join("target/packages"))?;

    // The wheel's metadata can only refer to license files next to `pyproject.toml`.
    let notices = gateway_dir().join(licenses::THIRD_PARTY_FILE);
    fs::write(&notices, licenses::third_party_notices("oncekey-gateway")?)?;
    let (cli_wheel, binary) = pgo::build(&maturin, &output)?;
    let archive = archive::build(&binary, &output)?;
    let image = image::build(&binary, &output)?;
    fs::remove_file(notices)?;
    let python_wheel = python::build(&maturin, &output)?;
    let python_source = python::build_source(&maturin, &output)?;
    manifests::package_chart(&output)?;
    copy(&root().join(CONFIG_SCHEMA), &output.join("oncekey.schema.json"))?;

    let names = file_names(&output)?;
    fs::write(output.join("SHA256SUMS"), read(Command::new("sha256sum").args(&names).current_dir(&output))?)?;
    println!("Built in {}:", output.display());
    for name in names {
        println!("  {name} ({} kB)", output.join(&name).metadata()?.len().div_ceil(1000));
    }
    Ok(Packages { cli_wheel, python_wheel, python_source, archive, image })
}

/// Builds only the binary that the packages contain, replacing the contents of `target/packages`. Prints its path.
pub(crate) fn build_binary() -> Result {
    let (_, binary) = pgo::build(&tools::install_maturin()?, &scratch_dir("binary")?)?;
    let path = empty_dir(root().join("target/packages"))?.join("oncekey");
    copy(&binary, &path)?;
    println!("{}", path.display());
    Ok(())
}

/// Builds and checks only the Python package's wheel, replacing the contents of `target/packages`.
pub(crate) fn build_python_package() -> Result {
    let wheel = python::build(&tools::install_for_packaging()?, &empty_dir(root().join("target/packages"))?)?;
    python::check(&wheel, None)?;
    println!("Built {}", wheel.display());
    Ok(())
}

/// Installs and runs the Python packages, the archive and the image, and checks the manifests and the crates.
pub(crate) fn check(packages: &Packages) -> Result {
    println!("== wheels ==");
    let venv = python::check(&packages.python_wheel, Some(&packages.cli_wheel))?;
    smoke_test::run_binary(&venv.join("bin/oncekey"))?;
    println!("== source distribution ==");
    python::check_source(&packages.python_source)?;
    println!("== archive ==");
    archive::check(&packages.archive)?;
    println!("== image ==");
    image::check(&packages.image)?;
    println!("== manifests ==");
    manifests::check(&venv.join("bin/oncekey"))?;
    println!("== crates ==");
    check_crates()?;
    println!("All packages passed their checks.");
    Ok(())
}

/// Builds the `pyproject.toml` in the directory `project`. `name` is the first part of the wheel's file name.
fn build_wheel(venv: &Path, project: &Path, name: &str, output: &Path, rustflags: &[String]) -> Result<PathBuf> {
    let mut maturin = Command::new(venv.join("bin/maturin"));
    maturin.current_dir(project).env("CARGO_ZIGBUILD_PYTHON_PATH", venv.join("bin/python"));
    if !rustflags.is_empty() {
        maturin.env("CARGO_ENCODED_RUSTFLAGS", rustflags.join("\x1f"));
    }
    // With an explicit target, the flags do not apply to build scripts and macros.
    maturin.args(["build", "--target", &host_target()?]);
    run(maturin.args(["--zig", "--compatibility", WHEEL_PLATFORM, "--out"]).arg(output))?;
    let mut wheels = file_names(output)?;
    wheels.retain(|file| file.starts_with(&format!("{name}-{VERSION}-")) && file.rsplit('.').next() == Some("whl"));
    match wheels.as_slice() {
        [wheel] => Ok(output.join(wheel)),
        files => Err(format!("expected maturin to build one wheel, but found {files:?}").into()),
    }
}

fn extract_binary(wheel: &Path) -> Result<PathBuf> {
    let directory = scratch_dir("wheel")?;
    read(Command::new("python3").args(["-m", "zipfile", "--extract"]).arg(wheel).arg(&directory))?;
    let binary = directory.join(format!("oncekey_cli-{VERSION}.data/scripts/oncekey"));
    fs::set_permissions(&binary, fs::Permissions::from_mode(0o755))?;
    Ok(binary)
}

/// Packages each publishable crate and compiles it from its package alone.
fn check_crates() -> Result {
    let metadata = workspace::metadata()?;
    let packages = metadata["packages"].as_array().into_iter().flatten();
    let names = packages.filter(|package| package["publish"].is_null()).filter_map(|package| package["name"].as_str());

    // Cargo serves the packages to each other from a temporary registry in the target directory, and
    // caches them by that path and their version. A new path keeps it from checking against the packages
    // of an earlier run. The link lets runs share the compiled third-party crates.
    let target_dir = scratch_dir("crates")?.join(format!("{:x}", RandomState::new().hash_one(())));
    let build_cache = root().join("target/tmp/crates/debug");
    fs::create_dir_all(&build_cache)?;
    fs::create_dir(&target_dir)?;
    symlink(build_cache, target_dir.join("debug"))?;

    let mut package = cargo();
    // A package does not inherit the workspace's profiles, and debug information would only slow the check.
    package.env("CARGO_PROFILE_DEV_DEBUG", "false").env("CARGO_INCREMENTAL", "0");
    package.args(["package", "--locked", "--allow-dirty", "--target-dir"]).arg(target_dir);
    run(package.args(names.flat_map(|name| ["--package", name])))
}

/// Returns the directory with the command's `pyproject.toml` and license files.
fn gateway_dir() -> PathBuf {
    root().join("gateway")
}

/// Returns an empty directory for intermediate files.
fn scratch_dir(name: &str) -> Result<PathBuf> {
    empty_dir(root().join("target/tmp/dist").join(name))
}

fn empty_dir(path: PathBuf) -> Result<PathBuf> {
    if path.exists() {
        fs::remove_dir_all(&path)?;
    }
    fs::create_dir_all(&path)?;
    Ok(path)
}

/// Returns the names of a directory's entries, sorted.
fn file_names(directory: &Path) -> Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(directory).map_err(|error| format!("cannot read {}: {error}", directory.display()))? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    Ok(names)
}

/// Copies a file and its permissions, following symbolic links and creating parent directories.
fn copy(from: &Path, to: &Path) -> Result {
    create_parent(to)?;
    fs::copy(from, to).map_err(|error| format!("cannot copy {}: {error}", from.display()))?;
    Ok(())
}

/// Writes a file, creating parent directories.
fn write(path: &Path, contents: &str) -> Result {
    create_parent(path)?;
    Ok(fs::write(path, contents)?)
}

fn create_parent(path: &Path) -> std::io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)
}

/// Makes a directory tree readable by everyone and writable only by its owner, whatever the umask is.
fn normalize_permissions(directory: &Path) -> Result {
    read(Command::new("chmod").args(["-R", "u=rwX,go=rX"]).arg(directory)).map(drop)
}

/// Returns the Rust target of this machine, such as `x86_64-unknown-linux-gnu`.
fn host_target() -> Result<String> {
    Ok(read(Command::new("rustc").args(["--print", "host-tuple"]))?.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn published_crates_inherit_the_repository() {
        let metadata = workspace::metadata().unwrap();
        for package in metadata["packages"].as_array().unwrap().iter().filter(|package| package["publish"].is_null()) {
            assert_eq!(package["repository"], REPOSITORY, "add `repository.workspace = true` to {}", package["name"]);
        }
    }
}
