//! Properties of every setting in `defaults.toml`, so new settings are covered automatically.
//!
//! Each `Setting` has a valid `example` value and a `level`, which is the part of the file it belongs
//! in. The tests learn a setting's range from its error message, which ends with text such as
//! `; allowed: a duration from 1s to 1h`.

use std::collections::BTreeSet;

use toml::Value;

use super::{load_error, load_with};
use crate::config::diagnostic::ConfigSource;
use crate::config::layers::{Level, SETTINGS, Setting};
use crate::config::overrides::variables;
use crate::config::{Config, Environment, Purpose, Sources, load_str};

/// Loads settings without validating combinations.
fn load_without_cross_checks(file: &str, environment: Environment) -> Config {
    let sources = Sources { environment, purpose: Purpose::Operate, ..Sources::default() };
    load_str("oncekey.toml", file, &sources).expect(file)
}

/// Returns the allowed values as listed in errors. No setting accepts a float.
pub(super) fn allowed_values(setting: &Setting) -> String {
    let error = setting.validate(&Value::Float(1.5)).expect_err(setting.name);
    let (_, allowed) = error.split_once("; allowed: ").expect(&error);
    allowed.to_owned()
}

/// Returns the limits of a duration, size or count.
pub(super) fn limits(setting: &Setting) -> Option<[String; 2]> {
    if setting.example.is_array() {
        return None;
    }
    let allowed = allowed_values(setting);
    let (_, range) = allowed.split_once(" from ")?;
    let (min, max) = range.split_once(" to ")?;
    Some([min.to_owned(), max.to_owned()])
}

/// Returns the words that a setting accepts, if it accepts nothing else.
pub(super) fn keywords(setting: &Setting) -> Option<Vec<String>> {
    let allowed = allowed_values(setting);
    (!allowed.replace(", ", "").contains([' ', ':'])).then(|| allowed.split(", ").map(str::to_owned).collect())
}

pub(super) fn to_value(text: &str) -> Value {
    text.parse().unwrap_or_else(|_| text.into())
}

#[test]
fn variables_are_unique() {
    let names: BTreeSet<_> =
        Level::Top.settings().chain(Level::Defaults.settings()).map(|setting| setting.name).collect();
    assert_eq!(variables().len(), names.len());
}

#[test]
fn every_field_is_listed_in_defaults_toml() {
    for level in [Level::Top, Level::Route] {
        let unknown = Setting { name: "unknown", level, example: true.into(), has_default: false };
        // Serde lists the fields: "unknown field `unknown`, expected one of `a`, `b`".
        let error = unknown.validate(&unknown.example).expect_err(unknown.name);
        let fields: BTreeSet<_> = error.split('`').skip(3).step_by(2).map(str::to_owned).collect();
        assert_eq!(fields, level.settings().map(|setting| setting.name.replace('.', "_")).collect());
    }
}

#[test]
fn every_setting_is_read_from_the_environment() {
    for (variable, setting) in variables() {
        let environment = |text: &str| Environment::from([(variable.as_str(), text)]);
        let text = setting.example.as_str().map_or_else(|| setting.example.to_string(), str::to_owned);
        let layers = load_without_cross_checks("", environment(&text)).layers;
        let layer = if setting.level == Level::Top { layers.top } else { layers.defaults };
        assert_eq!(layer.entries[setting.name].value, setting.example, "{variable}");
        assert_eq!(layer.entries[setting.name].source, ConfigSource::Environment(variable.clone()));

        let invalid = if setting.example.is_str() { "" } else { "[1.5]" };
        let error = load_with("", environment(invalid), Vec::new()).expect_err(&variable);
        assert!(error.starts_with(&format!("environment {variable}: {}: ", setting.name)), "{error}");
        // An `env:` example marks a secret. The error for a secret does not have to list allowed values.
        assert!(error.ends_with(&allowed_values(setting)) || text.starts_with("env:"), "{error}");
    }
}

#[test]
fn every_setting_is_read_from_the_file() {
    for (level, heading) in [(Level::Top, ""), (Level::Defaults, "[defaults]"), (Level::Route, "[[route]]")] {
        for setting @ Setting { name, example, .. } in level.settings() {
            // The value is on line 2, after the name and " = ". Columns start at 1.
            let position = format!("oncekey.toml:2:{}", name.len() + 4);
            let layers =
                load_without_cross_checks(&format!("{heading}\n{name} = {example}"), Environment::default()).layers;
            let layer = match level {
                Level::Top => &layers.top,
                Level::Defaults => &layers.defaults,
                Level::Route => &layers.routes[0].overrides,
            };
            assert_eq!(&layer.entries[name].value, example, "{name}");
            assert_eq!(layer.source(name).to_string(), position, "{name}");

            let error = load_error(&format!("{heading}\n{name} = 1.5"));
            assert!(error.starts_with(&format!("{position}: {}: ", level.qualify(name))), "{error}");
            assert!(error.ends_with(&allowed_values(setting)), "{error}");
        }
    }
}

#[test]
fn ranges_are_inclusive_and_enforced() {
    for setting in SETTINGS.iter() {
        // Try each limit, and then one unit below the minimum or above the maximum.
        let Some([min, max]) = limits(setting) else { continue };
        for (limit, step) in [(min, -1), (max, 1)] {
            setting.validate(&to_value(&limit)).expect(setting.name);
            let (number, unit) = limit.split_at(limit.find(char::is_alphabetic).unwrap_or(limit.len()));
            let outside = format!("{}{unit}", number.parse::<i64>().unwrap() + step);
            let error = setting.validate(&to_value(&outside)).expect_err(setting.name);
            // A negative duration or size is a syntax error rather than a range error.
            let is_syntax_error = outside.starts_with('-') && !unit.is_empty();
            assert!(error.contains(" is out of range; ") || is_syntax_error, "{error}");
        }
    }
}

#[test]
fn every_numeric_setting_changes_the_config() {
    let load = |line: &str| {
        let file = format!("auth.url = 'http://auth'\njwt.jwks = 'file:keys'\n{line}");
        format!("{:?}", load_without_cross_checks(&file, Environment::default()))
    };
    let unchanged = load("");
    for setting in SETTINGS.iter() {
        let Some([_, max]) = limits(setting) else { continue };
        let line = format!("{} = {}", setting.level.qualify(setting.name), to_value(&max));
        assert_ne!(load(&line), unchanged, "{line}");
    }
}
