//! Computes the IDs that a scope's value and a key can have, so that a search need not scan the store.
//!
//! No index covers scopes or keys, because each request would pay for it. An ID also depends on the scope's source,
//! which an operator does not enter, so every known source is tried.

use std::collections::BTreeSet;

use oncekey_core::sql::SCOPE_SOURCE;
use oncekey_core::{Identity, Key, Namespace, OperationId, Scope};
use oncekey_store::redirect::MAX_REDIRECTS;
use oncekey_store::{Filter, source_name};

/// The sources that have the same name in every configuration.
const FIXED_SOURCES: [&str; 6] = [SCOPE_SOURCE, "authorization", "client-cert", "path", "static", "stripe-account"];

/// The sources whose scope names a route, and is no caller's ID.
const SOURCES_WITHOUT_CALLERS: [&str; 2] = ["path", "static"];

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
    ///
    /// Nor are there any if a caller with that scope could have a record whose ID cannot be computed. Finding one record
    /// would end the search, and hide that one.
    pub(crate) fn ids(&self, namespace: &Namespace, filter: &Filter) -> Vec<OperationId> {
        let Some(value) = &filter.scope else { return Vec::new() };
        let is_wanted =
            |source: &str| filter.scope_source.as_deref().is_none_or(|wanted| source_name(wanted) == source);
        let mut ids = Vec::new();
        for (source, endpoint) in self.0.iter().filter(|(source, _)| is_wanted(source)) {
            if self.0.contains(&(source.clone(), Endpoint::Variable)) {
                // Skip the usual sources of webhooks instead, or one such route would make every search a scan.
                if SOURCES_WITHOUT_CALLERS.contains(&source.as_str()) {
                    continue;
                }
                return Vec::new();
            }
            let Ok(scope) = Scope::new(source, value) else { continue };
            let scope = if let Endpoint::Fixed(path) = endpoint { scope.for_endpoint(path) } else { scope };
            let Some(Ok(key)) = filter.key_in(&scope).as_deref().map(Key::from_decoded) else { return Vec::new() };
            let first = Identity::new(namespace.clone(), scope, key);
            ids.extend((0..=MAX_REDIRECTS).map(|count| first.after_redirects(count).id()));
        }
        ids
    }
}
