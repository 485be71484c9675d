//! Renders the effective configuration as TOML, annotated with each value's source.

use toml::Value;

use crate::config::address::{parse_http_url, without_query};
use crate::config::diagnostic::ConfigSource;
use crate::config::layers::{Entry, Layer, Layers, Level, RouteSection, STATUS_LISTS, STORE_URLS};
use crate::config::{Config, StoreUrl};

/// Assignments are padded to at most this width, so that one long value does not push all comments out.
const MAX_ALIGNED_WIDTH: usize = 60;

impl Config {
    /// Renders the configuration. Secrets appear only as references, and URLs are redacted.
    pub(crate) fn to_toml(&self) -> String {
        let mut lines = top_level_lines(&self.layers.top);
        lines.extend(defaults_lines(&self.layers));
        lines.extend(self.layers.routes.iter().flat_map(route_lines));
        lines.join("\n") + "\n"
    }
}

fn setting_names(level: Level) -> impl Iterator<Item = &'static str> {
    level.settings().map(|setting| setting.name)
}

/// Returns the section of a dotted name, such as `admin` for `admin.listen`.
fn section_of(name: &str) -> Option<&str> {
    name.split_once('.').map(|(section, _)| section)
}

/// Renders the top-level settings, with a heading before each section.
fn top_level_lines(top: &Layer) -> Vec<String> {
    let names: Vec<_> = setting_names(Level::Top).collect();
    let mut lines = Vec::new();
    for group in names.chunk_by(|a, b| section_of(a) == section_of(b)) {
        let mut prefix = String::new();
        if let Some(section) = section_of(group[0]) {
            lines.push(format!("\n[{section}]"));
            prefix = format!("{section}.");
        }
        lines.extend(format_table(top, &prefix, group.iter().copied()));
    }
    lines
}

fn defaults_lines(layers: &Layers) -> Vec<String> {
    let mut lines = vec!["\n[defaults]".to_owned()];
    let is_inherited = |name: &str| layers.top.contains(name) && !layers.defaults.contains(name);
    let defaults: Vec<_> = setting_names(Level::Defaults).filter(|name| !is_inherited(name)).collect();
    // If a status is in two lists, such as `retry_status` and `unknown_status`, a list that the user
    // wrote wins over a built-in one. Printing a built-in list as a setting would make it count as
    // written when the output is loaded again. If the user wrote any list, the built-in ones are
    // therefore printed as comments.
    let has_explicit_list = STATUS_LISTS
        .iter()
        .any(|name| layers.defaults.is_set(name) || layers.routes.iter().any(|route| route.overrides.contains(name)));
    for (name, line) in defaults.iter().zip(format_table(&layers.defaults, "", defaults.iter().copied())) {
        // Leave out the built-in scope. It would count as the user's choice when the output is loaded again.
        if *name == "scope" && !layers.defaults.is_set(name) {
            lines.push("# scope is not set  # default".to_owned());
            continue;
        }
        let as_comment = has_explicit_list && STATUS_LISTS.contains(name) && !layers.defaults.is_set(name);
        lines.push(if as_comment { format!("# {line}") } else { line });
    }
    lines
}

fn route_lines(route: &RouteSection) -> Vec<String> {
    let heading = match &route.source {
        ConfigSource::Default => "\n# no [[route]]: POST, PUT, PATCH and DELETE are protected on every path".into(),
        source => format!("\n[[route]]  # {}", source.origin()),
    };
    let overridden = setting_names(Level::Route).filter(|name| route.overrides.contains(name));
    let mut lines = vec![heading];
    lines.extend(format_table(&route.overrides, "", overridden));
    lines
}

/// Returns one line per setting, with `prefix` removed from the names and the sources aligned.
fn format_table<'a>(layer: &Layer, prefix: &str, names: impl Iterator<Item = &'a str>) -> Vec<String> {
    let rows: Vec<_> = names.map(|name| format_setting(&name[prefix.len()..], layer.get(name))).collect();
    let width = rows.iter().map(|(text, _)| text.chars().count()).max().unwrap_or(0).min(MAX_ALIGNED_WIDTH);
    rows.iter().map(|(text, origin)| format!("{text:width$}  # {origin}")).collect()
}

/// Returns the assignment and its comment.
fn format_setting(key: &str, entry: Option<&Entry>) -> (String, String) {
    let Some(Entry { value, source }) = entry else { return (format!("# {key} is not set"), "default".to_owned()) };
    if let Some(url) = value.as_str().filter(|url| matches!(key, "url" | "jwks") && parse_http_url(url).is_ok())
        && without_query(url) != url
    {
        let comment = format!("{}; parameters are hidden", source.origin());
        return (format!("{key} = {}", Value::from(without_query(url))), comment);
    }
    let url =
        value.as_str().filter(|_| STORE_URLS.contains(&key)).map(|url| url.parse().expect("the URL was validated"));
    let Some(url @ (StoreUrl::Postgres(_) | StoreUrl::Redis(_))) = url else {
        return (format!("{key} = {value}"), source.origin());
    };
    let comment = format!("{}; user, password and parameters are hidden", source.origin());
    (format!("{key} = {}", Value::from(url.to_string())), comment)
}
