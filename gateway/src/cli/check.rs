//! Checks of the configuration and deployment: `oncekey check` and `oncekey check-config`.

use crate::check::{self, CheckResult, Report, Status};
use crate::cli::console::{Console, escape, table};
use crate::config::{Sources, load};
use crate::error::Error;

/// Prints the effective configuration to stdout and warnings to stderr. Uses no network.
pub(crate) fn config(sources: &Sources, console: &mut Console<'_>) -> Result<(), Error> {
    let config = load(sources)?;
    let mut warn = |warning: String| console.note(&format!("warning: {warning}"));
    config.warnings.iter().map(ToString::to_string).for_each(&mut warn);
    check::files(&config, warn)?;
    console.print(&config.to_toml()).map(drop)
}

/// Runs all checks and prints the results. Fails if `serve` could not start or work.
pub(crate) async fn run(sources: &Sources, console: &mut Console<'_>) -> Result<(), Error> {
    let report = check::run(sources).await;
    if console.json {
        console.print_json(&report)?;
    } else {
        console.print(&render(&report))?;
    }
    report.into_result()
}

/// Renders one row per check, followed by its hint.
fn render(report: &Report) -> String {
    let mut rows = Vec::new();
    for CheckResult { check, result, found, hint, .. } in &report.checks {
        let result = match result {
            Status::Ok => "ok",
            Status::Warning => "warning",
            Status::Failed => "FAILED",
        };
        rows.push([result.to_owned(), (*check).to_owned(), escape(found)]);
        if let Some(hint) = hint {
            rows.push([String::new(), String::new(), format!("hint: {hint}")]);
        }
    }
    table(&rows)
}
