//! Cross-setting validation and route inheritance.
//!
//! The helpers load their text as the file `oncekey.toml`. A diagnostic reads
//! `SOURCE: SETTING: MESSAGE`, where the source is `oncekey.toml:LINE:COLUMN`, or `default` for a
//! built-in value. `docs/reference/configuration.md` describes the settings and their defaults.

use std::time::Duration;

use oncekey_tower::Route;
use oncekey_tower::policy::OnUnknown;

use super::{load_error, load_file, load_with, warnings};
use crate::config::{Environment, Purpose, Sources, UpstreamUrl, address, load};

#[test]
fn transactional_route_rejects_settings_that_bypass_the_commit() {
    for (settings, expected) in [
        ("store = 'memory:'", "requires a postgres:// store"),
        ("store = 'redis://cache'", "requires a postgres:// store"),
        ("encryption.keys = ['env:KEY']", "`[encryption]`"),
        ("defaults.fail_open = true", "`fail_open = true`"),
        ("defaults.mode = 'shadow'", "`mode = \"shadow\"`"),
        ("defaults.stream = true", "`stream = true`"),
        ("defaults.trust_outcome = true", "`trust_outcome = true`"),
    ] {
        let store = if settings.starts_with("store") { "" } else { "store = 'postgres://db/shop'" };
        let error = load_error(&format!("defaults.transactional = true\n{store}\n{settings}"));
        assert!(error.starts_with("oncekey.toml:1:") && error.contains(expected), "{settings}: {error}");
    }
}

#[test]
fn webhook_route_cannot_be_transactional() {
    let file = |settings| format!("store = 'postgres://db/shop'\n{settings}");
    for (settings, line) in [
        ("[[route]]\nprofile = 'webhook'\ntransactional = true", 4),
        ("defaults.transactional = true\n[[route]]\nprofile = 'webhook'", 2),
        ("defaults.profile = 'webhook'\n[[route]]\ntransactional = true", 4),
    ] {
        let error = load_error(&file(settings));
        assert!(error.starts_with(&format!("oncekey.toml:{line}:")) && error.contains("verify the sender"), "{error}");
    }
    load_file(&file("defaults.transactional = true\n[[route]]\nprofile = 'webhook'\ntransactional = false")).unwrap();
}

#[test]
fn invalid_combinations_are_rejected() {
    for (text, expected) in [
        (
            "[admin]\nlisten = \"127.0.0.1:8080\"",
            "oncekey.toml:2:10: admin.listen: 127.0.0.1:8080 conflicts with `listen`",
        ),
        (
            "listen = \"0.0.0.0:9464\"\ndefaults.scope = ['static:a']",
            "default: admin.listen: 127.0.0.1:9464 conflicts with `listen`",
        ),
        (
            "upstream = \"http://localhost:8080\"",
            "oncekey.toml:1:12: upstream: points to the gateway's own `listen` address, which would cause a loop",
        ),
        (
            "[[route]]\nkey_header = \"X-Account-Id\"",
            "default: route.scope: the key header cannot also be a scope source",
        ),
        (
            "[defaults]\nerror_headers = { X-Key = \"k\" }\n[[route]]\nkey_header = \"X-Key\"",
            "oncekey.toml:2:17: defaults.error_headers: must not include the key header, which every response echoes",
        ),
        (
            "[[route]]\nscope = [\"jwt:sub\"]",
            "oncekey.toml:2:9: route.scope: `jwt:sub` requires `jwt.jwks` to verify tokens",
        ),
        (
            "[[route]]\nforward_key_as = [\"idempotency-key\"]",
            "oncekey.toml:2:18: route.forward_key_as: must not include the key header, which is forwarded unchanged",
        ),
        (
            "[[route]]\nscope = [\"header:X-A\"]\nforward_key_as = [\"X-B\", \"X-A\"]",
            "oncekey.toml:3:18: route.forward_key_as: must not include the scope header, which is forwarded unchanged",
        ),
        (
            "[defaults]\nmin_guarantee = \"at_most_once\"\n[[route]]\non_unknown = \"retry\"",
            "oncekey.toml:2:17: defaults.min_guarantee: cannot require at_most_once: on_unknown = \"retry\" limits \
             the guarantee to best_effort",
        ),
        (
            "[defaults]\nmin_guarantee = \"at_most_once_until_failover\"\nfail_open = true",
            "oncekey.toml:2:17: defaults.min_guarantee: cannot require at_most_once_until_failover: fail_open \
             = true limits the guarantee to best_effort",
        ),
        ("[tls]\ncert = \"a.pem\"", "oncekey.toml:2:8: tls.cert: requires `tls.key`"),
        ("[tls]\nkey = \"a.key\"", "oncekey.toml:2:7: tls.key: requires `tls.cert`"),
        (
            "[tls]\nclient_ca = \"ca.pem\"",
            "oncekey.toml:2:13: tls.client_ca: client certificates require TLS; set `tls.cert` and `tls.key`",
        ),
        (
            "[tls]\ncert = \"a.pem\"\nkey = \"a.key\"\n[defaults]\nscope = [\"client-cert\"]",
            "oncekey.toml:5:9: defaults.scope: `client-cert` requires `tls.client_ca`, `tls.cert` and `tls.key`",
        ),
        (
            "upstream = \"https://api\"\n[upstream_tls]\ncert = \"a.pem\"",
            "oncekey.toml:3:8: upstream_tls.cert: requires `upstream_tls.key`",
        ),
        (
            "[upstream_tls]\nca = \"ca.pem\"",
            "oncekey.toml:2:6: upstream_tls.ca: `upstream` is http://127.0.0.1:3000, but this setting requires https",
        ),
    ] {
        assert_eq!(load_error(text), expected);
    }
}

#[test]
fn recovery_settings_apply_to_their_route() {
    let text =
        "[[route]]\npath = '/a'\non_unknown = 'retry'\n[[route]]\npath = '/b'\nmax_attempts = 7\ntrust_outcome = true";
    let routes = load_file(text).expect("valid config").routes;
    let policy = |index: usize| routes[index].route.get_policy();
    assert_eq!(policy(0).on_unknown, OnUnknown::Retry);
    assert_eq!((policy(1).on_unknown, policy(1).max_attempts), (OnUnknown::Hold, 7));
    assert!(policy(1).recording.trust_outcome && !policy(0).recording.trust_outcome);
}

#[test]
fn retry_window_limits_a_webhook_only_if_its_route_sets_it() {
    let hour = Duration::from_hours(1);
    for (settings, expected) in [
        ("", 23 * hour),
        ("retry_window = '1h'", hour),
        ("profile = 'webhook'", Duration::MAX),
        ("profile = 'webhook'\nretry_window = '1h'", hour),
    ] {
        let text = format!("[[route]]\npath = '/a'\nkey_from = ['json:/id']\n{settings}");
        let routes = load_file(&text).expect("valid config").routes;
        assert_eq!(routes[0].route.get_policy().retry_window, expected, "{settings}");
    }
}

#[test]
fn distinct_addresses_do_not_conflict() {
    assert!(load_file("listen = \"127.0.0.1:0\"\n[admin]\nlisten = \"127.0.0.1:0\"\n").is_ok());
    assert!(load_file("upstream = \"http://[::1]:3000\"\n").is_ok());
    assert!(load_file("upstream = \"http://10.0.0.1:8080/\"\n").is_ok());
}

#[test]
fn embedded_store_in_kubernetes_requires_single_node() {
    let kubernetes = || Environment::from([("KUBERNETES_SERVICE_HOST", "10.0.0.1")]);
    for store in ["sqlite:/data/oncekey.db", "memory:"] {
        let file = format!("store = \"{store}\"\n");
        let error = load_with(&file, kubernetes(), Vec::new()).expect_err("single_node is required");
        assert!(error.starts_with(&format!("default: single_node: {store} only works on a single host")));
        assert!(load_with(&format!("{file}single_node = true\n"), kubernetes(), Vec::new()).is_ok());
    }
    let operate = Sources { environment: kubernetes(), purpose: Purpose::Operate, ..Sources::default() };
    assert!(load(&operate).is_ok());
}

#[test]
fn risky_settings_produce_warnings() {
    for (text, expected) in [
        (
            "[defaults]\nttl = \"23h\"",
            "oncekey.toml:2:7: defaults.ttl: under 24h: retries after the record expires execute again",
        ),
        (
            "[[route]]\nttl = \"73h\"",
            "oncekey.toml:2:7: route.ttl: over 72h: longer retention increases the store's size",
        ),
        (
            "shutdown_timeout = \"59s\"\n[defaults]\nresponse_timeout = \"60s\"",
            "oncekey.toml:1:20: shutdown_timeout: shorter than `response_timeout`: shutdown may disconnect waiting clients",
        ),
        (
            "listen = \"0.0.0.0:8080\"\n[defaults]\nscope = ['header:X-Account-Id']",
            "oncekey.toml:3:9: defaults.scope: `header:` scopes are not authenticated and `listen` is not a loopback \
             address; a trusted proxy must set or strip the header",
        ),
        (
            "[[route]]\nfail_open = true",
            "oncekey.toml:2:13: route.fail_open: requests are executed without a record \
             while the store is unavailable, so every retry executes again",
        ),
        (
            "[jwt]\njwks = \"file:j\"\nissuer = \"i\"\naudience = \"a\"",
            "oncekey.toml:2:8: jwt.jwks: no route's `scope` has a `jwt:` source",
        ),
        (
            "[jwt]\njwks = \"file:j\"\nissuer = \"i\"\n[defaults]\nscope = [\"jwt:sub\"]",
            "default: jwt.audience: not set, so validly signed tokens are accepted regardless of audience",
        ),
        (
            "[jwt]\njwks = \"file:j\"\naudience = [\"a\"]\n[defaults]\nscope = [\"jwt:sub\"]",
            "default: jwt.issuer: not set, so validly signed tokens are accepted regardless of issuer",
        ),
        (
            "[jwt]\njwks = \"https://a.example/j\"\n[defaults]\nscope = [\"jwt:sub\"]",
            "oncekey.toml:2:8: jwt.jwks: the gateway does not start with a public key unless `jwt.issuer` or `jwt.audience` is set",
        ),
        ("[jwt]\nissuer = \"i\"", "oncekey.toml:2:10: jwt.issuer: has no effect without `jwt.jwks`"),
        (
            "[defaults]\nscope = [\"cookie:sid\"]",
            "oncekey.toml:2:9: defaults.scope: `cookie:sid` changes with the session cookie: a retry with a new session cookie is \
             a new operation",
        ),
        (
            "[defaults]\nscope = [\"authorization\"]",
            "oncekey.toml:2:9: defaults.scope: `authorization` changes with the token: a retry with a new token is a new \
             operation",
        ),
        (
            "store = \"memory:\"",
            "oncekey.toml:1:9: store: memory: loses all records on exit; a retry after a restart executes again",
        ),
        (
            "max_buffer_size = \"1MiB\"\n[[route]]\nmax_request_size = \"2MiB\"",
            "oncekey.toml:3:20: route.max_request_size: larger than `max_buffer_size`: a single body can exceed \
             that memory limit",
        ),
        (
            "[tls]\ncert = \"a.pem\"\nkey = \"a.key\"\nclient_ca = \"ca.pem\"",
            "oncekey.toml:4:13: tls.client_ca: client certificates are requested, but no route has \
             `client-cert` in its `scope`",
        ),
        (
            "[defaults]\non_unknown = \"retry\"\nmax_attempts = 1",
            "oncekey.toml:3:16: defaults.max_attempts: 1 allows no further execution after an unknown outcome",
        ),
        (
            "[defaults]\nretry_status = [200, 504]\nunknown_status = [504]",
            "oncekey.toml:2:16: defaults.retry_status: 504 is also in `unknown_status`, which takes precedence\n\
             oncekey.toml:2:16: defaults.retry_status: includes a 2xx status: retries of successful requests execute again",
        ),
    ] {
        assert_eq!(warnings(text), expected);
    }
}

#[test]
fn typical_settings_produce_no_warnings() {
    for text in ["", "[defaults]\nttl = \"24h\"", "[defaults]\nttl = \"72h\"", "listen = \"[::1]:8080\""] {
        assert_eq!(warnings(text), "");
    }
    assert_eq!(warnings("listen = \"0.0.0.0:8080\"\n[defaults]\nscope = [\"static:all\"]"), "");
}

#[test]
fn webhook_route_may_outlast_redeliveries_without_a_warning() {
    let route = "[[route]]\npath = '/hook'\nprofile = 'webhook'\nkey_from = ['json:/id']";
    assert_eq!(warnings(&format!("{route}\nttl = '45d'")), "");
    assert!(warnings(&format!("{route}\nttl = '1h'")).contains("under 24h"));
}

#[test]
fn webhook_route_reports_that_it_ignores_a_shorter_ttl() {
    let file = |ttl: &str| format!("defaults.ttl = '{ttl}'\n[[route]]\npath = '/hook'\nprofile = 'webhook'\n");
    let two_routes = warnings(&(file("72h") + "[[route]]\npath = '/other'\nprofile = 'webhook'"));
    assert_eq!(two_routes.matches("defaults.ttl: does not apply to webhook routes").count(), 1, "{two_routes}");
    for text in [file("72h") + "ttl = '45d'", file("45d"), file("72h") + "ttl = '72h'"] {
        assert_eq!(warnings(&text), "", "{text}");
    }
}

#[test]
fn inherited_warning_is_reported_once() {
    let text = r#"
        [defaults]
        ttl = "1h"

        [[route]]
        path = "/a"

        [[route]]
        path = "/b"

        [[route]]
        path = "/c"
        ttl = "2h"
    "#;
    assert_eq!(warnings(text).lines().count(), 2, "one warning for `[defaults]` and one for `/c`");
}

#[test]
fn defaults_match_library_defaults() {
    let config = load_file("").expect("valid config");
    let [crate::config::ScopeConfig::Request(source)] = &config.routes[0].scope[..] else {
        panic!("expected one scope source")
    };
    assert_eq!(source.to_string(), "header:X-Account-Id");
    assert_eq!(config.routes.len(), 1);
    assert_eq!(format!("{:?}", config.routes[0].route), format!("{:?}", Route::all()));
}

#[test]
fn route_inherits_and_overrides_defaults() {
    let text = r#"
        [defaults]
        key = "required"
        key_format = "uuid4"
        min_guarantee = "at_most_once"

        [[route]]
        path = "/orders/{id}"
        methods = ["PUT", "REPORT"]
        key_format = "any"
        fingerprint = { headers = ["X-B", "X-A"], ignore = ["/b", "/a b"] }
    "#;
    let config = load_file(text).expect("valid config");
    let route_config = &config.routes[0];
    let expected = Route::at("/orders/{id}")
        .methods(["PUT", "REPORT"].map(|method| method.parse().unwrap()))
        .require_key()
        // The text form of the fingerprint settings: a format version, then sorted and escaped lists.
        .fingerprint("v3 headers=x-a,x-b ignore=/a%20b,/b".parse().unwrap());
    assert_eq!(format!("{:?}", route_config.route), format!("{expected:?}"));
    assert_eq!(route_config.min_guarantee, Some(oncekey_store::GuaranteeLevel::AtMostOnce));
}

#[test]
fn response_options_follow_profile_unless_overridden() {
    let text = r#"
        profile = "ietf"
        problem_type_base = "https://top.example/"

        [defaults]
        error_headers = { Vary = "Origin" }

        [[route]]
        path = "/a"

        [[route]]
        path = "/b"
        in_progress_status = 202
        problem_type_base = "/problems/"
        error_headers = ["Vary: A", "vary: B"]
    "#;
    let config = load_file(text).expect("valid config");
    let summarize = |options: &oncekey_tower::ResponseOptions| {
        let vary: Vec<_> =
            options.headers().get_all("vary").iter().map(|value| value.to_str().unwrap().to_owned()).collect();
        let format = options.format();
        (
            format.profile.name(),
            format.status(oncekey_core::problem::Code::InProgress).as_u16(),
            format.type_base.clone(),
            vary.join("+"),
        )
    };
    let inherited = ("ietf", 409, "https://top.example/".to_owned(), "Origin".to_owned());
    assert_eq!(summarize(&config.defaults.response_options(&config.settings)), inherited);
    assert_eq!(summarize(config.routes[0].route.get_response_options()), inherited);
    let overridden = ("ietf", 202, "/problems/".to_owned(), "A+B".to_owned());
    assert_eq!(summarize(config.routes[1].route.get_response_options()), overridden);
}

#[test]
fn environment_overrides_defaults_and_top_level() {
    let text = "problem_type_base = \"https://top/\"\n[defaults]\nproblem_type_base = \"https://defaults/\"\n";
    let base = |environment| {
        let config = load_with(text, environment, Vec::new()).expect("valid config");
        config.routes[0].route.get_response_options().format().type_base.clone()
    };
    assert_eq!(base(Environment::default()), "https://defaults/");
    assert_eq!(base(Environment::from([("ONCEKEY_PROBLEM_TYPE_BASE", "/environment/")])), "/environment/");
}

#[test]
fn header_variable_accepts_line_list_or_table() {
    for text in ["Vary: Origin, Accept", "[\"Vary: Origin, Accept\"]", "{ Vary = \"Origin, Accept\" }"] {
        let loaded = load_with("", Environment::from([("ONCEKEY_ERROR_HEADERS", text)]), Vec::new()).expect(text);
        assert_eq!(loaded.defaults.response_options(&loaded.settings).headers()["vary"], "Origin, Accept", "{text}");
    }
}

#[test]
fn every_route_needs_a_scope_from_the_user_or_its_profile() {
    let has_scopes = |text: &str| crate::config::checks::require_scope(&load_file(text).unwrap()).is_ok();
    let own = "[[route]]\npath = '/a'\nscope = ['static:a']\n";
    for text in [
        own,
        "defaults.scope = ['header:X-Account-Id']",
        "profile = 'stripe'",
        "profile = 'yookassa'",
        "[[route]]\nprofile = 'webhook'",
    ] {
        assert!(has_scopes(text), "{text}");
    }
    for text in
        ["", "listen = '0.0.0.0:80'", "defaults.mode = 'shadow'", "profile = 'stripe'\n[[route]]\nprofile = 'ietf'"]
    {
        assert!(!has_scopes(text), "{text}");
    }
    let printed = load_file(own).unwrap().to_toml();
    assert!(has_scopes(&printed) && !has_scopes(&format!("{printed}[[route]]")), "{printed}");
}

#[test]
fn incomplete_authentication_settings_are_refused() {
    for (text, expected) in [
        ("defaults.scope = ['auth:X-User']", "`auth:X-User` requires `auth.url`"),
        ("auth.headers = ['X-Api-Key']", "auth.headers: requires `auth.url`"),
        ("auth.url = 'http://me:secret@auth/'", "must not contain credentials"),
        (
            "auth.url = 'http://auth/'\n[[route]]\n[[route]]\npath = '/a'\nscope = ['auth:X-Account-Id']",
            "`header:X-Account-Id` never has a value",
        ),
    ] {
        assert!(load_error(text).contains(expected), "{}", load_error(text));
    }
}

#[test]
fn variable_can_list_several_upstreams() {
    for text in ["http://a, unix:/b.sock", "['http://a', 'unix:/b.sock']"] {
        let loaded = load_with("", Environment::from([("ONCEKEY_UPSTREAM", text)]), Vec::new()).expect(text);
        assert_eq!(loaded.settings.describe_upstream(), "http://a, unix:/b.sock");
    }
}

#[test]
fn upstream_url_yields_host_and_default_port() {
    for (text, host, port) in [
        ("http://api", "api", 80),
        ("http://api:3000/", "api", 3000),
        ("HTTP://[::1]:3000", "::1", 3000),
        ("http://[::1]", "::1", 80),
        ("https://api_1", "api_1", 443),
        ("https://api", "api", 443),
        ("https://[::1]:80", "::1", 80),
    ] {
        let urls = load_file(&format!("upstream = \"{text}\"")).expect(text).settings.upstream;
        let UpstreamUrl::Http(url, _) = &urls[0] else { panic!("{text}") };
        assert_eq!((address::host(url), url.port_or_known_default()), (host, Some(port)), "{text}");
    }
}
