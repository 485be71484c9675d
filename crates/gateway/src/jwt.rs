//! JWT verification for `jwt:CLAIM` scopes.
//!
//! Keys are held in memory and refreshed in the background, so requests never wait for the JWKS
//! endpoint. An unreadable key set, or one without usable keys, never replaces a working one.

mod cache;
mod fetch;
mod keys;
mod refresh;
#[cfg(test)]
mod tests;
mod verify;

use std::sync::Arc;
use std::time::Duration;

use oncekey_store::Clock;
use tokio::time::{Instant, sleep};

pub(crate) use cache::VerifierCache;
pub(crate) use fetch::Jwks;
pub(crate) use verify::JwtVerifier;

use crate::exit::CliError;
use crate::tls::TlsDiagnostic;
use fetch::Fetcher;
use keys::KeySet;
use refresh::Refresher;

/// JWT verification settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct JwtConfig {
    /// Location of the key set.
    pub(crate) jwks: Jwks,
    /// The required `iss` claim. `None` accepts any issuer.
    pub(crate) issuer: Option<String>,
    /// `aud` must contain one of these. An empty list accepts any audience.
    pub(crate) audience: Vec<String>,
    /// Allowed clock skew for `exp` and `nbf`.
    pub(crate) leeway: Duration,
}

impl JwtConfig {
    /// Validates a key set file as the gateway does at startup. Blocks on file I/O. URLs are not fetched.
    pub(crate) fn check_file(&self) -> Result<(), TlsDiagnostic> {
        let Jwks::File(path) = &self.jwks else { return Ok(()) };
        let to_error = |missing, text| TlsDiagnostic {
            setting: "jwt.jwks",
            message: format!("{}: {text}", self.jwks),
            unreadable: missing,
        };
        let text = fetch::read(path).map_err(|error| to_error(true, format!("cannot read file: {error}")))?;
        let keys = fetch::check_size(text).and_then(|text| KeySet::parse(&text));
        keys.map(drop).map_err(|text| to_error(false, text))
    }
}

const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Loads the keys and returns a verifier with its refresh task.
///
/// A URL is retried until `timeout`, then fails with status 69. A missing or invalid file fails
/// immediately with status 64.
async fn start(
    config: &JwtConfig,
    clock: Arc<dyn Clock>,
    timeout: Duration,
) -> Result<(Arc<JwtVerifier>, Refresher), CliError> {
    let fetcher = Fetcher::new(&config.jwks).map_err(CliError::failed)?;
    let deadline = Instant::now() + timeout;
    let text = loop {
        let fetched = fetcher.fetch().await.and_then(|text| KeySet::parse(&text).map(|keys| (text, keys)));
        match fetched {
            Ok(fetched) => break fetched,
            Err(error) => {
                let message = format!("jwt.jwks: {}: {error}", config.jwks);
                if matches!(config.jwks, Jwks::File(_)) {
                    return Err(CliError::usage(message));
                }
                if Instant::now() >= deadline {
                    return Err(CliError::unavailable(message));
                }
                tracing::warn!("{message}; retrying");
            }
        }
        sleep(RETRY_INTERVAL).await;
    };
    let (text, keys) = text;
    let verifier = Arc::new(JwtVerifier::new(config, keys, clock));
    let refresher = Refresher::new(&verifier, fetcher, text);
    Ok((verifier, refresher))
}
