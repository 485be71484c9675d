//! TLS behavior for each `sslmode`.

use std::fs;

use oncekey_store::{Store, StoreError};
use oncekey_store_postgres::{PostgresStore, migrate};
use oncekey_store_test::{granted, samples};
use oncekey_testkit::shared::{POSTGRES_15, POSTGRES_18};
use oncekey_testkit::{PostgresServer, Release, scratch_dir};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use tokio::task::spawn_blocking;

use crate::fixture::{migrated, options};

/// Creates a self-signed certificate authority.
fn authority() -> CertifiedIssuer<'static, KeyPair> {
    let mut params = CertificateParams::new(Vec::new()).expect("parameters");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("an authority")
}

#[tokio::test]
async fn ssl_modes_verify_as_documented() {
    for release in Release::for_tier() {
        check_modes(release).await;
    }
}

/// Runs against a server with a certificate for `localhost`.
async fn check_modes(release: Release) {
    let (trusted, untrusted) = (authority(), authority());
    let key = KeyPair::generate().expect("a key");
    let params = CertificateParams::new(vec!["localhost".to_owned()]).expect("parameters");
    let certificate = params.signed_by(&key, &trusted).expect("a certificate");
    let (certificate, key) = (certificate.pem(), key.serialize_pem());
    let server = spawn_blocking(move || {
        let files = [("server.crt", certificate.as_bytes()), ("server.key", key.as_bytes())];
        PostgresServer::start_with(release, "ssl = on", &files)
    });
    let server = server.await.expect("no panic").expect("starts");
    let directory = scratch_dir().expect("a directory");
    for (name, authority) in [("ours.pem", &trusted), ("other.pem", &untrusted)] {
        fs::write(directory.path().join(name), authority.pem()).expect("written");
    }
    fs::write(directory.path().join("none.pem"), "").expect("written");
    let root = |name: &str| directory.path().join(name).display().to_string();
    let database = migrated(&server).await;
    let port = server.address().port();
    let url = |host: &str, parameters: &str| format!("postgres://postgres@{host}:{port}/{database}?{parameters}");

    let (trusted, untrusted, empty) = (root("ours.pem"), root("other.pem"), root("none.pem"));
    let encrypted = async |host: &str, parameters: &str| {
        let store = PostgresStore::open(options(&url(host, parameters))).await?;
        let sql = "SELECT count(*) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE ssl AND datname = current_database()";
        let connected = tokio_postgres::connect(&server.url(&database), tokio_postgres::NoTls).await.expect("connects");
        let (client, connection) = connected;
        let count = tokio::select! {
            row = client.query_one(sql, &[]) => row.expect("a row").get::<_, i64>(0),
            _ = connection => 0,
        };
        drop(store);
        Ok::<_, StoreError>(count > 0)
    };
    for (host, parameters, is_encrypted) in [
        ("127.0.0.1", "sslmode=disable".to_owned(), false),
        ("127.0.0.1", "sslmode=prefer".to_owned(), true),
        ("127.0.0.1", String::new(), true),
        ("127.0.0.1", "sslmode=require".to_owned(), true),
        // These modes do not check the host name.
        ("127.0.0.1", format!("sslmode=verify-ca&sslrootcert={trusted}"), true),
        ("127.0.0.1", format!("sslmode=require&sslrootcert={trusted}"), true),
        ("localhost", format!("sslmode=verify-full&sslrootcert={trusted}"), true),
    ] {
        assert_eq!(encrypted(host, &parameters).await.expect(&parameters), is_encrypted, "{host} {parameters}");
    }
    for (host, parameters) in [
        ("127.0.0.1", format!("sslmode=verify-full&sslrootcert={trusted}")),
        ("localhost", format!("sslmode=verify-full&sslrootcert={untrusted}")),
        ("localhost", format!("sslmode=verify-ca&sslrootcert={untrusted}")),
        ("localhost", format!("sslmode=require&sslrootcert={untrusted}")),
        ("localhost", "sslmode=verify-full".to_owned()),
        ("localhost", format!("sslmode=verify-full&sslrootcert={empty}")),
        ("localhost", format!("sslmode=verify-full&sslrootcert={}", root("absent.pem"))),
    ] {
        let rejected = PostgresStore::open(options(&url(host, &parameters))).await;
        assert!(matches!(rejected, Err(StoreError::Misconfigured(_))), "{host} {parameters}: {rejected:?}");
    }
    let full = options(&url("localhost", &format!("sslmode=verify-full&sslrootcert={trusted}")));
    migrate(&full).await.expect("migrated");
    let store = PostgresStore::open(full).await.expect("opens");
    granted(&store.claim(samples::claim_for("k")).await);
}

#[tokio::test]
async fn plaintext_server_needs_disable_or_prefer() {
    for server in [&POSTGRES_15, &POSTGRES_18] {
        let database = migrated(server).await;
        for (mode, is_allowed) in [("disable", true), ("prefer", true), ("require", false), ("verify-full", false)] {
            let opened = PostgresStore::open(options(&format!("{}?sslmode={mode}", server.url(&database)))).await;
            assert_eq!(opened.is_ok(), is_allowed, "{mode}: {opened:?}");
        }
    }
}
