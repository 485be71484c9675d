//! The exact text of configuration errors.

use super::{load_error, load_with};
use crate::Environment;

/// Pairs of file contents and the expected error.
const CASES: &[(&str, &str)] = &[
    ("listn = 1", "oncekey.toml:1:1: listn: no such setting; did you mean `listen`?"),
    ("\n  upstream-idle = \"1s\"", "oncekey.toml:2:3: upstream-idle: no such setting; did you mean `upstream_idle`?"),
    ("[admin]\nport = 1", "oncekey.toml:2:1: admin.port: no such setting; allowed here: listen, token, read_token"),
    ("[swep]\nevery = \"1s\"", "oncekey.toml:1:2: swep: no such setting; did you mean `sweep`?"),
    ("[[routes]]\npath = \"/\"", "oncekey.toml:1:3: routes: no such setting; did you mean `route`?"),
    (
        "[admin]\nnamespace = \"x\"",
        "oncekey.toml:2:1: admin.namespace: no such setting here; `namespace` belongs at the top of the file, before any [section]",
    ),
    ("wait = \"1s\"", "oncekey.toml:1:1: wait: no such setting here; `wait` belongs in [defaults] or a [[route]]"),
    (
        "[defaults]\npath = \"/\"",
        "oncekey.toml:2:1: defaults.path: no such setting here; `path` belongs in a [[route]]",
    ),
    ("[route]\npath = \"/\"", "oncekey.toml:1:2: route: expected an array of tables: [[route]]"),
    ("route = [1]", "oncekey.toml:1:10: route: expected a table: [[route]]"),
    ("defaults = 1", "oncekey.toml:1:12: defaults: expected a table: [defaults]"),
    ("admin = \"127.0.0.1:1\"", "oncekey.toml:1:9: admin: expected a table; allowed in it: listen, token, read_token"),
    ("[tls]\nkeys = 1", "oncekey.toml:2:1: tls.keys: no such setting; did you mean `key`?"),
    (
        "[encryption]\nkeys = []",
        "oncekey.toml:2:8: encryption.keys: the list is empty; allowed: a list of env:NAME, file:PATH",
    ),
    (
        "[declare]\ndurability = \"always\"",
        "oncekey.toml:2:1: declare.durability: no such setting; allowed here: fsync, full_page_writes, synchronous_commit, standbys, maxmemory_policy, appendonly, appendfsync",
    ),
    (
        "[declare]\nstandbys = \"sync\"",
        "oncekey.toml:2:12: declare.standbys: `sync` is not a valid value; allowed: none, synchronous, asynchronous",
    ),
    (
        "[defaults]\nfingerprint = []",
        "oncekey.toml:2:15: defaults.fingerprint: expected a table; allowed in it: ignore, headers",
    ),
    (
        "[jwt]\njwks = \"http://issuer.example/jwks\"",
        "oncekey.toml:2:8: jwt.jwks: http:// is only allowed for loopback addresses, because keys replaced in transit could forge any scope; allowed: file:PATH, https://HOST/PATH, or http:// on loopback",
    ),
    (
        "[jwt]\naudience = [\"a\", \"\"]",
        "oncekey.toml:2:18: jwt.audience: the string is empty; allowed: a string or a list of strings",
    ),
    (
        "[[route]]\nscope = [\"jwt:\"]",
        "oncekey.toml:2:10: route.scope: `jwt:` needs the name of a claim after the colon; allowed: a list of header:NAME, cookie:NAME, authorization, jwt:CLAIM, client-cert, static:VALUE",
    ),
    (
        "[[route]]\nforward_key_as = [\"Idempotence-Key\", \"Authorization\"]",
        "oncekey.toml:2:38: route.forward_key_as: `Authorization` is a reserved header; allowed: a list of header names, except framing and credential headers",
    ),
    (
        "[[route]]\nforward_key_as = [\"Oncekey-Attempt\"]",
        "oncekey.toml:2:19: route.forward_key_as: `Oncekey-Attempt` is a reserved header; allowed: a list of header names, except framing and credential headers",
    ),
    (
        "[[route]]\nfingerprint = { headers = [\"X-A\", \"authorization\"] }",
        "oncekey.toml:2:35: route.fingerprint.headers: Authorization cannot be part of the fingerprint; allowed: a list of header names, without Authorization",
    ),
    (
        "[[route]]\nfingerprint = { ignore = [\"/a\", \"\"] }",
        "oncekey.toml:2:33: route.fingerprint.ignore: `` can't be ignored: an empty pointer would ignore the whole body; allowed: a list of JSON pointers (RFC 6901), like \"/meta/trace\"",
    ),
    (
        "[defaults]\nfingerprint.ignore = [\"meta.trace\"]",
        "oncekey.toml:2:23: defaults.fingerprint.ignore: `meta.trace` can't be ignored: a pointer must start with `/`; allowed: a list of JSON pointers (RFC 6901), like \"/meta/trace\"",
    ),
    (
        "[defaults]\nfingerprint.ignore = [\"/a~b\"]",
        "oncekey.toml:2:23: defaults.fingerprint.ignore: `/a~b` can't be ignored: invalid escape; write `~` as `~0` and `/` within a name as `~1`; allowed: a list of JSON pointers (RFC 6901), like \"/meta/trace\"",
    ),
    (
        "[[route]]\nfingerprint.header = []",
        "oncekey.toml:2:13: route.fingerprint.header: no such setting; did you mean `headers`?",
    ),
    ("lease = \"999ms\"", "oncekey.toml:1:9: lease: 999ms is out of range; allowed: a duration from 1s to 1h"),
    (
        "lease = 30",
        "oncekey.toml:1:9: lease: 30 needs a unit, like \"30s\" or \"30ms\"; allowed: a duration from 1s to 1h",
    ),
    (
        "lease = \"30\"",
        "oncekey.toml:1:9: lease: `30` needs a unit: ms, s, m, h or d; allowed: a duration from 1s to 1h",
    ),
    (
        "lease = \"1 month\"",
        "oncekey.toml:1:9: lease: ` month` is not a time unit; units are ms, s, m, h and d; allowed: a duration from 1s to 1h",
    ),
    (
        "max_buffered = \"1MB/s\"",
        "oncekey.toml:1:16: max_buffered: `1MB/s` is not a whole number of B, KB, MB, GB, KiB, MiB or GiB; allowed: a size from 64KiB to 1024GiB",
    ),
    ("max_inflight = 99999999999999999999", "oncekey.toml:1:16: max_inflight: the number is too large"),
    (
        "auto_migrate = \"true\"",
        "oncekey.toml:1:16: auto_migrate: expected true or false, not a string; allowed: true, false",
    ),
    (
        "listen = \":8080\"",
        "oncekey.toml:1:10: listen: `:8080` has no IP address; to listen on all interfaces, use 0.0.0.0:8080; allowed: IP:PORT, like 127.0.0.1:8080 or [::1]:8080",
    ),
    (
        "listen = \"localhost:8080\"",
        "oncekey.toml:1:10: listen: `localhost:8080` uses a host name instead of an IP address; allowed: IP:PORT, like 127.0.0.1:8080 or [::1]:8080",
    ),
    (
        "upstream = \"ftp://api\"",
        "oncekey.toml:1:12: upstream: unsupported URL scheme; allowed: http://HOST[:PORT] or https://HOST[:PORT]",
    ),
    ("[tls]\ncert = \"\"", "oncekey.toml:2:8: tls.cert: the value is empty; allowed: the path of a file"),
    (
        "[upstream_tls]\nserver_name = \"a b\"",
        "oncekey.toml:2:15: upstream_tls.server_name: `a b` is not a valid server name; allowed: a DNS name or an IP address",
    ),
    (
        "upstream = \"http://api/v1\"",
        "oncekey.toml:1:12: upstream: the URL must not contain a path or query; allowed: http://HOST[:PORT] or https://HOST[:PORT]",
    ),
    (
        "upstream = \"http://api?a=b\"",
        "oncekey.toml:1:12: upstream: the URL must not contain a path or query; allowed: http://HOST[:PORT] or https://HOST[:PORT]",
    ),
    (
        "upstream = \"http://me:s3cret@api\"",
        "oncekey.toml:1:12: upstream: the URL must not contain credentials; allowed: http://HOST[:PORT] or https://HOST[:PORT]",
    ),
    (
        "upstream = \"api:3000\"",
        "oncekey.toml:1:12: upstream: missing URL scheme; allowed: http://HOST[:PORT] or https://HOST[:PORT]",
    ),
    (
        "upstream = \"http://\"",
        "oncekey.toml:1:12: upstream: invalid URL; allowed: http://HOST[:PORT] or https://HOST[:PORT]",
    ),
    (
        "upstream = \"http://api:99999\"",
        "oncekey.toml:1:12: upstream: the port must be between 1 and 65535; allowed: http://HOST[:PORT] or https://HOST[:PORT]",
    ),
    (
        "store = \"postgres://me:s3cret@db/x?sslmode=s3cret\"",
        "oncekey.toml:1:9: store: sslmode must be one of disable, prefer, require, verify-ca, verify-full; allowed: sqlite:PATH, postgres://HOST/DATABASE, redis://HOST, rediss://HOST, redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER, memory:",
    ),
    (
        "store = \"postgres://me:s3cret@db/x?target_session_attrs=any\"",
        "oncekey.toml:1:9: store: target_session_attrs must be read-write, because claims cannot use a replica; allowed: sqlite:PATH, postgres://HOST/DATABASE, redis://HOST, rediss://HOST, redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER, memory:",
    ),
    (
        "store = \"postgres://me:s3cret@/x\"",
        "oncekey.toml:1:9: store: the URL has no host; allowed: sqlite:PATH, postgres://HOST/DATABASE, redis://HOST, rediss://HOST, redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER, memory:",
    ),
    (
        "store = \"redis://me:s3cret@h/x\"",
        "oncekey.toml:1:9: store: the database must be a number; allowed: sqlite:PATH, postgres://HOST/DATABASE, redis://HOST, rediss://HOST, redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER, memory:",
    ),
    (
        "store = \"oncekey.db\"",
        "oncekey.toml:1:9: store: missing URL scheme; allowed: sqlite:PATH, postgres://HOST/DATABASE, redis://HOST, rediss://HOST, redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER, memory:",
    ),
    (
        "store = \"mysql://h\"",
        "oncekey.toml:1:9: store: unsupported store scheme; allowed: sqlite:PATH, postgres://HOST/DATABASE, redis://HOST, rediss://HOST, redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER, memory:",
    ),
    (
        "store = \"sqlite://oncekey.db\"",
        "oncekey.toml:1:9: store: put the path directly after `sqlite:`, without `//` (sqlite:/var/lib/oncekey.db); allowed: sqlite:PATH, postgres://HOST/DATABASE, redis://HOST, rediss://HOST, redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER, memory:",
    ),
    (
        "store = \"sqlite:\"",
        "oncekey.toml:1:9: store: `sqlite:` needs the path of a file; allowed: sqlite:PATH, postgres://HOST/DATABASE, redis://HOST, rediss://HOST, redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER, memory:",
    ),
    (
        "store = \"sqlite::memory:\"",
        "oncekey.toml:1:9: store: use `memory:` for an in-memory store; allowed: sqlite:PATH, postgres://HOST/DATABASE, redis://HOST, rediss://HOST, redis-cluster://HOST,HOST, redis-sentinel://HOST,HOST/MASTER, memory:",
    ),
    (
        "namespace = \"a b\"",
        "oncekey.toml:1:13: namespace: invalid namespace; allowed: 1 to 64 characters out of A-Z a-z 0-9 . _ -",
    ),
    (
        "[admin]\ntoken = \"s3cret\"",
        "oncekey.toml:2:9: admin.token: inline secrets are not allowed; refer to a variable or file; allowed: env:NAME, file:PATH",
    ),
    (
        "profile = \"strip\"",
        "oncekey.toml:1:11: profile: `strip` is not a valid value; did you mean `stripe`?; allowed: default, ietf, stripe",
    ),
    (
        "[[route]]\nin_progress_status = 204",
        "oncekey.toml:2:22: route.in_progress_status: 204 is not a valid value; allowed: 202, 409, 423, 425",
    ),
    (
        "problem_type_base = \"errors/\"",
        "oncekey.toml:1:21: problem_type_base: invalid URI; allowed: a URI or path to which the problem code is appended",
    ),
    (
        "[admin]\nproblem_type_base = \"/\"",
        "oncekey.toml:2:1: admin.problem_type_base: no such setting here; `problem_type_base` belongs at the top of the file, in [defaults] or in a [[route]]",
    ),
    (
        "[defaults]\nanswer_headers = { \"Content-Length\" = \"0\" }",
        "oncekey.toml:2:18: defaults.answer_headers: `Content-Length` is a reserved header; allowed: a table of header names and values, or a list of \"NAME: VALUE\", except headers that oncekey sets",
    ),
    (
        "[[route]]\nanswer_headers = [\"X-A: 1\", \"Oncekey-Problem: none\"]",
        "oncekey.toml:2:29: route.answer_headers: `Oncekey-Problem` is a reserved header; allowed: a table of header names and values, or a list of \"NAME: VALUE\", except headers that oncekey sets",
    ),
    (
        "[[route]]\nanswer_headers = [\"X-A\"]",
        "oncekey.toml:2:19: route.answer_headers: `X-A` has no colon; allowed: a table of header names and values, or a list of \"NAME: VALUE\", except headers that oncekey sets",
    ),
    (
        "[[route]]\nanswer_headers = { X-A = \"a\\r\\nX-B: b\" }",
        "oncekey.toml:2:18: route.answer_headers: `X-A` needs a value of visible ASCII characters; allowed: a table of header names and values, or a list of \"NAME: VALUE\", except headers that oncekey sets",
    ),
    (
        "[[route]]\nanswer_headers = { X-A = 1 }",
        "oncekey.toml:2:18: route.answer_headers: `X-A`: expected a string, not a number; allowed: a table of header names and values, or a list of \"NAME: VALUE\", except headers that oncekey sets",
    ),
    (
        "[defaults]\nkey = \"Required\"",
        "oncekey.toml:2:7: defaults.key: `Required` is not a valid value; did you mean `required`?; allowed: optional, required",
    ),
    (
        "[defaults]\nkey_header = \"Authorization\"",
        "oncekey.toml:2:14: defaults.key_header: `Authorization` is a reserved header; allowed: a header name, except framing and credential headers",
    ),
    (
        "[defaults]\nretry_after = \"1500ms\"",
        "oncekey.toml:2:15: defaults.retry_after: Retry-After does not support fractional seconds; allowed: whole seconds from 0s to 1d",
    ),
    (
        "[[route]]\nscope = [\"heder:X-A\"]",
        "oncekey.toml:2:10: route.scope: unknown scope source `heder:X-A`; allowed: a list of header:NAME, cookie:NAME, authorization, jwt:CLAIM, client-cert, static:VALUE",
    ),
    (
        "[[route]]\nscope = [\"header:Authorization\"]",
        "oncekey.toml:2:10: route.scope: `header:Authorization` would write credentials into records; use the `authorization` source; allowed: a list of header:NAME, cookie:NAME, authorization, jwt:CLAIM, client-cert, static:VALUE",
    ),
    (
        "[[route]]\nscope = []",
        "oncekey.toml:2:9: route.scope: the list is empty; allowed: a list of header:NAME, cookie:NAME, authorization, jwt:CLAIM, client-cert, static:VALUE",
    ),
    (
        "[[route]]\nscope = \"authorization\"",
        "oncekey.toml:2:9: route.scope: expected a list, not a string; allowed: a list of header:NAME, cookie:NAME, authorization, jwt:CLAIM, client-cert, static:VALUE",
    ),
    (
        "[[route]]\nretry_status = [429, 600]",
        "oncekey.toml:2:22: route.retry_status: 600 is not a valid response status; allowed: a list of status codes from 200 to 599 and classes \"2xx\" to \"5xx\"",
    ),
    (
        "[[route]]\nunknown_status = [\"5XX\"]",
        "oncekey.toml:2:19: route.unknown_status: `5XX` is not a status class; allowed: a list of status codes from 200 to 599 and classes \"2xx\" to \"5xx\"",
    ),
    (
        "[[route]]\nmethods = [\"POST\", \"GET\"]",
        "oncekey.toml:2:20: route.methods: GET cannot be protected; it always passes through; allowed: a list of methods in upper case, without GET, HEAD and OPTIONS",
    ),
    (
        "[[route]]\nmethods = [\"post\"]",
        "oncekey.toml:2:12: route.methods: `post` is not a valid method; did you mean `POST`?; allowed: a list of methods in upper case, without GET, HEAD and OPTIONS",
    ),
    (
        "[[route]]\nmethods = [\"PSOT\"]",
        "oncekey.toml:2:12: route.methods: `PSOT` is not a valid method; did you mean `POST`?; allowed: a list of methods in upper case, without GET, HEAD and OPTIONS",
    ),
    (
        "[[route]]\npath = \"orders\"",
        "oncekey.toml:2:8: route.path: `orders` must start with `/`; allowed: a path starting with `/`; {name} matches one segment and {*rest} the remainder",
    ),
    (
        "[[route]]\npath = \"/orders/*\"",
        "oncekey.toml:2:8: route.path: `/orders/*` contains a literal `*`; use {*rest} to match the rest of the path; allowed: a path starting with `/`; {name} matches one segment and {*rest} the remainder",
    ),
    (
        "[[route]]\npath = \"/orders/:id\"",
        "oncekey.toml:2:8: route.path: `/orders/:id` contains a literal `:name`; use {name} to match a segment; allowed: a path starting with `/`; {name} matches one segment and {*rest} the remainder",
    ),
    (
        "[[route]]\npath = \"/a\"\n[[route]]\nmethods = [\"POST\"]\npath = \"/a\"",
        "oncekey.toml:5:8: route: POST /a is protected by two routes",
    ),
    ("[[route]]\n[[route]]\n", "oncekey.toml:2:1: route: POST * is protected by two routes"),
    (
        "store = \"postgres://db/a\"\nfast = \"redis://a\"\nfast_mode = \"lock\"\n[defaults]\nasync = \"allowed\"",
        "oncekey.toml:5:9: defaults.async: queued operations are not supported in lock mode (`fast_mode` = \"lock\"); allowed with it: never",
    ),
    (
        "operations_path = \"/jobs/\"",
        "oncekey.toml:1:19: operations_path: `/jobs/` is not a valid path prefix; allowed: a path with a leading `/` and no trailing `/`",
    ),
    (
        "[defaults]\nrequire = \"once\"",
        "oncekey.toml:2:11: defaults.require: `once` is not a valid value; allowed: best_effort, at_most_once_until_failover, at_most_once, exactly_once",
    ),
    (
        "[defaults]\nwait = \"ü\"",
        "oncekey.toml:2:8: defaults.wait: `ü` is not a valid duration; allowed: a duration from 0s to 1h",
    ),
];

#[test]
fn errors_include_position_key_and_allowed_values() {
    for (text, expected) in CASES {
        assert_eq!(&load_error(text), expected, "{text}");
    }
}

#[test]
fn all_errors_are_reported_in_file_order() {
    let text = "lease = 1\n[defaults]\nfoo = 1\n[[route]]\nwait = true\nasync = \"later\"\n";
    let environment = Environment::from([("ONCEKEY_TTL", "2")]);
    let error = load_with(text, environment, Vec::new()).expect_err("invalid config");
    let starts: Vec<_> = error.lines().map(|line| line.split(": ").take(2).collect::<Vec<_>>().join(" ")).collect();
    let expected = [
        "oncekey.toml:1:9 lease",
        "oncekey.toml:3:1 defaults.foo",
        "oncekey.toml:5:8 route.wait",
        "oncekey.toml:6:9 route.async",
        "environment ONCEKEY_TTL ttl",
    ];
    assert_eq!(starts, expected);
}

#[test]
fn syntax_errors_include_position() {
    for (text, prefix) in [
        ("lease = \"30s\"\nlisten =\n", "oncekey.toml:2:9: invalid TOML: "),
        ("lease = \"1s\"\nlease = \"2s\"\n", "oncekey.toml:2:1: invalid TOML: "),
        ("lease = \"30s\n", "oncekey.toml:1:"),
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
    assert!(load_error("sweep = { every = \"1s\", ü = 1 }").starts_with("oncekey.toml:1:25: invalid TOML"));
    assert!(load_error("sweep = { every = \"1s\", \"ü\" = 1, \"x\" = 2 }").contains("oncekey.toml:1:34: sweep.x:"));
}

#[test]
fn errors_never_include_secrets() {
    for text in [
        "store = \"postgres://me:s3cret@db:x/x\"",
        "store = \"postgres://me:s3cret@db/x?sslmode=s3cret\"",
        "store = \"s3cret\"",
        "admin = 's3cret'",
        "encryption.keys = 's3cret'",
        "defaults.probe_headers = 'Authorization: s3cret'",
        "defaults.probe_headers.Authorization = 's3cret'",
        "upstream = \"http://me:s3cret@api\"",
        "upstream = \"https://me:s3cret@api\"",
        "[admin]\ntoken = \"s3cret\"",
        "fast = \"redis://:s3cret@h\"",
        "[encryption]\nkeys = [\"s3cret\"]",
    ] {
        assert!(!load_error(text).contains("s3cret"), "{text}");
    }
}
