//! Compares a request with a recorded redirect (protocol rule E17).
//!
//! A record has the path of its request, but not the host, scheme or query. So a redirect is recorded with a
//! *note*, a header that is never sent. The note leaves out the query, which can hold a secret.

use http::header::LOCATION;
use http::uri::Scheme;
use http::{HeaderMap, HeaderName, HeaderValue, Uri, request};
use oncekey_core::fingerprint::{Body, RequestParts};
use oncekey_core::redirect::{Address, Location, without_port};
use oncekey_core::{Fingerprint, Recipe, Record};

use crate::engine::Relation;
use crate::request::uri::{hosts, original_uri};
use crate::request::{BufferedRequest, request_parts};
use crate::response::REDIRECT_NOTE;
use crate::route::Route;

/// The parts of a request's head that make up its URL. They are parsed only for a redirect.
pub(crate) struct RequestUrl {
    uri: Uri,
    hosts: [Option<HeaderValue>; 2],
    forwarded_scheme: Option<HeaderValue>,
    is_tls: bool,
}

impl RequestUrl {
    pub(crate) fn new(head: &request::Parts) -> Self {
        static FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");
        let uri = original_uri(head).clone();
        let is_tls = head.extensions.get().or(uri.scheme()) == Some(&Scheme::HTTPS);
        Self { uri, hosts: hosts(head), forwarded_scheme: head.headers.get(&FORWARDED_PROTO).cloned(), is_tls }
    }

    fn address(&self) -> Address<'_> {
        let [host, forwarded_host] = self.hosts.each_ref().map(|host| host.as_ref().and_then(first_member));
        let scheme = self.forwarded_scheme.as_ref().and_then(first_member);
        Address {
            is_plain: scheme.is_some_and(|scheme| scheme.eq_ignore_ascii_case("http")),
            hosts: [host, forwarded_host.or(host)].map(Option::unwrap_or_default),
            path: self.uri.path(),
        }
    }

    fn query(&self) -> &str {
        self.uri.query().unwrap_or_default()
    }

    /// Returns whether a response with these headers asks for `https` although the request's scheme is
    /// unknown. The request that follows it would look exactly like a retry.
    pub(crate) fn is_hidden_upgrade(&self, response: &HeaderMap, recipe: &Recipe) -> bool {
        let is_upgrade = |location: Location<'_>| {
            location.is_https_of(&self.address()) && recipe.is_same_query(location.query, self.query())
        };
        self.forwarded_scheme.is_none() && !self.is_tls && location(response, self.uri.path()).is_some_and(is_upgrade)
    }

    /// Returns the note to record with a redirect that has these headers.
    pub(crate) fn note(&self, response: &HeaderMap, recipe: &Recipe) -> Option<HeaderValue> {
        let location = location(response, self.uri.path())?;
        let loses_query = !self.query().is_empty() && !recipe.is_same_query(location.query, self.query());
        let Address { is_plain, hosts: [host, forwarded_host], .. } = self.address();
        let scheme = if is_plain { PLAIN } else { "-" };
        let query = if loses_query { LOSES_QUERY } else { "-" };
        HeaderValue::try_from(format!("{scheme},{host},{forwarded_host},{query}")).ok()
    }
}

const PLAIN: &str = "http";
const LOSES_QUERY: &str = "query";

/// Returns the address of the redirected request, and whether the location lacks its query.
fn read_note<'a>(response: &'a HeaderMap, path: &'a str) -> Option<(Address<'a>, bool)> {
    let mut fields = response.get(REDIRECT_NOTE)?.to_str().ok()?.split(',');
    let address = Address { is_plain: fields.next()? == PLAIN, hosts: [fields.next()?, fields.next()?], path };
    Some((address, fields.next()? == LOSES_QUERY))
}

/// Returns the member that the proxy nearest to the client added to a list.
fn first_member(list: &HeaderValue) -> Option<&str> {
    list.to_str().ok()?.split(',').next().map(str::trim)
}

fn location<'a>(response: &'a HeaderMap, base: &str) -> Option<Location<'a>> {
    Location::resolve(str::from_utf8(response.get(LOCATION)?.as_bytes()).ok()?, base)
}

/// Compares a request with a record whose response is a redirect with these headers.
pub(crate) fn relation(request: &BufferedRequest, route: &Route, record: &Record, response: &HeaderMap) -> Relation {
    let Ok(body) = Body::decode(&request.head.headers, &request.body.bytes, route.max_request_size) else {
        return Relation::Unrelated;
    };
    let (path, recipe) = (&*record.origin.path, record.fingerprint.recipe());
    let parts = request_parts(&request.head, &body);
    let matches_with =
        |query| Fingerprint::compute(&RequestParts { path, query, ..parts }, recipe) == record.fingerprint;

    let url = RequestUrl::new(&request.head);
    let address = url.address();
    // A redirect that an application or an operator recorded has no note. Only its path can then show progress.
    let (redirected, loses_query) = read_note(response, path).unwrap_or((Address { path, ..address }, false));
    let is_same_but_for_path = matches_with(parts.query);
    let is_followed = |location: Location<'_>| {
        let closeness_before = location.closeness(&redirected).filter(|_| is_same_but_for_path);
        // The fingerprint cannot be computed without the query, so only the method is left to compare.
        let cannot_compare = loses_query && request.origin(route).method == record.origin.method;
        recipe.is_same_query(location.query, url.query())
            && location.closeness(&address) > closeness_before
            && (is_same_but_for_path || cannot_compare || matches_with(None))
    };
    if location(response, path).is_some_and(is_followed) {
        Relation::Follows
    } else if is_same_but_for_path
        && address.path == path
        && without_port(address.hosts[1]).eq_ignore_ascii_case(without_port(redirected.hosts[1]))
    {
        Relation::Repeats
    } else {
        Relation::Unrelated
    }
}
