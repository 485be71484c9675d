//! Settings merged from all sources in order of precedence.

use std::collections::BTreeMap;

use super::diagnostic::ConfigSource;
use super::kind::ValueError;
use super::raw::RawValue;
use super::table::{Level, SETTINGS, Setting};
use super::value::Value;

/// A setting's value and its source.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    /// The parsed value.
    pub(crate) value: Value,
    /// The value as written.
    pub(crate) raw: RawValue,
    /// Where the value was set.
    pub(crate) source: ConfigSource,
}

/// Entries by setting name.
pub(crate) type Layer = BTreeMap<&'static str, Entry>;

/// The merged settings, with the source of each value.
#[derive(Clone, Debug)]
pub(crate) struct MergedConfig {
    /// Top-level settings and sections.
    pub(crate) top: Layer,
    /// Settings that every route inherits.
    pub(crate) defaults: Layer,
    /// The routes. If empty, a single `*` route is used.
    pub(crate) routes: Vec<RouteSection>,
}

/// One `[[route]]` table.
#[derive(Clone, Debug)]
pub(crate) struct RouteSection {
    /// The position of the table.
    pub(crate) source: ConfigSource,
    /// The settings given in the table.
    pub(crate) overrides: Layer,
}

impl MergedConfig {
    /// Returns the built-in defaults.
    pub(crate) fn built_in() -> Self {
        let layer = |level| -> Layer {
            let settings = SETTINGS.iter().filter(|setting| setting.level == level);
            settings.filter_map(|setting| Some((setting.name, built_in(setting)?))).collect()
        };
        let top = layer(Level::Top).into_iter().chain(layer(Level::Everywhere)).collect();
        Self { top, defaults: layer(Level::Route), routes: Vec::new() }
    }

    /// Returns the layer that an environment variable writes `setting` to. Route settings go to `defaults`.
    pub(crate) fn layer_mut(&mut self, setting: &Setting) -> &mut Layer {
        if setting.level == Level::Top { &mut self.top } else { &mut self.defaults }
    }
}

/// Returns the setting's built-in default, if it has one.
pub(crate) fn built_in(setting: &Setting) -> Option<Entry> {
    let raw = setting.kind.raw_value(setting.default?);
    let value = setting.kind.parse(&raw).expect("defaults in the settings table are valid");
    Some(Entry { value, raw, source: ConfigSource::Default })
}

/// Validates a raw value for `setting`. The error lists the allowed values.
pub(crate) fn parse_entry(setting: &Setting, raw: RawValue, source: &ConfigSource) -> Result<Entry, ValueError> {
    let value = setting.kind.parse(&raw).map_err(|error| {
        let message = format!("{}; allowed: {}", error.message, setting.kind.allowed());
        ValueError { message, ..error }
    })?;
    Ok(Entry { value, raw, source: source.clone() })
}
