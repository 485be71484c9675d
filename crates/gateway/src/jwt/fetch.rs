//! Fetches a key set from a file or URL, with size and time limits.

use std::fmt;
use std::io::Read;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use reqwest::{Client, Url, redirect};
use tokio::task::spawn_blocking;

use crate::tls;

const MAX_JWKS_BYTES: u64 = 1024 * 1024;

const FETCH_TIMEOUT: Duration = Duration::from_secs(10);

/// The location of a key set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Jwks {
    /// `file:PATH`.
    File(PathBuf),
    /// An `https://` URL. `http://` is limited to loopback, because an attacker who can replace the
    /// keys in transit can forge any scope.
    Url(Url),
}

impl FromStr for Jwks {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.split_once(':') {
            Some(("file", "")) => return Err("missing path after `file:`".to_owned()),
            Some(("file", path)) => return Ok(Self::File(path.into())),
            _ => {}
        }
        let url: Url = text.parse().map_err(|_| "invalid URL")?;
        if !url.username().is_empty() || url.password().is_some() {
            return Err("the URL must not contain credentials".to_owned());
        }
        match url.scheme() {
            "https" => Ok(Self::Url(url)),
            "http" if is_loopback(&url) => Ok(Self::Url(url)),
            "http" => {
                Err("http:// is only allowed for loopback addresses, because keys replaced in transit could forge \
                 any scope"
                    .to_owned())
            }
            _ => Err("unsupported URL scheme".to_owned()),
        }
    }
}

fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default();
    let ip: Result<IpAddr, _> = host.trim_start_matches('[').trim_end_matches(']').parse();
    host == "localhost" || ip.is_ok_and(|ip| ip.is_loopback())
}

impl fmt::Display for Jwks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(f, "file:{}", path.display()),
            Self::Url(url) => url.fmt(f),
        }
    }
}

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
                let read = spawn_blocking(move || read(&path)).await.map_err(|error| error.to_string())?;
                read.map_err(|error| format!("cannot read file: {error}")).and_then(check_size)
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
pub(super) fn read(path: &Path) -> std::io::Result<Vec<u8>> {
    let mut text = Vec::new();
    std::fs::File::open(path)?.take(MAX_JWKS_BYTES + 1).read_to_end(&mut text)?;
    Ok(text)
}

pub(super) fn check_size(text: Vec<u8>) -> Result<Vec<u8>, String> {
    if text.len() as u64 > MAX_JWKS_BYTES {
        Err(format!("the key set is larger than {MAX_JWKS_BYTES} bytes"))
    } else {
        Ok(text)
    }
}

/// Builds a client that uses the system roots (including `SSL_CERT_FILE`) and does not follow redirects.
fn client(url: &Url) -> Result<Client, String> {
    let tls =
        tls::client_config(true).map_err(|error| format!("cannot load the system's root certificates: {error}"))?;
    let client = Client::builder()
        .tls_backend_preconfigured(tls)
        .redirect(redirect::Policy::none())
        .timeout(FETCH_TIMEOUT)
        .user_agent(concat!("oncekey/", env!("CARGO_PKG_VERSION")));
    // A proxy cannot reach this machine's loopback address.
    let client = if is_loopback(url) { client.no_proxy() } else { client };
    client.build().map_err(|error| error.to_string())
}

async fn get(client: &Client, url: &Url) -> Result<Vec<u8>, String> {
    let describe = |error: reqwest::Error| {
        let causes = std::iter::successors(std::error::Error::source(&error), |cause| cause.source());
        causes.fold("cannot fetch the key set".to_owned(), |text, cause| format!("{text}: {cause}"))
    };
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
    check_size(text)
}
