//! The URL under test.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use http::Uri;

use crate::UsageError;

/// A validated `http` or `https` URL.
pub(crate) struct Target {
    pub(crate) is_https: bool,
    /// A name or an IP address without brackets.
    pub(crate) host: String,
    pub(crate) port: u16,
    /// The host and port as written.
    pub(crate) authority: String,
    pub(crate) uri: Uri,
}

impl Target {
    /// Parses a URL. Errors do not repeat it, because it may contain credentials.
    pub(crate) fn parse(url: &str) -> Result<Self, UsageError> {
        let invalid = || UsageError::new("invalid URL; expected a URL such as http://127.0.0.1:8080/orders");
        let uri: Uri = url.parse().map_err(|_| invalid())?;
        let (is_https, default_port) = match uri.scheme_str() {
            Some("http") => (false, 80),
            Some("https") => (true, 443),
            _ => return Err(invalid()),
        };
        let authority = uri.authority().ok_or_else(invalid)?.as_str().to_owned();
        if authority.contains('@') {
            return Err(UsageError::new("the URL contains credentials; use --header 'Authorization: ...' instead"));
        }
        let host = uri.host().filter(|host| !host.is_empty()).ok_or_else(invalid)?;
        // `Uri::port` returns `None` for an invalid port, which would select the default port.
        let port = match authority.strip_prefix(host).ok_or_else(invalid)? {
            "" => default_port,
            suffix => suffix.strip_prefix(':').and_then(|port| port.parse().ok()).ok_or_else(invalid)?,
        };
        let host = host.trim_matches(['[', ']']).to_owned();
        Ok(Self { is_https, host, port, authority, uri })
    }

    /// Returns the addresses to connect to if the host is `localhost` or a loopback address.
    ///
    /// DNS is not consulted, so no name can pass this test and then resolve to another machine.
    pub(crate) fn loopback_addresses(&self) -> Option<Vec<SocketAddr>> {
        if self.host.eq_ignore_ascii_case("localhost") {
            return Some(vec![(Ipv6Addr::LOCALHOST, self.port).into(), (Ipv4Addr::LOCALHOST, self.port).into()]);
        }
        let address: IpAddr = self.host.parse().ok()?;
        address.to_canonical().is_loopback().then(|| vec![(address, self.port).into()])
    }

    pub(crate) fn origin(&self) -> String {
        format!("{}://{}", if self.is_https { "https" } else { "http" }, self.authority)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_localhost_and_loopback_addresses_are_loopback() {
        let is_loopback = |host| Target::parse(&format!("http://{host}/a")).unwrap().loopback_addresses().is_some();
        for host in ["127.0.0.1", "127.8.9.1:80", "LocalHost:8080", "[::1]:8080", "[::ffff:127.0.0.1]"] {
            assert!(is_loopback(host), "{host}");
        }
        for host in ["127.0.0.1.example.com", "localhost.example.com", "a.localhost", "0.0.0.0", "10.0.0.1", "[::]"] {
            assert!(!is_loopback(host), "{host}");
        }
    }

    #[test]
    fn invalid_urls_are_rejected() {
        for url in ["", "/orders", "localhost:80", "ftp://a/", "http://:80/", "http://a:99999/", "http://localhost@a/"]
        {
            assert!(Target::parse(url).is_err(), "{url}");
        }
    }
}
