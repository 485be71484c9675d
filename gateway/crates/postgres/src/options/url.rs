//! Parses connection URLs as libpq does.
//!
//! tokio-postgres knows only some of libpq's parameters and does not let them override the rest of
//! the URL. This module turns the whole URL into parameters and passes on those that it supports.

use std::collections::BTreeMap;
use std::error::Error as _;
use std::time::Duration;

use oncekey_core::sql::Schema;
use oncekey_store::tls::{TlsOptions, Verification};
use oncekey_store::url::{self, split_address};
use tokio_postgres::Config;
use tokio_postgres::config::{SslMode, TargetSessionAttrs};

use super::UrlError;

/// Decoded values by parameter name.
type Parameters<'a> = BTreeMap<&'a str, String>;

fn invalid(reason: &str) -> UrlError {
    UrlError(reason.to_owned())
}

/// Returns the settings of each host, of which there is at least one, and those that they share.
pub(super) fn parse(url: &str, defaults: &[(&str, String)]) -> Result<(Vec<Config>, TlsOptions, Schema), UrlError> {
    let given = defaults.iter().cloned().chain(split(url)?);
    let mut parameters: Parameters<'_> = given.filter(|(_, value)| !value.is_empty()).collect();
    let host = parameters.get("host").or_else(|| parameters.get("hostaddr"));
    let host = host.cloned().ok_or_else(|| invalid("the URL has no host"))?;
    let is_socket = host.split(',').all(|host| host.starts_with('/'));
    let (ssl_mode, tls) = take_tls(&mut parameters, is_socket)?;
    let host_count = host.split(',').count();
    parameters.insert("host", host);
    if let Some(path) = parameters.remove("passfile")
        && !parameters.contains_key("password")
        && let Some(password) = read_password(&path, &parameters)
    {
        parameters.insert("password", password);
    }
    // tokio-postgres would read this value as seconds.
    let tcp_timeout = parameters.remove("tcp_user_timeout").map(|millis| millis.parse()).transpose();
    let tcp_timeout = tcp_timeout.map_err(|_| invalid("tcp_user_timeout must be a number of milliseconds"))?;
    let schema = parameters.remove("oncekey_schema").map_or_else(|| Ok(Schema::default()), |name| name.parse());
    let schema = schema.map_err(|error| UrlError(format!("oncekey_schema is invalid: {error}")))?;

    let mut hosts = Vec::new();
    for index in 0..host_count {
        let mut parameters = parameters.clone();
        for (_, list) in parameters.iter_mut().filter(|(name, _)| ["host", "hostaddr", "port"].contains(name)) {
            // One port applies to every host. Connecting rejects a list of any other length.
            if list.split(',').count() == host_count {
                *list = list.split(',').skip(index).take(1).collect();
            }
        }
        let mut config = to_config(&parameters)?;
        config.ssl_mode(ssl_mode).target_session_attrs(TargetSessionAttrs::ReadWrite);
        if let Some(millis) = tcp_timeout {
            config.tcp_user_timeout(Duration::from_millis(millis));
        }
        hosts.push(config);
    }
    Ok((hosts, tls, schema))
}

/// Returns every part of the URL as a parameter. The query comes last because it takes precedence.
fn split(url: &str) -> Result<Vec<(&str, String)>, UrlError> {
    let Some(("postgres" | "postgresql", rest)) = url.split_once("://") else {
        return Err(invalid("the URL must begin with postgres:// or postgresql://"));
    };
    let (credentials, rest) = rest.split_once('@').filter(|(before, _)| !before.contains('/')).unwrap_or(("", rest));
    let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    // An unescaped `/` or `@` splits a password, and its remainder would be displayed as the location.
    if rest.contains('@') {
        return Err(invalid("write `/` as %2F and `@` as %40 in the user, password and database"));
    }
    let (addresses, database) = rest.split_once('/').unwrap_or((rest, ""));
    let (hosts, ports): (Vec<_>, Vec<_>) =
        addresses.split(',').map(split_address).map(|(host, port)| (host, port.unwrap_or_default())).unzip();
    let (hosts, ports) = (hosts.join(","), ports.join(","));
    let mut parameters = Vec::new();
    for (name, value) in
        [("user", user), ("password", password), ("host", &hosts), ("port", &ports), ("dbname", database)]
    {
        parameters.push((name, percent_decode(name, value)?));
    }
    let is_name = |name: &str| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphabetic() || byte == b'_');
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        parameters.push(match pair.split_once('=') {
            Some(("ssl", "true")) => ("sslmode", "require".to_owned()),
            Some((name, value)) if is_name(name) => (name, percent_decode(name, value)?),
            _ => return Err(invalid("parameters must have the form NAME=VALUE, with a name that libpq knows")),
        });
    }
    Ok(parameters)
}

fn percent_decode(name: &str, value: &str) -> Result<String, UrlError> {
    url::percent_decode(value).map_err(|_| UrlError(format!("{name} has invalid percent-encoding")))
}

/// Removes and interprets the TLS parameters. They do not apply to Unix sockets.
fn take_tls(parameters: &mut Parameters<'_>, is_socket: bool) -> Result<(SslMode, TlsOptions), UrlError> {
    let [mode, roots, cert, key] = ["sslmode", "sslrootcert", "sslcert", "sslkey"].map(|name| parameters.remove(name));
    let (mode, verification) = match (mode.as_deref(), roots.as_deref()) {
        // Anyone can obtain a certificate from a public authority, so the system's roots need the host check.
        (Some("verify-full"), _)
        | (Some("verify-ca"), None)
        | (None | Some("require" | "verify-ca"), Some("system")) => (SslMode::Require, Verification::Host),
        (Some(weak @ ("prefer" | "allow" | "disable")), Some("system")) => {
            return Err(UrlError(format!(
                "sslrootcert=system asks for a verified server, but sslmode={weak} accepts any server; use \
                 sslmode=verify-full"
            )));
        }
        (Some("verify-ca"), _) | (Some("require"), Some(_)) => (SslMode::Require, Verification::Authority),
        (Some("require"), None) => (SslMode::Require, Verification::Disabled),
        (None | Some("prefer" | "allow"), _) => (SslMode::Prefer, Verification::Disabled),
        (Some("disable"), _) => (SslMode::Disable, Verification::Disabled),
        _ => return Err(invalid("sslmode must be one of disable, allow, prefer, require, verify-ca, verify-full")),
    };
    if is_socket || mode == SslMode::Disable {
        return Ok((SslMode::Disable, TlsOptions { verification: Verification::Disabled, ..TlsOptions::default() }));
    }
    let [roots, cert, key] = [roots.filter(|roots| roots != "system"), cert, key].map(|path| path.map(Into::into));
    Ok((mode, TlsOptions { verification, roots, cert, key, ..TlsOptions::default() }))
}

fn to_config(parameters: &Parameters<'_>) -> Result<Config, UrlError> {
    let mut assignments = Vec::new();
    for (&name, value) in parameters {
        let name = match (name, value.as_str()) {
            // The store's connections already satisfy these settings or do not depend on them.
            ("target_session_attrs", "any" | "read-write" | "primary")
            | ("gssencmode", "disable" | "prefer")
            | ("ssl_min_protocol_version", "TLSv1" | "TLSv1.1" | "TLSv1.2")
            | ("sslsni", "1")
            | ("sslcertmode", "allow")
            | ("client_encoding" | "fallback_application_name" | "sslcompression", _) => continue,
            ("target_session_attrs", _) => {
                return Err(invalid("target_session_attrs must be read-write, because claims cannot use a replica"));
            }
            ("sslpassword", _) => return Err(invalid("sslpassword is not supported; use an unencrypted sslkey")),
            ("keepalives_count", _) => "keepalives_retries",
            _ => name,
        };
        assignments.push(format!("{name}='{}'", value.replace('\\', "\\\\").replace('\'', "\\'")));
    }
    // The source error names the invalid parameter but does not include its value.
    assignments.join(" ").parse::<Config>().map_err(|error| match error.source() {
        Some(cause) => UrlError(cause.to_string()),
        None => invalid("the URL is malformed"),
    })
}

/// Looks up the password in a file of `HOST:PORT:DATABASE:USER:PASSWORD` lines. The file need not
/// exist. All hosts receive the same password, so their entries must agree.
fn read_password(path: &str, parameters: &Parameters<'_>) -> Option<String> {
    // Like libpq, ignore anything but a regular file.
    std::fs::metadata(path).ok().filter(std::fs::Metadata::is_file)?;
    let entries: Vec<_> = std::fs::read_to_string(path).ok()?.lines().map(split_password_entry).collect();
    let get = |name: &str| parameters.get(name).map(String::as_str);
    let user = get("user").unwrap_or_default();
    let ports = get("port").unwrap_or_default().split(',').map(|port| if port.is_empty() { "5432" } else { port });
    let mut passwords = get("host")?.split(',').zip(ports.cycle()).map(|(host, port)| {
        let host = if host.starts_with('/') { "localhost" } else { host };
        let wanted = [host, port, get("dbname").unwrap_or(user), user];
        entries
            .iter()
            .filter(|fields| fields.iter().zip(wanted).all(|(field, wanted)| field == "*" || field == wanted))
            .find_map(|fields| fields.get(4))
    });
    let first = passwords.next()??;
    passwords.all(|password| password == Some(first)).then(|| first.clone())
}

/// Splits a line at colons. A backslash escapes the next character.
fn split_password_entry(line: &str) -> Vec<String> {
    let (mut fields, mut field) = (Vec::new(), String::new());
    let mut characters = line.chars();
    while let Some(character) = characters.next() {
        match character {
            ':' => fields.push(std::mem::take(&mut field)),
            '\\' => field.extend(characters.next()),
            _ => field.push(character),
        }
    }
    fields.push(field);
    fields
}
