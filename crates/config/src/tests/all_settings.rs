//! Properties checked for every setting in the table, so new settings are covered automatically.

use std::collections::BTreeSet;

use super::{load_error, load_with};
use crate::diagnostic::ConfigSource;
use crate::kind::Kind;
use crate::merged::{MergedConfig, built_in};
use crate::raw::RawValue;
use crate::table::{Level, SETTINGS, Setting};
use crate::{Environment, LoadedConfig, Purpose, Sources, resolve};

/// Returns a valid value that differs from the default.
fn sample(setting: &Setting) -> String {
    match setting.kind {
        Kind::Duration(..) => "7m".to_owned(),
        Kind::Seconds(..) => "7s".to_owned(),
        Kind::Size(..) => "77777".to_owned(),
        Kind::Count(..) => "77".to_owned(),
        Kind::Number(numbers) => numbers[1].to_string(),
        Kind::Bool => (setting.default == Some("false")).to_string(),
        Kind::Keyword(words) => words[1].to_owned(),
        Kind::Text | Kind::Namespace => "other".to_owned(),
        Kind::Path | Kind::PathPrefix | Kind::TypeBase => "/other".to_owned(),
        Kind::ResponseHeaders => "{ X-Other = \"other, too\", X-Another = \"other\" }".to_owned(),
        Kind::ProbeUrl => "http://other/{scope}/{key}".to_owned(),
        Kind::ProbeHeaders => "{ X-Other = \"other\", X-Another = \"env:OTHER\" }".to_owned(),
        Kind::Address => "127.0.0.1:7777".to_owned(),
        Kind::File => "other.pem".to_owned(),
        Kind::ServerName => "other.example".to_owned(),
        Kind::Upstream => "http://other:7777".to_owned(),
        Kind::Store => "sqlite:other.db".to_owned(),
        Kind::Redis => "redis://other".to_owned(),
        Kind::Secret => "file:other".to_owned(),
        Kind::Secrets => "file:other,env:ANOTHER".to_owned(),
        Kind::KeyHeader => "X-Other".to_owned(),
        Kind::KeyHeaders | Kind::Headers | Kind::FingerprintHeaders => "x-other,x-another".to_owned(),
        Kind::Pointers => "/other,/another/0".to_owned(),
        Kind::Scope => "static:other,header:X-Other".to_owned(),
        Kind::Texts => "other,another".to_owned(),
        Kind::Jwks => "https://other/jwks".to_owned(),
        Kind::Statuses => "409,4xx".to_owned(),
        Kind::Methods => "PUT".to_owned(),
    }
}

/// Loads settings without cross-setting validation.
fn load_isolated(file: &str, environment: Environment) -> Result<LoadedConfig, String> {
    let sources = Sources { environment, purpose: Purpose::Operate, ..Sources::default() };
    resolve(Some(("oncekey.toml", file)), &sources).map_err(|error| error.to_string())
}

/// Returns a file that sets `setting` to `value`, and the position of the value.
fn file_with(setting: &Setting, level: Level, value: &str) -> (String, String) {
    let (head, name) = match level {
        Level::Top | Level::Everywhere => match setting.name.split_once('.') {
            Some((section, name)) => (format!("# a comment\n[{section}]\n"), name),
            None => ("# a comment\n\n".to_owned(), setting.name),
        },
        Level::Route => ("# a comment\n[defaults]\n".to_owned(), setting.name),
        Level::RouteOnly => ("# a comment\n[[route]]\n".to_owned(), setting.name),
    };
    let line = format!("{name} = ");
    (format!("{head}{line}{value}\n"), format!("oncekey.toml:3:{}", line.len() + 1))
}

/// Returns the levels at which `setting` may appear.
fn levels(setting: &Setting) -> Vec<Level> {
    match setting.level {
        Level::Route => vec![Level::Route, Level::RouteOnly],
        Level::Everywhere => vec![Level::Top, Level::Route, Level::RouteOnly],
        level => vec![level],
    }
}

fn qualified_name(setting: &Setting, level: Level) -> String {
    match level {
        Level::Top | Level::Everywhere => setting.name.to_owned(),
        Level::Route => format!("defaults.{}", setting.name),
        Level::RouteOnly => format!("route.{}", setting.name),
    }
}

#[test]
fn defaults_and_limits_are_valid() {
    for setting in SETTINGS {
        assert_eq!(built_in(setting).is_some(), setting.default.is_some(), "{}", setting.name);
        match setting.kind {
            Kind::Duration(min, max) | Kind::Seconds(min, max) | Kind::Size(min, max) => {
                for limit in [min, max] {
                    assert!(setting.kind.parse(&RawValue::Text(limit.to_owned())).is_ok(), "{}: {limit}", setting.name);
                }
            }
            _ => {}
        }
    }
}

#[test]
fn names_and_variables_are_unique() {
    let mut names = BTreeSet::new();
    let mut variables = BTreeSet::new();
    for setting in SETTINGS {
        assert!(names.insert(setting.name), "{}", setting.name);
        if let Some(variable) = setting.variable() {
            assert!(variables.insert(variable.clone()), "{variable}");
        }
    }
}

#[test]
fn every_setting_loads_from_environment() {
    for setting in SETTINGS {
        let Some(variable) = setting.variable() else { continue };
        let text = sample(setting);
        let environment = Environment::from([(variable.as_str(), text.as_str())]);
        let mut loaded = load_isolated("", environment).expect(setting.name);
        let entry = &loaded.merged.layer_mut(setting)[setting.name];
        let expected = setting.kind.parse(&setting.kind.raw_value(&text)).expect(setting.name);
        assert_eq!(entry.value, expected, "{}", setting.name);
        assert_ne!(Some(&entry.value), built_in(setting).map(|built_in| built_in.value).as_ref(), "{}", setting.name);
        assert_eq!(entry.source, ConfigSource::Environment(variable), "{}", setting.name);
    }
}

#[test]
fn every_setting_loads_from_file() {
    for setting in SETTINGS {
        for level in levels(setting) {
            let raw = setting.kind.raw_value(&sample(setting));
            let (text, position) = file_with(setting, level, &raw.to_string());
            let loaded = load_isolated(&text, Environment::default()).expect(&text);
            let MergedConfig { top, defaults, routes } = &loaded.merged;
            let layer = match level {
                Level::Top | Level::Everywhere => top,
                Level::Route => defaults,
                Level::RouteOnly => &routes[0].overrides,
            };
            assert_eq!(layer[setting.name].raw, raw, "{text}");
            assert_eq!(layer[setting.name].source.to_string(), position, "{text}");
        }
    }
}

#[test]
fn every_setting_reports_invalid_values() {
    for setting in SETTINGS {
        for level in levels(setting) {
            let (text, position) = file_with(setting, level, "1.5");
            let error = load_error(&text);
            assert!(error.starts_with(&format!("{position}: {}: ", qualified_name(setting, level))), "{error}");
            assert!(error.ends_with(&format!("; allowed: {}", setting.kind.allowed())), "{error}");
        }
        if let Some(variable) = setting.variable() {
            // These kinds accept almost any string, so use an empty one as the invalid value.
            let is_free_form =
                matches!(setting.kind, Kind::File | Kind::Namespace | Kind::Secret | Kind::Text | Kind::Texts);
            let invalid = if is_free_form { "" } else { "b{d" };
            let error =
                load_with("", Environment::from([(variable.as_str(), invalid)]), Vec::new()).expect_err(setting.name);
            assert!(error.starts_with(&format!("environment {variable}: {}: ", setting.name)), "{error}");
            assert!(error.contains("; allowed: ") || matches!(setting.kind, Kind::Secret), "{error}");
        }
    }
}

#[test]
fn out_of_range_numbers_are_rejected() {
    for setting in SETTINGS {
        let invalid: &[&str] = match setting.kind {
            Kind::Duration("0s", _) | Kind::Seconds(..) => &["\"9999d\""],
            Kind::Duration(..) => &["\"0s\"", "\"9999d\""],
            Kind::Size("0B", _) => &["-1", "\"9999GiB\""],
            Kind::Size(..) => &["0", "\"9999GiB\""],
            Kind::Count(0, _) => &["-1", "999_999_999"],
            Kind::Count(..) => &["0", "999_999_999"],
            _ => continue,
        };
        for value in invalid {
            let (text, _) = file_with(setting, setting.level, value);
            assert!(load_error(&text).contains(" is out of range; allowed: "), "{text}");
        }
    }
}
