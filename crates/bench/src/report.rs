//! Writes benchmark results to `target/bench/results.json`, `target/bench/results.md` and stdout.

use serde_json::Value;

use crate::{Result, workspace};

/// The results of one benchmark as JSON and Markdown.
#[derive(Debug)]
pub(crate) struct Report {
    pub(crate) json: Value,
    pub(crate) markdown: String,
}

impl Report {
    /// Adds the command line and build type to a benchmark's results. `json` must be an object.
    pub(crate) fn new(benchmark: &str, mut json: Value, markdown: &str) -> Self {
        let mut command = vec!["cargo xtask bench".to_owned()];
        command.extend(std::env::args().skip(1));
        let command = command.join(" ");
        let warning = if cfg!(debug_assertions) { "**Debug build: these results are not meaningful.** " } else { "" };
        json["benchmark"] = benchmark.into();
        json["command"] = command.as_str().into();
        json["release_build"] = (!cfg!(debug_assertions)).into();
        json["cpus"] = cpus().into();
        Self { json, markdown: format!("`{command}`: {warning}{markdown}") }
    }
}

/// Writes both files, and the tables to stdout.
pub(crate) fn write(reports: &[Report]) -> Result {
    let json: Vec<_> = reports.iter().map(|report| &report.json).collect();
    let markdown: Vec<_> = reports.iter().map(|report| report.markdown.as_str()).collect();
    let markdown = markdown.join("\n");
    let dir = workspace::output_dir()?;
    std::fs::write(dir.join("results.json"), serde_json::to_string_pretty(&json)?)?;
    std::fs::write(dir.join("results.md"), &markdown)?;
    print!("{markdown}");
    Ok(())
}

pub(crate) fn cpus() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}
