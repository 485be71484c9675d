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
