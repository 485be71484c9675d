//! Checks how a new configuration would affect existing keys.
//!
//! Routes are compared by *endpoint*, which is a route paired with one of its methods. A route's name
//! is its path pattern, or `*` if it matches every path.

use http::Method;
use oncekey_core::KeyFormat;

use crate::config::{Config, RouteConfig};
/// Describes the changes that are allowed but affect existing operations.
pub(crate) fn warnings(old: &Config, new: &Config) -> Vec<String> {
    let mut warnings = Vec::new();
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
