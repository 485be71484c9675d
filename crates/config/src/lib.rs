//! Parses, merges and validates settings into a [`Config`], tracking the source of every value.
//!
//! In order of precedence, the sources are flags, the environment, the file and the defaults.
//! `table` lists the settings and `kind` parses their values. Errors are collected and reported
//! together.

mod address;
mod checks;
mod config;
mod diagnostic;
mod environment;
mod file;
mod jwt;
mod kind;
mod merged;
mod overrides;
mod probe_headers;
mod probe_url;
mod quantity;
mod raw;
mod reload;
mod render;
mod scope;
mod suggestion;
mod table;
#[cfg(test)]
mod tests;
mod value;
mod values;

use std::path::PathBuf;
use std::sync::Arc;

use oncekey_admin::{AdminToken, Tokens};
use oncekey_store_sealed::Keys;

pub use address::{PostgresUrl, RedisUrl, Secret, SecretRef, StoreUrl, UpstreamUrl};
pub use checks::is_redis_setting;
pub use config::{
    AdminConfig, Config, DrainConfig, EncryptionConfig, FastConfig, Limits, ProbeConfig, RouteConfig, ServerConfig,
    StoreConfig, SweepConfig, TlsConfig, UpstreamConfig, UpstreamHttp, UpstreamTlsConfig,
};
pub use diagnostic::{ConfigError, ConfigSource, Diagnostic};
pub use environment::Environment;
pub use jwt::{Jwks, JwtConfig};
use merged::{Layer, MergedConfig, RouteSection};
pub use overrides::Flag;
pub use probe_headers::ProbeHeaders;
pub use probe_url::ProbeUrl;
pub use quantity::duration as parse_duration;
pub use reload::{ReloadedConfig, reload};
pub use scope::ScopeConfig;
use value::Value;
use values::Values;

/// The sources to load settings from.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// The configuration file. There is no default location.
    pub file: Option<PathBuf>,
    /// Command-line overrides.
    pub flags: Vec<Flag>,
    /// The environment variables.
    pub environment: Environment,
    /// Determines which validation applies.
    pub purpose: Purpose,
}

/// The intended use of a configuration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Purpose {
    /// Running a gateway. Combinations of settings are validated too.
    #[default]
    Serve,
    /// Running an operator command. Only individual values are validated.
    Operate,
}

/// A validated configuration with its warnings and value sources.
#[derive(Clone, Debug)]
pub struct LoadedConfig {
    /// The effective configuration.
    pub config: Config,
    /// Warnings found during validation.
    pub warnings: Vec<Diagnostic>,
    merged: MergedConfig,
    /// Whether a file was given and contains only whitespace.
    file_is_blank: bool,
}

impl LoadedConfig {
    /// Renders the effective configuration as TOML, annotated with each value's source. Contains no secrets.
    pub fn to_toml(&self) -> String {
        render::to_toml(&self.merged)
    }

    /// Creates a diagnostic that points to where the top-level `setting` was set.
    pub fn diagnostic(&self, setting: &'static str, message: impl Into<String>) -> Diagnostic {
        Diagnostic::new(Values::new([&self.merged.top]).source(setting), setting, message)
    }

    /// Reads the configured admin tokens.
    pub fn admin_tokens(&self, environment: &Environment) -> Result<Tokens, ConfigError> {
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
    pub fn least_privileged_token(&self, environment: &Environment) -> Result<Option<Secret>, ConfigError> {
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
    pub fn read_encryption_keys(&mut self, environment: &Environment) -> Result<(), ConfigError> {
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
    pub fn resolve_probe_headers(&mut self, environment: &Environment) -> Result<(), ConfigError> {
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

/// Loads and validates the configuration. Blocks on file I/O and has no side effects.
pub fn load(sources: &Sources) -> Result<LoadedConfig, ConfigError> {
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

fn ensure_no_errors(errors: Vec<Diagnostic>) -> Result<(), ConfigError> {
    if errors.is_empty() { Ok(()) } else { Err(ConfigError(errors)) }
}

/// Returns the defaults of the settings that exist only in `[[route]]`.
fn built_in_route() -> Layer {
    let route_only = table::SETTINGS.iter().filter(|setting| setting.level == table::Level::RouteOnly);
    route_only.filter_map(|setting| Some((setting.name, merged::built_in(setting)?))).collect()
}

/// Returns every `[declare]` setting paired with each of its allowed values.
#[cfg(test)]
fn declarable() -> impl Iterator<Item = (&'static str, &'static str)> {
    let settings = table::SETTINGS
        .iter()
        .filter_map(|setting| Some((setting.name.strip_prefix(table::DECLARE_PREFIX)?, setting.kind)));
    settings.flat_map(|(name, kind)| match kind {
        kind::Kind::Keyword(words) => words.iter().map(|word| (name, *word)).collect(),
        _ => Vec::new(),
    })
}
