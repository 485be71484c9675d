//! Common settings of the HTTP clients that call anything but the upstream.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use oncekey_proxy::tls;
use reqwest::{Client, ClientBuilder, redirect};

/// Builds a client that does not follow redirects, with the further options that `configure` sets.
/// If `secure`, it trusts the system's root certificates, including `SSL_CERT_FILE`.
pub(crate) fn build(secure: bool, configure: impl FnOnce(ClientBuilder) -> ClientBuilder) -> Result<Client, String> {
    let tls =
        tls::client_config(secure).map_err(|error| format!("cannot load the system's root certificates: {error}"))?;
    let builder = Client::builder().tls_backend_preconfigured(tls).redirect(redirect::Policy::none());
    configure(builder).build().map_err(|error| format!("cannot create an HTTP client: {error}"))
}

/// Formats an error with its causes. The URL is removed because it may contain credentials.
pub(crate) fn describe(error: reqwest::Error) -> String {
    let error = error.without_url();
    let causes = std::iter::successors(std::error::Error::source(&error), |cause| cause.source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}

/// Returns the address at which local clients reach a listener: loopback instead of a wildcard.
pub(crate) fn local_address(listener: SocketAddr) -> SocketAddr {
    match listener.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => (Ipv4Addr::LOCALHOST, listener.port()).into(),
        IpAddr::V6(ip) if ip.is_unspecified() => (Ipv6Addr::LOCALHOST, listener.port()).into(),
        _ => listener,
    }
}
