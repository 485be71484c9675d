//! Checks that the reference documentation matches the settings table.

use std::fmt::Write as _;

use crate::table::{Level, SETTINGS, Setting};

const REFERENCE: &str = include_str!("../../../../docs/configuration.md");

/// Renders the Markdown table for one level.
fn rows(level: Level) -> String {
    let mut rows = String::from("| setting | allowed | default | environment | description |\n|---|---|---|---|---|\n");
    for setting in SETTINGS.iter().filter(|setting| setting.level == level) {
        let Setting { name, kind, description, .. } = setting;
        let default = setting.default.map_or("–".to_owned(), |default| match default {
            "" => "`[]`".to_owned(),
            _ => format!("`{}`", kind.raw_value(default)),
        });
        let variable = setting.variable().map_or("–".to_owned(), |variable| format!("`{variable}`"));
        let allowed = kind.allowed();
        let _ = writeln!(rows, "| `{name}` | {allowed} | {default} | {variable} | {description} |");
    }
    rows
}

#[test]
fn reference_matches_settings_table() {
    for part in [rows(Level::Top), rows(Level::Everywhere), rows(Level::Route), rows(Level::RouteOnly)] {
        assert!(REFERENCE.contains(&part), "docs/configuration.md must contain:\n\n{part}");
    }
}
