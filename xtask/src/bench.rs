//! Runs the benchmarks and publishes their results.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::{Result, tools, workspace};

/// The pages that contain generated sections.
const PAGES: [&str; 2] = ["docs/benchmarks.md", "docs/operations/sizing.md"];
const CHARTS: &str = "docs/images/benchmarks";

/// Builds and runs `oncekey-bench`, which finds the gateway in its own directory.
pub(crate) fn run(args: &[&str]) -> Result {
    if !args.contains(&"--help") && !args.contains(&"-h") {
        tools::install_for_benchmarks(args.contains(&"python"))?;
    }
    let mut build = workspace::cargo();
    build.args(["build", "--release", "--package", "oncekey-bench"]);
    // One invocation compiles the shared dependencies only once. It enables no test-only feature,
    // because `oncekey-bench` depends on none of the gateway's crates.
    if needs_gateway(args) {
        build.args(["--package", "oncekey-gateway"]);
    }
    workspace::run(&mut build)?;
    let metadata = workspace::metadata()?;
    let target = metadata["target_directory"].as_str().ok_or("Cargo did not report its target directory")?;
    workspace::run(Command::new(Path::new(target).join("release/oncekey-bench")).args(args))
}

/// The `python` scenario uses no gateway, and building one takes minutes.
fn needs_gateway(args: &[&str]) -> bool {
    let scenarios: Vec<_> = args.iter().filter(|arg| arg.starts_with(char::is_alphabetic)).collect();
    scenarios != [&"python"] && !args.iter().any(|arg| arg.starts_with("--gateway"))
}

/// Copies the saved sections and charts into the documentation.
///
/// The file `NAME.md` replaces the text between `<!-- begin NAME -->` and `<!-- end NAME -->`.
pub(crate) fn publish() -> Result {
    let root = workspace::root();
    fs::create_dir_all(root.join(CHARTS))?;
    let results = fs::read_dir(root.join("target/bench/results"));
    for entry in results.map_err(|error| format!("cannot read the results ({error}); run `cargo xtask bench`"))? {
        let path = entry?.path();
        match path.file_name().and_then(|name| name.to_str()?.rsplit_once('.')) {
            Some((name, "svg")) => {
                let chart = format!("{CHARTS}/{name}.svg");
                fs::copy(&path, root.join(&chart))?;
                println!("updated {chart}");
            }
            Some((name, "md")) => {
                let section = fs::read_to_string(&path)?;
                for page in PAGES {
                    if let Some(text) = replace_section(&fs::read_to_string(root.join(page))?, name, &section) {
                        fs::write(root.join(page), text)?;
                        println!("updated {name} in {page}");
                    }
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// Returns `None` if the page has no such section.
fn replace_section(page: &str, name: &str, section: &str) -> Option<String> {
    let (begin, end) = (format!("<!-- begin {name} -->"), format!("<!-- end {name} -->"));
    let (before, rest) = page.split_once(&begin)?;
    let (_, after) = rest.split_once(&end)?;
    Some(format!("{before}{begin}\n\n{}\n\n{end}{after}", section.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn publishing_replaces_only_the_named_section() {
        let page = "a\n<!-- begin x -->\nold\n<!-- end x -->\nb\n";
        assert_eq!(replace_section(page, "x", "new\n").unwrap(), "a\n<!-- begin x -->\n\nnew\n\n<!-- end x -->\nb\n");
        assert_eq!(replace_section(page, "y", "new\n"), None);
    }
}
