//! Setting values as written, with their sources, before they are deserialized.
//!
//! A `Layer` holds the values of one part of the configuration: the top level, `[defaults]` or one
//! `[[route]]`. The first two start with the built-in values, which the file, the environment and the
//! flags overwrite in that order. A route's layer holds only what overrides `[defaults]`.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::LazyLock;

use oncekey_core::policy::{Specificity, merge_status_lists};
use oncekey_store::pasted::{HIDDEN, PEM_START, may_be_secret};
use serde::de::DeserializeOwned;
use toml::{Table, Value};

use crate::config::diagnostic::{ConfigSource, Diagnostic};
use crate::config::settings::{RouteSettings, Settings};
use crate::config::values::wrong_type;
use crate::config::{Environment, SecretRef};

/// The settings listed in `defaults.toml`, in order. In that file, `# text` is a comment and
/// `#name = example` is a setting without a default.
pub(crate) static SETTINGS: LazyLock<Vec<Setting>> = LazyLock::new(|| {
    let mut settings = Vec::new();
    let mut level = Level::Top;
    for line in include_str!("defaults.toml").lines().filter(|line| !line.starts_with("# ")) {
        if let Some((name, value)) = line.trim_start_matches('#').split_once(" = ") {
            let example = value.parse().expect("defaults.toml is valid");
            settings.push(Setting { name, level, example, has_default: !line.starts_with('#') });
        } else if line == "[defaults]" {
            level = Level::Defaults;
        } else if line == "[[route]]" {
            level = Level::Route;
        }
    }
    settings
});

/// The settings that classify responses, in order of precedence.
pub(crate) const STATUS_LISTS: [&str; 3] = ["unknown_status", "retry_status", "release_status"];

/// The settings that hold a store URL, which may contain a password.
pub(crate) const STORE_URLS: [&str; 2] = ["store", "redis_lock"];

/// A part of the configuration file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Level {
    /// The top level, including sections such as `[admin]`.
    Top,
    Defaults,
    Route,
}

impl Level {
    /// Returns the settings allowed at this level. A route can override everything in `[defaults]`.
    pub(crate) fn settings(self) -> impl Iterator<Item = &'static Setting> {
        SETTINGS
            .iter()
            .filter(move |setting| setting.level == self || (self == Self::Route && setting.level == Self::Defaults))
    }

    pub(crate) fn find(self, name: &str) -> Option<&'static Setting> {
        self.settings().find(|setting| setting.name == name)
    }

    /// Returns the name to use in diagnostics.
    pub(crate) fn qualify(self, name: &str) -> String {
        match self {
            Self::Top => name.to_owned(),
            Self::Defaults => format!("defaults.{name}"),
            Self::Route => format!("route.{name}"),
        }
    }
}

pub(crate) struct Setting {
    /// The dotted name, such as `admin.listen`.
    pub(crate) name: &'static str,
    pub(crate) level: Level,
    /// A valid value. This is the default if `has_default` is true.
    pub(crate) example: Value,
    pub(crate) has_default: bool,
}

impl Setting {
    /// Returns the variable or file that holds a store URL. It must be read before deserializing.
    fn url_reference(&self, value: &Value) -> Option<SecretRef> {
        value.as_str().filter(|_| STORE_URLS.contains(&self.name))?.parse().ok()
    }

    /// Deserializes `value` with all other settings at their defaults.
    ///
    /// Serde stops at the first error. Validating one value at a time finds every error, including
    /// those in values that are overridden later.
    pub(crate) fn validate(&self, value: &Value) -> Result<(), String> {
        // Refuse PEM in every setting. One that takes free text would accept it, and `check-config` would print it.
        if value.to_string().contains(PEM_START) {
            return Err(
                "a key or certificate cannot be written inline; save it in a file, and give the path".to_owned()
            );
        }
        if self.url_reference(value).is_some() {
            return Ok(());
        }
        if self.example.is_bool() && !value.is_bool() {
            return Err(format!("{}; allowed: true, false", wrong_type(value, "true or false")));
        }
        let mut layer = Layer::built_in(if self.level == Level::Top { Level::Top } else { Level::Route });
        layer.set(self.name, value.clone(), ConfigSource::Default);
        let result = match self.level {
            Level::Top => layer.try_deserialize::<Settings>().map(drop),
            Level::Defaults | Level::Route => layer.try_deserialize::<RouteSettings>().map(drop),
        };
        result.map_err(|message| hide_secrets(message, value))
    }
}

/// Removes a secret that was given to the wrong setting from the error message that quotes it.
fn hide_secrets(message: String, value: &Value) -> String {
    match value {
        Value::String(text) if may_be_secret(text) => message.replace(text, HIDDEN),
        Value::Array(items) => items.iter().fold(message, hide_secrets),
        _ => message,
    }
}

#[derive(Clone, PartialEq)]
pub(crate) struct Entry {
    pub(crate) value: Value,
    pub(crate) source: ConfigSource,
}

/// Validated values by setting name.
#[derive(Clone, Default)]
pub(crate) struct Layer {
    pub(crate) entries: BTreeMap<&'static str, Entry>,
}

impl Layer {
    fn built_in(level: Level) -> Self {
        let mut layer = Self::default();
        for setting in level.settings().filter(|setting| setting.has_default) {
            layer.set(setting.name, setting.example.clone(), ConfigSource::Default);
        }
        layer
    }

    pub(crate) fn set(&mut self, name: &'static str, value: Value, source: ConfigSource) {
        self.entries.insert(name, Entry { value, source });
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Entry> {
        self.entries.get(name)
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.entries.contains_key(name)
    }

    pub(crate) fn source(&self, name: &str) -> &ConfigSource {
        self.get(name).map_or(&ConfigSource::Default, |entry| &entry.source)
    }

    /// Returns whether the value comes from anywhere but the built-in defaults.
    pub(crate) fn is_set(&self, name: &str) -> bool {
        *self.source(name) != ConfigSource::Default
    }

    pub(crate) fn deserialize<T: DeserializeOwned>(&self) -> T {
        self.try_deserialize().expect("each value was validated")
    }

    fn try_deserialize<T: DeserializeOwned>(&self) -> Result<T, String> {
        let fields = self.entries.iter().map(|(name, entry)| (name.replace('.', "_"), entry.value.clone()));
        fields.collect::<Table>().try_into().map_err(|error| error.message().to_owned())
    }
}

/// The values from all sources, merged in order of precedence.
#[derive(Clone)]
pub(crate) struct Layers {
    pub(crate) top: Layer,
    pub(crate) defaults: Layer,
    /// Never empty. Without a `[[route]]` table, one implicit route protects every path.
    pub(crate) routes: Vec<RouteSection>,
    /// Whether the file is absent or contains only whitespace.
    pub(crate) file_is_blank: bool,
    /// The files from which store URLs were read, by setting.
    pub(crate) url_files: BTreeMap<&'static str, PathBuf>,
}

/// One `[[route]]` table.
#[derive(Clone)]
pub(crate) struct RouteSection {
    pub(crate) source: ConfigSource,
    pub(crate) overrides: Layer,
}

impl Layers {
    pub(crate) fn built_in() -> Self {
        let route = RouteSection { source: ConfigSource::Default, overrides: Layer::default() };
        Self {
            top: Layer::built_in(Level::Top),
            defaults: Layer::built_in(Level::Route),
            routes: vec![route],
            file_is_blank: true,
            url_files: BTreeMap::new(),
        }
    }

    /// Replaces `env:` and `file:` references to store URLs with the validated URLs.
    pub(crate) fn read_store_urls(&mut self, environment: &Environment) -> Result<(), Diagnostic> {
        for setting in Level::Top.settings() {
            let Some(Entry { value, source }) = self.top.entries.get_mut(setting.name) else { continue };
            let Some(reference) = setting.url_reference(value) else { continue };
            let to_error = |message: String| Diagnostic::new(source, setting.name, message);
            *value = reference.read_text(environment).map_err(to_error)?.trim().into();
            if setting.url_reference(value).is_some() {
                return Err(to_error(format!("{reference} must contain a URL, not another reference")));
            }
            setting.validate(value).map_err(|message| to_error(format!("{reference}: {message}")))?;
            if let SecretRef::File(path) = reference {
                self.url_files.insert(setting.name, path);
            }
        }
        Ok(())
    }

    pub(crate) fn route_settings(&self, route: &RouteSection) -> RouteSettings {
        let mut layer = self.defaults.clone();
        // `key_from` takes precedence over `key_header`. Drop an inherited `key_from`, or the route's
        // own `key_header` would be ignored.
        if route.overrides.contains("key_header") {
            layer.entries.remove("key_from");
        }
        layer.entries.extend(route.overrides.entries.clone());
        let mut settings: RouteSettings = layer.deserialize();
        let [unknown, retry, release] = STATUS_LISTS.map(|name| self.specificity(route, name));
        merge_status_lists(
            (&mut settings.unknown_status, unknown),
            (&mut settings.retry_status, retry),
            (&mut settings.release_status, release),
        );
        settings
    }

    fn specificity(&self, route: &RouteSection, name: &str) -> Specificity {
        if route.overrides.contains(name) {
            Specificity::Route
        } else if self.defaults.is_set(name) {
            Specificity::Defaults
        } else {
            Specificity::BuiltIn
        }
    }

    /// Returns a diagnostic that points at the source of a top-level setting.
    pub(crate) fn diagnostic(&self, name: &str, message: impl Into<String>) -> Diagnostic {
        Diagnostic::new(self.top.source(name), name, message)
    }

    /// Returns a diagnostic that points at the route, or at `[defaults]` if the value was set there.
    pub(crate) fn route_diagnostic(&self, route: &RouteSection, name: &str, message: impl Into<String>) -> Diagnostic {
        if self.specificity(route, name) == Specificity::Defaults {
            Diagnostic::new(self.defaults.source(name), Level::Defaults.qualify(name), message)
        } else {
            Diagnostic::new(route.overrides.source(name), Level::Route.qualify(name), message)
        }
    }
}
