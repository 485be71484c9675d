//! The exact text of configuration errors.

use super::{load_error, load_with};
use crate::config::Environment;

/// Pairs of file contents and the expected error, without the file name.
/// An error reads `LINE:COLUMN: SETTING: MESSAGE`.
const CASES: &[(&str, &str)] = &[
    ("listn = 1", "1:1: listn: no such setting; did you mean `listen`?"),
    (
        "\n  upstream-idle-timeout = \"1s\"",
        "2:3: upstream-idle-timeout: no such setting; did you mean `upstream_idle_timeout`?",
    ),
    ("[admin]\nport = 1", "2:1: admin.port: no such setting; allowed here: listen, token, read_token"),
    ("[swep]\ninterval = \"1s\"", "1:2: swep: no such setting; did you mean `sweep`?"),
    ("[[routes]]\npath = \"/\"", "1:3: routes: no such setting; did you mean `route`?"),
    (
        "[admin]\nnamespace = \"x\"",
        "2:1: admin.namespace: no such setting here; `namespace` belongs at the top of the file, before any [section]",
    ),
    (
        "duplicate_wait = \"1s\"",
        "1:1: duplicate_wait: no such setting here; `duplicate_wait` belongs in [defaults] or a [[route]]",
    ),
    ("[defaults]\npath = \"/\"", "2:1: defaults.path: no such setting here; `path` belongs in a [[route]]"),
    ("[route]\npath = \"/\"", "1:2: route: expected an array of tables: [[route]]"),
    ("route = [1]", "1:10: route: expected a table: [[route]]"),
    ("defaults = 1", "1:12: defaults: expected a table: [defaults]"),
    ("admin = \"127.0.0.1:1\"", "1:9: admin: expected a table; allowed in it: listen, token, read_token"),
    ("[tls]\nkeys = 1", "2:1: tls.keys: no such setting; did you mean `key`?"),
    ("[encryption]\nkeys = []", "2:8: encryption.keys: the list is empty; allowed: a list of env:NAME, file:PATH"),
    ("[tls]\ndurability = \"always\"", "2:1: tls.durability: no such setting; allowed here: cert, key, client_ca"),
    (
        "[encryption]\nunencrypted = \"sync\"",
        "2:15: encryption.unencrypted: `sync` is not a valid value; allowed: read, refuse",
    ),
    (
        "[defaults]\nfingerprint = []",
        "2:15: defaults.fingerprint: expected a table; allowed in it: ignore, headers, host",
    ),
    (
        "[jwt]\njwks = \"http://issuer.example/jwks\"",
        "2:8: jwt.jwks: http:// is only allowed for loopback addresses, because an attacker who replaces the keys in \
         transit could forge any scope; allowed: file:PATH, https://HOST/PATH, or http:// on loopback",
    ),
    (
        "[jwt]\naudience = [\"a\", \"\"]",
        "2:18: jwt.audience: the string is empty; allowed: a string or a list of strings",
    ),
    (
        "[[route]]\nforward_key_as = [\"Idempotence-Key\", \"Authorization\"]",
        "2:38: route.forward_key_as: `Authorization` is a reserved header; allowed: a list of header names, except framing and credential headers",
    ),
    (
        "[[route]]\nforward_key_as = [\"Oncekey-Attempt\"]",
        "2:19: route.forward_key_as: `Oncekey-Attempt` is a reserved header; allowed: a list of header names, except framing and credential headers",
    ),
    (
        "[[route]]\nfingerprint = { headers = [\"X-A\", \"authorization\"] }",
        "2:35: route.fingerprint.headers: Authorization cannot be part of the fingerprint; allowed: a list of header names, without Authorization",
    ),
    (
        "[[route]]\nfingerprint = { ignore = [\"/a\", \"\"] }",
        "2:33: route.fingerprint.ignore: `` can't be ignored: an empty pointer refers to the whole body; allowed: a list of form:NAME, query:NAME and JSON pointers (RFC 6901), like \"/meta/trace\"",
    ),
    (
        "[defaults]\nfingerprint.ignore = [\"meta.trace\"]",
        "2:23: defaults.fingerprint.ignore: `meta.trace` can't be ignored: a pointer must start with `/`; allowed: a list of form:NAME, query:NAME and JSON pointers (RFC 6901), like \"/meta/trace\"",
    ),
    (
        "[defaults]\nfingerprint.ignore = [\"/a~b\"]",
        "2:23: defaults.fingerprint.ignore: `/a~b` can't be ignored: invalid escape; write `~` as `~0` and `/` within a name as `~1`; allowed: a list of form:NAME, query:NAME and JSON pointers (RFC 6901), like \"/meta/trace\"",
    ),
    (
        "[[route]]\nkey_from = [\"json:id\"]",
        "2:13: route.key_from: `json:id` is not a valid key source: a pointer must start with `/`; allowed: a list of header:NAME, query:NAME, form:NAME, json:POINTER, body",
    ),
    (
        "[[route]]\nkey_from = [\"header:Cookie\"]",
        "2:13: route.key_from: `header:Cookie` uses a reserved header; allowed: a list of header:NAME, query:NAME, form:NAME, json:POINTER, body",
    ),
    ("[[route]]\npath = \"/a\"\n[[route]]\npath = \"/A/\"", "4:8: route: POST /A/ is protected by two routes"),
    ("[[route]]\nfingerprint.header = []", "2:13: route.fingerprint.header: no such setting; did you mean `headers`?"),
    (
        "max_buffer_size = \"1MB/s\"",
        "1:19: max_buffer_size: `1MB/s` is not a whole number of B, KB, MB, GB, KiB, MiB or GiB; allowed: a size from 64KiB to 1024GiB",
    ),
    ("max_inflight = 99999999999999999999", "1:16: max_inflight: the number is too large"),
    ("auto_migrate = \"true\"", "1:16: auto_migrate: expected true or false, not a string; allowed: true, false"),
    (
        "listen = \":8080\"",
        "1:10: listen: `:8080` has no IP address; to listen on all interfaces, use 0.0.0.0:8080; allowed: IP:PORT, like 127.0.0.1:8080 or [::1]:8080",
    ),
    (
        "listen = \"localhost:8080\"",
        "1:10: listen: `localhost:8080` uses a host name instead of an IP address; allowed: IP:PORT, like 127.0.0.1:8080 or [::1]:8080",
    ),
    ("[tls]\ncert = \"\"", "2:8: tls.cert: the value is empty; allowed: the path of a file"),
    (
        "[upstream_tls]\nserver_name = \"a b\"",
        "2:15: upstream_tls.server_name: `a b` is not a valid server name; allowed: a DNS name or an IP address",
    ),
    ("namespace = \"a b\"", "1:13: namespace: invalid namespace; allowed: 1 to 64 characters out of A-Z a-z 0-9 . _ -"),
    (
        "[admin]\ntoken = \"s3cret\"",
        "2:9: admin.token: inline secrets are not allowed; refer to a variable or file; allowed: env:NAME, file:PATH",
    ),
    (
        "profile = \"strip\"",
        "1:11: profile: `strip` is not a valid value; did you mean `stripe`?; allowed: default, ietf, stripe, yookassa, webhook, jsonrpc",
    ),
    (
        "[[route]]\nin_progress_status = 204",
        "2:22: route.in_progress_status: 204 is not a valid value; allowed: 202, 409, 423, 425, 503",
    ),
    (
        "problem_type_base = \"errors/\"",
        "1:21: problem_type_base: invalid URI; allowed: a URI or path to which the problem code is appended",
    ),
    (
        "[admin]\nproblem_type_base = \"/\"",
        "2:1: admin.problem_type_base: no such setting here; `problem_type_base` belongs at the top of the file, in [defaults] or in a [[route]]",
    ),
    (
        "[defaults]\nkey = \"Required\"",
        "2:7: defaults.key: `Required` is not a valid value; did you mean `required`?; allowed: optional, required",
    ),
    (
        "[defaults]\nkey_header = \"Authorization\"",
        "2:14: defaults.key_header: `Authorization` is a reserved header; allowed: a header name, except framing and credential headers",
    ),
    (
        "[defaults]\nretry_after = \"1500ms\"",
        "2:15: defaults.retry_after: Retry-After does not support fractional seconds; allowed: whole seconds from 0s to 1d",
    ),
    (
        "[[route]]\nretry_status = [429, 600]",
        "2:22: route.retry_status: 600 is not a valid response status; allowed: a list of status codes from 200 to 599 and classes \"2xx\" to \"5xx\"",
    ),
    (
        "[[route]]\nunknown_status = [\"5XX\"]",
        "2:19: route.unknown_status: `5XX` is not a status class; allowed: a list of status codes from 200 to 599 and classes \"2xx\" to \"5xx\"",
    ),
    (
        "[[route]]\npath = \"/a\"\n[[route]]\nmethods = [\"POST\"]\npath = \"/a\"",
        "5:8: route: POST /a is protected by two routes",
    ),
    ("[[route]]\nttl = '1h'\n[[route]]\nttl = '2h'", "3:1: route: POST * is protected by two routes"),
    (
        "operations_path = \"/jobs/\"",
        "1:19: operations_path: `/jobs/` is not a valid path prefix; allowed: a path with a leading `/` and no trailing `/`",
    ),
    (
        "[defaults]\nmin_guarantee = \"once\"",
        "2:17: defaults.min_guarantee: `once` is not a valid value; allowed: best_effort, at_most_once_until_failover, at_most_once, exactly_once",
    ),
    (
        "[defaults]\nduplicate_wait = \"ü\"",
        "2:18: defaults.duplicate_wait: `ü` is not a valid duration; allowed: a duration from 0s to 1h",
    ),
];

#[test]
fn errors_include_position_key_and_allowed_values() {
    assert_errors(CASES, "");
}

#[track_caller]
fn assert_errors(cases: &[(&str, &str)], suffix: &str) {
    for (text, expected) in cases {
        assert_eq!(load_error(text), format!("oncekey.toml:{expected}{suffix}"), "{text}");
    }
}

#[test]
fn invalid_scopes_are_explained() {
    let cases = [
        ("[[route]]\nscope = [\"jwt:\"]", "2:10: route.scope: `jwt:` needs the name of a claim after the colon"),
        ("[[route]]\nscope = [\"heder:X-A\"]", "2:10: route.scope: unknown scope source `heder:X-A`"),
        (
            "[[route]]\nscope = [\"header:Authorization\"]",
            "2:10: route.scope: `header:Authorization` would write credentials into records; use the `authorization` source",
        ),
        ("[[route]]\nscope = []", "2:9: route.scope: the list is empty"),
        ("[[route]]\nscope = \"authorization\"", "2:9: route.scope: expected a list, not a string"),
    ];
    assert_errors(
        &cases,
        "; allowed: a list of auth:HEADER, jwt:CLAIM, client-cert, header:NAME, secret-header:NAME, cookie:NAME, authorization, static:VALUE, path, stripe-account",
    );
}

#[test]
fn invalid_durations_are_explained() {
    let cases = [
        ("node_lease = \"999ms\"", "1:14: node_lease: 999ms is out of range"),
        ("node_lease = 30", "1:14: node_lease: 30 needs a unit, like \"30s\" or \"30ms\""),
        ("node_lease = \"30\"", "1:14: node_lease: `30` needs a unit: ms, s, m, h or d"),
        ("node_lease = \"1 month\"", "1:14: node_lease: `month` is not a time unit; units are ms, s, m, h and d"),
    ];
    assert_errors(&cases, "; allowed: a duration from 1s to 1h");
}

#[test]
fn invalid_upstream_urls_are_explained() {
    let cases = [
        ("upstream = \"ftp://api\"", "1:12: upstream: unsupported URL scheme"),
        ("upstream = \"http://api/v1\"", "1:12: upstream: the URL must not contain a path or query"),
        ("upstream = \"http://api?a=b\"", "1:12: upstream: the URL must not contain a path or query"),
        ("upstream = \"http://me:s3cret@api\"", "1:12: upstream: the URL must not contain credentials"),
        ("upstream = 'https://a..b'", "1:12: upstream: the host is not a valid TLS server name"),
        ("upstream = []", "1:12: upstream: the list is empty"),
        ("upstream = ['http://a', 'unix:']", "1:25: upstream: `unix:` needs the path of a socket"),
        ("upstream = \"api:3000\"", "1:12: upstream: missing URL scheme"),
        ("upstream = \"http://\"", "1:12: upstream: invalid URL"),
        ("upstream = \"http://api:99999\"", "1:12: upstream: the port must be between 1 and 65535"),
    ];
    assert_errors(&cases, "; allowed: http://HOST[:PORT], https://HOST[:PORT], unix:PATH, or a list of these");
}

#[test]
fn invalid_store_urls_are_explained() {
    let cases = [
        (
            "store = \"postgres://me:s3cret@db/x?sslmode=s3cret\"",
            "1:9: store: sslmode must be one of disable, allow, prefer, require, verify-ca, verify-full",
        ),
        (
            "store = \"postgres://me:s3cret@db/x?target_session_attrs=standby\"",
            "1:9: store: target_session_attrs must be read-write, because claims cannot use a replica",
        ),
        ("store = \"postgres://me:s3cret@/x\"", "1:9: store: the URL has no host"),
        ("store = \"redis://me:s3cret@h/x\"", "1:9: store: the database must be a number"),
        ("store = \"oncekey.db\"", "1:9: store: missing URL scheme"),
        ("store = \"mysql://h\"", "1:9: store: unsupported store scheme"),
        (
            "store = \"sqlite://oncekey.db\"",
            "1:9: store: put the path directly after `sqlite:`, without `//` (sqlite:/var/lib/oncekey.db)",
        ),
        ("store = \"sqlite:\"", "1:9: store: `sqlite:` needs the path of a file"),
        ("store = \"sqlite::memory:\"", "1:9: store: use `memory:` for an in-memory store"),
    ];
    assert_errors(
        &cases,
        "; allowed: sqlite:PATH, postgres://HOST/DATABASE, redis://HOST, rediss://HOST, \
         redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER, memory:",
    );
}

#[test]
fn invalid_response_headers_are_explained() {
    let cases = [
        (
            "[defaults]\nerror_headers = { \"Content-Length\" = \"0\" }",
            "2:17: defaults.error_headers: `Content-Length` is a reserved header",
        ),
        (
            "[[route]]\nerror_headers = [\"X-A: 1\", \"Oncekey-Problem: none\"]",
            "2:28: route.error_headers: `Oncekey-Problem` is a reserved header",
        ),
        ("[[route]]\nerror_headers = [\"X-A\"]", "2:18: route.error_headers: `X-A` has no colon"),
        (
            "[[route]]\nerror_headers = { X-A = \"a\\r\\nX-B: b\" }",
            "2:17: route.error_headers: `X-A` needs a value of visible ASCII characters",
        ),
        ("[[route]]\nerror_headers = { X-A = 1 }", "2:17: route.error_headers: `X-A`: expected a string, not a number"),
    ];
    assert_errors(
        &cases,
        "; allowed: a table of header names and values, or a list of \"NAME: VALUE\", except headers that oncekey sets",
    );
}

#[test]
fn invalid_methods_are_explained() {
    let cases = [
        (
            "[[route]]\nmethods = [\"POST\", \"GET\"]",
            "2:20: route.methods: GET cannot be protected; it always passes through",
        ),
        ("[[route]]\nmethods = [\"post\"]", "2:12: route.methods: `post` is not a valid method; did you mean `POST`?"),
        ("[[route]]\nmethods = [\"PSOT\"]", "2:12: route.methods: `PSOT` is not a valid method; did you mean `POST`?"),
    ];
    assert_errors(&cases, "; allowed: a list of methods in upper case, without GET, HEAD and OPTIONS");
}

#[test]
fn invalid_route_paths_are_explained() {
    let cases = [
        ("[[route]]\npath = \"orders\"", "2:8: route.path: invalid path pattern `orders`: it must start with `/`"),
        (
            "[[route]]\npath = \"/orders/<int:pk>\"",
            "2:8: route.path: invalid path pattern `/orders/<int:pk>`: `<` has no special meaning; use {name} to match \
             a segment and {*rest} to match the rest of the path, or percent-encode a literal character",
        ),
    ];
    assert_errors(&cases, "; allowed: a path starting with `/`; {name} matches one segment and {*rest} the remainder");
}

#[test]
fn all_errors_are_reported_in_file_order() {
    let text = "node_lease = 1\n[defaults]\nfoo = 1\n[[route]]\nduplicate_wait = true\non_unknown = \"later\"\n";
    let environment = Environment::from([("ONCEKEY_TTL", "2")]);
    let error = load_with(text, environment, Vec::new()).expect_err("invalid config");
    let starts: Vec<_> = error.lines().map(|line| line.split(": ").take(2).collect::<Vec<_>>().join(" ")).collect();
    let expected = [
        "oncekey.toml:1:14 node_lease",
        "oncekey.toml:3:1 defaults.foo",
        "oncekey.toml:5:18 route.duplicate_wait",
        "oncekey.toml:6:14 route.on_unknown",
        "environment ONCEKEY_TTL ttl",
    ];
    assert_eq!(starts, expected);
}

#[test]
fn syntax_errors_include_position() {
    for (text, prefix) in [
        ("node_lease = \"30s\"\nlisten =\n", "oncekey.toml:2:9: invalid TOML: "),
        ("node_lease = \"1s\"\nnode_lease = \"2s\"\n", "oncekey.toml:2:1: invalid TOML: "),
        ("node_lease = \"30s\n", "oncekey.toml:1:"),
        ("[admin\n", "oncekey.toml:1:"),
    ] {
        let error = load_error(text);
        assert!(error.starts_with(prefix), "{error}");
        assert!(error.contains("invalid TOML: "), "{error}");
    }
}

#[test]
fn syntax_errors_are_limited() {
    assert_eq!(load_error(&"# heading\nsome prose\n".repeat(500)).lines().count(), 10);
}

#[test]
fn columns_count_characters() {
    assert!(load_error("namespace = \"ü\" # ü\n").starts_with("oncekey.toml:1:13:"));
    assert!(load_error("sweep = { interval = \"1s\", ü = 1 }").starts_with("oncekey.toml:1:28: invalid TOML"));
    assert!(load_error("sweep = { interval = \"1s\", \"ü\" = 1, \"x\" = 2 }").contains("oncekey.toml:1:37: sweep.x:"));
}

#[test]
fn errors_never_include_secrets() {
    for text in [
        "store = \"postgres://me:s3cret@db:x/x\"",
        "store = \"postgres://me:s3cret@db/x?sslmode=s3cret\"",
        "store = \"s3cret\"",
        "admin = 's3cret'",
        "encryption.keys = 's3cret'",
        "upstream = \"http://me:s3cret@api\"",
        "upstream = \"https://me:s3cret@api\"",
        "[admin]\ntoken = \"s3cret\"",
        "redis_lock = \"redis://:s3cret@h\"",
        "[encryption]\nkeys = [\"s3cret\"]",
    ] {
        assert!(!load_error(text).contains("s3cret"), "{text}");
    }
}
