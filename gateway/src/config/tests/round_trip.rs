//! The output of `check-config` parses back to the same configuration.

use super::{load_file, load_with};
use crate::config::overrides::variables;
use crate::config::{Environment, Flag};

/// The example file from the documentation.
const EXAMPLE: &str = include_str!("../../../../docs/oncekey.example.toml");

/// A file that overrides many defaults.
const CUSTOMIZED: &str = r#"
listen = "[::1]:18080"
store = 'sqlite:C:\data "x".db'
node_lease = "1m30s"
max_buffer_size = 1000000000
single_node = true
sweep = { interval = "90s", batch_size = 5 }
admin.token = "file:/run/secrets/token"
upstream = "https://api.internal"

[encryption]
keys = ["env:NEW", "file:/run/secrets/old"]
unencrypted = "refuse"

[jwt]
jwks = "file:/etc/oncekey/keys.json"
issuer = "https://issuer.example"
audience = ["orders", "pay"]
leeway = "5s"

[tls]
cert = "server.pem"
key = "server.key"
client_ca = "clients.pem"

[upstream_tls]
ca = "upstream.pem"
server_name = "api.example"

[defaults]
scope = ["jwt:sub", "header:x-merchant-id", "static:a,b # c"]
retry_status = [429, "5xx"]
drop_headers = []
fingerprint.headers = ["Accept-Language"]
fingerprint.ignore = ["/meta/trace id", "/a~1b,\"c\""]

[[route]]
path = "/orders/{id}/{*rest}"
methods = ["POST"]
fingerprint = { ignore = [], headers = [] }

[[route]]
scope = ["jwt:sub", "client-cert"]
stream = true
on_unknown = "retry"
forward_key_as = ["Idempotence-Key"]
"#;

fn strip_comments(output: &str) -> Vec<String> {
    output
        .lines()
        .map(|line| line.rsplit_once("  # ").map_or(line, |(setting, _)| setting).trim_end().to_owned())
        .collect()
}

#[test]
fn printed_config_round_trips() {
    for text in ["", EXAMPLE, CUSTOMIZED] {
        let first = load_file(text).expect(text);
        let output = first.to_toml();
        let second = load_file(&output).expect(&output);
        assert_eq!(strip_comments(&first.to_toml()), strip_comments(&second.to_toml()));
        assert_eq!(format!("{first:?}"), format!("{second:?}"));
    }
}

#[test]
fn overrides_round_trip() {
    let flags = vec![Flag { name: "--admin", setting: "admin.listen", text: "127.0.0.1:1".to_owned() }];
    let environment = Environment::from([("ONCEKEY_STREAM", "true"), ("ONCEKEY_UNKNOWN_STATUS", "504,4xx")]);
    let first = load_with("", environment, flags).expect("valid config");
    let second = load_file(&first.to_toml()).expect("valid config");
    assert_eq!(format!("{first:?}"), format!("{second:?}"));
}

#[test]
fn example_matches_defaults_plus_its_routes() {
    let example = load_file(EXAMPLE).expect("valid config");
    let built_in = load_file(
        "defaults.scope = ['secret-header:X-Api-Key']\n\
         [[route]]\nmethods = [\"POST\"]\npath = \"/orders\"\nkey = \"required\"\n[[route]]\n",
    )
    .expect("valid config");
    assert_eq!(format!("{example:?}"), format!("{built_in:?}"));
    assert!(example.warnings.is_empty());
}

#[test]
fn unset_settings_are_printed() {
    let output = load_file("").expect("valid config").to_toml();
    let printed = output.lines().filter(|line| line.contains(" = ") || line.contains(" is not set ")).count();
    assert_eq!(printed, variables().len(), "{output}");
}

#[test]
fn every_line_shows_its_source() {
    let output = load_file(CUSTOMIZED).expect("valid config").to_toml();
    for line in output.lines().filter(|line| line.contains(" = ")) {
        let origin = line.rsplit_once("  # ").expect(line).1;
        assert!(origin == "default" || origin.starts_with("file oncekey.toml:"), "{line}");
    }
    assert!(output.contains("\n[[route]]  # file oncekey.toml:"), "{output}");
}

#[test]
fn store_password_is_never_printed() {
    let text = "store = 'postgres://me:s3cret@db,other:5433/x?password=s3cret'\nredis_lock = 'redis://me:s3cret@cache'";
    let loaded = load_file(text).expect("valid config");
    let output = loaded.to_toml();
    assert!(output.contains("store = \"postgres://db:5432,other:5433/x\""), "{output}");
    assert!(!output.contains("s3cret") && !output.contains("me:"), "{output}");
    assert!(!format!("{loaded:?}").contains("s3cret"));
}

#[test]
fn query_of_a_url_is_never_printed() {
    let text = "[auth]\nurl = 'http://auth/check?token=s3cret'\n\
                [jwt]\njwks = 'https://id/keys?key=s3cret'\nissuer = 'id'\naudience = ['shop']";
    let loaded = load_file(text).expect("valid config");
    let output = loaded.to_toml();
    assert!(output.contains("url = \"http://auth/check\"") && !output.contains("s3cret"), "{output}");
    assert_eq!(loaded.settings.jwt_jwks.expect("key set").to_string(), "https://id/keys");
}
