//! Reads the configuration file and records the position of each value for error messages.
//!
//! The top level, `[defaults]` and each `[[route]]` are read into separate layers of `Layers`
//! (see `layers.rs`). Other tables are flattened into dotted names, such as `admin.listen`. Reading
//! continues after an invalid value, so that the user sees all errors at once.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use serde::Deserialize as _;
use toml::de::{DeArray, DeTable, DeValue, ValueDeserializer};
use toml::{Spanned, Value};

use crate::config::diagnostic::{ConfigSource, Diagnostic, suggest};
use crate::config::layers::{Layer, Layers, Level, RouteSection, SETTINGS, Setting};
use crate::config::values::MAX_LIST_ITEMS;

const MAX_FILE_BYTES: u64 = 4 * 1024 * 1024;

const MAX_ROUTES: usize = 1000;

/// Limits the reported syntax errors, since one mistake often causes many more.
const MAX_SYNTAX_ERRORS: usize = 10;

/// Reads the configuration file.
pub(crate) fn read(path: &Path) -> Result<String, Diagnostic> {
    let to_error = |message| Diagnostic::for_file(path, message);
    let unreadable = |error| to_error(format!("cannot read file: {error}"));
    let size = std::fs::metadata(path).map_err(unreadable)?.len();
    if size > MAX_FILE_BYTES {
        return Err(to_error(format!("the file is {size} bytes; the limit is {MAX_FILE_BYTES}")));
    }
    std::fs::read_to_string(path).map_err(unreadable)
}

/// Merges the file's settings into `layers` and returns all errors.
pub(crate) fn apply(name: &str, text: &str, layers: &mut Layers) -> Vec<Diagnostic> {
    layers.file_is_blank = text.trim().is_empty();
    let mut reader = Reader { name: name.into(), text, errors: Vec::new() };
    let (document, syntax_errors) = DeTable::parse_recoverable(text);
    if syntax_errors.is_empty() {
        reader.read_document(document.into_inner(), layers);
    }
    for error in syntax_errors.iter().take(MAX_SYNTAX_ERRORS) {
        reader.error(&error.span().unwrap_or(0..0), "", format!("invalid TOML: {}", error.message()));
    }
    reader.errors.sort();
    reader.errors
}

struct Reader<'a> {
    name: Arc<str>,
    text: &'a str,
    errors: Vec<Diagnostic>,
}

impl Reader<'_> {
    fn locate(&self, span: &Range<usize>) -> ConfigSource {
        let before = self.text.get(..span.start).unwrap_or(self.text);
        let line = before.matches('\n').count() + 1;
        let column = before.rsplit('\n').next().unwrap_or(before).chars().count() + 1;
        ConfigSource::File { name: Arc::clone(&self.name), line, column }
    }

    fn error(&mut self, span: &Range<usize>, key: &str, message: impl Into<String>) {
        self.errors.push(Diagnostic::new(&self.locate(span), key, message));
    }

    fn read_document(&mut self, mut document: DeTable<'_>, layers: &mut Layers) {
        if let Some(defaults) = document.remove("defaults") {
            match defaults.get_ref() {
                DeValue::Table(table) => self.read_table(Level::Defaults, "", table, &mut layers.defaults),
                _ => self.error(&defaults.span(), "defaults", "expected a table: [defaults]"),
            }
        }
        if let Some((key, routes)) = document.remove_entry("route") {
            match routes.get_ref() {
                DeValue::Array(tables) if tables.is_empty() => {}
                DeValue::Array(tables) => layers.routes = self.read_routes(tables),
                _ => self.error(&key.span(), "route", "expected an array of tables: [[route]]"),
            }
        }
        self.read_table(Level::Top, "", &document, &mut layers.top);
    }

    fn read_routes(&mut self, tables: &DeArray<'_>) -> Vec<RouteSection> {
        if let Some(excess) = tables.get(MAX_ROUTES) {
            self.error(&excess.span(), "route", format!("more than {MAX_ROUTES} routes"));
        }
        let routes = tables.iter().take(MAX_ROUTES).map(|route| {
            let mut overrides = Layer::default();
            match route.get_ref() {
                DeValue::Table(table) => self.read_table(Level::Route, "", table, &mut overrides),
                _ => self.error(&route.span(), "route", "expected a table: [[route]]"),
            }
            RouteSection { source: self.locate(&route.span()), overrides }
        });
        without_redundant_routes(routes.collect())
    }

    /// Reads a table whose setting names start with `prefix`, such as `admin.`.
    fn read_table(&mut self, level: Level, prefix: &str, table: &DeTable<'_>, layer: &mut Layer) {
        for (key, value) in table {
            let name = format!("{prefix}{key}");
            let section = format!("{name}.");
            if let Some(setting) = level.find(&name) {
                match parse_value(setting, value) {
                    Ok(parsed) => layer.set(setting.name, parsed, self.locate(&value.span())),
                    Err(error) => self.error(&error.span(), &level.qualify(&name), error.into_inner()),
                }
            } else if allowed_keys(level, &section).is_empty() {
                self.error(&key.span(), &level.qualify(&name), unknown_key_message(level, prefix, key.get_ref()));
            } else if let DeValue::Table(table) = value.get_ref() {
                self.read_table(level, &section, table, layer);
            } else {
                let message = format!("expected a table; allowed in it: {}", allowed_keys(level, &section).join(", "));
                self.error(&value.span(), &level.qualify(&name), message);
            }
        }
    }
}

/// Leaves out each `[[route]]` without settings if another route already matches every write (protocol rule K9).
///
/// Such a route only asks to keep all other paths protected. Most examples in the guides end with one, and would
/// otherwise conflict with the file that it is pasted into.
fn without_redundant_routes(mut routes: Vec<RouteSection>) -> Vec<RouteSection> {
    let has_settings = |route: &RouteSection| !route.overrides.entries.is_empty();
    let matches_all = |route: &RouteSection| !route.overrides.contains("path") && !route.overrides.contains("methods");
    while routes.iter().filter(|route| matches_all(route)).count() > 1
        && let Some(index) = routes.iter().rposition(|route| !has_settings(route))
    {
        routes.remove(index);
    }
    routes
}

fn parse_value(setting: &Setting, spanned: &Spanned<DeValue<'_>>) -> Result<Value, Spanned<String>> {
    let value = Value::deserialize(ValueDeserializer::from(spanned.clone()))
        .map_err(|_| Spanned::new(spanned.span(), "the number is too large".to_owned()))?;
    let Err(message) = setting.validate(&value) else { return Ok(value) };
    let invalid_item = find_invalid_item(setting, &value, &message).and_then(|index| spanned.get_ref().get(index));
    Err(Spanned::new(invalid_item.unwrap_or(spanned).span(), message))
}

/// Returns the index of the list item that caused the error `message`, by validating each item alone.
/// Returns `None` if no single item is at fault.
fn find_invalid_item(setting: &Setting, value: &Value, message: &str) -> Option<usize> {
    let items = value.as_array()?;
    let gives_same_error = |items: Vec<Value>| setting.validate(&items.into()).is_err_and(|error| error == message);
    if items.len() > MAX_LIST_ITEMS || gives_same_error(Vec::new()) {
        return None;
    }
    items.iter().position(|item| gives_same_error(vec![item.clone()]))
}

/// Returns the keys allowed in the table whose setting names start with `prefix`.
fn allowed_keys(level: Level, prefix: &str) -> Vec<&'static str> {
    let names = level.settings().filter_map(|setting| setting.name.strip_prefix(prefix));
    let mut keys: Vec<_> = names.filter_map(|name| name.split('.').next()).collect();
    keys.dedup();
    if level == Level::Top && prefix.is_empty() {
        keys.extend(["defaults", "route"]);
    }
    keys
}

fn unknown_key_message(level: Level, prefix: &str, key: &str) -> String {
    let allowed = allowed_keys(level, prefix);
    let suggestion = suggest(key, allowed.iter().copied());
    if !suggestion.is_empty() {
        return format!("no such setting{suggestion}");
    }
    let levels: Vec<_> = SETTINGS.iter().filter(|setting| setting.name == key).map(|setting| setting.level).collect();
    let location = match levels[..] {
        [] => return format!("no such setting; allowed here: {}", allowed.join(", ")),
        [Level::Top] => "at the top of the file, before any [section]",
        [Level::Defaults] => "in [defaults] or a [[route]]",
        [Level::Route] => "in a [[route]]",
        _ => "at the top of the file, in [defaults] or in a [[route]]",
    };
    format!("no such setting here; `{key}` belongs {location}")
}
