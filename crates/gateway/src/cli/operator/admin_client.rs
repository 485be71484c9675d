//! The HTTP client for commands that connect to a gateway's admin listener.

use std::error::Error as StdError;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use oncekey_proxy::tls;
use reqwest::{Client, ClientBuilder, Url, redirect};

use crate::error::Error;

/// Returns the URL of a local listener, replacing a wildcard address with loopback.
pub(crate) fn local_url(address: SocketAddr) -> Url {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    format!("http://{}", SocketAddr::new(ip, address.port())).parse().expect("socket address forms a valid URL")
}

/// Prepares a client that connects only to `url`. It ignores redirects and proxy variables.
pub(super) fn client_builder(url: &Url) -> Result<ClientBuilder, Error> {
    let tls = tls::client_config(url.scheme() == "https").map_err(Error::failed)?;
    Ok(Client::builder().tls_backend_preconfigured(tls).redirect(redirect::Policy::none()).no_proxy())
}

/// Returns the innermost error, such as "connection refused".
pub(super) fn root_cause<'a>(mut error: &'a (dyn StdError + 'static)) -> &'a (dyn StdError + 'static) {
    while let Some(source) = error.source() {
        error = source;
    }
    error
}
