//! TLS on both sides of the gateway: the listener, client certificates, upstream failures and
//! certificate renewal.

mod clients;
mod files;
mod listener;
mod renewal;
mod upstreams;

use std::path::PathBuf;

pub(super) use oncekey_testkit::tls::TestCa;
use oncekey_testkit::tls::{IssuedCert, TestConnector};
use oncekey_testkit::{Client, RawClient, TempDir};

use crate::gateway::harness::Gateway;

/// A certificate authority and a directory for its certificate files.
pub(super) struct TlsFixture {
    directory: TempDir,
    pub(super) authority: TestCa,
}

impl TlsFixture {
    pub(super) fn new() -> Self {
        let directory = oncekey_testkit::scratch_dir().expect("create directory");
        let certs = Self { directory, authority: TestCa::new("Test CA") };
        certs.write("ca.pem", &certs.authority.pem());
        certs.write_cert("server", &certs.authority.issue(&["localhost", "127.0.0.1"]));
        certs
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn write(&self, name: &str, content: &str) {
        std::fs::write(self.path(name), content).expect("write file");
    }

    pub(super) fn write_cert(&self, name: &str, issued: &IssuedCert) {
        issued.write(self.directory.path(), name).expect("write file");
    }

    /// Returns `SETTING = "PATH"` for a file in the directory.
    fn path_setting(&self, setting: &str, file: &str) -> String {
        format!("{setting} = {:?}\n", self.path(file).display().to_string())
    }

    /// Returns a `[tls]` section with the server certificate.
    pub(super) fn listener_settings(&self) -> String {
        format!("[tls]\n{}{}", self.path_setting("cert", "server.pem"), self.path_setting("key", "server.key"))
    }

    /// Returns an `[upstream_tls]` section that trusts the authority.
    pub(super) fn upstream_settings(&self) -> String {
        format!("[upstream_tls]\n{}", self.path_setting("ca", "ca.pem"))
    }

    /// Returns a client configuration that trusts the authority.
    pub(super) fn connector(&self) -> TestConnector {
        self.authority.connector("localhost")
    }
}

pub(super) fn tls_client(gateway: &Gateway, connector: &TestConnector) -> Client {
    Client::over_tls(gateway.address, connector.clone())
}

async fn raw_tls_client(gateway: &Gateway, connector: &TestConnector) -> RawClient {
    RawClient::connect_tls(gateway.address, connector).await.expect("TLS handshake")
}
