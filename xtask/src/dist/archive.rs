//! The release archive. Its layout matches `/usr/local`, so extracting it there installs it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::{
    CONFIG_SCHEMA, VERSION, copy, file_names, host_target, licenses, normalize_permissions, scratch_dir, smoke_test,
    write,
};
use crate::Result;
use crate::workspace::{read, root, run};

const UNIT: &str = "lib/systemd/system/oncekey.service";
const CONFIG: &str = "share/oncekey/oncekey.toml";
const MAN_PAGES: &str = "share/man/man1";

/// Files from the workspace, and their paths in the archive.
const FILES: [(&str, &str); 6] = [
    ("deploy/systemd/oncekey.service", UNIT),
    ("deploy/systemd/sysusers.conf", "lib/sysusers.d/oncekey.conf"),
    ("deploy/systemd/oncekey.toml", CONFIG),
    (CONFIG_SCHEMA, "share/oncekey/oncekey.schema.json"),
    ("CHANGELOG.md", "share/doc/oncekey/CHANGELOG.md"),
    ("UPGRADING.md", "share/doc/oncekey/UPGRADING.md"),
];

/// Each shell, and the path from which it loads completions.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "share/bash-completion/completions/oncekey"),
    ("fish", "share/fish/vendor_completions.d/oncekey.fish"),
    ("zsh", "share/zsh/site-functions/_oncekey"),
];

/// The highest acceptable result of `systemd-analyze security`, from 0 (fully sandboxed) to 100.
const MAX_EXPOSURE: u32 = 20;

/// Builds the archive in `output` and returns its path.
pub(super) fn build(binary: &Path, output: &Path) -> Result<PathBuf> {
    let name = format!("oncekey-{VERSION}-{}", host_target()?);
    let parent = scratch_dir("archive")?;
    let prefix = parent.join(&name);

    copy(binary, &prefix.join("bin/oncekey"))?;
    for (from, to) in FILES {
        copy(&root().join(from), &prefix.join(to))?;
    }
    for (shell, path) in COMPLETIONS {
        write(&prefix.join(path), &read(Command::new(binary).args(["completions", shell]))?)?;
    }
    read(Command::new(binary).args(["man", "--out"]).arg(prefix.join(MAN_PAGES)))?;
    licenses::copy_to(&prefix.join("share/doc/oncekey"))?;
    normalize_permissions(&prefix)?;

    let archive = output.join(format!("{name}.tar.gz"));
    let mut tar = Command::new("tar");
    tar.args(["--create", "--gzip", "--sort=name", "--owner=root:0", "--group=root:0", "--file"]).arg(&archive);
    run(tar.arg(name).current_dir(parent))?;
    Ok(archive)
}

/// Extracts the archive as the deployment guide does, runs the binary and lints the other files.
pub(super) fn check(archive: &Path) -> Result {
    let prefix = scratch_dir("archive-check")?;
    run(Command::new("tar").args(["--extract", "--strip-components=1", "--file"]).arg(archive).current_dir(&prefix))?;
    let binary = prefix.join("bin/oncekey");
    smoke_test::run_binary(&binary)?;

    check_config(&binary, &prefix.join(CONFIG))?;
    lint(Command::new("bash").arg("-n").arg(prefix.join(COMPLETIONS[0].1)))?;
    let man_pages = prefix.join(MAN_PAGES);
    lint(
        Command::new("groff")
            .args(["-man", "-Tutf8", "-ww", "-z"])
            .args(file_names(&man_pages)?)
            .current_dir(man_pages),
    )?;

    // `systemd-analyze verify` looks for the unit's programs, so point it to the extracted binary.
    let unit = prefix.join(UNIT);
    fs::write(&unit, fs::read_to_string(&unit)?.replace("/usr/local/bin/oncekey", &binary.to_string_lossy()))?;
    lint(Command::new("systemd-analyze").args(["verify", "--man=no", "--recursive-errors=no"]).arg(&unit))?;
    let threshold = format!("--threshold={MAX_EXPOSURE}");
    lint(Command::new("systemd-analyze").args(["security", "--offline=true", &threshold]).arg(&unit))
}

/// Checks that the shipped configuration leaves the scope to its user, and is valid with one.
fn check_config(binary: &Path, file: &Path) -> Result {
    let mut command = Command::new(binary);
    let output = command.env_clear().arg("check-config").arg(file).output()?;
    let names_scope = String::from_utf8_lossy(&output.stderr).contains("scope: not set");
    if output.status.code() != Some(crate::EXIT_USAGE.into()) || !names_scope {
        return Err(format!("{CONFIG} must be refused until its user chooses a scope, but got {output:?}").into());
    }
    read(command.env("ONCEKEY_SCOPE", "authorization")).map(drop)
}

/// Runs a checker. Warnings count as failures, because these programs exit with 0 after a warning.
fn lint(command: &mut Command) -> Result {
    let output = command.output().map_err(|error| format!("cannot run {command:?}: {error}"))?;
    if output.status.success() && output.stderr.is_empty() {
        return Ok(());
    }
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text));
    Err(format!("{command:?} reported a problem ({}):\n{stdout}{stderr}", output.status).into())
}
