//! End-to-end tests of shell completions and man pages.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use crate::command::{run, stderr, stdout};

fn stdout_of(arguments: &[&str]) -> String {
    let output = run(arguments);
    assert_eq!(output.status.code(), Some(0), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    assert!(output.stderr.is_empty(), "{arguments:?}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// Returns the subcommands listed by `--help`.
fn subcommands() -> Vec<String> {
    let help = stdout_of(&["--help"]);
    let (_, rest) = help.split_once("Commands:\n").expect("a list of commands");
    // Skip the continuation lines of descriptions, which are indented further.
    let lines = rest.lines().take_while(|line| !line.is_empty()).filter_map(|line| line.strip_prefix("  "));
    let names = lines.filter(|line| !line.starts_with(' ')).filter_map(|line| line.split_whitespace().next());
    names.filter(|name| *name != "help").map(str::to_owned).collect()
}

#[test]
fn completions_include_commands_and_flags() {
    assert!(subcommands().contains(&"serve".to_owned()));
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let script = stdout_of(&["completions", shell]);
        for word in subcommands().iter().map(String::as_str).chain(["upstream", "profile", "log-format", "resolve"]) {
            assert!(script.contains(word), "{shell}: {word}");
        }
    }
}

#[test]
fn bash_completes_flags() {
    let script = stdout_of(&["completions", "bash"]);
    let query = "COMP_WORDS=(oncekey serve --ups); COMP_CWORD=2; _oncekey oncekey --ups serve; printf '%s\\n' \"${COMPREPLY[@]}\"";
    let output =
        Command::new("bash").args(["--norc", "-c", &format!("{script}\n{query}")]).output().expect("bash runs");
    assert_eq!(stdout(&output).trim(), "--upstream", "{output:?}");
}

#[test]
fn man_prints_main_page() {
    let page = stdout_of(&["man"]);
    assert!(page.contains(".TH oncekey 1"), "{page}");
    for section in [".SH NAME", ".SH SYNOPSIS", ".SH SUBCOMMANDS", ".SH \"EXIT STATUS\"", ".SH SIGNALS"] {
        assert!(page.contains(section), "{section}");
    }
    for command in subcommands() {
        assert!(page.contains(&format!("oncekey\\-{}(1)", command.replace('-', "\\-"))), "{command}");
    }
}

#[test]
fn man_writes_page_per_command() {
    let dir = tempfile::tempdir().expect("create directory");
    let out = dir.path().join("share/man1");
    assert_eq!(stdout_of(&["man", "--out", &out.display().to_string()]), "");
    let files = fs::read_dir(&out)
        .expect("list directory")
        .map(|file| file.expect("directory entry").file_name().into_string().expect("UTF-8"));
    let files: BTreeSet<String> = files.collect();
    for command in subcommands() {
        assert!(files.contains(&format!("oncekey-{command}.1")), "{command}: {files:?}");
    }
    for page in ["oncekey.1", "oncekey-serve.1", "oncekey-records-resolve.1"] {
        assert!(files.contains(page), "{page}: {files:?}");
    }
    assert_eq!(fs::read_to_string(out.join("oncekey.1")).expect("read man page"), stdout_of(&["man"]));
    let serve = fs::read_to_string(out.join("oncekey-serve.1")).expect("read man page");
    assert!(
        serve.contains("\\-\\-upstream") && serve.contains("oncekey serve") && !serve.contains("EXIT STATUS"),
        "{serve}"
    );
}

#[test]
fn man_fails_if_directory_is_unwritable() {
    let file = tempfile::NamedTempFile::new().expect("create file");
    let output = run(&["man", "--out", &file.path().display().to_string()]);
    assert_eq!(output.status.code(), Some(1));
    assert!(stderr(&output).contains("cannot write to"));
}
