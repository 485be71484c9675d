//! Checks whether a gateway could start in the current environment.
//!
//! The checks create no schema, write no heartbeat and send no request upstream, so they are safe to
//! run next to a live gateway.

mod report;
mod store;

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use oncekey_proxy::tls::Tls;
use tokio::net::TcpSocket;
use tokio::runtime::Handle;

use crate::admin::Tokens;
use crate::admin_server::admin_access;
use crate::config::{ConfigError, Environment, LoadedConfig, Sources, load};
use crate::error::{Error, ExitStatus};
use crate::files::{FileError, check_jwks_file, load_tls};
use crate::traces::Traces;
use crate::{auth, jwt, service};
pub use report::{CheckResult, Report, Status};

/// How long to keep retrying a failed JWKS fetch.
const JWKS_TIMEOUT: Duration = Duration::from_secs(1);

/// Checks the configuration, secrets, TLS files, store, upstream and JWT key set.
///
/// Every network check has a timeout. Reads local files with blocking I/O. Cancel safe.
pub async fn run(sources: &Sources) -> Report {
    let mut report = Report::default();
    match load(sources) {
        Ok(loaded) => check_all(loaded, sources, &mut report).await,
        Err(error) => report_errors(&mut report, "configuration", error, "correct the setting"),
    }
    report
}

/// Checks only the secrets and files that the configuration refers to. Blocks on file I/O.
///
/// A missing secret or file is passed to `warn`, because configurations are often checked on machines
/// without the secrets. A file that exists but is invalid is an error.
pub fn files(loaded: &mut LoadedConfig, environment: &Environment, mut warn: impl FnMut(String)) -> Result<(), Error> {
    let secrets = [loaded.admin_tokens(environment).map(drop), loaded.read_encryption_keys(environment)];
    for error in secrets.into_iter().filter_map(Result::err) {
        warn(format!("{error}; `serve` needs it"));
    }
    let mut file_errors = Vec::new();
    match load_tls(loaded) {
        Ok((_, warnings)) => warnings.iter().for_each(|warning| warn(warning.to_string())),
        Err(error) => file_errors.push(error),
    }
    file_errors.extend(check_jwks_file(loaded).err());
    for FileError { errors, missing } in file_errors {
        if !missing {
            return Err(errors.into());
        }
        warn(format!("{errors}; `serve` needs it"));
    }
    Ok(())
}

async fn check_all(mut loaded: LoadedConfig, sources: &Sources, report: &mut Report) {
    let routes = loaded.config.routes.len();
    report.ok("configuration", format_args!("valid; {routes} {}", if routes == 1 { "route" } else { "routes" }));
    for warning in &loaded.warnings {
        report.warn("configuration", warning, None);
    }
    check_admin_tokens(&loaded, sources, report);
    check_encryption(&mut loaded, sources, report);
    let tls = check_tls(&loaded, report);
    check_listener("listen", loaded.config.listen, report);
    check_listener("admin.listen", loaded.config.admin.listen, report);
    check_traces(&sources.environment, report);
    store::check(&loaded.config, report).await;
    if let Some(tls) = tls {
        check_upstream(&loaded, &tls, report).await;
    }
    check_auth(&loaded, report).await;
    check_jwks(&loaded, report).await;
}

fn report_errors(report: &mut Report, check: &'static str, error: ConfigError, hint: &'static str) {
    for diagnostic in error.0 {
        report.fail(check, ExitStatus::Usage, diagnostic, hint);
    }
}

/// Checks that the admin tokens are readable, without printing them.
fn check_admin_tokens(loaded: &LoadedConfig, sources: &Sources, report: &mut Report) {
    match loaded.admin_tokens(&sources.environment) {
        Ok(tokens) => check_admin_access(tokens, loaded.config.admin.listen.ip().is_loopback(), report),
        Err(error) => report_errors(report, "admin token", error, "store the token in the configured variable or file"),
    }
}

fn check_encryption(loaded: &mut LoadedConfig, sources: &Sources, report: &mut Report) {
    match loaded.read_encryption_keys(&sources.environment) {
        Ok(()) => {
            if let Some(encryption) = &loaded.config.store.encryption {
                report.ok("encryption", format_args!("all keys are readable ({})", encryption.key_refs.len()));
            }
        }
        Err(error) => report_errors(report, "encryption", error, "store the keys in the configured variables or files"),
    }
}

fn check_admin_access(tokens: Tokens, loopback: bool, report: &mut Report) {
    let (has_write, has_read) = (tokens.read_write.is_some(), tokens.read_only.is_some());
    if let Err(error) = admin_access(tokens, loopback) {
        return report.error("admin token", error, "use different values for admin.token and admin.read_token");
    }
    match (has_write, has_read) {
        (true, true) => report.ok("admin token", "both tokens are readable"),
        (true, false) => report.ok("admin token", "the token is readable"),
        (false, true) => report.ok("admin token", "only admin.read_token is set; the admin API is read-only"),
        (false, false) if loopback => report.ok("admin token", "not set; the listener is on a loopback address"),
        (false, false) => {
            let found = "not set; the listener serves health and metrics only";
            report.warn("admin token", found, Some("set admin.token to use the admin API from other machines"));
        }
    }
}

/// Binds the address without listening, so that no client can connect. A port in use is only a
/// warning, because the gateway itself may be running.
fn check_listener(setting: &'static str, address: SocketAddr, report: &mut Report) {
    let bind = || {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)
    };
    let Err(error) = bind() else { return };
    let message = format!("cannot listen on {address}: {error}");
    if error.kind() == io::ErrorKind::AddrInUse {
        report.warn(setting, message, Some("this is expected if the gateway is already running"));
    } else {
        report.fail(setting, ExitStatus::Failed, message, "use a local address and a port that this user may bind");
    }
}

/// Checks that the trace exporter can be set up. It sends nothing.
fn check_traces(environment: &Environment, report: &mut Report) {
    if let Err(error) = Traces::start(environment, &Handle::current()).map(Traces::shutdown) {
        report.fail("traces", ExitStatus::Usage, error, "correct the OTEL_* environment variables");
    }
}

/// Loads the TLS files. Returns `None` if they are unusable.
fn check_tls(loaded: &LoadedConfig, report: &mut Report) -> Option<Tls> {
    match load_tls(loaded) {
        Ok((tls, tls_warnings)) => {
            if tls.listener.is_some() || tls.upstream.is_some() {
                report.ok("TLS files", "valid");
            }
            for warning in tls_warnings {
                report.warn("TLS files", warning, Some("renew expiring certificates"));
            }
            Some(tls)
        }
        Err(error) => {
            report_errors(report, "TLS files", error.errors, "check the file's contents and permissions");
            None
        }
    }
}

/// Connects to each upstream, including the TLS handshake, but sends no request.
async fn check_upstream(loaded: &LoadedConfig, tls: &Tls, report: &mut Report) {
    let config = &loaded.config;
    for url in &config.upstream.urls {
        match service::check_upstream(config, url, tls).await {
            Ok(()) => report.ok("upstream", format_args!("{url} accepts connections")),
            Err(error) => {
                let hint = "start the upstream, or check `upstream` and `upstream_tls`";
                report.fail("upstream", ExitStatus::Unavailable, format_args!("{url}: {error}"), hint);
            }
        }
    }
}

/// Sends the authentication service a request without credentials.
async fn check_auth(loaded: &LoadedConfig, report: &mut Report) {
    let Some(config) = &loaded.config.auth else { return };
    let hint = "start the authentication service, or check `auth.url`";
    match auth::check(config).await {
        Ok(status) if status.is_redirection() || matches!(status.as_u16(), 401 | 403) => {
            report.ok("auth.url", format_args!("a request without credentials gets {status}"));
        }
        Ok(status) => report.warn("auth.url", format_args!("a request without credentials gets {status}"), Some(hint)),
        Err(error) => report.fail("auth.url", ExitStatus::Unavailable, error, hint),
    }
}

async fn check_jwks(loaded: &LoadedConfig, report: &mut Report) {
    let Some(config) = &loaded.config.jwt else { return };
    match jwt::check_jwks(config, JWKS_TIMEOUT).await {
        Ok(()) => report.ok("jwt.jwks", format_args!("{} contains usable keys", config.jwks)),
        Err(error) => {
            report.error("jwt.jwks", error, "check jwt.jwks and the server that publishes the keys");
        }
    }
}
