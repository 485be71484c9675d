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

use crate::admin_server::admin_access;
use crate::config::{Config, ConfigError, Environment, Sources, load};
use crate::error::Error;
use crate::files::{FileError, check_jwks_file, load_tls};
use crate::jwt::JwtConfig;
use crate::traces::Traces;
use crate::{auth, jwt, service};
pub(crate) use report::{CheckResult, Report, Status};

/// How long to keep retrying a failed JWKS fetch.
const JWKS_TIMEOUT: Duration = Duration::from_secs(1);

/// Checks the configuration, secrets, TLS files, store, upstream and JWT key set.
///
/// Every network check has a timeout. Reads local files with blocking I/O. Cancel safe.
pub(crate) async fn run(sources: &Sources) -> Report {
    let mut report = Report::default();
    match load(sources) {
        Ok(config) => check_all(&config, &sources.environment, &mut report).await,
        Err(error) => report_errors(&mut report, "configuration", error, "correct the setting"),
    }
    report
}

/// Checks only the secrets and files that the configuration refers to. Blocks on file I/O.
///
/// A missing secret or file is passed to `warn`, because configurations are often checked on machines
/// without the secrets. A file that exists but is invalid is an error.
pub(crate) fn files(config: &Config, mut warn: impl FnMut(String)) -> Result<(), Error> {
    let secrets = [config.admin_tokens().map(drop), config.encryption_keys().map(drop)];
    for error in secrets.into_iter().filter_map(Result::err) {
        warn(format!("{error}; `serve` needs it"));
    }
    let mut file_errors = Vec::new();
    match load_tls(config) {
        Ok((_, warnings)) => warnings.iter().for_each(|warning| warn(warning.to_string())),
        Err(error) => file_errors.push(error),
    }
    file_errors.extend(check_jwks_file(config).err());
    for FileError { errors, missing } in file_errors {
        if !missing {
            return Err(errors.into());
        }
        warn(format!("{errors}; `serve` needs it"));
    }
    Ok(())
}

async fn check_all(config: &Config, environment: &Environment, report: &mut Report) {
    let routes = config.routes.len();
    report.ok("configuration", format_args!("valid; {routes} {}", if routes == 1 { "route" } else { "routes" }));
    for warning in &config.warnings {
        report.warn("configuration", warning, None);
    }
    check_admin_tokens(config, report);
    check_encryption(config, report);
    let tls = check_tls(config, report);
    check_listener("listen", config.settings.listen, report);
    check_listener("admin.listen", config.settings.admin_listen, report);
    check_traces(environment, report);
    store::check(config, report).await;
    if let Some(tls) = tls {
        check_upstream(config, &tls, report).await;
    }
    check_auth(config, report).await;
    check_jwks(config, report).await;
}

fn report_errors(report: &mut Report, check: &'static str, error: ConfigError, hint: &'static str) {
    for diagnostic in error.0 {
        report.fail(check, Error::usage(diagnostic), hint);
    }
}

fn check_encryption(config: &Config, report: &mut Report) {
    let count = config.settings.encryption_keys.len();
    match config.encryption_keys() {
        Ok(None) => {}
        Ok(Some(_)) => report.ok("encryption", format_args!("all keys are readable ({count})")),
        Err(error) => report.fail("encryption", error, "store the keys in the configured variables or files"),
    }
}

/// Checks that the admin tokens are readable, without printing them.
fn check_admin_tokens(config: &Config, report: &mut Report) {
    let tokens = match config.admin_tokens() {
        Ok(tokens) => tokens,
        Err(error) => return report.fail("admin token", error, "store the token in the configured variable or file"),
    };
    let (has_write, has_read) = (tokens.read_write.is_some(), tokens.read_only.is_some());
    if let Err(error) = admin_access(tokens, None) {
        return report.fail("admin token", error, "use different values for admin.token and admin.read_token");
    }
    match (has_write, has_read) {
        (true, true) => report.ok("admin token", "both tokens are readable"),
        (true, false) => report.ok("admin token", "the token is readable"),
        (false, true) => report.ok("admin token", "only admin.read_token is set; the admin API is read-only"),
        (false, false) => report.ok("admin token", "not set; the dashboard works only in a terminal, on loopback"),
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
        report.fail(setting, Error::failed(message), "use a local address and a port that this user may bind");
    }
}

/// Checks that the trace exporter can be set up. It sends nothing.
fn check_traces(environment: &Environment, report: &mut Report) {
    if let Err(error) = Traces::start(environment, &Handle::current()).map(Traces::shutdown) {
        report.fail("traces", Error::usage(error), "correct the OTEL_* environment variables");
    }
}

/// Loads the TLS files. Returns `None` if they are unusable.
fn check_tls(config: &Config, report: &mut Report) -> Option<Tls> {
    match load_tls(config) {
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
async fn check_upstream(config: &Config, tls: &Tls, report: &mut Report) {
    for url in &config.settings.upstream {
        match service::check_upstream(config, url, tls).await {
            Ok(()) => report.ok("upstream", format_args!("{url} accepts connections")),
            Err(error) => {
                let hint = "start the upstream, or check `upstream` and `upstream_tls`";
                report.fail("upstream", Error::unavailable(format_args!("{url}: {error}")), hint);
            }
        }
    }
}

/// Sends the authentication service a request without credentials.
async fn check_auth(config: &Config, report: &mut Report) {
    let Some(url) = &config.settings.auth_url else { return };
    let hint = "start the authentication service, or check `auth.url`";
    match auth::check(url, config.settings.auth_timeout.value).await {
        Ok(status) if status.is_redirection() || matches!(status.as_u16(), 401 | 403) => {
            report.ok("auth.url", format_args!("a request without credentials gets {status}"));
        }
        Ok(status) => report.warn("auth.url", format_args!("a request without credentials gets {status}"), Some(hint)),
        Err(error) => report.fail("auth.url", Error::unavailable(error), hint),
    }
}

async fn check_jwks(config: &Config, report: &mut Report) {
    let Some(config) = &JwtConfig::new(&config.settings) else { return };
    match jwt::check_jwks(config, JWKS_TIMEOUT).await {
        Ok(()) => report.ok("jwt.jwks", format_args!("{} contains usable keys", config.jwks)),
        Err(error) => {
            report.fail("jwt.jwks", error, "check jwt.jwks and the server that publishes the keys");
        }
    }
}
