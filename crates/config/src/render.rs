//! Renders the effective configuration as TOML, annotated with each value's source.

use std::fmt::Write as _;

use super::address::StoreUrl;
use super::merged::{Entry, Layer, MergedConfig};
use super::raw::RawValue;
use super::table::{Level, SETTINGS, Setting};
use super::value::Value;

/// Renders the configuration. Secrets appear only as references, and store URLs are redacted.
pub(crate) fn to_toml(merged: &MergedConfig) -> String {
    let mut output = String::new();
    for section in sections() {
        let in_section = |setting: &&Setting| {
            matches!(setting.level, Level::Top | Level::Everywhere) && section_of(setting) == section
        };
        write_heading(&mut output, section);
        write_settings(&mut output, &merged.top, SETTINGS.iter().filter(in_section));
    }
    write_heading(&mut output, "defaults");
    write_settings(
        &mut output,
        &merged.defaults,
        SETTINGS.iter().filter(|setting| {
            setting.level == Level::Route
                || (setting.level == Level::Everywhere && merged.defaults.contains_key(setting.name))
        }),
    );
    for route in &merged.routes {
        let _ = writeln!(output, "\n[[route]]  # {}", route.source.origin());
        let overrides = SETTINGS.iter().filter(|setting| route.overrides.contains_key(setting.name));
        write_settings(&mut output, &route.overrides, overrides);
    }
    if merged.routes.is_empty() {
        output.push_str("\n# no [[route]]: POST, PUT, PATCH and DELETE are protected on every path\n");
    }
    output
}

/// Returns the section names in table order, starting with the unnamed top level.
fn sections() -> Vec<&'static str> {
    let mut sections = Vec::new();
    let is_top_level = |setting: &&Setting| setting.level == Level::Top;
    for section in SETTINGS.iter().filter(is_top_level).map(section_of) {
        if !sections.contains(&section) {
            sections.push(section);
        }
    }
    sections
}

fn section_of(setting: &Setting) -> &'static str {
    setting.name.split_once('.').map_or("", |(section, _)| section)
}

fn write_heading(output: &mut String, section: &str) {
    if !section.is_empty() {
        let _ = writeln!(output, "\n[{section}]");
    }
}

/// Writes one line per setting, with the sources aligned in a column.
fn write_settings<'a>(output: &mut String, layer: &Layer, settings: impl Iterator<Item = &'a Setting>) {
    let lines: Vec<_> = settings.map(|setting| format_setting(setting, layer.get(setting.name))).collect();
    let width = lines.iter().map(|(text, _)| text.chars().count()).max().unwrap_or(0).min(60);
    for (text, origin) in lines {
        let _ = writeln!(output, "{text:width$}  # {origin}");
    }
}

fn format_setting(setting: &Setting, entry: Option<&Entry>) -> (String, String) {
    let name = match setting.level {
        Level::Top => setting.name.rsplit('.').next().unwrap_or(setting.name),
        Level::Route | Level::Everywhere | Level::RouteOnly => setting.name,
    };
    match entry {
        Some(Entry { value: Value::Store(url @ (StoreUrl::Postgres(_) | StoreUrl::Redis(_))), source, .. }) => {
            let origin = format!("{}; user, password and parameters are hidden", source.origin());
            (format!("{name} = {}", RawValue::Text(url.to_string())), origin)
        }
        Some(Entry { value: Value::Redis(url), source, .. }) => {
            let origin = format!("{}; user, password and parameters are hidden", source.origin());
            (format!("{name} = {}", RawValue::Text(format!("{url:?}"))), origin)
        }
        Some(entry) => (format!("{name} = {}", entry.raw), entry.source.origin()),
        None => (format!("# {name} is not set"), "default".to_owned()),
    }
}
