//! `oncekey check-config`: validates a configuration and prints the effective settings.

use std::path::PathBuf;

use oncekey_config::{Environment, Purpose, Sources, load};
use oncekey_gateway::FileError;

use crate::exit::CliError;
use crate::output;

/// Prints the effective configuration to stdout and warnings to stderr.
///
/// A missing secret or file is only a warning, because configurations are often checked on machines
/// without the secrets. A file that exists must be valid.
pub(crate) fn run(file: Option<PathBuf>, environment: Environment) -> Result<(), CliError> {
    let sources = Sources { file, flags: Vec::new(), environment, purpose: Purpose::Serve };
    let mut loaded = load(&sources).map_err(CliError::usage)?;
    for warning in &loaded.warnings {
        eprintln!("warning: {warning}");
    }
    let tokens = loaded.admin_tokens(&sources.environment).map(drop);
    let keys = loaded.read_encryption_keys(&sources.environment);
    for error in [tokens, loaded.resolve_probe_headers(&sources.environment), keys].into_iter().filter_map(Result::err)
    {
        eprintln!("warning: {error}; `serve` needs it");
    }
    let tls = oncekey_gateway::load_tls(&loaded)
        .map(|(_, tls_warnings)| tls_warnings.iter().for_each(|warning| eprintln!("warning: {warning}")));
    for file_error in [tls, oncekey_gateway::check_jwks_file(&loaded)].into_iter().filter_map(Result::err) {
        match file_error {
            FileError { errors: error, missing: true } => eprintln!("warning: {error}; `serve` needs it"),
            FileError { errors: error, .. } => return Err(CliError::usage(error)),
        }
    }
    output::print(&loaded.to_toml())
}
