//! Computes the IDs that a scope's value and a key can have, so that a search need not scan the store.
//!
//! No index covers scopes or keys, because each request would pay for it. An ID also depends on the scope's source,
//! which an operator does not enter, so every known source is tried.

use std::collections::BTreeSet;

use oncekey_core::sql::SCOPE_SOURCE;
use oncekey_core::{Identity, Key, Namespace, OperationId, Scope};
use oncekey_store::Filter;
use oncekey_store::redirect::MAX_REDIRECTS;

/// The sources that have the same name in every configuration.
const FIXED_SOURCES: [&str; 6] = [SCOPE_SOURCE, "authorization", "client-cert", "path", "static", "stripe-account"];

/// What a route appends to the source of its scopes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Endpoint {
    /// Nothing, so all paths share their keys.
    None,
    /// This normalized path.
    Fixed(String),
    /// A path or URL that differs between requests.
    Variable,
}

/// The scope sources whose IDs can be computed.
#[derive(Clone, Debug)]
pub struct KnownSources(BTreeSet<(String, Endpoint)>);

impl KnownSources {
    /// Takes the name of each source of each route, with that route's endpoint.
    pub fn new(configured: impl IntoIterator<Item = (String, Endpoint)>) -> Self {
        let fixed = FIXED_SOURCES.map(|name| (name.to_owned(), Endpoint::None));
        Self(configured.into_iter().chain(fixed).collect())
    }

    /// Returns the possible IDs, including those after redirects. There are none unless `filter` has a scope and a key.
    pub(crate) fn ids(&self, namespace: &Namespace, filter: &Filter) -> Vec<OperationId> {
        let (Some(value), Some(Ok(key))) = (&filter.scope, filter.key.as_deref().map(Key::from_decoded)) else {
            return Vec::new();
        };
        let mut ids = Vec::new();
        for (source, endpoint) in &self.0 {
            // Skip a source of which only some IDs can be computed. Finding one record would end the search, and
            // hide the same caller's records on other paths.
            if self.0.contains(&(source.clone(), Endpoint::Variable)) {
                continue;
            }
            let Ok(scope) = Scope::new(source, value) else { continue };
            let scope = if let Endpoint::Fixed(path) = endpoint { scope.for_endpoint(path) } else { scope };
            let first = Identity::new(namespace.clone(), scope, key.clone());
            ids.extend((0..=MAX_REDIRECTS).map(|count| first.after_redirects(count).id()));
        }
        ids
    }
}
