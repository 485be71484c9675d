//! The process environment. It is read once, and only in this module.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;

/// The variable that names the configuration file. It is not a setting, because the file cannot set it.
pub(super) const FILE_VARIABLE: &str = "ONCEKEY_CONFIG";

/// A snapshot of environment variables.
#[derive(Clone, Default)]
pub struct Environment(BTreeMap<String, OsString>);

impl Environment {
    /// Captures the process environment, skipping variables whose names are not UTF-8.
    pub(crate) fn from_process() -> Self {
        Self(std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value))).collect())
    }

    /// Returns a variable's value, or `None` if it is unset. Fails if the value is not UTF-8.
    pub(crate) fn get(&self, name: &str) -> Result<Option<&str>, String> {
        self.0.get(name).map(|value| value.to_str().ok_or_else(|| format!("{name} is not UTF-8"))).transpose()
    }

    /// Returns the file that `ONCEKEY_CONFIG` names. An empty value names none.
    pub(crate) fn config_file(&self) -> Option<PathBuf> {
        self.0.get(FILE_VARIABLE).filter(|path| !path.is_empty()).map(PathBuf::from)
    }

    /// Returns whether a variable is set.
    pub(crate) fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// Returns the variable names in sorted order.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }
}

impl<const N: usize> From<[(&str, &str); N]> for Environment {
    fn from(variables: [(&str, &str); N]) -> Self {
        Self(variables.into_iter().map(|(name, value)| (name.to_owned(), value.into())).collect())
    }
}
