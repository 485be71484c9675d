//! Runs `promtool`, from Debian's `prometheus` package.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

/// The error holds promtool's output.
type CheckResult = Result<(), String>;

fn to_result(output: &Output) -> CheckResult {
    let text = [&output.stdout[..], &output.stderr[..]].map(String::from_utf8_lossy).concat();
    if output.status.success() { Ok(()) } else { Err(text) }
}

fn promtool(command: &str, subcommand: &str) -> Command {
    let mut promtool = Command::new("promtool");
    promtool.args([command, subcommand]);
    promtool
}

/// Lints an exposition.
pub(super) fn check_metrics(text: &str) -> CheckResult {
    let mut command = promtool("check", "metrics");
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("promtool starts; `cargo xtask ci` installs it");
    child.stdin.take().expect("stdin is piped").write_all(text.as_bytes()).expect("write to promtool");
    to_result(&child.wait_with_output().expect("wait for promtool"))
}

pub(super) fn check_rules(files: &[impl AsRef<Path>]) -> CheckResult {
    run(promtool("check", "rules"), files)
}

pub(super) fn test_rules(files: &[impl AsRef<Path>]) -> CheckResult {
    run(promtool("test", "rules"), files)
}

fn run(mut command: Command, files: &[impl AsRef<Path>]) -> CheckResult {
    command.args(files.iter().map(AsRef::as_ref));
    to_result(&command.output().expect("promtool starts; `cargo xtask ci` installs it"))
}

/// Writes a file with one recording rule per expression.
pub(super) fn rule_file(folder: &Path, expressions: &[String]) -> PathBuf {
    let rule = |(number, expression): (usize, &String)| {
        format!("      - record: a:{number}\n        expr: {}\n", serde_json::Value::from(expression.as_str()))
    };
    let rules: String = expressions.iter().enumerate().map(rule).collect();
    let path = folder.join("expressions.yml");
    std::fs::write(&path, format!("groups:\n  - name: a\n    rules:\n{rules}")).expect("write rule file");
    path
}
