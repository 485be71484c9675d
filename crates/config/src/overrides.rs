//! Overrides from environment variables and flags.

use std::collections::BTreeMap;

use super::address::SecretRef;
use super::diagnostic::{ConfigSource, Diagnostic};
use super::environment::Environment;
use super::kind::Kind;
use super::merged::{Entry, MergedConfig, parse_entry};
use super::suggestion::closest;
use super::table::{Level, SETTINGS, Setting, find};
use super::value::Value;

/// A command-line flag that overrides a setting.
#[derive(Clone, Debug)]
pub struct Flag {
    /// The flag name, including dashes.
    pub name: &'static str,
    /// The top-level setting that the flag overrides.
    pub setting: &'static str,
    /// The flag's value.
    pub text: String,
}

/// Merges environment variables into `merged` and returns all errors.
pub(crate) fn apply_environment(environment: &Environment, merged: &mut MergedConfig) -> Vec<Diagnostic> {
    let mut errors = Vec::new();
    for setting in SETTINGS {
        let Some(variable) = setting.variable().filter(|variable| environment.contains(variable)) else { continue };
        let source = ConfigSource::Environment(variable.clone());
        let text = environment
            .get(&variable)
            .and_then(|text| secret_to_reference(setting, &variable, text.unwrap_or_default()));
        match text.and_then(|text| assign(setting, &text, &source)) {
            Ok(entry) => {
                merged.layer_mut(setting).insert(setting.name, entry);
            }
            Err(message) => errors.push(Diagnostic::new(&source, setting.name, message)),
        }
    }
    errors
}

/// Merges flags into `merged` and returns all errors.
pub(crate) fn apply_flags(flags: &[Flag], merged: &mut MergedConfig) -> Vec<Diagnostic> {
    let mut errors = Vec::new();
    for flag in flags {
        let setting = find(Level::Top, flag.setting).expect("every flag maps to a setting");
        let source = ConfigSource::Flag(flag.name);
        match assign(setting, &flag.text, &source) {
            Ok(entry) => {
                merged.top.insert(setting.name, entry);
            }
            Err(message) => errors.push(Diagnostic::new(&source, setting.name, message)),
        }
    }
    errors
}

fn assign(setting: &Setting, text: &str, source: &ConfigSource) -> Result<Entry, String> {
    parse_entry(setting, setting.kind.raw_value(text), source).map_err(|error| error.message)
}

/// The variable for a secret setting may contain the secret itself. In that case this returns a
/// reference to the variable, so that the secret is never printed.
fn secret_to_reference(setting: &Setting, variable: &str, text: &str) -> Result<String, String> {
    if !matches!(setting.kind, Kind::Secret) || text.starts_with("file:") {
        return Ok(text.to_owned());
    }
    let self_ref = SecretRef::Environment(variable.to_owned()).to_string();
    match text {
        "" => Err("the value is empty".to_owned()),
        _ if text == self_ref => Err("the variable refers to itself; set it to the secret".to_owned()),
        _ if text.starts_with("env:") => Ok(text.to_owned()),
        _ => Ok(self_ref),
    }
}

/// Returns errors and warnings for `ONCEKEY_…` variables that match no setting.
///
/// A near match is an error, because ignoring a typo would silently drop a setting. Other names are
/// only warnings: Kubernetes, for example, sets `ONCEKEY_SERVICE_HOST` for a service called
/// `oncekey`. Variables used in `env:` references are ignored.
pub(crate) fn check_unknown_variables(
    environment: &Environment,
    merged: &MergedConfig,
) -> (Vec<Diagnostic>, Vec<Diagnostic>) {
    let known: Vec<String> = SETTINGS.iter().filter_map(Setting::variable).collect();
    let layers = [&merged.top, &merged.defaults].into_iter().chain(merged.routes.iter().map(|route| &route.overrides));
    let referenced: Vec<&str> = layers.flat_map(BTreeMap::values).flat_map(referenced_variables).collect();
    let (mut errors, mut warnings) = (Vec::new(), Vec::new());
    for name in environment.names().filter(|name| name.starts_with("ONCEKEY_")) {
        if known.iter().any(|known| known == name) || referenced.contains(&name) {
            continue;
        }
        let source = ConfigSource::Environment(name.to_owned());
        match closest(&name["ONCEKEY_".len()..], known.iter().map(|known| &known["ONCEKEY_".len()..])) {
            Some(suggestion) => {
                errors.push(Diagnostic::new(
                    &source,
                    "",
                    format!("no such setting; did you mean `ONCEKEY_{suggestion}`?"),
                ));
            }
            None => warnings.push(Diagnostic::new(&source, "", "ignored; no setting has this name")),
        }
    }
    (errors, warnings)
}

fn referenced_variables(entry: &Entry) -> Vec<&str> {
    match &entry.value {
        Value::Secret(secret) => secret.variable().into_iter().collect(),
        Value::Secrets(secrets) => secrets.iter().filter_map(SecretRef::variable).collect(),
        Value::ProbeHeaders(headers) => headers.variables().collect(),
        _ => Vec::new(),
    }
}
