//! Parses, merges and validates settings into a [`Config`], tracking the source of every value.
//!
//! In order of precedence, the sources are flags, the environment, the file and the defaults.
//! [`load`] works in three steps:
//!
//! 1. `file` and `overrides` validate each value and merge it into `layers`.
//! 2. The layers are deserialized into the structs in `settings`, which `build` turns into a [`Config`].
//! 3. `checks` validates combinations of settings.
//!
//! # Adding a setting
//!
//! Add a field to `settings.rs` and a line to `defaults.toml`, use the field in `build.rs`, and
//! describe it in `docs/configuration.md`. Its environment variable, error messages and
//! `check-config` output are generated. A top-level setting requires a restart unless `reload.rs`
//! lists it. Then update the JSON Schema with `UPDATE_SCHEMA=1 cargo xtask test schema_is_current`.

mod address;
mod build;
mod checks;
mod config;
mod diagnostic;
mod environment;
mod file;
mod jwt;
mod layers;
mod overrides;
mod profiles;
mod reload;
mod render;
mod scope;
mod secret;
mod settings;
#[cfg(test)]
mod tests;
mod values;

use std::path::PathBuf;
use std::sync::Arc;

use oncekey_store::encryption::Keys;

use crate::admin::{AdminToken, Tokens};

pub use address::{HttpUrl, PostgresUrl, RedisUrl, StoreUrl, UpstreamUrl};
pub use config::{
    AdminConfig, AuthConfig, Config, EncryptionConfig, Limits, RouteConfig, ServerConfig, ShutdownConfig, StoreConfig,
    SweepConfig, TlsConfig, UpstreamConfig, UpstreamHost, UpstreamHttp, UpstreamTlsConfig,
};
pub use diagnostic::{ConfigError, ConfigSource, Diagnostic};
pub use environment::Environment;
pub use jwt::{Jwks, JwtConfig};
pub use overrides::Flag;
pub use reload::{ReloadedConfig, reload};
pub use scope::ScopeConfig;
pub use secret::{Secret, SecretRef};
pub use values::quantities::parse_duration;

use diagnostic::Diagnostics;
use layers::MergedConfig;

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
        self.merged.diagnostic(setting, message)
    }

    /// Returns the warning to log if a gateway serves a route whose scope was never chosen.
    pub fn default_scope_warning(&self) -> Option<Diagnostic> {
        checks::find_default_scope(&self.merged)
    }

    /// Reads the configured admin tokens.
    pub fn admin_tokens(&self, environment: &Environment) -> Result<Tokens, ConfigError> {
        let admin = &self.config.admin;
        let read = |setting: &'static str, secret_ref: &Option<SecretRef>| {
            let Some(secret_ref) = secret_ref else { return Ok(None) };
            let secret = secret_ref.read(environment).map_err(|message| self.diagnostic(setting, message))?;
            AdminToken::new(secret.expose()).map(Some).map_err(|error| self.diagnostic(setting, error.to_string()))
        };
        Ok(Tokens {
            read_write: read("admin.token", &admin.token)?,
            read_only: read("admin.read_token", &admin.read_token)?,
        })
    }

    /// Reads the token for a read-only client: `admin.read_token` if set, otherwise `admin.token`.
    pub fn least_privileged_token(&self, environment: &Environment) -> Result<Option<Secret>, ConfigError> {
        let admin = &self.config.admin;
        let (setting, secret_ref) = match (&admin.read_token, &admin.token) {
            (Some(secret_ref), _) => ("admin.read_token", secret_ref),
            (None, Some(secret_ref)) => ("admin.token", secret_ref),
            (None, None) => return Ok(None),
        };
        Ok(Some(secret_ref.read(environment).map_err(|message| self.diagnostic(setting, message))?))
    }

    /// Reads the encryption keys into the configuration, if encryption is enabled.
    pub fn read_encryption_keys(&mut self, environment: &Environment) -> Result<(), ConfigError> {
        let Some(encryption) = &mut self.config.store.encryption else { return Ok(()) };
        let to_error = |message| self.merged.diagnostic("encryption.keys", message);
        let read = encryption.key_refs.iter().map(|secret_ref| secret_ref.read(environment));
        let secrets = read.collect::<Result<Vec<_>, _>>().map_err(to_error)?;
        let keys = Keys::parse(secrets.iter().map(Secret::expose)).map_err(|error| {
            let key_ref = error.index().and_then(|index| encryption.key_refs.get(index));
            to_error(key_ref.map_or_else(|| error.to_string(), |key_ref| format!("{key_ref}: {error}")))
        })?;
        encryption.keys = Some(Arc::new(keys));
        Ok(())
    }
}

/// Loads and validates the configuration. Blocks on file I/O and has no side effects.
pub fn load(sources: &Sources) -> Result<LoadedConfig, ConfigError> {
    let Some(path) = &sources.file else { return resolve(None, sources) };
    let text = file::read(path)?;
    resolve(Some((&path.display().to_string(), &text)), sources)
}

/// Like [`load`], but parses `toml` instead of reading [`Sources::file`].
pub fn load_str(toml: &str, sources: &Sources) -> Result<LoadedConfig, ConfigError> {
    resolve(Some(("built-in configuration", toml)), sources)
}

/// Merges and validates the sources. `file` holds the file's name and contents.
fn resolve(file: Option<(&str, &str)>, sources: &Sources) -> Result<LoadedConfig, ConfigError> {
    let mut merged = MergedConfig::built_in();
    let errors = file.map(|(name, text)| file::apply(name, text, &mut merged)).unwrap_or_default();
    let mut report = Diagnostics { errors, warnings: Vec::new() };
    overrides::apply(&sources.environment, &sources.flags, &mut merged, &mut report);
    let mut warnings = report.into_warnings()?;
    merged.read_store_urls(&sources.environment)?;
    profiles::apply(&mut merged)?;
    let config = build_checked(&merged, sources, &mut warnings)?;
    Ok(LoadedConfig { config, warnings, merged, file_is_blank: file.is_some_and(|(_, text)| text.trim().is_empty()) })
}

fn build_checked(
    merged: &MergedConfig,
    sources: &Sources,
    warnings: &mut Vec<Diagnostic>,
) -> Result<Config, ConfigError> {
    let mut config = build::build(merged)?;
    if let StoreUrl::Postgres(url) = &mut config.store.url {
        url.inherit_credentials(&sources.environment).map_err(|message| merged.diagnostic("store", message))?;
    }
    if sources.purpose == Purpose::Serve {
        warnings.extend(checks::check(&config, merged, &sources.environment).into_warnings()?);
    }
    Ok(config)
}
