//! Overrides from environment variables and flags.
//!
//! Both are plain text. A setting's `example`, which is its value in `defaults.toml`, determines the
//! type that the text is converted to. An example that starts with `env:` marks a secret.

use std::collections::BTreeMap;

use toml::Value;

use crate::config::Environment;
use crate::config::diagnostic::{ConfigSource, Diagnostic, Diagnostics, closest};
use crate::config::environment::FILE_VARIABLE;
use crate::config::layers::{Layers, Level, Setting};

const PREFIX: &str = "ONCEKEY_";

/// A command-line flag that overrides a setting.
#[derive(Clone)]
pub struct Flag {
    /// The flag name, including dashes.
    pub name: &'static str,
    /// The top-level or `[defaults]` setting that the flag overrides.
    pub setting: &'static str,
    /// The flag's value.
    pub text: String,
}

/// Returns the settings by environment variable, such as `ONCEKEY_ADMIN_LISTEN` for `admin.listen`.
///
/// Some names, such as `profile`, exist both at the top level and in `[defaults]`. Their variable maps
/// to the top-level setting. `apply` then removes the file's value from `[defaults]`, which would
/// otherwise take precedence over the variable.
pub(crate) fn variables() -> BTreeMap<String, &'static Setting> {
    let settings = Level::Defaults.settings().chain(Level::Top.settings());
    settings.map(|setting| (format!("{PREFIX}{}", setting.name.replace('.', "_").to_uppercase()), setting)).collect()
}

/// Merges the environment and then the flags into `layers`.
pub(crate) fn apply(environment: &Environment, flags: &[Flag], layers: &mut Layers, report: &mut Diagnostics) {
    let mut assign = |setting: &Setting, value: Result<Value, String>, source| {
        if setting.level == Level::Top {
            layers.defaults.entries.remove(setting.name);
        }
        let layer = if setting.level == Level::Top { &mut layers.top } else { &mut layers.defaults };
        match value.and_then(|value| setting.validate(&value).map(|()| value)) {
            Ok(value) => layer.set(setting.name, value, source),
            Err(message) => report.errors.push(Diagnostic::new(&source, setting.name, message)),
        }
    };
    for (variable, setting) in variables() {
        if let Some(text) = environment.get(&variable).transpose() {
            let value = text.and_then(|text| parse_variable(setting, &variable, text));
            assign(setting, value, ConfigSource::Environment(variable));
        }
    }
    for flag in flags {
        let setting = Level::Top
            .find(flag.setting)
            .or_else(|| Level::Defaults.find(flag.setting))
            .expect("every flag maps to a setting");
        assign(setting, Ok(parse_text(setting, &flag.text)), ConfigSource::Flag(flag.name));
    }
    check_unknown_variables(environment, layers, report);
}

/// The variable for a secret setting may contain the secret itself. In that case this returns a
/// reference to the variable, so that the secret is never printed.
fn parse_variable(setting: &Setting, variable: &str, text: &str) -> Result<Value, String> {
    let is_secret = setting.example.as_str().is_some_and(|example| example.starts_with("env:"));
    if !is_secret {
        return Ok(parse_text(setting, text));
    }
    let reference = format!("env:{variable}");
    if text.is_empty() {
        Err("the value is empty".to_owned())
    } else if text == reference {
        Err("the variable refers to itself; set it to the secret".to_owned())
    } else if text.starts_with("env:") || text.starts_with("file:") {
        Ok(text.into())
    } else {
        Ok(reference.into())
    }
}

/// Converts unquoted text to the setting's TOML type. Lists and tables may use TOML syntax.
/// Otherwise a list is split at commas, and a table of headers is one `NAME: VALUE` line.
fn parse_text(setting: &Setting, text: &str) -> Value {
    match (&setting.example, text.parse()) {
        // Some settings accept either one string or a list.
        (Value::String(_), Ok(list @ Value::Array(_))) if setting.validate(&list).is_ok() => list,
        (Value::String(_), _) => text.into(),
        (Value::Array(_), Ok(value @ Value::Array(_)))
        | (Value::Table(_), Ok(value @ (Value::Array(_) | Value::Table(_)))) => value,
        (Value::Array(_) | Value::Table(_), _) if text.trim().is_empty() => Value::Array(Vec::new()),
        (Value::Array(_), _) => Value::Array(text.split(',').map(|item| parse_scalar(item.trim())).collect()),
        (Value::Table(_), _) => vec![text].into(),
        _ => parse_scalar(text),
    }
}

fn parse_scalar(text: &str) -> Value {
    if let Ok(number) = text.parse::<i64>() {
        Value::Integer(number)
    } else if let Ok(flag) = text.parse::<bool>() {
        Value::Boolean(flag)
    } else {
        text.into()
    }
}

/// Reports `ONCEKEY_…` variables that match no setting and no `env:` reference.
///
/// A near match is an error, because ignoring a typo would silently drop a setting. Other names are
/// only warnings: Kubernetes, for example, sets `ONCEKEY_SERVICE_HOST` for a service called `oncekey`.
fn check_unknown_variables(environment: &Environment, layers: &Layers, report: &mut Diagnostics) {
    let known: Vec<_> = variables().into_keys().chain([FILE_VARIABLE.to_owned()]).collect();
    let layers = layers.routes.iter().map(|route| &route.overrides).chain([&layers.top, &layers.defaults]);
    let entries: Vec<_> = layers.flat_map(|layer| layer.entries.values()).collect();
    for variable in environment.names() {
        let Some(name) = variable.strip_prefix(PREFIX) else { continue };
        if known.iter().any(|known| known == variable) || entries.iter().any(|entry| refers_to(&entry.value, variable))
        {
            continue;
        }
        let source = ConfigSource::Environment(variable.to_owned());
        if let Some(name) = closest(name, known.iter().filter_map(|known| known.strip_prefix(PREFIX))) {
            let message = format!("no such setting; did you mean `{PREFIX}{name}`?");
            report.errors.push(Diagnostic::new(&source, "", message));
        } else {
            report.warnings.push(Diagnostic::new(&source, "", "ignored; no setting has this name"));
        }
    }
}

fn refers_to(value: &Value, variable: &str) -> bool {
    match value {
        Value::String(text) => text.strip_prefix("env:") == Some(variable),
        Value::Array(items) => items.iter().any(|item| refers_to(item, variable)),
        _ => false,
    }
}
