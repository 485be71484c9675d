//! The license texts that must accompany the binary and the Python extension module.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::{copy, file_names, gateway_dir, host_target};
use crate::Result;
use crate::workspace::{cargo, read};

/// The generated file with the licenses of the dependencies.
pub(super) const THIRD_PARTY_FILE: &str = "LICENSE-THIRD-PARTY";

const LICENSE_WORDS: [&str; 5] = ["license", "licence", "copying", "notice", "unlicense"];

/// Copies oncekey's licenses and the generated notices into a directory.
pub(super) fn copy_to(directory: &Path) -> Result {
    let files = ["LICENSE-APACHE", "LICENSE-MIT", THIRD_PARTY_FILE];
    files.iter().try_for_each(|file| copy(&gateway_dir().join(file), &directory.join(file)))
}

/// Lists the crates that are linked into a workspace package, followed by each distinct license text.
///
/// Subdirectories are searched too, because some crates bundle C or JavaScript libraries.
pub(super) fn third_party_notices(package: &str) -> Result<String> {
    let mut notices = format!("{package} is built from these crates and the libraries that they bundle.\n\n");
    let mut users_by_text = BTreeMap::<String, Vec<String>>::new();
    for package in linked_packages(package)? {
        let field = |name| package[name].as_str().unwrap_or_default();
        let name = format!("{} {}", field("name"), field("version"));
        writeln!(notices, "{name}: {}", field("license"))?;
        for file in license_files(&Path::new(field("manifest_path")).with_file_name(""))? {
            let text = String::from_utf8_lossy(&fs::read(file)?).trim_end().to_owned();
            users_by_text.entry(text).or_default().push(name.clone());
        }
    }
    for (text, mut users) in users_by_text {
        users.dedup();
        writeln!(notices, "\n{}\nUsed by: {}\n\n{text}", "=".repeat(80), users.join(", "))?;
    }
    Ok(notices)
}

/// Returns the metadata of a package's dependencies, without those needed only to build or test it.
fn linked_packages(package: &str) -> Result<Vec<Value>> {
    let tree = ["tree", "--locked", "--package", package, "--edges", "normal,no-proc-macro", "--prefix", "none"];
    let tree = read(cargo().args(tree))?;
    // Each line starts with a name and a version, as in `bytes v1.12.2`.
    let linked: BTreeSet<_> = tree.lines().filter_map(|line| line.split(" (").next()?.split_once(" v")).collect();

    let metadata = ["metadata", "--locked", "--format-version", "1", "--filter-platform", &host_target()?];
    let metadata: Value = serde_json::from_str(&read(cargo().args(metadata))?)?;
    let is_linked = |package: &&Value| {
        package["name"].as_str().zip(package["version"].as_str()).is_some_and(|id| linked.contains(&id))
    };
    Ok(metadata["packages"].as_array().into_iter().flatten().filter(is_linked).cloned().collect())
}

fn license_files(directory: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for name in file_names(directory)? {
        let path = directory.join(&name);
        if path.is_dir() {
            files.extend(license_files(&path)?);
        } else if is_license_file(&name) {
            files.push(path);
        }
    }
    Ok(files)
}

/// Matches names such as `LICENSE-MIT`, `COPYING.md` and `uPlot.LICENSE`.
fn is_license_file(name: &str) -> bool {
    let name = name.to_lowercase();
    let is_source_code = Path::new(&name).extension().is_some_and(|extension| extension == "rs");
    !is_source_code && name.split(['.', '-', '_']).any(|word| LICENSE_WORDS.contains(&word))
}
