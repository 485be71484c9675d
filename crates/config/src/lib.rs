//! Parses, merges and validates settings into a [`Config`], tracking the source of every value.
//!
//! In order of precedence, the sources are flags, the environment, the file and the defaults.
//! [`table`] lists the settings and [`kind`] parses their values. Errors are collected and reported
//! together.

mod address;
mod checks;
mod diagnostic;
mod environment;
mod file;
mod kind;
mod merged;
mod overrides;
mod probe_headers;
mod probe_url;
mod quantity;
mod raw;
mod reload;
mod render;
mod suggestion;
mod table;
#[cfg(test)]
mod tests;
mod value;
mod values;

use std::path::PathBuf;
use std::sync::Arc;

pub(crate) use address::{PostgresUrl, RedisUrl, Secret, SecretRef, StoreUrl, UpstreamUrl};
pub(crate) use checks::is_redis_setting;
pub(crate) use diagnostic::{ConfigError, Diagnostic};
pub(crate) use environment::Environment;
pub(crate) use merged::{Layer, MergedConfig, RouteSection};
pub(crate) use overrides::Flag;
pub(crate) use probe_headers::ProbeHeaders;
pub(crate) use probe_url::ProbeUrl;
pub(crate) use quantity::duration as parse_duration;
pub(crate) use reload::{ReloadedConfig, reload};
pub(crate) use value::Value;
pub(crate) use values::Values;

use oncekey_admin::{AdminToken, Tokens};
use oncekey_store_sealed::Keys;

use crate::config::Config;
use crate::jwt::JwtConfig;
use crate::tls::{ListenerTls, Tls, TlsDiagnostic, UpstreamTls};

/// The sources to load settings from.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sources {
    /// The configuration file. There is no default location.
    pub(crate) file: Option<PathBuf>,
    /// Command-line overrides.
    pub(crate) flags: Vec<Flag>,
    /// The environment variables.
    pub(crate) environment: Environment,
    /// Determines which validation applies.
    pub(crate) purpose: Purpose,
}

/// The intended use of a configuration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Running a gateway. Combinations of settings are validated too.
    #[default]
    Serve,
    /// Running an operator command. Only individual values are validated.
    Operate,
}

/// A validated configuration with its warnings and value sources.
#[derive(Clone, Debug)]
pub(crate) struct LoadedConfig {
    /// The effective configuration.
    pub(crate) config: Config,
    /// Warnings found during validation.
    pub(crate) warnings: Vec<Diagnostic>,
    merged: MergedConfig,
    /// Whether a file was given and contains only whitespace.
    file_is_blank: bool,
}

impl LoadedConfig {
    /// Renders the effective configuration as TOML, annotated with each value's source. Contains no secrets.
    pub(crate) fn to_toml(&self) -> String {
        render::to_toml(&self.merged)
    }

    /// Loads the TLS files and returns them with any warnings. Blocks on file I/O.
    pub(crate) fn load_tls(&self) -> Result<(Tls, Vec<Diagnostic>), FileError> {
        let (mut warnings, mut failures) = (Vec::new(), Vec::new());
        let listener = self.config.tls.as_ref().map(ListenerTls::load);
        let upstream = self.config.upstream.tls.as_ref().map(UpstreamTls::load);
        let listener = listener.and_then(|loaded| collect_diagnostics(loaded, &mut warnings, &mut failures));
        let upstream = upstream.and_then(|loaded| collect_diagnostics(loaded, &mut warnings, &mut failures));
        let top = Values::new([&self.merged.top]);
        let to_diagnostic =
            |issue: &TlsDiagnostic| Diagnostic::new(top.source(issue.setting), issue.setting, issue.message.clone());
        if failures.is_empty() {
            return Ok((Tls { listener, upstream }, warnings.iter().map(to_diagnostic).collect()));
        }
        let errors = ConfigError(failures.iter().map(to_diagnostic).collect());
        Err(FileError { errors, missing: failures.iter().all(|issue| issue.unreadable) })
    }

    /// Validates the JWT key set, if it is a file. Blocks on file I/O.
    pub(crate) fn check_jwks_file(&self) -> Result<(), FileError> {
        let Some(Err(TlsDiagnostic { setting, message: text, unreadable: missing })) =
            self.config.jwt.as_ref().map(JwtConfig::check_file)
        else {
            return Ok(());
        };
        let source = Values::new([&self.merged.top]).source(setting).clone();
        Err(FileError { errors: ConfigError(vec![Diagnostic::new(&source, setting, text)]), missing })
    }

    /// Reads the configured admin tokens.
    pub(crate) fn admin_tokens(&self, environment: &Environment) -> Result<Tokens, ConfigError> {
        let admin = &self.config.admin;
        let read = |setting: &'static str, secret_ref: &Option<SecretRef>| {
            let Some(secret_ref) = secret_ref else { return Ok(None) };
            let source = Values::new([&self.merged.top]).source(setting);
            let to_error = |message: String| ConfigError(vec![Diagnostic::new(source, setting, message)]);
            let secret = secret_ref.read(environment).map_err(to_error)?;
            AdminToken::new(secret.expose()).map(Some).map_err(|error| to_error(error.to_string()))
        };
        Ok(Tokens {
            read_write: read("admin.token", &admin.token)?,
            read_only: read("admin.read_token", &admin.read_token)?,
        })
    }

    /// Reads the token for a read-only client: `admin.read_token` if set, otherwise `admin.token`.
    pub(crate) fn least_privileged_token(&self, environment: &Environment) -> Result<Option<Secret>, ConfigError> {
        let admin = &self.config.admin;
        let secret_ref = admin.read_token.as_ref().map(|secret_ref| ("admin.read_token", secret_ref));
        let Some((setting, secret_ref)) =
            secret_ref.or_else(|| admin.token.as_ref().map(|secret_ref| ("admin.token", secret_ref)))
        else {
            return Ok(None);
        };
        let source = Values::new([&self.merged.top]).source(setting).clone();
        secret_ref
            .read(environment)
            .map(Some)
            .map_err(|message| ConfigError(vec![Diagnostic::new(&source, setting, message)]))
    }

    /// Reads the encryption keys into the configuration, if encryption is enabled.
    pub(crate) fn read_encryption_keys(&mut self, environment: &Environment) -> Result<(), ConfigError> {
        let Some(encryption) = &mut self.config.store.encryption else { return Ok(()) };
        let name = "encryption.keys";
        let source = Values::new([&self.merged.top]).source(name);
        let to_error = |message: String| ConfigError(vec![Diagnostic::new(source, name, message)]);
        let read = encryption.key_refs.iter().map(|secret_ref| secret_ref.read(environment));
        let secrets = read.collect::<Result<Vec<_>, _>>().map_err(to_error)?;
        let keys = Keys::parse(secrets.iter().map(Secret::expose)).map_err(|error| {
            let key_ref = error.index().and_then(|index| encryption.key_refs.get(index));
            to_error(key_ref.map_or_else(|| error.to_string(), |key_ref| format!("{key_ref}: {error}")))
        })?;
        encryption.keys = Some(Arc::new(keys));
        Ok(())
    }

    /// Resolves each route's probe headers, including secrets.
    pub(crate) fn resolve_probe_headers(&mut self, environment: &Environment) -> Result<(), ConfigError> {
        let empty = Layer::new();
        for (index, route_config) in self.config.routes.iter_mut().enumerate() {
            let Some(probe) = &mut route_config.probe else { continue };
            let overrides = self.merged.routes.get(index).map_or(&empty, |route| &route.overrides);
            probe.resolved_headers = probe.headers.resolve(environment).map_err(|message| {
                let values = Values::new([overrides, &self.merged.defaults]);
                ConfigError(vec![Diagnostic::new(
                    values.source("probe_headers"),
                    values.qualified_name("probe_headers"),
                    message,
                )])
            })?;
        }
        Ok(())
    }
}

/// An error loading files that the configuration refers to.
#[derive(Debug)]
pub(crate) struct FileError {
    /// The diagnostics for the files.
    pub(crate) errors: ConfigError,
    /// Whether every failure was a missing or unreadable file, as opposed to invalid contents.
    pub(crate) missing: bool,
}

/// Loads and validates the configuration. Blocks on file I/O and has no side effects.
pub(crate) fn load(sources: &Sources) -> Result<LoadedConfig, ConfigError> {
    let Some(path) = &sources.file else { return resolve(None, sources) };
    let text = file::read(path).map_err(|diagnostic| ConfigError(vec![diagnostic]))?;
    resolve(Some((&path.display().to_string(), &text)), sources)
}

/// Merges and validates the sources. `file` holds the file's name and contents.
fn resolve(file: Option<(&str, &str)>, sources: &Sources) -> Result<LoadedConfig, ConfigError> {
    let mut merged = MergedConfig::built_in();
    let mut errors = file.map(|(name, text)| file::apply(name, text, &mut merged)).unwrap_or_default();
    errors.extend(overrides::apply_environment(&sources.environment, &mut merged));
    errors.extend(overrides::apply_flags(&sources.flags, &mut merged));
    let (typos, mut warnings) = overrides::check_unknown_variables(&sources.environment, &merged);
    errors.extend(typos);
    ensure_no_errors(errors)?;
    let config = Config::build(&merged).map_err(|diagnostic| ConfigError(vec![diagnostic]))?;
    if sources.purpose == Purpose::Serve {
        let diagnostics = checks::check(&config, &merged, &sources.environment);
        ensure_no_errors(diagnostics.errors)?;
        warnings.extend(diagnostics.warnings);
    }
    Ok(LoadedConfig { config, warnings, merged, file_is_blank: file.is_some_and(|(_, text)| text.trim().is_empty()) })
}

/// Moves the warnings or error of a load result into the given lists and returns the value.
fn collect_diagnostics<T>(
    loaded: Result<(T, Vec<TlsDiagnostic>), TlsDiagnostic>,
    warnings: &mut Vec<TlsDiagnostic>,
    failures: &mut Vec<TlsDiagnostic>,
) -> Option<Arc<T>> {
    match loaded {
        Ok((loaded, issues)) => {
            warnings.extend(issues);
            Some(Arc::new(loaded))
        }
        Err(issue) => {
            failures.push(issue);
            None
        }
    }
}

fn ensure_no_errors(errors: Vec<Diagnostic>) -> Result<(), ConfigError> {
    if errors.is_empty() { Ok(()) } else { Err(ConfigError(errors)) }
}

/// Returns the defaults of the settings that exist only in `[[route]]`.
pub(crate) fn built_in_route() -> Layer {
    let route_only = table::SETTINGS.iter().filter(|setting| setting.level == table::Level::RouteOnly);
    route_only.filter_map(|setting| Some((setting.name, merged::built_in(setting)?))).collect()
}

/// Returns every `[declare]` setting paired with each of its allowed values.
#[cfg(test)]
pub(crate) fn declarable() -> impl Iterator<Item = (&'static str, &'static str)> {
    let settings = table::SETTINGS
        .iter()
        .filter_map(|setting| Some((setting.name.strip_prefix(table::DECLARE_PREFIX)?, setting.kind)));
    settings.flat_map(|(name, kind)| match kind {
        kind::Kind::Keyword(words) => words.iter().map(|word| (name, *word)).collect(),
        _ => Vec::new(),
    })
}
