//! Validates the samples of the documentation. A new sample is covered without a change here.

use std::ffi::OsString;
use std::process::Command;

use clap::error::ErrorKind;
use oncekey_testkit::docs::{Sample, read, samples};

use super::arguments::Arguments;
use crate::config::{Sources, load_str};

/// The systemd unit's configuration file. The documentation names no other absolute path.
const CONFIG_FILE: &str = "/etc/oncekey/oncekey.toml";

/// The tested files from which the guides print their Rust.
const RUST_SOURCES: [&str; 5] = [
    "crates/oncekey/tests/it/guides.rs",
    "testkit/apps/graphile/src/main.rs",
    "gateway/crates/tower/tests/it/postgres/guide.rs",
    "examples/payment/src/api.rs",
    "examples/payment/src/payments.rs",
];

/// Returns the arguments of each `oncekey` command in a script, with values in place of placeholders.
fn command_lines(script: &str) -> Vec<Vec<String>> {
    let value = |word: &String| match word.as_str() {
        "ID" | "$ID" => "5fb695dd-7a02-812d-ae36-77c75c66b848".to_owned(),
        word if word == "URL" || word.starts_with('$') => "postgres://db/shop".to_owned(),
        word => word.to_owned(),
    };
    let script = script.replace("\\\n", " ").replace("sudo -u oncekey ", "");
    let lines = script.lines().filter_map(|line| shlex::split(line.trim_start_matches("$ ")));
    let commands = lines.filter_map(|words| {
        let start = if words.starts_with(&["docker".to_owned(), "run".to_owned()]) {
            words.iter().position(|word| word.contains("/oncekey:"))?
        } else {
            words.iter().position(|word| !word.contains('=')).filter(|&index| words[index] == "oncekey")?
        };
        let is_operator = |word: &String| ["&&", "|", ">", "<"].contains(&word.as_str());
        Some(words[start..].iter().take_while(|word| !is_operator(word)).map(value).collect())
    });
    commands.collect()
}

/// Parses a command and the settings that its flags override. Inline code may omit arguments.
fn check_command(words: &[String], is_inline: bool) -> Result<(), String> {
    let may_be_partial = |error: &clap::Error| {
        !matches!(error.kind(), ErrorKind::UnknownArgument | ErrorKind::InvalidSubcommand | ErrorKind::InvalidValue)
    };
    let sources = match Arguments::parse_args(words.iter().map(OsString::from)) {
        Ok(arguments) => arguments.sources,
        Err(error) if is_inline && may_be_partial(&error) => return Ok(()),
        Err(error) => return Err(error.to_string()),
    };
    if sources.file.as_ref().is_some_and(|file| file.is_absolute() && !file.starts_with(CONFIG_FILE)) {
        return Err(format!("the configuration file is {CONFIG_FILE}"));
    }
    load_str("oncekey.toml", "", &sources).map(drop).map_err(|error| error.to_string())
}

fn check(sample: &Sample) -> Result<(), String> {
    let Sample { page, heading, language, code } = sample;
    let require = |holds: bool, message: &str| if holds { Ok(()) } else { Err(message.to_owned()) };
    match language.as_str() {
        "toml" if code.starts_with("[dependencies]") => {
            toml::from_str::<toml::Table>(code).map(drop).map_err(|error| error.to_string())
        }
        "toml" => load_str("oncekey.toml", code, &Sources::default()).map(drop).map_err(|error| error.to_string()),
        _ if !sample.is_in_guide() => Ok(()),
        "sh" | "console" | "inline" => {
            let has_valid_syntax = || Command::new("sh").args(["-nc", code]).status().expect("run sh").success();
            require(language != "sh" || has_valid_syntax(), "invalid shell syntax")?;
            command_lines(code).iter().try_for_each(|words| check_command(words, language == "inline"))
        }
        "json" => serde_json::from_str::<serde_json::Value>(code).map(drop).map_err(|error| error.to_string()),
        "rust" if page.ends_with("retry-libraries.md") => {
            require(read("gateway/tests/compatibility/reqwest_retry.rs").ends_with(code), "not the tested code")
        }
        "rust" | "rust,ignore" => {
            let unindent = |code: &str| code.lines().map(str::trim_start).collect::<Vec<_>>().join("\n");
            let has_sample = |path: &&str| unindent(&read(path)).contains(&unindent(code));
            require(RUST_SOURCES.iter().any(has_sample), "not an excerpt of tested code")
        }
        // `cargo xtask dist --check` renders this file.
        "yaml" if page.ends_with("gateway/deployment.md") => {
            require(read("deploy/helm/tests/postgres.yaml").ends_with(code), "not the tested Helm values")
        }
        // The compatibility suite runs all SQL, and `python/tests/docs/test_guides.py` checks all Python.
        "sql" | "python" | "text" => Ok(()),
        _ => {
            let mut grep = Command::new("grep");
            grep.args(["-rqF", &format!("{heading:?}"), concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it")]);
            require(grep.status().expect("run grep").success(), "no test names this heading")
        }
    }
}

#[test]
fn documented_samples_are_valid() {
    assert!(read("deploy/systemd/oncekey.service").contains(CONFIG_FILE));
    let describe = |sample: &Sample| Some(format!("{sample:?}: {}\n", check(sample).err()?));
    let errors: String = samples().iter().filter_map(describe).collect();
    assert!(errors.is_empty(), "{errors}");
}

#[test]
fn control_with_wrong_samples_is_rejected() {
    for (language, code) in [
        ("toml", "[[route]]\ntransactional = true\nfail_open = true"),
        ("sh", "A=b oncekey records list \\\n  --state lost"),
        ("sh", "docker run localhost/oncekey:0.1.0 serve --scope account"),
        ("console", "$ oncekey check --config /etc/oncekey.toml"),
        ("inline", "oncekey report"),
        ("js", "untested()"),
        ("rust", "untested()"),
        ("rust,ignore", "untested()"),
    ] {
        let (page, heading) = ("README.md".to_owned(), "A new section".to_owned());
        assert!(check(&Sample { page, heading, language: language.into(), code: code.into() }).is_err(), "{code}");
    }
}
