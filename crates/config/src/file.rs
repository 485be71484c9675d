//! Parses the structure of the configuration file (top level, sections, `[defaults]`, `[[route]]`)
//! and tracks positions for diagnostics.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use toml::Spanned;
use toml::de::{DeArray, DeString, DeTable, DeValue};

use super::diagnostic::{ConfigSource, Diagnostic};
use super::merged::{Layer, MergedConfig, RouteSection, parse_entry};
use super::raw::{RawValue, item_span};
use super::suggestion::suggest;
use super::table::{Level, SETTINGS, Setting, find};

const MAX_FILE_BYTES: u64 = 4 * 1024 * 1024;

const MAX_ROUTES: usize = 1000;

/// Limits the reported syntax errors, since one mistake often causes many more.
const MAX_SYNTAX_ERRORS: usize = 10;

/// Reads the configuration file.
pub(crate) fn read(path: &Path) -> Result<String, Diagnostic> {
    let to_error =
        |text: String| Diagnostic::new(&ConfigSource::WholeFile(path.display().to_string().into()), "", text);
    let size = std::fs::metadata(path).map_err(|error| to_error(format!("cannot read file: {error}")))?.len();
    if size > MAX_FILE_BYTES {
        return Err(to_error(format!("the file is {size} bytes; the limit is {MAX_FILE_BYTES}")));
    }
    std::fs::read_to_string(path).map_err(|error| to_error(format!("cannot read file: {error}")))
}

/// Merges the file's settings into `merged` and returns all errors.
pub(crate) fn apply(name: &str, text: &str, merged: &mut MergedConfig) -> Vec<Diagnostic> {
    let mut parser = Parser { name: name.into(), text, errors: Vec::new() };
    let (document, errors) = DeTable::parse_recoverable(text);
    if errors.is_empty() {
        parser.parse_document(document.get_ref(), merged);
    }
    for error in errors.into_iter().take(MAX_SYNTAX_ERRORS) {
        let source = parser.locate(&error.span().unwrap_or(0..0));
        parser.errors.push(Diagnostic::new(&source, "", format!("invalid TOML: {}", error.message())));
    }
    parser.errors.sort();
    parser.errors
}

struct Parser<'a> {
    name: Arc<str>,
    text: &'a str,
    errors: Vec<Diagnostic>,
}

/// A TOML table and the settings allowed in it.
#[derive(Clone, Copy)]
struct Section<'a> {
    levels: &'a [Level],
    /// The prefix of setting names in this table, such as `admin.`. May be empty.
    prefix: &'a str,
    /// An additional prefix for diagnostics: `defaults.`, `route.` or empty.
    title: &'a str,
}

impl Section<'_> {
    fn setting(&self, name: &str) -> Option<&'static Setting> {
        self.levels.iter().find_map(|level| find(*level, name))
    }

    /// The settings whose names begin with `prefix`.
    fn settings<'p>(&'p self, prefix: &'p str) -> impl Iterator<Item = &'static Setting> + 'p {
        let in_section =
            move |setting: &&Setting| self.levels.contains(&setting.level) && setting.name.starts_with(prefix);
        SETTINGS.iter().filter(in_section)
    }

    /// The keys allowed in this table.
    fn names(&self) -> Vec<&'static str> {
        let mut names: Vec<_> = self
            .settings(self.prefix)
            .filter_map(|setting| setting.name.strip_prefix(self.prefix)?.split('.').next())
            .collect();
        if self.title.is_empty() && self.prefix.is_empty() {
            names.extend(["defaults", "route"]);
        }
        names.dedup();
        names
    }
}

impl<'a> Parser<'a> {
    fn locate(&self, span: &Range<usize>) -> ConfigSource {
        ConfigSource::in_file(&self.name, self.text, span)
    }

    fn error(&mut self, span: &Range<usize>, key: &str, text: impl Into<String>) {
        let source = self.locate(span);
        self.errors.push(Diagnostic::new(&source, key, text));
    }

    fn parse_document(&mut self, table: &DeTable<'a>, merged: &mut MergedConfig) {
        let top = Section { levels: &[Level::Top, Level::Everywhere], prefix: "", title: "" };
        let defaults = Section { levels: &[Level::Route, Level::Everywhere], prefix: "", title: "defaults." };
        for (key, value) in table {
            match (key.get_ref().as_ref(), value.get_ref()) {
                ("defaults", DeValue::Table(inner)) => self.table(defaults, inner, &mut merged.defaults),
                ("defaults", _) => self.error(&value.span(), "defaults", "expected a table: [defaults]"),
                ("route", DeValue::Array(routes)) => merged.routes = self.parse_routes(routes),
                ("route", _) => self.error(&key.span(), "route", "expected an array of tables: [[route]]"),
                _ => self.parse_setting(top, key, value, &mut merged.top),
            }
        }
    }

    fn parse_routes(&mut self, parse_routes: &DeArray<'a>) -> Vec<RouteSection> {
        let section =
            Section { levels: &[Level::RouteOnly, Level::Route, Level::Everywhere], prefix: "", title: "route." };
        let mut parsed = Vec::new();
        for (index, route) in parse_routes.iter().enumerate() {
            let Some(table) = route.get_ref().as_table() else {
                self.error(&route.span(), "route", "expected a table: [[route]]");
                continue;
            };
            if index == MAX_ROUTES {
                self.error(&route.span(), "route", format!("more than {MAX_ROUTES} routes"));
                break;
            }
            let mut overrides = Layer::new();
            self.table(section, table, &mut overrides);
            parsed.push(RouteSection { source: self.locate(&route.span()), overrides });
        }
        parsed
    }

    fn table(&mut self, section: Section<'_>, table: &DeTable<'a>, layer: &mut Layer) {
        for (key, value) in table {
            self.parse_setting(section, key, value, layer);
        }
    }

    fn parse_setting(
        &mut self,
        section: Section<'_>,
        key: &Spanned<DeString<'a>>,
        value: &Spanned<DeValue<'a>>,
        layer: &mut Layer,
    ) {
        let name = format!("{}{}", section.prefix, key.get_ref());
        let full_name = format!("{}{name}", section.title);
        if let Some(setting) = section.setting(&name) {
            self.assign(setting, &full_name, value, layer);
            return;
        }
        let prefix = format!("{name}.");
        match (section.settings(&prefix).next(), value.get_ref()) {
            (None, _) => self.report_unknown(section, key, &name, &full_name),
            (_, DeValue::Table(inner)) => self.table(Section { prefix: &prefix, ..section }, inner, layer),
            (_, other) => {
                let found = RawValue::from_toml(other).type_name();
                self.error(&value.span(), &full_name, format!("expected a table, not {found}"));
            }
        }
    }

    fn assign(&mut self, setting: &'static Setting, full_name: &str, value: &Spanned<DeValue<'a>>, layer: &mut Layer) {
        let source = self.locate(&value.span());
        match parse_entry(setting, RawValue::from_toml(value.get_ref()), &source) {
            Ok(entry) => {
                layer.insert(setting.name, entry);
            }
            Err(error) => {
                let item = error.item.and_then(|index| item_span(value.get_ref(), index));
                self.error(&item.unwrap_or_else(|| value.span()), full_name, error.message);
            }
        }
    }

    fn report_unknown(&mut self, section: Section<'_>, key: &Spanned<DeString<'a>>, name: &str, full_name: &str) {
        let names = section.names();
        let mut hint = suggest(key.get_ref(), names.iter().copied());
        if hint.is_empty() {
            hint = misplaced_hint(key.get_ref())
                .or_else(|| misplaced_hint(name))
                .unwrap_or_else(|| format!("; allowed here: {}", names.join(", ")));
        }
        self.error(&key.span(), full_name, format!("no such setting{hint}"));
    }
}

/// Returns a hint for a known setting that appears in the wrong table.
fn misplaced_hint(name: &str) -> Option<String> {
    let setting = SETTINGS.iter().find(|setting| setting.name == name)?;
    Some(match setting.level {
        Level::Top => format!(" here; `{name}` belongs at the top of the file, before any [section]"),
        Level::Route => format!(" here; `{name}` belongs in [defaults] or a [[route]]"),
        Level::Everywhere => format!(" here; `{name}` belongs at the top of the file, in [defaults] or in a [[route]]"),
        Level::RouteOnly => format!(" here; `{name}` belongs in a [[route]]"),
    })
}
