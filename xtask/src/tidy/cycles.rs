//! Checks that sibling modules, at any depth, do not import each other, directly or indirectly.
//!
//! A module's imports include those of its submodules. A parent and its child may use each other.
//! The check reads paths as text, so it does not follow glob imports, and only a file counts as a module.

mod paths;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use self::paths::Mention;
use crate::Result;

/// The path of a module or an item from the crate root, such as `["engine", "call", "Call"]`.
type ItemPath<'a> = Vec<&'a str>;

/// The siblings that each module imports.
type Imports<'a> = BTreeMap<ItemPath<'a>, BTreeSet<ItemPath<'a>>>;

/// The product code of each file, by its path below `src` without the extension, such as `engine/call`.
type Files = BTreeMap<String, String>;

/// Returns one message for each module in `crates` that is part of a cycle.
pub(super) fn check(crates: &Path) -> Result<Vec<String>> {
    let mut violations = Vec::new();
    for package in fs::read_dir(crates)? {
        let source = package?.path().join("src");
        let files = read_files(&source, "")?;
        violations.extend(cycles(&files).iter().map(|cycle| format!("{}: {cycle}", source.display())));
    }
    Ok(violations)
}

/// Reads the Rust files in and below `directory`, except for tests.
fn read_files(directory: &Path, prefix: &str) -> Result<Files> {
    let mut files = Files::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        if name == "tests" {
            continue;
        }
        if path.is_dir() {
            files.extend(read_files(&path, &format!("{prefix}{name}/"))?);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.insert(format!("{prefix}{name}"), product_code(&fs::read_to_string(&path)?));
        }
    }
    Ok(files)
}

/// Removes the comment lines, and the tests at the end of a file.
fn product_code(text: &str) -> String {
    let lines = text.lines().filter(|line| !line.trim_start().starts_with("//"));
    lines.take_while(|line| !line.ends_with("mod tests {")).collect::<Vec<_>>().join("\n")
}

fn module_of(file: &str) -> ItemPath<'_> {
    match file {
        "lib" | "main" => Vec::new(),
        _ => file.trim_end_matches("/mod").split('/').collect(),
    }
}

fn cycles(files: &Files) -> Vec<String> {
    let imports = sibling_imports(files);
    imports.keys().filter_map(|module| find_cycle(module, &imports)).collect()
}

fn sibling_imports(files: &Files) -> Imports<'_> {
    let mut mentions: BTreeMap<ItemPath<'_>, Vec<Mention<'_>>> = BTreeMap::new();
    for (file, code) in files {
        let module = module_of(file);
        let found = paths::find(code, &module);
        mentions.entry(module).or_default().extend(found);
    }
    let mut imports = Imports::new();
    for (module, found) in &mentions {
        for mention in found {
            let target = defining_module(&mention.path, &mentions);
            // The two paths part at a pair of siblings, unless one module contains the other.
            if let Some(depth) = module.iter().zip(&target).position(|(from, to)| from != to) {
                imports.entry(module[..=depth].to_vec()).or_default().insert(target[..=depth].to_vec());
            }
        }
    }
    imports
}

/// Returns the module that `path` leads to. An item that a module re-exports from a submodule belongs
/// to that submodule.
fn defining_module<'a>(path: &[&'a str], modules: &BTreeMap<ItemPath<'a>, Vec<Mention<'a>>>) -> ItemPath<'a> {
    let mut path = path.to_vec();
    let mut depth = 0;
    while depth < path.len() {
        if !modules.contains_key(&path[..=depth]) {
            let (parent, name) = (&path[..depth], path[depth]);
            let is_from_child = |source: &[&str]| {
                source.starts_with(parent) && source.get(..=depth).is_some_and(|child| modules.contains_key(child))
            };
            let mut mentions = modules.get(parent).into_iter().flatten();
            let reexport = mentions.find(|mention| mention.imported_as == Some(name) && is_from_child(&mention.path));
            let Some(reexport) = reexport else { break };
            path = [&reexport.path, &path[depth + 1..]].concat();
        }
        depth += 1;
    }
    path.truncate(depth);
    path
}

/// Describes a chain of imports that leads from `start` back to it, if there is one.
fn find_cycle(start: &ItemPath<'_>, imports: &Imports<'_>) -> Option<String> {
    let mut chains = vec![(start, start.join("::"))];
    let mut seen = BTreeSet::new();
    while let Some((last, chain)) = chains.pop() {
        for next in imports.get(last).into_iter().flatten() {
            let chain = format!("{chain} -> {}", next.join("::"));
            if next == start {
                return Some(format!("import cycle {chain}"));
            }
            if seen.insert(next) {
                chains.push((next, chain));
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cycles_in(files: &[(&str, &str)]) -> Vec<String> {
        cycles(&files.iter().map(|(file, text)| ((*file).to_owned(), product_code(text))).collect())
    }

    #[test]
    fn finds_cycles_through_lists_and_reexports() {
        let count = |c: &str| {
            cycles_in(&[
                ("lib", "mod a; pub use a::{Item, X};"),
                ("a", "use crate::{a::X, b};"),
                ("b", "crate::c::run()"),
                ("c", c),
                ("d", "use crate::a;"),
            ])
            .len()
        };
        assert_eq!(["", "use crate::a::X;", "use crate::Item;", "use crate::b;"].map(count), [0, 3, 3, 2]);
    }

    /// Returns the cycles of a crate in which `p::a` imports `p::b`, and `file` contains `code`.
    fn nested_cycles(file: &str, code: &str) -> Vec<String> {
        cycles_in(&[
            ("lib", "pub use p::Item;"),
            ("p", "pub use self::a::{Item, Long as Short}; use a::Private; struct Own(a::Own);"),
            ("p/a", "use super::b::B;"),
            ("p/b", ""),
            (file, code),
        ])
    }

    #[test]
    fn finds_cycles_between_nested_siblings() {
        let cases = [
            ("p/b", "use super::a::Item;"),
            ("p/b", "use super::{Own, a};"),
            ("p/b", "fn run() { super::a::run() }"),
            ("p/b", "use crate::p::a::Item;"),
            ("p/b", "use super::Item;"),
            ("p/b", "use super::Short;"),
            ("p/b", "use super::Private;"),
            ("p/b", "use crate::Item;"),
            ("p/b/mod", "use super::a::Item;"),
            ("p/b/inner", "use super::super::a::Item;"),
        ];
        for (file, code) in cases {
            let expected = ["import cycle p::a -> p::b -> p::a", "import cycle p::b -> p::a -> p::b"];
            assert_eq!(nested_cycles(file, code), expected, "{file}: {code}");
        }
    }

    #[test]
    fn allows_parents_namesakes_comments_and_tests() {
        let cases = [
            ("p/b", "use super::Own;"),
            ("p/b", "use other::a::Item;"),
            ("p/b", "use crate::a::Item;"),
            ("p/b/inner", "use super::a;"),
            ("p/b", "/// See [`super::a::Item`]."),
            ("p/b", "mod tests {\nuse crate::p::a::Item;\n}"),
            ("p/b", "pub(super) mod tests {\nuse crate::p::a::Item;\n}"),
        ];
        for (file, code) in cases {
            assert!(nested_cycles(file, code).is_empty(), "{file}: {code}");
        }
    }
}
