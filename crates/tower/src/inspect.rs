//! Request inspection for diagnostic tools. It has no side effects.

use http::{HeaderValue, request};
use oncekey_core::problem::Problem;
use oncekey_core::{Identity, Namespace};

use crate::key::{KeyExtraction, extract_key};
use crate::route::{Route, Routes};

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
        let Some(index) = self.find(&head.method, head.uri.path()) else { return Inspection::Unprotected };
        let route = self.get(index);
        match extract_key(head, &route.rules, namespace) {
            KeyExtraction::NoKey => Inspection::NoKey(route),
            KeyExtraction::Rejected(problem, sent) => Inspection::Rejected(route, problem, sent.map(|sent| sent.value)),
            KeyExtraction::Keyed { identity, .. } => Inspection::Keyed(route, identity),
        }
    }
}
