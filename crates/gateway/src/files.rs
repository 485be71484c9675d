//! Loads the secrets, certificates and key sets that the configuration refers to.

use std::sync::Arc;

use oncekey_proxy::tls::{ListenerTls, ListenerTlsOptions, Tls, TlsDiagnostic, UpstreamTls, UpstreamTlsOptions};

use crate::admin::Tokens;
use crate::config::{ConfigError, Diagnostic, Environment, Jwks, LoadedConfig, TlsConfig, UpstreamTlsConfig};
use crate::jwt;

/// The secrets and certificates that are read at startup and on every reload.
pub(crate) struct Credentials {
    pub(crate) admin_tokens: Tokens,
    pub(crate) tls: Tls,
    /// Warnings about the configuration and the certificates.
    pub(crate) warnings: Vec<Diagnostic>,
}

impl Credentials {
    /// Reads the credentials of `loaded`. Blocks on file I/O.
    pub(crate) fn load(loaded: &LoadedConfig, environment: &Environment) -> Result<Self, ConfigError> {
        let admin_tokens = loaded.admin_tokens(environment)?;
        let (tls, tls_warnings) = load_tls(loaded).map_err(|error| error.errors)?;
        let warnings = loaded.warnings.iter().cloned().chain(loaded.default_scope_warning()).chain(tls_warnings);
        Ok(Self { admin_tokens, tls, warnings: warnings.collect() })
    }
}

/// An error loading files that the configuration refers to.
#[derive(Debug)]
pub(crate) struct FileError {
    /// One diagnostic per file.
    pub(crate) errors: ConfigError,
    /// Whether every failure was a missing or unreadable file, as opposed to invalid contents.
    pub(crate) missing: bool,
}

/// Loads the TLS files and returns them with any warnings. Blocks on file I/O.
pub(crate) fn load_tls(loaded: &LoadedConfig) -> Result<(Tls, Vec<Diagnostic>), FileError> {
    let mut issues = TlsIssues::default();
    let listener = loaded.config.tls.clone().and_then(|TlsConfig { cert, key, client_ca }| {
        issues.collect(ListenerTls::load(&ListenerTlsOptions { cert, key, client_ca }))
    });
    let upstream = loaded.config.upstream.tls.clone().and_then(|UpstreamTlsConfig { ca, cert, key, server_name }| {
        issues.collect(UpstreamTls::load(&UpstreamTlsOptions { ca, cert, key, server_name }))
    });
    let to_diagnostic = |issue: TlsDiagnostic| loaded.diagnostic(issue.setting, issue.message);
    if issues.errors.is_empty() {
        return Ok((Tls { listener, upstream }, issues.warnings.into_iter().map(to_diagnostic).collect()));
    }
    let missing = issues.errors.iter().all(|issue| issue.unreadable);
    Err(FileError { errors: ConfigError(issues.errors.into_iter().map(to_diagnostic).collect()), missing })
}

#[derive(Default)]
struct TlsIssues {
    warnings: Vec<TlsDiagnostic>,
    errors: Vec<TlsDiagnostic>,
}

impl TlsIssues {
    /// Keeps the warnings or the error of `result` and returns its value.
    fn collect<T>(&mut self, result: Result<(T, Vec<TlsDiagnostic>), TlsDiagnostic>) -> Option<Arc<T>> {
        match result {
            Ok((value, warnings)) => {
                self.warnings.extend(warnings);
                Some(Arc::new(value))
            }
            Err(error) => {
                self.errors.push(error);
                None
            }
        }
    }
}

/// Validates the JWT key set, if it is a file. Blocks on file I/O.
pub(crate) fn check_jwks_file(loaded: &LoadedConfig) -> Result<(), FileError> {
    let Some(jwks @ Jwks::File(path)) = loaded.config.jwt.as_ref().map(|jwt| &jwt.jwks) else { return Ok(()) };
    let to_diagnostic = |message| ConfigError(vec![loaded.diagnostic("jwt.jwks", format!("{jwks}: {message}"))]);
    let text = jwt::read_file(path).map_err(|message| FileError { errors: to_diagnostic(message), missing: true })?;
    jwt::KeySet::parse(&text).map(drop).map_err(|message| FileError { errors: to_diagnostic(message), missing: false })
}
