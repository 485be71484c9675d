//! Source locations and diagnostics for settings.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

/// The source of a value. `Display` gives the prefix for diagnostics, and [`ConfigSource::origin`]
/// gives the annotation for `check-config`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConfigSource {
    /// The built-in default.
    Default,
    /// A position in the configuration file.
    File {
        /// The file name as given by the user.
        name: Arc<str>,
        /// The line, starting at 1.
        line: usize,
        /// The column in characters, starting at 1.
        column: usize,
    },
    /// The file as a whole.
    WholeFile(Arc<str>),
    /// An environment variable.
    Environment(String),
    /// A flag, including its dashes.
    Flag(&'static str),
}

impl ConfigSource {
    /// Returns the position at which `span` starts in `text`.
    pub fn in_file(name: &Arc<str>, text: &str, span: &Range<usize>) -> Self {
        let before = text.get(..span.start).unwrap_or(text);
        let line = before.matches('\n').count() + 1;
        let column = before.rsplit('\n').next().unwrap_or(before).chars().count() + 1;
        Self::File { name: Arc::clone(name), line, column }
    }

    /// Describes the source as `default`, `file FILE:LINE`, `environment NAME` or `flag --x`.
    pub fn origin(&self) -> String {
        match self {
            Self::File { name, line, .. } => format!("file {name}:{line}"),
            Self::WholeFile(name) => format!("file {name}"),
            Self::Default | Self::Environment(_) | Self::Flag(_) => self.to_string(),
        }
    }
}

impl fmt::Display for ConfigSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("default"),
            Self::File { name, line, column } => write!(f, "{name}:{line}:{column}"),
            Self::WholeFile(name) => f.write_str(name),
            Self::Environment(name) => write!(f, "environment {name}"),
            Self::Flag(flag) => write!(f, "flag {flag}"),
        }
    }
}

/// An error or warning about one setting.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Diagnostic {
    /// The source of the offending value.
    pub source: ConfigSource,
    /// The key as written. Empty if the diagnostic concerns the whole file.
    pub key: String,
    /// The problem and the allowed values.
    pub message: String,
}

impl Diagnostic {
    /// Creates a diagnostic for `key` at `source`.
    pub fn new(source: &ConfigSource, key: impl Into<String>, message: impl Into<String>) -> Self {
        Self { source: source.clone(), key: key.into(), message: message.into() }
    }
}

impl fmt::Display for Diagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: ", self.source)?;
        if !self.key.is_empty() {
            write!(f, "{}: ", self.key)?;
        }
        f.write_str(&self.message)
    }
}

/// All errors in a configuration. Never empty.
#[derive(Debug, PartialEq, Eq)]
pub struct ConfigError(pub Vec<Diagnostic>);

impl fmt::Display for ConfigError {
    /// Writes one error per line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, diagnostic) in self.0.iter().enumerate() {
            if index > 0 {
                f.write_str("\n")?;
            }
            write!(f, "{diagnostic}")?;
        }
        Ok(())
    }
}
