//! Redirects after which a client sends its request again, with the same key (protocol rule E17).
//!
//! Such a redirect may come from a router, or from a handler that has done its work. So it is recorded, and
//! only a request for its `Location` may execute. A proxy can strip a path prefix or hide the port and scheme,
//! so that request cannot be recognized by its exact URL. It is the one that comes *closer* to the location
//! than every earlier request of its key did, which a retry never does.

use http::StatusCode;
use percent_encoding::percent_decode_str;

/// How many redirects one key can follow.
pub const MAX_REDIRECTS: usize = 5;

/// Returns whether a client is expected to send its request again to the response's `Location`.
pub const fn moves_request(status: StatusCode) -> bool {
    matches!(status.as_u16(), 301 | 307 | 308)
}

/// A request's URL as oncekey sees it, without the query.
#[derive(Clone, Copy, Debug)]
pub struct Address<'a> {
    /// Whether the client is known to have used plain HTTP.
    pub is_plain: bool,
    /// The values of `Host` and `X-Forwarded-Host`.
    pub hosts: [&'a str; 2],
    /// The path as sent.
    pub path: &'a str,
}

/// How much of a [`Location`] an [`Address`] matches. The fields are compared in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Closeness {
    path_len: usize,
    has_port: bool,
    has_https: bool,
}

/// The target of a redirect.
#[derive(Clone, Debug)]
pub struct Location<'a> {
    is_https: bool,
    host: Option<&'a str>,
    /// Percent-decoded.
    path: Vec<u8>,
    /// The query as sent, without its `?`.
    pub query: &'a str,
}

impl<'a> Location<'a> {
    /// Resolves a URI reference (RFC 3986) against the path of the redirected request. Returns `None` for
    /// an empty reference, which leads nowhere else.
    pub fn resolve(reference: &'a str, base: &str) -> Option<Self> {
        let reference = reference.split('#').next().filter(|reference| !reference.is_empty())?;
        let (reference, query) = reference.split_once('?').unwrap_or((reference, ""));
        let is_scheme = |text: &str| ["", "http:", "https:"].iter().any(|scheme| text.eq_ignore_ascii_case(scheme));
        let (scheme, host, path) = match reference.split_once("//") {
            Some((scheme, rest)) if is_scheme(scheme) => {
                let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
                (scheme, Some(host), format!("/{path}"))
            }
            _ if reference.starts_with('/') => ("", None, reference.to_owned()),
            _ if reference.is_empty() => ("", None, base.to_owned()),
            _ => ("", None, format!("{}{reference}", base.trim_end_matches(|c| c != '/'))),
        };
        let path = decode(&without_dot_segments(&path));
        Some(Self { is_https: scheme.eq_ignore_ascii_case("https:"), host, path, query })
    }

    /// Drops the host if it is `upstream_host`, which the request was given in place of the client's.
    #[must_use]
    pub fn relative_to(self, upstream_host: &str) -> Self {
        Self { host: self.host.filter(|host| !host.eq_ignore_ascii_case(upstream_host)), ..self }
    }

    /// Returns whether `address` can be this location. The caller compares the queries.
    pub fn matches(&self, address: &Address<'_>) -> bool {
        self.closeness(address).is_some()
    }

    /// Returns how close `address` is, or `None` if it is somewhere else.
    fn closeness(&self, address: &Address<'_>) -> Option<Closeness> {
        let path = decode(address.path);
        (self.has_host(address, without_port) && self.path.ends_with(&path)).then(|| Closeness {
            path_len: path.len(),
            has_port: self.has_host(address, without_default_port),
            has_https: self.is_https && !address.is_plain,
        })
    }

    fn has_host(&self, address: &Address<'_>, part: fn(&str) -> &str) -> bool {
        self.host.is_none_or(|host| address.hosts.iter().any(|own| part(own).eq_ignore_ascii_case(part(host))))
    }

    /// Returns whether this is `address` with the scheme `https`, on any port.
    pub fn is_https_of(&self, address: &Address<'_>) -> bool {
        self.is_https && self.closeness(address).is_some_and(|closeness| closeness.path_len == self.path.len())
    }
}

/// A recorded redirect.
#[derive(Clone, Debug)]
pub struct Hop<'a> {
    /// The address of the redirected request.
    pub from: Address<'a>,
    /// Where it was sent.
    pub to: Location<'a>,
}

impl Hop<'_> {
    /// Returns whether the location names another host or port than its request had, or upgrades it to `https`.
    fn changes_origin(&self) -> bool {
        !self.to.has_host(&self.from, without_default_port) || (self.to.is_https && self.from.is_plain)
    }
}

/// Returns whether `address` is closer to where consecutive `hops` lead than their first request was.
///
/// A client can reach one handler under many names. So the host, port and scheme count only if a hop changed them.
pub fn is_closer(address: &Address<'_>, hops: &[Hop<'_>]) -> bool {
    let (Some(first), Some(last)) = (hops.first(), hops.last()) else { return false };
    let is_closer_at = |is_https, host| {
        let end = Location { is_https, host, ..last.to.clone() };
        end.closeness(address) > end.closeness(&first.from)
    };
    let change = hops.iter().rfind(|hop| hop.changes_origin());
    is_closer_at(false, None) || change.is_some_and(|hop| is_closer_at(hop.to.is_https, hop.to.host))
}

/// Clients differ in which characters they escape.
fn decode(path: &str) -> Vec<u8> {
    percent_decode_str(path).collect()
}

fn without_dot_segments(path: &str) -> String {
    let mut resolved = String::with_capacity(path.len());
    for segment in path.split('/').skip(1) {
        match segment {
            "." => {}
            ".." => resolved.truncate(resolved.rfind('/').unwrap_or(0)),
            _ => resolved.extend(["/", segment]),
        }
    }
    if path.ends_with("/.") || path.ends_with("/..") {
        resolved.push('/');
    }
    resolved
}

/// Returns the name in a `Host` value.
fn without_port(host: &str) -> &str {
    host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(host, |(name, _)| name)
}

fn without_default_port(host: &str) -> &str {
    host.trim_end_matches(":80").trim_end_matches(":443")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses `host/path`, with the prefix `http://` if the client is known to have used plain HTTP.
    fn address(url: &str) -> Address<'_> {
        let rest = url.trim_start_matches("http://");
        let (host, path) = rest.split_at(rest.find('/').unwrap());
        Address { is_plain: rest != url, hosts: [host, ""], path }
    }

    fn location(reference: &str) -> Location<'_> {
        Location::resolve(reference, "/v1/orders").unwrap()
    }

    #[test]
    fn only_some_redirects_move_a_request() {
        let moving = (200..400).filter(|&status| moves_request(StatusCode::from_u16(status).unwrap()));
        assert_eq!(moving.collect::<Vec<_>>(), [301, 307, 308]);
    }

    #[test]
    fn references_are_resolved() {
        let cases = [
            ("HTTPS://shop/a%20b?x=1#top", (true, Some("shop"), "/a b", "x=1")),
            ("//shop", (false, Some("shop"), "/", "")),
            ("/a//b", (false, None, "/a//b", "")),
            ("?x=1", (false, None, "/v1/orders", "x=1")),
            ("./carts/.", (false, None, "/v1/carts/", "")),
            ("../v2/carts/..", (false, None, "/v2/", "")),
        ];
        for (reference, expected) in cases {
            let Location { is_https, host, path, query } = location(reference);
            assert_eq!((is_https, host, str::from_utf8(&path).unwrap(), query), expected, "{reference}");
        }
        assert!(Location::resolve("#top", "/").is_none());
    }

    #[test]
    fn proxy_may_hide_the_port_and_a_path_prefix() {
        let target = location("https://shop:8443/api/orders");
        let cases = [
            ("SHOP/api/orders", true, true),
            ("shop/orders", true, false),
            ("shop/api/carts", false, false),
            ("other/api/orders", false, false),
        ];
        for (url, matches, is_https_of) in cases {
            assert_eq!((target.matches(&address(url)), target.is_https_of(&address(url))), (matches, is_https_of));
        }
        assert!(!location("/orders").is_https_of(&address("shop/orders")));
    }

    #[test]
    fn upstream_host_stands_for_the_clients() {
        let hosts = ["APP", "other"].map(|upstream| location("//app/orders").relative_to(upstream).host);
        assert_eq!(hosts, [None, Some("app")]);
    }

    #[test]
    fn follower_is_closer_and_a_retry_is_not() {
        // The redirected request, its location, the next request, and whether that follows the redirect.
        let cases = [
            ("shop/orders", "/orders/", "shop/orders/", true),
            ("shop/orders", "/orders/", "shop/orders", false),
            ("shop/orders", "//other/orders", "other/orders", true),
            ("shop/orders", "//shop:81/orders", "shop:81/orders", true),
            ("shop:81/orders", "//shop/orders", "shop:80/orders", true),
            ("http://shop/orders", "https://shop/orders", "shop/orders", true),
            ("http://shop/orders", "https://shop/orders", "http://shop/orders", false),
            ("http://shop/orders", "http://shop/orders", "shop/orders", false),
        ];
        for (from, to, next, expected) in cases {
            let hops = [Hop { from: address(from), to: location(to) }];
            assert_eq!(is_closer(&address(next), &hops), expected, "{from} to {to}, then {next}");
        }
    }

    #[test]
    fn relative_redirect_keeps_the_origin_of_an_earlier_one() {
        for (from, to, next) in [("shop/a", "//other/a", "other/a"), ("http://shop/a", "https://shop/a", "shop/a")] {
            let hops = [(from, to), (next, "/a?x=1")].map(|(from, to)| Hop { from: address(from), to: location(to) });
            assert!(is_closer(&address(next), &hops) && !is_closer(&address(from), &hops), "{from} to {to}");
        }
    }

    #[test]
    fn origin_changes_with_the_host_or_an_upgrade() {
        let cases = [
            ("shop/a", "//other/a", true),
            ("http://shop/a", "https://shop/a", true),
            ("http://shop/a", "//shop/b", false),
            ("shop/a", "https://shop/b", false),
        ];
        for (from, to, expected) in cases {
            assert_eq!(Hop { from: address(from), to: location(to) }.changes_origin(), expected, "{from} to {to}");
        }
    }
}
