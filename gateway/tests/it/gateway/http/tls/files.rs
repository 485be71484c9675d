//! Validation of TLS files by `check-config` and `serve`.

use std::process::Output;

use super::*;
use crate::command::{EXIT_USAGE, assert_failure, oncekey, stderr};

impl TlsFixture {
    fn run(&self, arguments: &[&str], settings: &str, environment: &[(&str, &str)]) -> Output {
        self.write("oncekey.toml", settings);
        let mut command = oncekey();
        command
            .args(arguments)
            .arg(self.path("oncekey.toml"))
            .envs([crate::command::SCOPE])
            .envs(environment.iter().copied());
        command.current_dir(self.directory.path()).output().expect("run oncekey")
    }
}

#[test]
fn expired_certificate_is_warning() {
    let certs = TlsFixture::new();
    let checked = certs.run(&["check-config"], &certs.listener_settings(), &[]);
    assert_eq!((checked.status.code(), stderr(&checked)), (Some(0), ""));
    certs.write_cert("server", &certs.authority.issue_expired(&["localhost"]));
    let checked = certs.run(&["check-config"], &certs.listener_settings(), &[]);
    assert_eq!(checked.status.code(), Some(0));
    assert!(stderr(&checked).starts_with("warning: "), "{}", stderr(&checked));
    assert!(stderr(&checked).contains("oncekey.toml:2:8: tls.cert: ") && stderr(&checked).contains(" expired on "));
}

#[test]
fn mismatched_key_is_reported_with_location() {
    let certs = TlsFixture::new();
    certs.write_cert("server", &certs.authority.issue(&["localhost"]));
    certs.write("server.key", &certs.authority.issue(&["localhost"]).key);
    for command in [&["check-config"][..], &["serve", "--config"]] {
        let output = certs.run(command, &certs.listener_settings(), &[]);
        assert_eq!(output.status.code(), Some(EXIT_USAGE));
        let expected = format!(
            "{}:3:7: tls.key: {}: the private key does not match the certificate in {}\n",
            certs.path("oncekey.toml").display(),
            certs.path("server.key").display(),
            certs.path("server.pem").display()
        );
        assert_eq!(stderr(&output), expected);
    }
}

#[test]
fn missing_file_warns_in_check_and_fails_serve() {
    let certs = TlsFixture::new();
    std::fs::remove_file(certs.path("server.key")).expect("remove file");
    let checked = certs.run(&["check-config"], &certs.listener_settings(), &[]);
    assert_eq!(checked.status.code(), Some(0));
    assert!(stderr(&checked).starts_with("warning: ") && stderr(&checked).ends_with("; `serve` needs it\n"));
    let served = certs.run(&["serve", "--config"], &certs.listener_settings(), &[]);
    assert_eq!(served.status.code(), Some(EXIT_USAGE));
    assert!(stderr(&served).contains("tls.key: ") && stderr(&served).contains("cannot read file"));
}

#[test]
fn missing_system_roots_require_explicit_ca() {
    let certs = TlsFixture::new();
    let settings = "upstream = \"https://localhost\"\n";
    std::fs::create_dir(certs.path("empty")).expect("create directory");
    let empty = certs.path("empty").display().to_string();
    let no_roots = [("SSL_CERT_DIR", empty.as_str())];
    let output = certs.run(&["check-config"], settings, &no_roots);
    assert_failure(&output, EXIT_USAGE, &["upstream_tls.ca: the system has no certificate authorities"]);
    let with_ca = format!("{settings}{}", certs.upstream_settings());
    assert_eq!(certs.run(&["check-config"], &with_ca, &no_roots).status.code(), Some(0));
}
