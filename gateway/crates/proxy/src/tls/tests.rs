//! TLS tests that do not involve HTTP.
//!
//! `TlsFiles::new` creates a directory with a valid `ca.pem`, `server.pem` and `server.key`.

mod files;
mod handshakes;
mod identities;
mod renewal;

use std::path::{Path, PathBuf};

use oncekey_testkit::TempDir;
use oncekey_testkit::tls::{IssuedCert, TestCa};

use super::{ListenerTls, TlsDiagnostic, UpstreamTls};
use crate::tls::{ListenerTlsOptions, UpstreamTlsOptions};

/// A temporary directory with a CA, a server certificate and its key.
struct TlsFiles {
    directory: TempDir,
    authority: TestCa,
}

impl TlsFiles {
    fn new() -> Self {
        let files = Self { directory: oncekey_testkit::scratch_dir().unwrap(), authority: TestCa::new("test root") };
        files.write_cert("server", &files.authority.issue(&["localhost"]));
        files.write("ca.pem", files.authority.pem());
        files
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn write_cert(&self, name: &str, issued: &IssuedCert) {
        issued.write(self.directory.path(), name).unwrap();
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), content).unwrap();
    }

    fn listener(&self) -> ListenerTlsOptions {
        ListenerTlsOptions { cert: self.path("server.pem"), key: self.path("server.key"), client_ca: None }
    }

    fn upstream(&self) -> UpstreamTlsOptions {
        let ca = Some(self.path("ca.pem"));
        UpstreamTlsOptions { ca, cert: None, key: None, server_name: None }
    }

    /// Returns the error from loading the listener's files, with relative paths.
    fn load_error(&self) -> String {
        self.without_directory(&ListenerTls::load(&self.listener()).unwrap_err())
    }

    fn without_directory(&self, diagnostic: &TlsDiagnostic) -> String {
        let directory = format!("{}/", Path::display(self.directory.path()));
        diagnostic.to_string().replace(&directory, "")
    }
}
