//! `cargo xtask fuzz`: builds the targets in `fuzz/` with libFuzzer and runs them.
//!
//! This works on stable Rust, because it uses coverage instrumentation but no sanitizer. The workspace
//! forbids unsafe code, so a bug in it shows up as a panic. A memory error in a dependency can go unnoticed.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::Result;
use crate::workspace::{self, cargo, root};

const RUSTFLAGS: &str = "--cfg fuzzing -Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table \
    -Cllvm-args=-sanitizer-coverage-trace-compares";

/// The arguments of `cargo xtask fuzz`.
#[derive(Debug, PartialEq)]
pub(crate) struct Options {
    targets: Vec<String>,
    seconds: u32,
    save: bool,
}

impl Options {
    /// Parses the arguments that follow `fuzz`. The error is a message for the user.
    pub(crate) fn parse(args: &[&str]) -> std::result::Result<Self, String> {
        let known = all_targets().map_err(|error| format!("cannot list fuzz/corpus: {error}"))?;
        let mut options = Self { targets: Vec::new(), seconds: 60, save: false };
        let mut args = args.iter().copied();
        while let Some(arg) = args.next() {
            match arg {
                "--save" => options.save = true,
                "--seconds" => {
                    let seconds = args.next().and_then(|text| text.parse().ok()).filter(|seconds| *seconds > 0);
                    options.seconds = seconds.ok_or("--seconds requires a positive whole number")?;
                }
                _ if known.iter().any(|target| target == arg) => options.targets.push(arg.to_owned()),
                _ => return Err(format!("unknown fuzz target \"{arg}\"; use one of {}", known.join(", "))),
            }
        }
        if options.targets.is_empty() {
            options.targets = known;
        }
        Ok(options)
    }
}

fn corpora() -> PathBuf {
    root().join("fuzz/corpus")
}

fn all_targets() -> Result<Vec<String>> {
    let mut targets = Vec::new();
    for entry in fs::read_dir(corpora())? {
        targets.push(entry?.file_name().to_string_lossy().into_owned());
    }
    targets.sort();
    Ok(targets)
}

/// Runs the targets in turn and stops at the first finding.
pub(crate) fn run(options: &Options) -> Result {
    let program = build()?;
    for target in &options.targets {
        println!("== {target} ==");
        let (corpus, discovered) = (corpora().join(target), root().join("target/fuzz-inputs").join(target));
        fs::create_dir_all(&discovered)?;

        // libFuzzer adds new inputs to the first directory. A failing input goes to the committed corpus,
        // where it serves as the regression test.
        let mut fuzz = libfuzzer(&program, target);
        fuzz.arg(format!("-max_total_time={}", options.seconds)).arg("-print_final_stats=1");
        fuzz.arg(format!("-artifact_prefix={}/", corpus.display()));
        workspace::run(fuzz.arg(&discovered).arg(&corpus))?;

        if options.save {
            // Ignoring how often each branch runs keeps the corpus several times smaller.
            let mut merge = libfuzzer(&program, target);
            workspace::run(merge.args(["-set_cover_merge=1", "-use_counters=0"]).arg(&corpus).arg(&discovered))?;
        }
    }
    Ok(())
}

/// Builds the instrumented program and returns its path.
fn build() -> Result<PathBuf> {
    // An explicit target keeps the instrumentation out of build scripts and procedural macros.
    let host = workspace::read(Command::new("rustc").args(["--print", "host-tuple"]).current_dir(root()))?;
    let mut command = cargo();
    command.args(["build", "--locked", "--package", "oncekey-fuzz", "--profile", "fuzz", "--target", host.trim()]);
    workspace::run(command.env("RUSTFLAGS", RUSTFLAGS).env("CARGO_TARGET_DIR", root().join("target")))?;
    Ok(root().join("target").join(host.trim()).join("fuzz/oncekey-fuzz"))
}

fn libfuzzer(program: &Path, target: &str) -> Command {
    let mut command = Command::new(program);
    command.env("ONCEKEY_FUZZ_TARGET", target).args(["-max_len=1024", "-timeout=60"]);
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_select_targets() {
        let options = Options::parse(&["json", "--seconds", "5", "--save"]).unwrap();
        assert_eq!(options, Options { targets: vec!["json".to_owned()], seconds: 5, save: true });
        assert_eq!(Options::parse(&[]).unwrap().targets, all_targets().unwrap());
    }

    #[test]
    fn invalid_arguments_are_rejected() {
        // libFuzzer would take zero seconds to mean no limit.
        let cases: [&[&str]; 4] = [&["xml"], &["--seconds"], &["--seconds", "x"], &["--seconds", "0"]];
        for args in cases {
            assert!(Options::parse(args).is_err(), "{args:?}");
        }
    }
}
