//! Generates `docs/oncekey.schema.json` and the tables of `docs/reference/configuration.md`, and compares the
//! schema with the parser.
//!
//! Names, defaults and descriptions come from `defaults.toml`. Types, keywords and ranges come from the
//! parser itself. Only the patterns for strings are written by hand, in `schema.toml`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::{Value as Json, json};
use toml::Value;

use super::all_settings::{allowed_values, keywords, limits, to_value};
use super::load_file;
use crate::config::layers::{Level, SETTINGS, Setting};
use crate::config::values::MAX_LIST_ITEMS;
use crate::config::values::quantities::{duration_in, size};

const SCHEMA: &str = "docs/oncekey.schema.json";
const REFERENCE: &str = "docs/reference/configuration.md";

static SYNTAX: LazyLock<Syntax> =
    LazyLock::new(|| toml::from_str(&read("gateway/src/config/tests/schema.toml")).unwrap());

/// The contents of `schema.toml`, which explains the fields.
#[derive(Deserialize)]
struct Syntax {
    text_samples: Vec<Value>,
    other_samples: Vec<Value>,
    fragments: BTreeMap<String, String>,
    rule: Vec<Rule>,
}

#[derive(Deserialize)]
struct Rule {
    settings: Vec<String>,
    pattern: Option<String>,
    forbidden: Option<String>,
    except: Option<Vec<String>>,
}

fn read(path: &str) -> String {
    fs::read_to_string(workspace().join(path)).expect(path)
}

fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn generate() -> Json {
    let mut schema = level_schema(Level::Top);
    schema["$schema"] = "http://json-schema.org/draft-07/schema#".into();
    schema["title"] = "oncekey configuration".into();
    let properties = &mut schema["properties"];
    properties["defaults"] = level_schema(Level::Defaults);
    properties["defaults"]["description"] = "Settings that every route inherits.".into();
    properties["route"] = json!({
        "description": "Requests to protect. Without a route, POST, PUT, PATCH and DELETE are protected on every path.",
        "type": "array",
        "items": level_schema(Level::Route),
    });
    schema
}

fn level_schema(level: Level) -> Json {
    let empty_table = || json!({ "type": "object", "additionalProperties": false, "properties": {} });
    let mut schema = empty_table();
    for setting in level.settings() {
        let mut table = &mut schema;
        let mut name = setting.name;
        if let Some((section, key)) = name.split_once('.') {
            table = table["properties"].as_object_mut().unwrap().entry(section).or_insert_with(empty_table);
            name = key;
        }
        table["properties"][name] = setting_schema(setting);
    }
    schema
}

fn setting_schema(setting: &Setting) -> Json {
    let mut schema = constraints(setting);
    let mut text = description(setting).to_owned();
    // Editors cannot follow the book's links, so keep only their text.
    while let Some(middle) = text.find("](") {
        let end = middle + text[middle..].find(')').unwrap();
        text.replace_range(middle..=end, "");
        text.remove(text[..middle].rfind('[').unwrap());
    }
    schema["description"] = format!("{text}\n\nAllowed: {}.", allowed_markdown(setting)).into();
    if shows_default(setting) {
        schema["default"] = json!(setting.example);
    } else if !setting.has_default {
        schema["examples"] = json!([setting.example]);
    }
    schema
}

/// Hides the built-in scope, which only `explain` and searches for a record use. It is an unauthenticated header, so a
/// reader or an editor that copied it would let strangers read responses.
fn shows_default(setting: &Setting) -> bool {
    setting.has_default && setting.name != "scope"
}

/// Returns the comment above the setting's first line in `defaults.toml`.
fn description(setting: &Setting) -> &'static str {
    let lines = include_str!("../defaults.toml").lines();
    let is_setting = |line: &str| line.trim_start_matches('#').starts_with(&format!("{} = ", setting.name));
    let above = lines.take_while(|line| !is_setting(line)).last();
    above.and_then(|line| line.strip_prefix("# ")).unwrap_or_else(|| panic!("{} has no description", setting.name))
}

/// Returns the allowed values from the parser's error message, with literal values formatted as code.
fn allowed_markdown(setting: &Setting) -> String {
    if let Some([min, max]) = limits(setting) {
        return format!("{min} to {max}");
    }
    let is_keyword = keywords(setting).is_some();
    let format_word = |word: &str| match word.trim_end_matches(',') {
        code if is_keyword || code.contains([':', '{']) && !code.starts_with('"') => {
            word.replace(code, &format!("`{code}`"))
        }
        _ => word.to_owned(),
    };
    allowed_values(setting).split(' ').map(format_word).collect::<Vec<_>>().join(" ")
}

/// Returns the reference with each table row rewritten from the setting that it names.
fn generate_reference() -> String {
    let mut missing: BTreeSet<_> = SETTINGS.iter().map(|setting| setting.name).collect();
    let rewrite = |line: &str| {
        let Some((name, _)) = line.strip_prefix("| `").and_then(|row| row.split_once('`')) else {
            return format!("{line}\n");
        };
        assert!(missing.remove(name), "{name} is not a setting, or has two rows");
        let setting = SETTINGS.iter().find(|setting| setting.name == name).unwrap();
        let default = if shows_default(setting) { format!("`{}`", setting.example) } else { "unset".to_owned() };
        format!("| `{name}` | {default} | {} | {} |\n", allowed_markdown(setting), description(setting))
    };
    let page = read(REFERENCE).lines().map(rewrite).collect();
    assert!(missing.is_empty(), "{REFERENCE} needs rows for {missing:?}");
    page
}

fn constraints(setting: &Setting) -> Json {
    if setting.example.is_bool() {
        return json!({ "type": "boolean" });
    }
    if let Some(words) = keywords(setting) {
        let is_number = setting.example.is_integer();
        let values: Vec<_> =
            words.iter().map(|word| if is_number { to_value(word) } else { word[..].into() }).collect();
        return json!({ "type": if is_number { "integer" } else { "string" }, "enum": values });
    }
    match limits(setting) {
        Some([min, max]) if setting.example.is_integer() => {
            json!({ "type": "integer", "minimum": to_value(&min), "maximum": to_value(&max) })
        }
        Some(limits) => quantity_constraints(setting, &limits),
        None => text_constraints(setting),
    }
}

/// Describes a duration or size. JSON Schema cannot compare strings, so the range becomes a pattern for each unit.
fn quantity_constraints(setting: &Setting, limits: &[String; 2]) -> Json {
    let amount = |text: &str| match duration_in(&text.into(), 0, u64::MAX) {
        Ok(duration) => duration.as_millis(),
        Err(_) => size(&text.into()).unwrap().unsigned_abs(),
    };
    let [min, max] = limits.each_ref().map(|limit| amount(limit));
    let (mut schema, units) = if limits[1].ends_with('B') {
        let schema = json!({ "type": ["string", "integer"], "minimum": min, "maximum": max });
        (schema, &["", "B", "KB", "MB", "GB", "KiB", "MiB", "GiB"][..])
    } else {
        (json!({ "type": "string" }), &["ms", "s", "m", "h", "d"][..])
    };
    let less_than = |limit: u128| {
        let forms = units.iter().map(|unit| numbers_below(limit.div_ceil(amount(&format!("1{unit}")))) + unit);
        format!(r"^\+?0*({})$", forms.collect::<Vec<_>>().join("|"))
    };
    schema["pattern"] = SYNTAX.fragments[if limits[1].ends_with('B') { "SIZE" } else { "DURATION" }][..].into();
    let mut rules = string_rules(setting);
    // The last alternative admits durations with several units.
    rules.push(json!({ "pattern": less_than(max + 1) + "|[a-z][0-9]" }));
    rules.extend((min > 0).then(|| json!({ "not": { "type": "string", "pattern": less_than(min) } })));
    schema["allOf"] = rules.into();
    schema
}

/// Returns a pattern for the numbers below `limit`: those with fewer digits, or a smaller digit after the same start.
fn numbers_below(limit: u128) -> String {
    let digits = limit.to_string();
    let last = digits.len() - 1;
    let mut forms = vec![format!("[0-9]{{0,{last}}}")];
    for (index, digit) in digits.bytes().enumerate().filter(|(_, digit)| *digit > b'0') {
        forms.push(format!("{}[0-{}][0-9]{{{}}}", &digits[..index], digit - b'1', last - index));
    }
    format!("({})", forms.join("|"))
}

/// Describes a string, a list or a table. Offers each form to the parser to learn which ones it accepts.
fn text_constraints(setting: &Setting) -> Json {
    let accepts = |value: Value| setting.validate(&value).is_ok();
    let supports = |value: Value| !setting.validate(&value).is_err_and(|error| is_about_type(&error, &value));
    let rules = string_rules(setting);
    let string = if rules.is_empty() { json!({}) } else { json!({ "allOf": rules }) };

    let mut schema = json!({});
    let mut types = Vec::new();
    if supports("text".into()) {
        types.push("string");
        schema = string.clone();
    }
    if supports(Value::Array(Vec::new())) {
        types.push("array");
        schema["items"] = string.clone();
        schema["items"]["type"] = "string".into();
        if accepts(vec![200].into()) {
            schema["items"] = json!({
                "type": ["integer", "string"], "minimum": 200, "maximum": 599, "pattern": "^[2-5]xx$",
            });
        }
        schema["maxItems"] = MAX_LIST_ITEMS.into();
        if !accepts(Value::Array(Vec::new())) {
            schema["minItems"] = 1.into();
        }
        if accepts(vec!["body"].into()) && !accepts(vec!["body", "body"].into()) {
            schema["uniqueItems"] = true.into();
        }
    }
    if supports(toml::Table::new().into()) {
        types.push("object");
        // Headers, either as a table or as "NAME: VALUE" items.
        schema["propertyNames"] = string;
        schema["additionalProperties"] = json!({ "type": "string", "pattern": "^[ -~]+$" });
        schema["items"]["pattern"] = ":".into();
    }
    schema["type"] = if let [only] = types[..] { only.into() } else { types.into() };
    schema
}

/// Returns whether the parser rejected the type of `value`, as in "expected a list, not a string".
fn is_about_type(error: &str, value: &Value) -> bool {
    let found = if value.is_array() { "list" } else { value.type_str() };
    error.starts_with("expected ") && error.contains(&format!(", not a {found};"))
}

/// Returns the schemas that a setting's string, or each string in its list, must satisfy.
fn string_rules(setting: &Setting) -> Vec<Json> {
    let expand = |pattern: &str| {
        SYNTAX.fragments.iter().fold(pattern.to_owned(), |text, (name, part)| text.replace(&format!("<{name}>"), part))
    };
    // JSON Schema has no flag for ignoring case.
    let any_case = |c: char| if c.is_ascii_lowercase() { format!("[{}{c}]", c.to_ascii_uppercase()) } else { c.into() };
    let mut schemas = Vec::new();
    for rule in SYNTAX.rule.iter().filter(|rule| rule.settings.iter().any(|name| name == setting.name)) {
        schemas.extend(rule.pattern.iter().map(|pattern| json!({ "pattern": expand(pattern) })));
        if let Some(pattern) = &rule.forbidden {
            let mut forbidden =
                json!({ "type": "string", "pattern": pattern.chars().map(any_case).collect::<String>() });
            if let Some(except) = &rule.except {
                forbidden["not"] = json!({ "enum": except });
            }
            schemas.push(json!({ "not": forbidden }));
        }
    }
    schemas
}

/// A JSON Schema validator for TOML documents.
struct Validator {
    schemas: boon::Schemas,
    root: boon::SchemaIndex,
}

impl Validator {
    fn new() -> Self {
        let (mut compiler, mut schemas) = (boon::Compiler::new(), boon::Schemas::new());
        compiler.add_resource("urn:oncekey:schema", generate()).unwrap();
        let root = compiler.compile("urn:oncekey:schema", &mut schemas).unwrap();
        Self { schemas, root }
    }

    fn validate(&self, text: &str) -> Result<(), String> {
        let document = json!(text.parse::<toml::Table>().expect(text));
        self.schemas.validate(&document, self.root).map_err(|error| format!("{error:#}"))
    }
}

/// Returns the configuration files under `directory`, and the TOML blocks of its Markdown files.
fn configurations(directory: &Path) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap();
        let extension = path.extension().unwrap_or_default();
        if path.is_dir() && !name.starts_with('.') && name != "node_modules" {
            found.extend(configurations(&path));
        } else if name.starts_with("oncekey") && extension == "toml" {
            found.push((path.clone(), fs::read_to_string(&path).unwrap()));
        } else if extension == "md" {
            let page = fs::read_to_string(&path).unwrap();
            let blocks = page.split("```toml\n").skip(1).map(|rest| rest.split("```").next().unwrap());
            let blocks = blocks.filter(|block| !block.contains("[dependencies]"));
            found.extend(blocks.map(|block| (path.clone(), block.to_owned())));
        }
    }
    found
}

#[test]
fn schema_and_reference_are_current() {
    let mut schema = generate();
    schema.sort_all_objects();
    for (path, expected) in [(SCHEMA, format!("{schema:#}\n")), (REFERENCE, generate_reference())] {
        if std::env::var_os("UPDATE_SCHEMA").is_some() {
            fs::write(workspace().join(path), &expected).unwrap();
        }
        let is_current = read(path) == expected;
        assert!(is_current, "{path} is out of date; run this test with UPDATE_SCHEMA=1");
    }
}

#[test]
fn schema_accepts_the_documented_configurations() {
    let validator = Validator::new();
    let found = ["docs", "examples", "deploy"].map(|name| configurations(&workspace().join(name))).concat();
    assert!(found.len() > 35, "only {} configurations were found", found.len());
    for (path, text) in found {
        validator.validate(&text).unwrap_or_else(|error| panic!("{}: {error}\n{text}", path.display()));
    }
}

#[test]
#[ignore = "slow"]
fn schema_and_parser_agree_on_values() {
    let validator = Validator::new();
    let mut differences = Vec::new();
    for setting in SETTINGS.iter() {
        let limits = limits(setting);
        let is_text = limits.is_none() && keywords(setting).is_none();
        let mut values = if is_text { SYNTAX.text_samples.clone() } else { SYNTAX.other_samples.clone() };
        if constraints(setting).get("items").is_some() {
            values.extend(values.clone().into_iter().map(|value| vec![value].into()));
        }
        values.extend(limits.into_iter().flatten().map(|limit| to_value(&limit)));
        values.push(setting.example.clone());
        let heading = match setting.level {
            Level::Top => "",
            Level::Defaults => "[defaults]",
            Level::Route => "[[route]]",
        };
        for value in values {
            let line = format!("{} = {value}", setting.name);
            let parsed = setting.validate(&value);
            if parsed.is_ok() != validator.validate(&format!("{heading}\n{line}")).is_ok() {
                differences.push(format!("{line}: the parser returns {parsed:?}"));
            }
        }
    }
    assert!(differences.is_empty(), "the schema disagrees on:\n{}", differences.join("\n"));
}

#[test]
fn schema_and_parser_reject_unknown_and_misplaced_settings() {
    let validator = Validator::new();
    for text in [
        "listn = '127.0.0.1:8080'",
        "ttl = '48h'",
        "admin.tokn = 'env:TOKEN'",
        "defaults.path = '/orders'",
        "route = [{ fingerprint.ignored = [] }]",
        "route.path = '/orders'",
    ] {
        load_file(text).expect_err(text);
        validator.validate(text).expect_err(text);
    }
}
