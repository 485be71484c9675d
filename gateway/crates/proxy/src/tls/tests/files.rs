//! Error messages for invalid TLS files.

use super::*;

#[test]
fn valid_files_load_without_warnings() {
    let (_, warnings) = ListenerTls::load(&TlsFiles::new().listener()).unwrap();
    assert_eq!(warnings, []);
}

#[test]
fn missing_file_is_marked_unreadable() {
    let files = TlsFiles::new();
    std::fs::remove_file(files.path("server.key")).unwrap();
    let diagnostic = ListenerTls::load(&files.listener()).unwrap_err();
    assert!(diagnostic.unreadable);
    assert_eq!(
        files.without_directory(&diagnostic),
        "tls.key: server.key: cannot read file: No such file or directory (os error 2)"
    );
}

#[test]
fn describes_invalid_certificate_files() {
    let files = TlsFiles::new();
    let issued = files.authority.issue(&["localhost"]);
    let garbage = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    for (content, expected) in [
        ("", "no certificate found; the file must be in PEM format (-----BEGIN …)"),
        ("\u{30}\u{3}binary", "no certificate found; the file must be in PEM format (-----BEGIN …)"),
        (&issued.key, "expected a certificate, found a private key"),
        ("-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----\n", "no certificate found"),
        (garbage, "certificate 1 is malformed"),
        ("-----BEGIN CERTIFICATE-----\nAAAA\n", "a PEM section has no -----END line"),
        ("-----BEGIN CERTIFICATE-----\n*!\n-----END CERTIFICATE-----\n", "a PEM section is not valid base64"),
        (&"x".repeat(1024 * 1024 + 1), "file is larger than 1 MiB"),
    ] {
        files.write("server.pem", content);
        assert_eq!(files.load_error(), format!("tls.cert: server.pem: {expected}"));
    }
}

#[test]
fn describes_invalid_key_files() {
    let files = TlsFiles::new();
    let other = files.authority.issue(&["localhost"]);
    let encrypted = "the private key is encrypted; remove the passphrase with `openssl pkey -in OLD -out NEW`";
    for (content, expected) in [
        (other.key.as_str(), "the private key does not match the certificate in server.pem"),
        (&other.cert, "expected a private key, found a certificate"),
        ("", "no private key found; the file must be in PEM format (-----BEGIN …)"),
        ("-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n", encrypted),
        (
            "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nAAAA\n-----END RSA PRIVATE KEY-----\n",
            encrypted,
        ),
        (
            "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n",
            "unsupported private key; use RSA (2048 bits or more), ECDSA or Ed25519",
        ),
    ] {
        files.write("server.key", content);
        assert_eq!(files.load_error(), format!("tls.key: server.key: {expected}"));
    }
}

#[test]
fn rejects_misordered_chain() {
    let files = TlsFiles::new();
    let leaf = std::fs::read_to_string(files.path("server.pem")).unwrap();
    files.write("server.pem", files.authority.pem() + &leaf);
    assert_eq!(
        files.load_error(),
        "tls.cert: server.pem: certificates are out of order; put the leaf first, then its issuer"
    );
    files.write("server.pem", leaf + &files.authority.pem());
    let (_, warnings) = ListenerTls::load(&files.listener()).unwrap();
    assert_eq!(warnings, []);
}

#[test]
fn warns_about_validity_period_and_wrong_issuer() {
    let files = TlsFiles::new();
    let warnings = |issued: &IssuedCert| {
        files.write_cert("server", issued);
        let (_, warnings) = ListenerTls::load(&files.listener()).unwrap();
        warnings.iter().map(|warning| files.without_directory(warning)).collect::<Vec<_>>()
    };
    let expired = warnings(&files.authority.issue_expired(&["localhost"]));
    assert!(
        expired[0].starts_with("tls.cert: server.pem: certificate 1 expired on Jan  1 00:00:00 2021"),
        "{expired:?}"
    );
    let early = files.authority.issue_with(&["localhost"], |params| {
        params.not_before = oncekey_testkit::tls::rcgen::date_time_ymd(2100, 1, 1);
        params.not_after = oncekey_testkit::tls::rcgen::date_time_ymd(2101, 1, 1);
    });
    assert!(warnings(&early)[0].contains("certificate 1 is not valid before Jan  1 00:00:00 2100"));
    let mut wrong_issuer = files.authority.issue(&["localhost"]);
    wrong_issuer.cert += &TestCa::new("another").pem();
    assert!(warnings(&wrong_issuer)[0].contains("certificate 1 is not issued by the next one"));
}

#[test]
fn rejects_empty_ca_file() {
    let files = TlsFiles::new();
    let with_ca =
        || UpstreamTls::load(&files.upstream()).map(drop).map_err(|diagnostic| files.without_directory(&diagnostic));
    assert_eq!(with_ca(), Ok(()));
    files.write("ca.pem", "");
    assert!(with_ca().unwrap_err().starts_with("upstream_tls.ca: ca.pem: no certificate found"));
    let client_ca = ListenerTlsOptions { client_ca: Some(files.path("ca.pem")), ..files.listener() };
    let diagnostic = ListenerTls::load(&client_ca).unwrap_err();
    assert!(files.without_directory(&diagnostic).starts_with("tls.client_ca: ca.pem: no certificate found"));
}
