//! Saves the results of a scenario as Markdown in `target/bench/results`.
//!
//! `cargo xtask bench publish` copies them from there into the documentation.

use std::fs;
use std::process::Command;

use crate::{Result, workspace};

/// The results of one scenario.
#[derive(Debug)]
pub(crate) struct Report {
    /// The name of the section in `docs/reference/benchmarks.md`.
    name: &'static str,
    markdown: String,
    /// Makes the run fail after the results are saved.
    failure: Option<String>,
}

impl Report {
    pub(crate) fn new(name: &'static str, markdown: String) -> Self {
        Self { name, markdown, failure: None }
    }

    pub(crate) fn failure(self, failure: Option<String>) -> Self {
        Self { failure, ..self }
    }

    /// Prints and writes the results. A smoke test does not overwrite real results.
    pub(crate) fn save(self, is_smoke_test: bool) -> Result {
        let dir = workspace::output_dir(if is_smoke_test { "quick" } else { "results" })?;
        let date = String::from_utf8(Command::new("date").args(["-u", "+%F"]).output()?.stdout)?;
        let cpus = std::thread::available_parallelism()?;
        let text = format!("Measured on {} with {cpus} CPUs. {}", date.trim(), self.markdown);
        println!("## {}\n\n{text}", self.name);
        fs::write(dir.join(format!("{}.md", self.name)), text)?;
        self.failure.map_or(Ok(()), |failure| Err(failure.into()))
    }
}
