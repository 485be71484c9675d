//! Saves the Markdown sections and charts of a scenario in `target/bench/results`.
//!
//! `cargo xtask bench publish` copies them from there into the documentation.

use std::fmt::Write as _;
use std::fs;
use std::process::Command;

use crate::chart::Chart;
use crate::{Result, workspace};

/// The results of one scenario.
#[derive(Debug, Default)]
pub(crate) struct Report {
    sections: Vec<Section>,
    /// Makes the run fail after the results are saved.
    failure: Option<String>,
}

#[derive(Debug)]
struct Section {
    name: &'static str,
    /// The charts and their file names, without the extension.
    charts: Vec<(&'static str, Chart)>,
    markdown: String,
}

impl Report {
    pub(crate) fn new(name: &'static str, markdown: String) -> Self {
        Self::default().section(name, markdown)
    }

    pub(crate) fn section(mut self, name: &'static str, markdown: String) -> Self {
        self.sections.push(Section { name, charts: Vec::new(), markdown });
        self
    }

    /// Adds a chart to the last section.
    pub(crate) fn chart(mut self, name: &'static str, chart: Chart) -> Self {
        self.sections.last_mut().expect("a report has a section").charts.push((name, chart));
        self
    }

    pub(crate) fn failure(self, failure: Option<String>) -> Self {
        Self { failure, ..self }
    }

    /// Prints the sections and writes all files. A smoke test does not overwrite real results.
    pub(crate) fn save(self, is_smoke_test: bool) -> Result {
        let dir = workspace::output_dir(if is_smoke_test { "quick" } else { "results" })?;
        let date = String::from_utf8(Command::new("date").args(["-u", "+%F"]).output()?.stdout)?;
        let cpus = std::thread::available_parallelism()?;
        for Section { name, charts, markdown } in self.sections {
            let mut text = String::new();
            for (name, Chart { title, svg }) in charts {
                fs::write(dir.join(format!("{name}.svg")), svg)?;
                writeln!(text, "![{title}](images/benchmarks/{name}.svg)\n")?;
            }
            write!(text, "Measured on {} with {cpus} CPUs. {markdown}", date.trim())?;
            println!("## {name}\n\n{text}");
            fs::write(dir.join(format!("{name}.md")), text)?;
        }
        self.failure.map_or(Ok(()), |failure| Err(failure.into()))
    }
}

/// Formats a non-negative number as an integer with thousands separators. NaN becomes an empty cell.
pub(crate) fn integer(value: f64) -> String {
    if value.is_nan() {
        return String::new();
    }
    let mut text = format!("{:.0}", value.max(0.0));
    // Insert a comma before every third digit, counting from the right.
    for position in (1..text.len()).rev().skip(2).step_by(3) {
        text.insert(position, ',');
    }
    text
}

/// Formats a size with a decimal unit. NaN becomes an empty cell.
pub(crate) fn bytes(value: f64) -> String {
    if value.is_nan() {
        return String::new();
    }
    let units = [(1e12, "TB"), (1e9, "GB"), (1e6, "MB")];
    let (size, unit) = units.into_iter().find(|&(size, _)| value >= size).unwrap_or((1e3, "kB"));
    format!("{:.1} {unit}", value / size)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_separators_and_units() {
        assert_eq!([999.4, 1000.0, 1_234_567.0, f64::NAN].map(integer), ["999", "1,000", "1,234,567", ""]);
        assert_eq!([500.0, 33.1e6, 2e12].map(bytes), ["0.5 kB", "33.1 MB", "2.0 TB"]);
    }
}
