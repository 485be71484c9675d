//! End-to-end tests of argument and configuration handling.

use std::path::Path;
use std::process::Output;

use oncekey_testkit::Process;

use crate::command::{EXIT_USAGE, SCOPE, assert_failure, oncekey, run, run_with_env, stderr, stdout, stdout_json};

fn write_file(directory: &Path, name: &str, text: &str) -> String {
    let path = directory.join(name);
    std::fs::write(&path, text).expect("write file");
    path.display().to_string()
}

#[test]
fn help_and_version_print_to_stdout() {
    for arguments in [&["--help"][..], &["--version"], &["serve", "--help"], &["records", "resolve", "--help"]] {
        let output = run(arguments);
        assert_eq!(output.status.code(), Some(0), "{arguments:?}");
        assert!(!output.stdout.is_empty() && output.stderr.is_empty(), "{arguments:?}");
    }
    assert!(stdout(&run(&["--version"])).starts_with("oncekey 0."));
}

#[test]
fn invalid_arguments_are_usage_errors() {
    for arguments in [
        &[][..],
        &["serv"],
        &["completions"],
        &["completions", "tcsh"],
        &["serve", "--listn", "127.0.0.1:1"],
        &["serve", "extra"],
        &["records"],
        &["records", "purge"],
        &["records", "resolve", "0f0e0d0c-0b0a-8908-8706-050403020100"],
        &["check-config", "a", "b"],
        &["check-config", "a", "--config", "b"],
        &["--log-level", "inof", "check-config"],
        &["--log-format", "xml", "check-config"],
    ] {
        let output = run(arguments);
        assert_eq!(output.status.code(), Some(EXIT_USAGE), "{arguments:?}");
        assert!(output.stdout.is_empty() && !output.stderr.is_empty(), "{arguments:?}");
    }
    assert_eq!(run_with_env(&["check-config"], &[SCOPE, ("RUST_LOG", "oncekey=loud")]).status.code(), Some(EXIT_USAGE));
}

#[test]
fn check_config_output_round_trips() {
    let directory = tempfile::tempdir().expect("create temp dir");
    let file =
        write_file(directory.path(), "oncekey.toml", "listen = \"0.0.0.0:8080\"\n[[route]]\npath = \"/orders\"\n");
    let first =
        run_with_env(&["check-config", &file], &[("ONCEKEY_DUPLICATE_WAIT", "3s"), ("ONCEKEY_SCOPE", "header:X-A")]);
    assert_eq!(first.status.code(), Some(0), "{}", stderr(&first));
    assert!(stderr(&first).starts_with("warning: environment ONCEKEY_SCOPE: defaults.scope: "), "{}", stderr(&first));
    assert!(stdout(&first).contains(&format!("# file {file}:1\n")), "{}", stdout(&first));
    assert!(stdout(&first).contains("# environment ONCEKEY_DUPLICATE_WAIT\n"));

    let printed = write_file(directory.path(), "printed.toml", stdout(&first));
    let second = run(&["check-config", "--config", &printed]);
    let strip_comments = |output: &Output| -> Vec<String> {
        stdout(output).lines().map(|line| line.split("  # ").next().unwrap_or(line).trim_end().to_owned()).collect()
    };
    assert_eq!(strip_comments(&first), strip_comments(&second));
}

#[test]
fn invalid_config_is_rejected_with_all_errors() {
    let directory = tempfile::tempdir().expect("create temp dir");
    let file = write_file(directory.path(), "oncekey.toml", "listn = 1\nnode_lease = \"1ms\"\n");
    for arguments in [
        &["check-config", &file][..],
        &["serve", "--config", &file],
        &["migrate", "--config", &file],
        &["records", "list", "--config", &file],
        &["sweep", "--config", &file],
        &["stats", "--config", &file],
    ] {
        let output = run(arguments);
        assert_eq!(output.status.code(), Some(EXIT_USAGE), "{arguments:?}");
        assert!(output.stdout.is_empty());
        let expected = format!(
            "{file}:1:1: listn: no such setting; did you mean `listen`?\n\
             {file}:2:14: node_lease: 1ms is out of range; allowed: a duration from 1s to 1h\n"
        );
        assert_eq!(stderr(&output), expected);
    }
}

#[test]
fn missing_or_binary_file_is_rejected() {
    let directory = tempfile::tempdir().expect("create temp dir");
    let absent = directory.path().join("absent.toml").display().to_string();
    let output = run(&["serve", "--config", &absent]);
    assert_eq!(output.status.code(), Some(EXIT_USAGE));
    assert!(stderr(&output).starts_with(&format!("{absent}: cannot read file: ")), "{}", stderr(&output));
    let binary = directory.path().join("binary.toml");
    std::fs::write(&binary, [0xff, 0xfe]).expect("write file");
    let output = run(&["check-config", &binary.display().to_string()]);
    assert_eq!(output.status.code(), Some(EXIT_USAGE));
}

#[test]
fn errors_name_variable_or_flag() {
    let invalid = [("ONCEKEY_STORE", "mysql:x")];
    let output = run_with_env(&["stats"], &invalid);
    assert_eq!(output.status.code(), Some(EXIT_USAGE));
    assert!(stderr(&output).starts_with("environment ONCEKEY_STORE: store: "), "{}", stderr(&output));
    let output = run(&["serve", "--upstream", "ftp://api"]);
    assert_eq!(output.status.code(), Some(EXIT_USAGE));
    assert!(stderr(&output).starts_with("flag --upstream: upstream: unsupported URL scheme"));
}

#[test]
fn secrets_are_never_printed() {
    let environment = [SCOPE, ("ONCEKEY_ADMIN_TOKEN", "s3cret-token")];
    let output = run_with_env(&["check-config"], &environment);
    assert_eq!(output.status.code(), Some(0));
    assert!(!stdout(&output).contains("s3cret") && !stderr(&output).contains("s3cret"));
    assert!(stdout(&output).contains("token = \"env:ONCEKEY_ADMIN_TOKEN\""));
}

/// Returns secrets in the forms in which people paste them. Each contains `s3cret`.
fn pasted_secrets() -> [String; 8] {
    let der = format!("MC4CAQAwBQYDK2VwBCIEIs3cret/{}", "A".repeat(36));
    let pem = format!("-----BEGIN PRIVATE KEY-----\n{der}\n-----END PRIVATE KEY-----\n");
    [
        pem.replace('\n', " "),
        pem,
        format!("LS0tLS1CRUdJTiBQ{der}"),
        der,
        format!("s3cret{}=", "A".repeat(37)),
        r#"{"keys":[{"kty":"oct","k":"s3cret"}]}"#.to_owned(),
        "postgres://shop:s3cret@db/shop".to_owned(),
        "POST /orders HTTP/1.1\nAuthorization: s3cret".to_owned(),
    ]
}

#[track_caller]
fn assert_refused_without_secret(output: &Output, expected: &[&str]) {
    assert!(!stdout(output).contains("s3cret") && !stderr(output).contains("s3cret"), "{output:?}");
    assert_failure(output, EXIT_USAGE, expected);
}

#[test]
fn secret_in_place_of_a_path_or_name_is_refused_and_not_printed() {
    let settings = [
        ("ONCEKEY_TLS_KEY", ""),
        ("ONCEKEY_TLS_CERT", ""),
        ("ONCEKEY_UPSTREAM_TLS_KEY", ""),
        ("ONCEKEY_JWT_JWKS", "file:"),
        ("ONCEKEY_ADMIN_TOKEN", "file:"),
        ("ONCEKEY_ADMIN_READ_TOKEN", "env:"),
        ("ONCEKEY_REDIS_LOCK", "env:"),
        ("ONCEKEY_STORE", "sqlite:"),
        ("ONCEKEY_LISTEN", ""),
    ];
    for secret in pasted_secrets() {
        let variables = settings.map(|(name, prefix)| (name, format!("{prefix}{secret}")));
        let output = oncekey().arg("check-config").envs(variables).output().expect("run oncekey");
        assert_refused_without_secret(&output, &settings.map(|(name, _)| name));
    }
}

#[test]
fn secret_in_place_of_an_argument_is_not_printed() {
    for secret in pasted_secrets() {
        for command in [&["migrate"][..], &["check-config"], &["serve", "--config"], &["explain", "--request"]] {
            assert_refused_without_secret(&run(&[command, &[&secret]].concat()), &[]);
        }
    }
}

#[test]
fn private_key_of_a_store_is_not_printed() {
    let migrate = |variable, value: &str| {
        run_with_env(&["migrate", "--store", "postgres://127.0.0.1:1/shop?sslmode=require"], &[(variable, value)])
    };
    let [one_line, pem, ..] = pasted_secrets();
    assert_refused_without_secret(&migrate("PGSSLKEY", &pem), &["hidden"]);

    // The PEM parser's own error lists the bytes of a malformed line.
    let directory = tempfile::tempdir().expect("create temp dir");
    let file = write_file(directory.path(), "client.pem", &one_line);
    assert_refused_without_secret(&migrate("PGSSLCERT", &file), &["client.pem: the file is not valid PEM\n"]);
}

#[test]
fn unusual_paths_are_not_taken_for_secrets() {
    let long = "/run/secrets/production/gateway/certificates/current/private/key";
    for path in [long, &long[1..], "My keys/server key.pem", "/run/credentials/oncekey@shop.service/key", "env=a/key"] {
        let output = run_with_env(&["check-config"], &[SCOPE, ("ONCEKEY_TLS_CERT", path), ("ONCEKEY_TLS_KEY", path)]);
        assert!(output.status.success() && stdout(&output).contains(path), "{output:?}");
    }
}

#[test]
fn missing_secret_warns_in_check_config_and_fails_serve() {
    let directory = tempfile::tempdir().expect("create temp dir");
    let file = write_file(
        directory.path(),
        "oncekey.toml",
        "[admin]\ntoken = \"env:ONCEKEY_ADMIN_TOKEN\"\n[defaults]\nscope = ['path']",
    );
    let expected = format!("{file}:2:9: admin.token: ONCEKEY_ADMIN_TOKEN is not set");
    let checked = run(&["check-config", &file]);
    assert_eq!(checked.status.code(), Some(0));
    assert_eq!(stderr(&checked), format!("warning: {expected}; `serve` needs it\n"));
    let served = run(&["serve", "--config", &file]);
    assert_eq!(served.status.code(), Some(EXIT_USAGE));
    assert_eq!(stderr(&served), format!("{expected}\n"));
}

#[test]
fn check_config_validates_jwks_file() {
    let directory = tempfile::tempdir().expect("create temp dir");
    let keys = directory.path().join("keys.json").display().to_string();
    let jwt =
        format!("[jwt]\njwks = \"file:{keys}\"\nissuer = \"i\"\naudience = \"a\"\n[defaults]\nscope = [\"jwt:sub\"]\n");
    let file = write_file(directory.path(), "oncekey.toml", &jwt);
    let absent = run(&["check-config", &file]);
    assert_eq!(absent.status.code(), Some(0));
    let expected = format!("warning: {file}:2:8: jwt.jwks: file:{keys}: cannot read file: ");
    assert!(stderr(&absent).starts_with(&expected) && stderr(&absent).ends_with("; `serve` needs it\n"), "{absent:?}");

    write_file(directory.path(), "keys.json", "{\"keys\":[]}");
    let invalid = run(&["check-config", &file]);
    assert_eq!(invalid.status.code(), Some(EXIT_USAGE));
    let expected = format!("{file}:2:8: jwt.jwks: file:{keys}: the key set has no usable verification key\n");
    assert_eq!((stderr(&invalid), stdout(&invalid)), (expected.as_str(), ""));

    write_file(
        directory.path(),
        "keys.json",
        "{\"keys\":[{\"kty\":\"oct\",\"k\":\"c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2Vj\"}]}",
    );
    assert_eq!(stderr(&run(&["check-config", &file])), "");
}

#[test]
fn config_file_is_not_loaded_implicitly() {
    let directory = tempfile::tempdir().expect("create temp dir");
    write_file(directory.path(), "oncekey.toml", "nonsense");
    let output =
        oncekey().arg("check-config").envs([SCOPE]).current_dir(directory.path()).output().expect("run oncekey");
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
}

#[test]
fn commands_read_the_file_in_the_variable_and_name_their_store() {
    let directory = tempfile::tempdir().expect("create temp dir");
    let store = directory.path().join("records.db").display().to_string();
    let [shop, other] = ["shop", "other"]
        .map(|name| write_file(directory.path(), name, &format!("store = 'sqlite:{store}'\nnamespace = '{name}'")));
    let run_in_pod = |arguments: &[&str]| run_with_env(arguments, &[SCOPE, ("ONCEKEY_CONFIG", &shop)]);
    assert!(stderr(&run_in_pod(&["migrate"])).contains(&store));

    assert_eq!(stdout_json(&run_in_pod(&["stats", "--json"]))["namespace"], "shop");
    assert_eq!(stdout_json(&run_in_pod(&["stats", "--json", "--config", &other]))["namespace"], "other");
    let table = run_in_pod(&["stats"]);
    assert!(stdout(&table).contains(&store) && stdout(&table).contains("shop"), "{}", stdout(&table));
    for arguments in
        [&["records", "list", "--json"][..], &["records", "audit"], &["records", "purge", "--all"], &["sweep"]]
    {
        let output = run_in_pod(arguments);
        let first_line = stderr(&output).lines().next().unwrap_or_default();
        assert!(first_line.contains("namespace `shop`") && first_line.contains(&store), "{arguments:?}: {first_line}");
    }

    let checked = run_in_pod(&["check-config"]);
    assert!(stdout(&checked).contains(r#""shop""#) && !stderr(&checked).contains("ONCEKEY_CONFIG"));
    assert!(stdout(&run_in_pod(&["check-config", &other])).contains(r#""other""#));
    assert_failure(&run_with_env(&["serve"], &[("ONCEKEY_CONFIG", "missing.toml")]), EXIT_USAGE, &["missing.toml"]);
    assert_failure(&run_with_env(&["stats"], &[("ONCEKEY_CONFG", &shop)]), EXIT_USAGE, &["`ONCEKEY_CONFIG`"]);
}

#[tokio::test]
async fn ignored_file_in_the_working_directory_is_reported() {
    const WARNING: &str = "oncekey.toml is ignored";
    let directory = tempfile::tempdir().expect("create temp dir");
    let warns = |arguments: &[&str], variable: &str| {
        let output = oncekey().current_dir(&directory).args(arguments).env("ONCEKEY_CONFIG", variable).output();
        stderr(&output.expect("run oncekey")).contains(WARNING)
    };
    assert!(!warns(&["stats"], ""));

    write_file(directory.path(), "oncekey.toml", "namespace = 'shop'");
    assert!(warns(&["stats"], "") && warns(&["check-config"], ""));
    assert!(!warns(&["stats"], "oncekey.toml"));
    assert!(!warns(&["stats", "--config", "oncekey.toml"], ""));
    assert!(!warns(&["completions", "bash"], ""));

    let mut serve = oncekey();
    serve.current_dir(&directory).args(["serve", "--scope=path", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0"]);
    let gateway = Process::start(&mut serve).expect("start oncekey");
    gateway.stderr().wait_for(WARNING).await.expect("warning");
    let listening = gateway.stderr().wait_for("is listening").await.expect("gateway should listen");
    assert!(listening.contains(r#""namespace":"default""#), "{listening}");
}
