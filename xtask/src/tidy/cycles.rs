//! Checks that the top-level modules of a crate do not import each other, directly or indirectly.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use crate::Result;

/// The product code of each top-level module, including its submodules.
type Modules = BTreeMap<String, String>;

/// Returns one message for each module in `crates` that is part of a cycle.
pub(super) fn check(crates: &Path) -> Result<Vec<String>> {
    let mut violations = Vec::new();
    for package in fs::read_dir(crates)? {
        let source = package?.path().join("src");
        let mut modules = Modules::new();
        for entry in fs::read_dir(&source)? {
            let path = entry?.path();
            let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
            modules.entry(name).or_default().push_str(&read_code(&path)?);
        }
        let root = modules.remove("lib").unwrap_or_default();
        violations.extend(cycles(&root, &modules).iter().map(|cycle| format!("{}: {cycle}", source.display())));
    }
    Ok(violations)
}

/// Reads the Rust code in a file or directory, without comments and tests.
fn read_code(path: &Path) -> Result<String> {
    if path.file_stem().is_some_and(|name| name == "tests") {
        Ok(String::new())
    } else if path.is_dir() {
        fs::read_dir(path)?.map(|entry| read_code(&entry?.path())).collect()
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        let text = fs::read_to_string(path)?;
        let lines = text.lines().take_while(|line| *line != "mod tests {");
        Ok(lines.filter(|line| !line.trim_start().starts_with("//")).collect::<Vec<_>>().join("\n"))
    } else {
        Ok(String::new())
    }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

/// Returns the names that follow `crate::`, such as `a` and `b` for `crate::{a::X, b}`.
fn imported_names(code: &str) -> impl Iterator<Item = &str> {
    code.split("crate::").skip(1).flat_map(|rest| {
        let paths = rest.strip_prefix('{').and_then(|list| list.split(';').next());
        paths
            .map_or_else(|| vec![rest], |list| list.split(',').collect())
            .into_iter()
            .filter_map(|path| words(path).next())
    })
}

fn cycles(root: &str, modules: &Modules) -> Vec<String> {
    // An item that the crate root re-exports belongs to the module that defines it.
    let mut owners: BTreeMap<_, _> = modules.keys().map(|name| (name.as_str(), name.as_str())).collect();
    for statement in root.split(';').filter_map(|statement| Some(statement.split_once("use ")?.1)) {
        if let Some(module) = words(statement).next().filter(|name| modules.contains_key(*name)) {
            owners.extend(words(statement).filter(|name| !modules.contains_key(*name)).map(|name| (name, module)));
        }
    }
    let imports = |module: &str| -> BTreeSet<&str> {
        imported_names(&modules[module])
            .filter_map(|name| owners.get(name).copied())
            .filter(|to| *to != module)
            .collect()
    };
    let find_cycle = |start: &str| {
        let (mut paths, mut seen) = (vec![(start, start.to_owned())], BTreeSet::new());
        while let Some((last, path)) = paths.pop() {
            let next = imports(last);
            if next.contains(start) {
                return Some(format!("import cycle {path} -> {start}"));
            }
            paths.extend(next.into_iter().filter(|to| seen.insert(*to)).map(|to| (to, format!("{path} -> {to}"))));
        }
        None
    };
    modules.keys().filter_map(|name| find_cycle(name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_cycles_through_lists_and_reexports() {
        let count = |c: &str| {
            let modules = [("a", "use crate::{a::X, b};"), ("b", "crate::c::run()"), ("c", c), ("d", "use crate::a;")];
            cycles("mod a; pub use a::{Item, X};", &modules.map(|(name, code)| (name.into(), code.into())).into()).len()
        };
        assert_eq!(["", "use crate::a::X;", "use crate::Item;", "use crate::b;"].map(count), [0, 3, 3, 2]);
    }
}
