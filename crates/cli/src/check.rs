//! `oncekey check`: reports whether `serve` could start in the current environment.
//!
//! Runs the same startup checks as `serve` without side effects: it creates no schema, writes no
//! heartbeat and sends no request upstream. `check-config`, in contrast, only reads files.

mod store;

use std::fmt;
use std::time::Duration;

use oncekey_admin::Tokens;
use oncekey_config::{ConfigError, LoadedConfig, Sources, load};
use oncekey_proxy::tls::Tls;
use serde::Serialize;

use crate::exit::{CliError, ExitStatus};
use crate::operator::Console;
use crate::operator::terminal::{escape, table};

/// How long to keep retrying a failed JWKS fetch.
const JWKS_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Status {
    Ok,
    /// `serve` would run, but something needs the operator's attention.
    Warning,
    Failed,
}

#[derive(Debug, Serialize)]
struct CheckResult {
    check: &'static str,
    result: Status,
    found: String,
    /// Suggested fix.
    hint: Option<&'static str>,
    #[serde(skip)]
    exit: Option<ExitStatus>,
}

#[derive(Debug, Default, Serialize)]
struct Report {
    checks: Vec<CheckResult>,
}

impl Report {
    fn ok(&mut self, check: &'static str, found: impl fmt::Display) {
        self.add(check, Status::Ok, found, None, None);
    }

    fn warn(&mut self, check: &'static str, found: impl fmt::Display, hint: Option<&'static str>) {
        self.add(check, Status::Warning, found, hint, None);
    }

    fn fail(&mut self, check: &'static str, exit: ExitStatus, found: impl fmt::Display, hint: &'static str) {
        self.add(check, Status::Failed, found, Some(hint), Some(exit));
    }

    fn add(
        &mut self,
        check: &'static str,
        result: Status,
        found: impl fmt::Display,
        hint: Option<&'static str>,
        exit: Option<ExitStatus>,
    ) {
        self.checks.push(CheckResult { check, result, found: found.to_string(), hint, exit });
    }

    /// Returns the exit status, if any check failed. Errors that need manual action take priority
    /// over transient ones.
    fn exit_status(&self) -> Option<ExitStatus> {
        let has = |exit| self.checks.iter().any(|line| line.exit == Some(exit));
        [ExitStatus::Usage, ExitStatus::Unavailable, ExitStatus::Failed].into_iter().find(|exit| has(*exit))
    }
}

/// Runs all checks and prints the results to stdout. Fails if `serve` could not start or work.
///
/// Every network check has a timeout. Nothing is modified, so this is safe to run next to a live gateway.
pub(crate) async fn run(sources: &Sources, console: &mut Console<'_>) -> Result<(), CliError> {
    let mut report = Report::default();
    match load(sources) {
        Ok(loaded) => check_all(loaded, sources, &mut report).await,
        Err(error) => {
            for diagnostic in error.0 {
                report.fail("configuration", ExitStatus::Usage, diagnostic, "correct the setting");
            }
        }
    }
    if console.json {
        console.print_json(&report)?;
    } else {
        console.print(&render(&report))?;
    }
    let failed = report.checks.iter().filter(|line| line.exit.is_some()).count();
    let message = format!("{failed} of {} checks failed", report.checks.len());
    match report.exit_status() {
        None => Ok(()),
        Some(ExitStatus::Usage) => Err(CliError::usage(message)),
        Some(ExitStatus::Unavailable) => Err(CliError::unavailable(message)),
        Some(_) => Err(CliError::failed(message)),
    }
}

async fn check_all(mut loaded: LoadedConfig, sources: &Sources, report: &mut Report) {
    let routes = loaded.config.routes.len();
    report.ok("configuration", format_args!("valid; {routes} route(s)"));
    for warning in &loaded.warnings {
        report.warn("configuration", warning, None);
    }
    check_secrets(&mut loaded, sources, report);
    check_encryption(&mut loaded, sources, report);
    let tls = check_tls(&loaded, report);
    store::check(&loaded.config, report).await;
    if let Some(tls) = tls {
        check_upstream(&loaded, &tls, report).await;
    }
    check_jwks(&loaded, report).await;
}

fn report_errors(report: &mut Report, check: &'static str, error: ConfigError, hint: &'static str) {
    for diagnostic in error.0 {
        report.fail(check, ExitStatus::Usage, diagnostic, hint);
    }
}

/// Checks that the admin tokens and probe secrets are readable, without printing them.
fn check_secrets(loaded: &mut LoadedConfig, sources: &Sources, report: &mut Report) {
    match loaded.admin_tokens(&sources.environment) {
        Ok(tokens) => check_admin_access(tokens, loaded.config.admin.listen.ip().is_loopback(), report),
        Err(error) => report_errors(report, "admin token", error, "store the token in the configured variable or file"),
    }
    let has_probes = loaded.config.routes.iter().any(|route_config| route_config.probe.is_some());
    match loaded.resolve_probe_headers(&sources.environment) {
        Ok(()) if has_probes => report.ok("probe headers", "secrets are readable"),
        Ok(()) => {}
        Err(error) => report_errors(
            report,
            "probe headers",
            error,
            "store the secret in the variable or file named in probe_headers",
        ),
    }
}

fn check_encryption(loaded: &mut LoadedConfig, sources: &Sources, report: &mut Report) {
    match loaded.read_encryption_keys(&sources.environment) {
        Ok(()) => {
            if let Some(encryption) = &loaded.config.store.encryption {
                report.ok("encryption", format_args!("{} key(s) can be read", encryption.key_refs.len()));
            }
        }
        Err(error) => report_errors(report, "encryption", error, "store the keys in the configured variables or files"),
    }
}

fn check_admin_access(tokens: Tokens, loopback: bool, report: &mut Report) {
    let (has_write, has_read) = (tokens.read_write.is_some(), tokens.read_only.is_some());
    if let Err(error) = oncekey_gateway::admin_access(tokens, loopback).map_err(CliError::from) {
        return report.fail(
            "admin token",
            error.exit_status(),
            error,
            "use different values for admin.token and admin.read_token",
        );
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

/// Loads the TLS files. Returns `None` if they are unusable.
fn check_tls(loaded: &LoadedConfig, report: &mut Report) -> Option<Tls> {
    match oncekey_gateway::load_tls(loaded) {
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

/// Connects to the upstream, including the TLS handshake, but sends no request.
async fn check_upstream(loaded: &LoadedConfig, tls: &Tls, report: &mut Report) {
    let config = &loaded.config;
    let result = oncekey_gateway::check_upstream(config, tls).await;
    let url = &config.upstream.url;
    match result {
        Ok(()) => report.ok("upstream", format_args!("{url} accepts connections")),
        Err(error) => {
            let hint = "start the upstream, or check `upstream` and `upstream_tls`";
            report.fail("upstream", ExitStatus::Unavailable, format_args!("{url}: {error}"), hint);
        }
    }
}

async fn check_jwks(loaded: &LoadedConfig, report: &mut Report) {
    let Some(config) = &loaded.config.jwt else { return };
    match oncekey_gateway::check_jwks(config, JWKS_TIMEOUT).await.map_err(CliError::from) {
        Ok(()) => report.ok("jwt.jwks", format_args!("{} contains usable keys", config.jwks)),
        Err(error) => report.fail(
            "jwt.jwks",
            error.exit_status(),
            &error,
            "check jwt.jwks and the server that publishes the keys",
        ),
    }
}

/// Renders one row per check, followed by its hint.
fn render(report: &Report) -> String {
    let mut rows = Vec::new();
    for CheckResult { check, result, found, hint, .. } in &report.checks {
        let result = match result {
            Status::Ok => "ok",
            Status::Warning => "warning",
            Status::Failed => "FAILED",
        };
        rows.push([result.to_owned(), (*check).to_owned(), escape(found)]);
        if let Some(hint) = hint {
            rows.push([String::new(), String::new(), format!("hint: {hint}")]);
        }
    }
    table(&rows)
}
