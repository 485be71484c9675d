//! Generates `docs/oncekey.schema.json` and compares it with the parser.
//!
//! Names and defaults come from `defaults.toml`, and descriptions from `docs/configuration.md`. Types,
//! keywords and ranges come from the parser itself. Only the patterns for strings are written here.
//! The schema may accept a value that the parser rejects, but never the reverse.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value as Json, json};
use toml::Value;

use super::all_settings::{allowed_values, keywords, limits, reference_rows, to_value};
use super::load_file;
use crate::config::layers::{Level, SETTINGS, Setting};
use crate::config::values::MAX_LIST_ITEMS;

const SCHEMA: &str = "docs/oncekey.schema.json";

const DURATION: &str = "^([0-9]+(ms|s|m|h|d))+$";
const SIZE: &str = r"^\+?[0-9]+(B|[KMG]i?B)?$";

fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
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
    schema["description"] = description(setting).into();
    if setting.has_default {
        schema["default"] = json!(setting.example);
    } else {
        schema["examples"] = json!([setting.example]);
    }
    schema
}

/// Returns the description and the allowed values from the reference, as Markdown without links.
fn description(setting: &Setting) -> String {
    let cells: Vec<_> = reference_rows()[setting.name].trim_end_matches(" |").split(" | ").collect();
    let mut text = format!("{}\n\nAllowed: {}.", cells[2], cells[1]);
    while let Some(middle) = text.find("](") {
        let end = middle + text[middle..].find(')').unwrap();
        text.replace_range(middle..=end, "");
        text.remove(text[..middle].rfind('[').unwrap());
    }
    text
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
        Some(_) if allowed_values(setting).starts_with("a size") => {
            json!({ "type": ["string", "integer"], "pattern": SIZE, "minimum": 0 })
        }
        Some(_) => json!({ "type": "string", "pattern": DURATION }),
        None => text_constraints(setting),
    }
}

/// Describes a string, a list or a table. Offers each form to the parser to learn which ones it accepts.
fn text_constraints(setting: &Setting) -> Json {
    let accepts = |value: Value| setting.validate(&value).is_ok();
    let supports = |value: Value| !setting.validate(&value).is_err_and(|error| is_about_type(&error, &value));
    let string = pattern(setting.name).map_or_else(|| json!({}), |pattern| json!({ "pattern": pattern }));

    let mut schema = json!({});
    let mut types = Vec::new();
    if supports("text".into()) {
        types.push("string");
        schema = string.clone();
    }
    if supports(Value::Array(Vec::new())) {
        types.push("array");
        schema["items"] = string;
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
    }
    if supports(toml::Table::new().into()) {
        types.push("object");
        schema["additionalProperties"] = json!({ "type": "string" });
    }
    schema["type"] = if let [only] = types[..] { only.into() } else { types.into() };
    schema
}

/// Returns whether the parser rejected the type of `value`, as in "expected a list, not a string".
fn is_about_type(error: &str, value: &Value) -> bool {
    let found = if value.is_array() { "list" } else { value.type_str() };
    error.starts_with("expected ") && error.contains(&format!(", not a {found};"))
}

/// Returns the pattern for a setting's string, or for the strings in its list.
fn pattern(name: &str) -> Option<&'static str> {
    Some(match name {
        "listen" | "admin.listen" => r"^([0-9.]+|\[.+\]):[0-9]+$",
        "upstream" => r"^\s*([Hh][Tt][Tt][Pp][Ss]?://|unix:).",
        "auth.url" => r"^\s*[Hh][Tt][Tt][Pp][Ss]?:.",
        "store" => "^(memory:$|(sqlite|postgres(ql)?|(redis|valkey)[a-z+-]*|env|file):.)",
        "redis_lock" => "^((redis|valkey)[a-z+-]*|env|file):.",
        "namespace" => "^[A-Za-z0-9._-]{1,64}$",
        "admin.token" | "admin.read_token" | "encryption.keys" => "^(env|file):.",
        "path" | "operations_path" => "^/",
        "methods" => "^[^a-z ]+$",
        "key_from" => "^((header|query|form|json):|body$)",
        "scope" => "^((auth|jwt|header|secret-header|cookie|static):.+|client-cert|authorization|path|stripe-account)$",
        _ => return None,
    })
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
fn schema_is_current() {
    let path = workspace().join(SCHEMA);
    let mut schema = generate();
    schema.sort_all_objects();
    let expected = format!("{schema:#}\n");
    if std::env::var_os("UPDATE_SCHEMA").is_some() {
        fs::write(&path, &expected).unwrap();
    }
    let is_current = fs::read_to_string(path).unwrap() == expected;
    assert!(is_current, "{SCHEMA} is out of date; run `UPDATE_SCHEMA=1 cargo xtask test schema_is_current`");
}

#[test]
fn schema_accepts_the_documented_configurations() {
    let validator = Validator::new();
    let found = ["docs", "examples", "deploy"].map(|name| configurations(&workspace().join(name))).concat();
    assert!(found.len() > 40, "only {} configurations were found", found.len());
    for (path, text) in found {
        validator.validate(&text).unwrap_or_else(|error| panic!("{}: {error}\n{text}", path.display()));
    }
}

#[test]
fn schema_accepts_what_the_parser_accepts() {
    let validator = Validator::new();
    let unusual = [
        "listen = '[::1]:80'",
        "upstream = ['HTTPS://api', 'unix:api.sock']",
        "upstream = 'http://one, http://two'",
        "store = 'memory:'",
        "store = 'postgresql://db/shop'",
        "store = 'redis+unix:///run/redis.sock'",
        "store = 'redis-sentinel://one,two/main'",
        "store = 'file:/run/secrets/store'",
        "redis_lock = 'valkeys://cache'",
        "redis_lock = 'env:CACHE_URL'",
        "shutdown_timeout = '1h30m500ms'",
        "max_buffer_size = 1000000",
        "max_buffer_size = '+1000000'",
        "max_buffer_size = '10MB'",
        "jwt.audience = 'orders'",
        "methods = ['M-SEARCH']",
        "key_from = 'query:id'",
        "retry_status = [429, '5xx']",
        "error_headers = ['Vary: Origin']",
        "fingerprint.ignore = ['/at', 'form:csrf']",
        "scope = ['auth:A', 'jwt:sub', 'header:B', 'secret-header:C', 'cookie:d', 'static:e']",
        "scope = ['client-cert', 'authorization', 'path', 'stripe-account']",
    ];
    let mut cases: Vec<_> = SETTINGS.iter().map(|setting| (setting, setting.example.clone())).collect();
    for line in unusual {
        let (name, value) = line.split_once(" = ").unwrap();
        cases.push((SETTINGS.iter().find(|setting| setting.name == name).unwrap(), value.parse().unwrap()));
    }
    for setting in SETTINGS.iter() {
        cases.extend(limits(setting).into_iter().flatten().map(|limit| (setting, to_value(&limit))));
    }
    for (setting, value) in cases {
        let heading = match setting.level {
            Level::Top => "",
            Level::Defaults => "[defaults]",
            Level::Route => "[[route]]",
        };
        let text = format!("{heading}\n{} = {value}", setting.name);
        setting.validate(&value).expect(&text);
        validator.validate(&text).expect(&text);
        validator.validate(&format!("{heading}\n{} = 1.5", setting.name)).expect_err(setting.name);
    }
}

#[test]
fn schema_and_parser_reject_mistakes() {
    let validator = Validator::new();
    for text in [
        "listn = '127.0.0.1:8080'",
        "ttl = '48h'",
        "admin.tokn = 'env:TOKEN'",
        "defaults.path = '/orders'",
        "route = [{ fingerprint.ignored = [] }]",
        "route.path = '/orders'",
        "listen = 'localhost:8080'",
        "upstream = 'api:3000'",
        "upstream = []",
        "upstream_http = 2",
        "store = 'mysql://db/shop'",
        "lease = 30",
        "lease = '30 seconds'",
        "max_buffer_size = '1mb'",
        "store_connections = 3",
        "store_connections = 1001",
        "auto_migrate = 'yes'",
        "admin.token = 'inline-secret'",
        "assume_guarantee = true",
        "defaults.key = 'requird'",
        "defaults.scope = 'authorization'",
        "defaults.scope = []",
        "defaults.scope = ['X-Account-Id']",
        "defaults.retry_status = [600]",
        "defaults.retry_status = ['6xx']",
        "defaults.in_progress_status = 200",
        "defaults.error_headers = { X-Limit = 1 }",
        "route = [{ path = 'orders' }]",
        "route = [{ methods = ['post'] }]",
    ] {
        load_file(text).expect_err(text);
        validator.validate(text).expect_err(text);
    }
}
