//! Checks how a new configuration would affect queued operations and existing keys.
//!
//! Routes are compared by *endpoint*, which is a route paired with one of its methods. A route's name
//! is its path pattern, or `*` if it matches every path.

use http::Method;
use oncekey_core::{KeyFormat, State};
use oncekey_store::{Filter, StoreError, StoreHandle};
use tokio::time::timeout;

use crate::config::{Config, RouteConfig};
use crate::error::Error;

const PAGE_SIZE: u32 = 100;

/// Fails if one reload both enables encryption and makes a route asynchronous. The route would start
/// queuing requests at once, but encryption starts only after a restart, so their credentials would be
/// stored in plaintext. `needs_restart` lists the changed settings that the reload cannot apply.
pub(crate) fn check_encryption(old: &Config, new: &Config, needs_restart: &[&str]) -> Result<(), Error> {
    let encryption_is_pending = old.settings.encryption_keys.is_empty() && needs_restart.contains(&"encryption.keys");
    if encryption_is_pending && let Some((_, route)) = async_only_in(new, old).next() {
        return Err(Error::usage(format_args!(
            "route {} would queue requests unencrypted, because `encryption.keys` needs a restart; restart the gateway",
            route.route.name()
        )));
    }
    Ok(())
}

/// Fails if a removed route has queued operations, or if the store cannot confirm that it has none.
pub(crate) async fn check_queue(old: &Config, new: &Config, store: &StoreHandle) -> Result<(), Error> {
    let removed: Vec<_> =
        endpoints(old).filter(|(method, route)| find_same_route(new, method, route).is_none()).collect();
    let time_limit = old.settings.start_timeout.value.max(old.settings.store_timeout.value);
    for (method, route) in removed {
        let name = route.route.name();
        let problem = match timeout(time_limit, has_queued(store, method, name)).await {
            Ok(Ok(false)) => continue,
            Ok(Ok(true)) => "it has queued operations; let them finish or purge them first".to_owned(),
            Ok(Err(error)) => format!("the search for its queued operations failed: {error}"),
            Err(_) => "the search for its queued operations timed out".to_owned(),
        };
        return Err(Error::usage(format_args!("cannot remove route {method} {name}: {problem}")));
    }
    Ok(())
}

async fn has_queued(store: &StoreHandle, method: &Method, route: &str) -> Result<bool, StoreError> {
    if store.stats().await?.oldest_queued.is_none() {
        return Ok(false);
    }
    let filter = Filter { state: Some(State::Processing), route: Some(route.to_owned()), ..Filter::default() };
    let mut cursor = None;
    loop {
        let page = store.list(&filter, cursor, PAGE_SIZE).await?;
        let mut records = page.records.iter().map(|listed| &listed.record);
        let found = records.any(|record| record.is_queued() && *record.origin.method == *method.as_str());
        if found || page.next.is_none() {
            return Ok(found);
        }
        cursor = page.next;
    }
}

/// Describes the changes that are allowed but affect existing operations.
pub(crate) fn warnings(old: &Config, new: &Config) -> Vec<String> {
    let mut warnings = Vec::new();
    for (_, route) in async_only_in(old, new) {
        warnings.push(format!(
            "route {} no longer allows `async`: clients cannot poll its operations, and queued ones run only while the route exists",
            route.route.name()
        ));
    }
    // Pair each route with the one that handles the same requests in the other configuration.
    let kept = endpoints(old).filter_map(|(method, route)| Some((route, find_handling_route(new, method, route)?)));
    let added = endpoints(new).filter_map(|(method, route)| Some((find_handling_route(old, method, route)?, route)));
    for (before, after) in kept.chain(added) {
        let (old, new) = (&before.route, &after.route);
        // Appending a scope source is harmless. It applies only to requests that had no scope and
        // were rejected, so they have no records.
        let changed = if !after.scope.starts_with(&before.scope) {
            "scope"
        } else if old.get_key_sources() != new.get_key_sources() {
            "key source"
        } else if (old.get_key_format() == KeyFormat::Any) != (new.get_key_format() == KeyFormat::Any) {
            // The UUID formats convert keys to lower case and `Any` does not, so a key with capital
            // letters would map to a different record after the change.
            "key format"
        } else {
            continue;
        };
        warnings.push(format!(
            "route {}: the new {changed} changes the identity of existing keys, so retries of earlier requests may execute again",
            new.name()
        ));
    }
    warnings.sort();
    warnings.dedup();
    warnings
}

fn endpoints(config: &Config) -> impl Iterator<Item = (&Method, &RouteConfig)> {
    config.routes.iter().flat_map(|route| route.route.get_methods().iter().map(move |method| (method, route)))
}

/// Returns the endpoints that allow `async` in `config` but not in `other`.
fn async_only_in<'a>(config: &'a Config, other: &'a Config) -> impl Iterator<Item = (&'a Method, &'a RouteConfig)> {
    endpoints(config).filter(|(method, route)| {
        route.route.is_async() && !find_same_route(other, method, route).is_some_and(|other| other.route.is_async())
    })
}

/// Returns the route in `config` that has this method and the same path pattern.
fn find_same_route<'a>(config: &'a Config, method: &Method, route: &RouteConfig) -> Option<&'a RouteConfig> {
    config
        .routes
        .iter()
        .find(|other| other.route.name() == route.route.name() && other.route.get_methods().contains(method))
}

/// Returns the route in `config` that handles the requests of `route`: the same route, or else the
/// wildcard route with the longest matching prefix.
fn find_handling_route<'a>(config: &'a Config, method: &Method, route: &RouteConfig) -> Option<&'a RouteConfig> {
    if let Some(same) = find_same_route(config, method, route) {
        return Some(same);
    }
    config
        .routes
        .iter()
        .filter(|other| other.route.get_methods().contains(method))
        .filter(|other| wildcard_prefix(other).is_some_and(|prefix| route.route.name().starts_with(prefix)))
        .max_by_key(|other| wildcard_prefix(other).map(str::len))
}

/// Returns the path before a route's wildcard, such as `/files/` for `/files/{*rest}`.
fn wildcard_prefix(route: &RouteConfig) -> Option<&str> {
    let (prefix, _) = route.route.name().split_once('*')?;
    Some(prefix.trim_end_matches('{'))
}
