//! The `oncekey health` command, for containers that have no HTTP client.

use std::net::SocketAddr;
use std::time::Duration;

use reqwest::StatusCode;

use crate::cli::console::{Console, escape};
use crate::error::Error;
use crate::http_client;

/// Shorter than the image's health check timeout, so that the user sees this command's message.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The longest part of a response that is printed. The gateway answers with one word.
const MAX_REASON_CHARS: usize = 80;

/// Succeeds if the admin listener at `address` reports that the gateway is ready.
///
/// Every other result has exit status 1, the only failure status that Docker defines for health checks.
pub(crate) async fn health(address: SocketAddr, console: &mut Console<'_>) -> Result<(), Error> {
    let url = format!("http://{}/readyz", http_client::local_address(address));
    let client = http_client::build(false, |client| client.no_proxy().timeout(TIMEOUT)).map_err(Error::failed)?;
    let response = client.get(&url).send().await.map_err(http_client::describe);
    let mut response =
        response.map_err(|error| Error::failed(format!("cannot reach the gateway at {url}: {error}")))?;
    let status = response.status();
    if status == StatusCode::OK {
        return console.print("ready\n").map(drop);
    }
    let body = response.chunk().await.ok().flatten().unwrap_or_default();
    let reason: String = String::from_utf8_lossy(&body).trim().chars().take(MAX_REASON_CHARS).collect();
    Err(Error::failed(format_args!("the gateway is not ready: {url} returned {} {}", status.as_u16(), escape(&reason))))
}
