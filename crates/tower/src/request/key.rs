//! Extracts the idempotency key and scope from a request.

use http::header::UPGRADE;
use http::{HeaderMap, HeaderValue, request};
use oncekey_core::problem::{Code, Problem};
use oncekey_core::{Identity, Key, Namespace};

use crate::request::uri::find_route;
use crate::response::SentKey;
use crate::route::Route;
use crate::route::table::Routes;

pub(crate) enum KeyExtraction {
    /// The key is optional and absent.
    NoKey,
    /// The request is invalid. Includes the key if the key itself is valid.
    Rejected(Problem, Option<SentKey>),
    /// The request has a valid key and scope.
    Keyed { identity: Identity, sent_key: SentKey },
}

pub(crate) fn extract_key(head: &request::Parts, route: &Route, namespace: &Namespace) -> KeyExtraction {
    let mut values = head.headers.get_all(&route.key_header).iter();
    let value = match (values.next(), values.next()) {
        (None, _) if route.key_required => {
            return KeyExtraction::Rejected(Problem::key_missing(&route.key_header), None);
        }
        (None, _) => return KeyExtraction::NoKey,
        (Some(_), Some(_)) => {
            let detail = format!("The request has multiple `{}` headers; send only one.", route.key_header);
            return KeyExtraction::Rejected(Problem::with_detail(Code::KeyInvalid, detail), None);
        }
        (Some(value), None) => value,
    };
    let key = match Key::parse(value.as_bytes(), route.key_format) {
        Ok(key) => key,
        Err(error) => return KeyExtraction::Rejected(Problem::key_invalid(error), None),
    };
    let sent_key = SentKey { header: route.key_header.clone(), value: value.clone() };
    if requests_upgrade(&head.headers) {
        let detail = "A request with an idempotency key cannot switch protocols; send it without an upgrade.";
        return KeyExtraction::Rejected(Problem::with_detail(Code::RequestInvalid, detail), Some(sent_key));
    }
    match route.scope.extract(head) {
        Ok(scope) => KeyExtraction::Keyed { identity: Identity::new(namespace.clone(), scope, key), sent_key },
        Err(problem) => KeyExtraction::Rejected(problem, Some(sent_key)),
    }
}

/// Returns whether the request asks to switch to a protocol other than HTTP (protocol rule H4).
/// Offers of another HTTP version can be ignored; Java's client sends `Upgrade: h2c` with every
/// request.
fn requests_upgrade(headers: &HeaderMap) -> bool {
    let mut protocols = headers.get_all(UPGRADE).iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b','));
    protocols.any(|protocol| {
        let protocol = protocol.trim_ascii();
        let name = protocol.split(|byte| *byte == b'/').next().unwrap_or_default();
        !protocol.is_empty() && !name.eq_ignore_ascii_case(b"h2c") && !name.eq_ignore_ascii_case(b"http")
    })
}

/// How the layer would handle a request, based on its head alone.
#[derive(Debug)]
pub enum Inspection<'a> {
    /// The request matches no route and passes through.
    Unprotected,
    /// The request omits the route's optional key and passes through.
    NoKey(&'a Route),
    /// The request is rejected. Includes the key as sent, if it is valid.
    Rejected(&'a Route, Problem, Option<HeaderValue>),
    /// The request is keyed and refers to this record.
    Keyed(&'a Route, Identity),
}

impl Routes {
    /// Returns how the layer would handle a request with this head.
    pub fn inspect(&self, head: &request::Parts, namespace: &Namespace) -> Inspection<'_> {
        let Some(index) = find_route(self, head) else { return Inspection::Unprotected };
        let route = self.get(index);
        match extract_key(head, route, namespace) {
            KeyExtraction::NoKey => Inspection::NoKey(route),
            KeyExtraction::Rejected(problem, sent_key) => {
                Inspection::Rejected(route, problem, sent_key.map(|sent_key| sent_key.value))
            }
            KeyExtraction::Keyed { identity, .. } => Inspection::Keyed(route, identity),
        }
    }
}
