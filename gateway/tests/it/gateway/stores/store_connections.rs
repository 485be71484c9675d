//! Connection settings that `psql` and `redis-cli` accept, with certificates made by `openssl`.

use std::fs;
use std::process::Command;

use oncekey_testkit::tls::TestCa;
use oncekey_testkit::{CountingUpstream, PostgresServer, RedisRelease, RedisServer, Release, TempDir, scratch_dir};

use crate::command::{oncekey, stderr};
use crate::gateway::harness::{Gateway, order, serve_in};

/// A directory with `NAME.pem` and `NAME.key` for four certificates.
///
/// `root` and `impostor` are self-signed and have the same name. `server` and `client` are signed by
/// `root`, and OpenSSL before 3.2 gives them X.509 version 1. None has a subject alternative name.
struct Certificates(TempDir);

impl Certificates {
    fn new() -> Self {
        const SCRIPT: &str = "new='req -new -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256'
            for name in root impostor; do
                openssl $new -x509 -subj /CN=localhost -keyout $name.key -out $name.pem
            done
            issue() {
                openssl $new -subj $2 -keyout $1.key |
                    openssl x509 -req -CA root.pem -CAkey root.key -CAcreateserial -out $1.pem
            }
            issue server /O=test/CN=localhost
            issue client /CN=app";
        let directory = scratch_dir().expect("create directory");
        let output = Command::new("sh").args(["-ec", SCRIPT]).current_dir(&directory).output().expect("run openssl");
        assert!(output.status.success(), "{output:?}");
        Self(directory)
    }

    fn path(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }

    fn read(&self, name: &str) -> Vec<u8> {
        fs::read(self.path(name)).expect("read file")
    }

    /// Asserts that connecting succeeds, or fails with a message that contains the expected text.
    fn assert_connection(&self, url: &str, expected: Result<(), &str>) {
        let mut command = oncekey();
        command.current_dir(&self.0).env("PGPASSWORD", "secret").args(["migrate", "--store", url]);
        command.env("ONCEKEY_STORE_TIMEOUT", if expected.is_ok() { "1m" } else { "2s" });
        let output = command.output().expect("run oncekey");
        assert_eq!(output.status.success(), expected.is_ok(), "{url}: {output:?}");
        if let Err(message) = expected {
            assert!(stderr(&output).contains(message), "{url}: {output:?}");
        }
    }
}

#[tokio::test]
async fn postgres_accepts_client_certificate_and_url_from_environment() {
    let files = Certificates::new();
    let server = PostgresServer::start_with(
        Release::V15,
        "ssl = on\nssl_ca_file = 'root.pem'\nssl_max_protocol_version = 'TLSv1.2'",
        &[
            ("server.crt", &files.read("server.pem")),
            ("server.key", &files.read("server.key")),
            ("root.pem", &files.read("root.pem")),
        ],
    )
    .expect("start PostgreSQL");
    server.execute("postgres", "CREATE ROLE app SUPERUSER LOGIN PASSWORD 'secret'").await.expect("create role");
    let rule = "hostssl all app all scram-sha-256 clientcert=verify-full";
    let require_certificate = format!("COPY (SELECT '{rule}') TO PROGRAM 'cat > pg_hba.conf'");
    server.execute("postgres", &require_certificate).await.expect("write pg_hba.conf");
    server.stop().and_then(|()| server.restart()).expect("restart PostgreSQL");
    let url = format!("postgres://app@localhost:{}/postgres", server.address().port());
    let verified = format!("{url}?sslmode=verify-full&sslrootcert=root.pem&sslcert=client.pem&sslkey=client.key");
    files.assert_connection(&url, Err("client certificate"));
    for (parameters, expected) in [
        ("", Ok(())),
        ("host=127.0.0.1&sslmode=verify-ca", Ok(())),
        ("host=127.0.0.1", Err("NotValidForName")),
        ("sslrootcert=impostor.pem", Err("invalid peer certificate")),
        ("sslkey=server.key", Err("does not match client.pem")),
        ("sslcert=absent.pem", Err("absent.pem")),
        ("password=wrong", Err("password authentication failed")),
    ] {
        files.assert_connection(&format!("{verified}&{parameters}"), expected);
    }

    let upstream = CountingUpstream::start().await;
    let [cert, key] = ["client.pem", "client.key"].map(|name| files.path(name));
    let environment = [("DATABASE_URL", &*url), ("PGPASSWORD", "secret"), ("PGSSLCERT", &cert), ("PGSSLKEY", &key)];
    let gateway = Gateway::on_store_with_env(&environment, "env:DATABASE_URL", &upstream.url(), "").await;
    assert_eq!(gateway.send(&order("k")).await.status, 201);
}

#[test]
fn system_roots_with_a_weak_sslmode_exit_64() {
    let directory = scratch_dir().expect("create directory");
    for (parameters, environment) in [
        ("sslmode=prefer&sslrootcert=system", None),
        ("sslmode=disable", Some(("PGSSLROOTCERT", "system"))),
        ("sslrootcert=system", Some(("PGSSLMODE", "allow"))),
    ] {
        let store = format!("postgres://127.0.0.1:9/shop?{parameters}");
        let output = serve_in(directory.path(), "", &["--store", &store], environment.as_slice());
        assert!(output.status.code() == Some(64) && stderr(&output).contains("sslmode=verify-full"), "{output:?}");
    }
}

#[test]
fn redis_accepts_self_signed_and_client_certificates_and_sockets() {
    let files = Certificates::new();
    let start = |cert: &[u8], key: &[u8]| {
        let settings = "tls-port PORT\ntls-cert-file DIR/cert.pem\ntls-key-file DIR/key.pem\n\
                        tls-ca-cert-file DIR/root.pem\nunixsocket DIR/s\nrequirepass secret";
        let contents = [("cert.pem", cert), ("key.pem", key), ("root.pem", &files.read("root.pem"))];
        RedisServer::start_with(RedisRelease::Redis7, settings, &contents).expect("start Redis")
    };
    let server = start(&files.read("root.pem"), &files.read("root.key"));
    let expired = TestCa::new("expired").issue_expired(&["localhost"]);
    expired.write(files.0.path(), "expired").expect("write files");
    let expired = start(expired.cert.as_bytes(), expired.key.as_bytes());
    // Redis retries a rejected certificate until the timeout, so the cases run concurrently. A failed
    // connection is reported as "store operation was not applied".
    std::thread::scope(|threads| {
        for (server, parameters, expected) in [
            (&server, "tls_ca=root.pem", Ok(())),
            (&server, "tls_verify=none", Ok(())),
            (&server, "tls_ca=root.pem&tls_verify=full", Err("was not applied")),
            (&server, "tls_ca=impostor.pem", Err("was not applied")),
            (&expired, "tls_verify=none", Ok(())),
            (&expired, "tls_ca=expired.pem", Err("was not applied")),
        ] {
            let url =
                format!("rediss://secret@{}?tls_cert=client.pem&tls_key=client.key&{parameters}", server.address());
            let files = &files;
            threads.spawn(move || files.assert_connection(&url, expected));
        }
    });
    fs::write(files.path("url"), format!("redis+unix://secret@{}/s\n", server.directory().display()))
        .expect("write file");
    files.assert_connection("file:url", Ok(()));
}
