//! Fetches a key set from a file or URL, with size and time limits.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use reqwest::{Client, Url};
use tokio::task::spawn_blocking;

use super::keys::MAX_JWKS_BYTES;
use crate::config::{Jwks, is_loopback};
use crate::http_client;

const FETCH_TIMEOUT: Duration = Duration::from_secs(10);

/// Fetches a key set from its location.
pub(super) enum Fetcher {
    File(PathBuf),
    Url(Client, Url),
    #[cfg(test)]
    Test(Box<dyn Fn() -> Result<Vec<u8>, String> + Send + Sync>),
}

impl Fetcher {
    pub(super) fn new(jwks: &Jwks) -> Result<Self, String> {
        match jwks {
            Jwks::File(path) => Ok(Self::File(path.clone())),
            Jwks::Url(url) => client(url).map(|client| Self::Url(client, url.clone())),
        }
    }

    /// Fetches the current key set. Safe to retry.
    pub(super) async fn fetch(&self) -> Result<Vec<u8>, String> {
        match self {
            Self::File(path) => {
                let path = path.clone();
                spawn_blocking(move || read_file(&path)).await.map_err(|error| error.to_string())?
            }
            Self::Url(client, url) => get(client, url).await,
            #[cfg(test)]
            Self::Test(fetch) => fetch(),
        }
    }

    /// Returns whether the source is a file, which is cheap to poll.
    pub(super) fn is_file(&self) -> bool {
        matches!(self, Self::File(_))
    }
}

/// Reads at most one byte more than the size limit. Blocks on file I/O.
pub(crate) fn read_file(path: &Path) -> Result<Vec<u8>, String> {
    let mut text = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(MAX_JWKS_BYTES + 1).read_to_end(&mut text))
        .map_err(|error| format!("cannot read file: {error}"))?;
    Ok(text)
}

fn client(url: &Url) -> Result<Client, String> {
    http_client::build(true, |client| {
        let client = client.timeout(FETCH_TIMEOUT).user_agent(concat!("oncekey/", env!("CARGO_PKG_VERSION")));
        // A proxy cannot reach this machine's loopback address.
        if is_loopback(url) { client.no_proxy() } else { client }
    })
}

async fn get(client: &Client, url: &Url) -> Result<Vec<u8>, String> {
    let describe = |error| format!("cannot fetch the key set: {}", http_client::describe(error));
    let mut response = client.get(url.clone()).send().await.map_err(describe)?;
    if response.status() != reqwest::StatusCode::OK {
        return Err(format!("unexpected status {}", response.status().as_u16()));
    }
    let mut text = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(describe)? {
        text.extend_from_slice(&chunk);
        if text.len() as u64 > MAX_JWKS_BYTES {
            break;
        }
    }
    Ok(text)
}
