//! Runs this crate's tests on changed scripts, one test at a time.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::fs;
use std::path::PathBuf;
use std::process::{Output, Stdio};

use oncekey_testkit::{PostgresServer, Release, TEST_TIMEOUT, TempDir, scratch_dir};
use tokio::process::Command;
use tokio::time::timeout;

use crate::Result;
use crate::mutants::{self, Mutant};

/// The tests of upgrades install the real script and compare dumps, so their failure would say nothing about a mutant.
const SKIPPED_TESTS: [&str; 2] = ["--skip=upgrades::", "--skip=upgrade_locks::"];

/// The test program, and a server for it.
pub(crate) struct Suite {
    program: PathBuf,
    server: PostgresServer,
    directory: TempDir,
    /// The tests that call each function, starting with the one that is most likely to catch its next mutant.
    callers: HashMap<String, Vec<String>>,
}

impl Suite {
    /// Builds the tests, checks that each passes with `script`, and notes which functions it calls.
    pub(crate) async fn prepare(script: &str) -> Result<Self> {
        let program = build().await?;
        let server = PostgresServer::start_with(Release::V15, "autovacuum = off", &[])?;
        let mut suite = Self { program, server, directory: scratch_dir()?, callers: HashMap::new() };
        suite.install(&mutants::traced(script)).await?;

        let mut calls = Vec::new();
        let list = read(Command::new(&suite.program).arg("--list").args(SKIPPED_TESTS)).await?;
        for test in list.lines().filter_map(|line| line.strip_suffix(": test")) {
            let output = suite.run(test).await?;
            let notices = String::from_utf8(output.stderr)?;
            if !output.status.success() {
                return Err(format!("{test} fails without a mutant:\n{notices}").into());
            }
            let (mut counts, total) = (HashMap::new(), notices.lines().count());
            for function in notices.lines() {
                *counts.entry(function.to_owned()).or_insert(0) += 1;
            }
            calls.extend(counts.into_iter().map(|(function, count)| (Reverse(1000 * count / total), function, test)));
        }
        // Start with the tests in which a function has the largest share of the calls, because they are about it.
        calls.sort();
        for (_, function, test) in calls {
            suite.callers.entry(function).or_default().push(test.to_owned());
        }
        Ok(suite)
    }

    /// Returns the first test that fails with the mutant, or `None` if it survives.
    pub(crate) async fn first_failure(&mut self, mutant: &Mutant) -> Result<Option<String>> {
        self.install(&mutant.script).await?;
        let mut tests = self.callers.get(&mutant.function).cloned().unwrap_or_default();
        for (index, test) in tests.iter().enumerate() {
            let failure = match timeout(TEST_TIMEOUT, self.run(test)).await.ok().transpose()? {
                Some(output) if output.status.success() => continue,
                Some(_) => test.clone(),
                None => format!("{test}, which timed out"),
            };
            // Move the test to the front, because the function's next mutant is often in the same statement.
            tests[..=index].rotate_right(1);
            self.callers.insert(mutant.function.clone(), tests);
            return Ok(Some(failure));
        }
        Ok(None)
    }

    /// Gives the tests another script. Fails if PostgreSQL refuses it, which would otherwise look like a caught mutant.
    async fn install(&self, script: &str) -> Result {
        fs::write(self.script_file(), script)?;
        let database = self.server.database().await?;
        self.server.execute(&database, script).await.map_err(|error| format!("the script is invalid: {error:?}"))?;
        Ok(self.server.replace_template(&database).await?)
    }

    async fn run(&self, test: &str) -> Result<Output> {
        let mut command = Command::new(&self.program);
        command.args(["--exact", test, "--no-capture"]).kill_on_drop(true);
        command.env("ONCEKEYTEST_POSTGRES_15", self.server.address().to_string());
        command.env("ONCEKEYTEST_SQL_SCRIPT", self.script_file()).env_remove("RUST_BACKTRACE");
        Ok(command.output().await?)
    }

    fn script_file(&self) -> PathBuf {
        self.directory.path().join("script.sql")
    }
}

/// Builds the test program, and returns its path.
async fn build() -> Result<PathBuf> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["test", "--test=it", "--no-run", "--message-format=json-render-diagnostics"]);
    for line in read(cargo.current_dir(env!("CARGO_MANIFEST_DIR"))).await?.lines() {
        let message: serde_json::Value = serde_json::from_str(line)?;
        if let (Some("it"), Some(path)) = (message["target"]["name"].as_str(), message["executable"].as_str()) {
            return Ok(path.into());
        }
    }
    Err("Cargo did not report the test program".into())
}

/// Runs a command that must succeed, and returns its stdout.
async fn read(command: &mut Command) -> Result<String> {
    let output = command.stdout(Stdio::piped()).spawn()?.wait_with_output().await?;
    if !output.status.success() {
        return Err(format!("{:?} failed", command.as_std()).into());
    }
    Ok(String::from_utf8(output.stdout)?)
}
