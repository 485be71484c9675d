//! Precedence of flags, the environment, the file and the defaults.

use super::{load_file, load_with};
use crate::config::{Config, Environment, Flag};

fn setting_lines<'a>(output: &'a str, name: &str) -> Vec<&'a str> {
    output.lines().filter(|line| line.starts_with(&format!("{name} = "))).collect()
}

/// Returns the one line that sets `name` in the printed configuration, with whitespace collapsed.
fn only_line(loaded: &Config, name: &str) -> String {
    let output = loaded.to_toml();
    let lines = setting_lines(&output, name);
    assert_eq!(lines.len(), 1, "{output}");
    lines[0].split_whitespace().collect::<Vec<_>>().join(" ")
}

fn flag(name: &'static str, setting: &'static str, text: &str) -> Vec<Flag> {
    vec![Flag { name, setting, text: text.to_owned() }]
}

#[test]
fn sources_apply_in_order_and_report_origin() {
    let file = "\nupstream = \"http://file\"\n";
    let environment = || Environment::from([("ONCEKEY_UPSTREAM", "http://environment")]);
    let built_in = load_file("").expect("valid config");
    assert_eq!(only_line(&built_in, "upstream"), "upstream = \"http://127.0.0.1:3000\" # default");
    let from_file = load_file(file).expect("valid config");
    assert_eq!(only_line(&from_file, "upstream"), "upstream = \"http://file\" # file oncekey.toml:2");
    let from_environment = load_with(file, environment(), Vec::new()).expect("valid config");
    assert_eq!(
        only_line(&from_environment, "upstream"),
        "upstream = \"http://environment\" # environment ONCEKEY_UPSTREAM"
    );
    let from_flag =
        load_with(file, environment(), flag("--upstream", "upstream", "http://flag")).expect("valid config");
    assert_eq!(only_line(&from_flag, "upstream"), "upstream = \"http://flag\" # flag --upstream");
    assert_eq!(from_flag.settings.describe_upstream(), "http://flag");
}

#[test]
fn environment_does_not_override_route_values() {
    let file = "[defaults]\nduplicate_wait = \"2s\"\n[[route]]\npath = \"/a\"\n[[route]]\npath = \"/b\"\nduplicate_wait = \"3s\"\n";
    let loaded =
        load_with(file, Environment::from([("ONCEKEY_DUPLICATE_WAIT", "4s")]), Vec::new()).expect("valid config");
    let waits: Vec<_> = loaded
        .routes
        .iter()
        .map(|route_config| route_config.route.get_policy().timing.duplicate_wait.as_secs())
        .collect();
    assert_eq!(waits, [4, 3]);
}

#[test]
fn flag_error_names_flag() {
    let error = load_with("", Environment::default(), flag("--listen", "listen", "8080")).expect_err("invalid config");
    assert_eq!(
        error,
        "flag --listen: listen: `8080` is not a valid IP address and port; allowed: IP:PORT, like 127.0.0.1:8080 or [::1]:8080"
    );
}

#[test]
fn list_variables_accept_commas_or_brackets() {
    let environment = Environment::from([
        ("ONCEKEY_SCOPE", "header:X-Merchant, static:all"),
        ("ONCEKEY_RETRY_STATUS", "[429, \"5xx\"]"),
        ("ONCEKEY_UNKNOWN_STATUS", ""),
    ]);
    let loaded = load_with("", environment, Vec::new()).expect("valid config");
    assert_eq!(
        only_line(&loaded, "scope"),
        "scope = [\"header:X-Merchant\", \"static:all\"] # environment ONCEKEY_SCOPE"
    );
    let recording = &loaded.routes[0].route.get_policy().recording;
    assert!(recording.retry_status.contains(429) && recording.retry_status.contains(599));
    assert_eq!(recording.unknown_status.codes().count(), 0);
}

#[test]
fn misspelled_variable_fails_and_unrelated_one_warns() {
    let error = load_with("", Environment::from([("ONCEKEY_LISTN", "127.0.0.1:1")]), Vec::new()).expect_err("a typo");
    assert_eq!(error, "environment ONCEKEY_LISTN: no such setting; did you mean `ONCEKEY_LISTEN`?");
    let environment = Environment::from([("ONCEKEY_SERVICE_HOST", "10.0.0.1"), ("ONCEKEY_PORT", "tcp://10.0.0.1:80")]);
    let warnings = load_with("", environment, Vec::new()).expect("unrelated variables are allowed").warnings;
    let warnings: Vec<_> = warnings.iter().map(ToString::to_string).collect();
    assert_eq!(
        warnings,
        [
            "environment ONCEKEY_PORT: ignored; no setting has this name",
            "environment ONCEKEY_SERVICE_HOST: ignored; no setting has this name"
        ]
    );
}

#[test]
fn referenced_variable_is_not_reported() {
    let file = "[admin]\ntoken = \"env:ONCEKEY_ADMIN_TOKE\"\n";
    let loaded =
        load_with(file, Environment::from([("ONCEKEY_ADMIN_TOKE", "s3cret")]), Vec::new()).expect("valid config");
    assert!(loaded.warnings.is_empty());
}

#[test]
fn token_in_variable_is_never_printed() {
    for file in ["", "[admin]\ntoken = \"env:ONCEKEY_ADMIN_TOKEN\"\n", "[admin]\ntoken = \"file:/nowhere\"\n"] {
        let environment = Environment::from([("ONCEKEY_ADMIN_TOKEN", "s3cret")]);
        let loaded = load_with(file, environment, Vec::new()).expect("valid config");
        assert!(loaded.admin_tokens().expect("token is readable").read_write.is_some());
        assert_eq!(
            only_line(&loaded, "token"),
            "token = \"env:ONCEKEY_ADMIN_TOKEN\" # environment ONCEKEY_ADMIN_TOKEN"
        );
        assert!(!format!("{loaded:?}").contains("s3cret"));
    }
}

#[test]
fn missing_or_invalid_token_is_rejected() {
    let file = "[admin]\ntoken = \"env:TOKEN\"\n";
    let token = |environment: Environment| {
        let loaded = load_with(file, environment, Vec::new()).expect("valid config");
        loaded.admin_tokens().map(drop).map_err(|error| error.to_string())
    };
    let prefix = "oncekey.toml:2:9: admin.token: ";
    assert_eq!(token(Environment::default()), Err(format!("{prefix}TOKEN is not set")));
    assert_eq!(token(Environment::from([("TOKEN", "")])), Err(format!("{prefix}env:TOKEN is empty")));
    let invalid = token(Environment::from([("TOKEN", "two words")]));
    assert_eq!(invalid, Err(format!("{prefix}env:TOKEN must contain 1 to 4096 visible ASCII characters")));
    assert!(token(Environment::from([("TOKEN", "s3cret")])).is_ok());
}

#[test]
fn token_is_read_from_file() {
    let token_file = tempfile::NamedTempFile::new().expect("file is accessible");
    std::fs::write(token_file.path(), "s3cret\n").expect("write succeeds");
    let file = format!("[admin]\ntoken = \"file:{}\"\n", token_file.path().display());
    let loaded = load_file(&file).expect("valid config");
    let tokens = loaded.admin_tokens().expect("token is readable");
    assert!(tokens.read_write.is_some() && tokens.read_only.is_none());
}

#[test]
fn store_urls_can_come_from_variables() {
    let file = "store = \"env:DATABASE_URL\"\nredis_lock = \"env:REDIS_URL\"\n";
    let load =
        |url| load_with(file, Environment::from([("DATABASE_URL", url), ("REDIS_URL", "redis://c")]), Vec::new());
    let loaded = load("postgres://me:s3cret@db/x").expect("valid config");
    assert_eq!(loaded.settings.store.to_string(), "postgres://db:5432/x");
    assert!(loaded.settings.redis_lock.is_some() && !loaded.to_toml().contains("s3cret"));
    for invalid in ["", "s3cret", "env:DATABASE_URL"] {
        let error = load(invalid).expect_err(invalid);
        assert!(error.starts_with("oncekey.toml:1:9: store: env:DATABASE_URL") && !error.contains("s3cret"), "{error}");
    }
    assert_eq!(load_file(file).expect_err("no variables"), "oncekey.toml:1:9: store: DATABASE_URL is not set");
    let overridden = load_with("store = \"env:UNSET\"", Environment::default(), flag("--store", "store", "memory:"));
    assert!(overridden.is_ok());
}

#[test]
fn most_specific_status_list_wins() {
    use oncekey_core::policy::ResponseClass::{Completed, Failed, Released, Unknown};

    let statuses = [401, 429, 502].map(|code| http::StatusCode::from_u16(code).expect("valid status"));
    // Each row gives the expected classes of 401, 429 and 502, in that order. By default, they are in
    // `release_status` (`Released`), `retry_status` (`Failed`) and `unknown_status` (`Unknown`). A
    // status in no list is `Completed`.
    //
    // If a status is listed at several levels, the route overrides `[defaults]`, and `[defaults]`
    // overrides the built-in lists.
    //
    // If `release_status` is replaced and `retry_status` is not, 401 is added to `retry_status`.
    for (settings, expected) in [
        ("", [Released, Failed, Unknown]),
        ("retry_status = [401, 502]", [Failed, Completed, Failed]),
        ("release_status = [429, 502]", [Failed, Released, Released]),
        ("release_status = [401, 422]", [Released, Failed, Unknown]),
        ("release_status = []\nretry_status = []", [Completed, Completed, Unknown]),
        ("unknown_status = ['4xx']", [Unknown, Unknown, Completed]),
        ("retry_status = ['5xx']\nunknown_status = [502]", [Released, Completed, Unknown]),
        ("retry_status = [429]\n[[route]]\npath = '/a'\nrelease_status = [401, 429]", [Released, Released, Unknown]),
    ] {
        let loaded = load_file(&format!("[defaults]\n{settings}")).expect(settings);
        let printed_and_reloaded = load_file(&loaded.to_toml()).expect(settings);
        for loaded in [loaded, printed_and_reloaded] {
            let recording = &loaded.routes[0].route.get_policy().recording;
            assert_eq!(statuses.map(|status| recording.classify(status, false)), expected, "{settings}");
        }
    }
}
