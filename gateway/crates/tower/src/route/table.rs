//! Route validation and matching.

use http::{HeaderName, Method};
use oncekey_core::{KeySource, Scope, normalize_path, unreachable_source};
use oncekey_store::StoreHandle;
use percent_encoding::percent_decode_str;

use crate::engine::MAX_TIMEOUT;
use crate::route::Route;

/// An invalid route configuration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RouteError {
    /// The route lists GET, HEAD or OPTIONS.
    #[error("cannot protect {0}: safe methods always pass through")]
    SafeMethod(Method),
    /// A route that uses `oncekey.complete` has a setting that would bypass or contradict the commit.
    #[error("route {0} cannot use `{1}` with `transactional = true`; remove one of them")]
    SqlCompletionConflict(String, &'static str),
    /// The route has `transactional = true`, but the store cannot complete records through SQL.
    #[error("route {0}: this store does not support `oncekey.complete`; use PostgreSQL without encryption")]
    SqlCompletionUnsupported(String),
    /// A webhook route is transactional, so a forged handshake that gets a 2xx would block the real event.
    #[error(
        "route {0}: a webhook route cannot be transactional, because a forged event could block the real event; \
         verify the sender in your handler, and then call `once`, the Rust library or the SQL functions, without a \
         webhook route; otherwise set `transactional = false` on this route (in the layer, remove \
         `.transactional()`), and confirm each event with `Oncekey-Outcome: completed`, which is best effort"
    )]
    TransactionalWebhook(String),
    /// A webhook or JSON-RPC route could respond with 202, after which the client would never retry.
    #[error("route {0}: the `{1}` profile cannot use 202 as its in-progress status")]
    EarlyAcknowledgement(String, &'static str),
    /// A scope source follows one that always decides first.
    #[error("route {0}: {1}")]
    UnreachableScope(String, String),
    /// A timeout or `duplicate_wait` is longer than a year.
    #[error("route {0}: timeouts must be at most 365 days")]
    TimeoutTooLong(String),
    /// The path pattern is invalid.
    #[error("invalid path pattern `{0}`: {1}")]
    Pattern(String, String),
    /// The name of a scope source cannot be stored in a record, or is reserved for the SQL interface.
    #[error("invalid scope source name `{0}`; use 1 to 255 characters and no control characters, and not `sql`")]
    ScopeSource(String),
    /// Two routes have the same method and normalized path.
    #[error("{0} {1} is protected by two routes")]
    Overlap(Method, String),
    /// Two patterns for the same method overlap and neither takes precedence.
    #[error("{0} {1} and {2} conflict: neither pattern is more specific")]
    Ambiguous(Method, String, String),
}

/// A validated routing table, for [`IdempotencyLayer::with_routes`](crate::IdempotencyLayer::with_routes).
///
/// ```
/// # use oncekey_tower::internal::Routes;
/// # use oncekey_tower::{Route};
/// let error = Routes::new(vec![Route::at("/orders"), Route::post("/orders")]).unwrap_err();
/// assert_eq!(error.to_string(), "POST /orders is protected by two routes");
/// ```
#[derive(Debug, Default)]
pub struct Routes {
    all: Vec<Route>,
    /// The headers that only oncekey may set, besides `Oncekey-*`: those of all `auth:` scope sources, and
    /// of `forward_key_as`.
    pub(crate) reserved_headers: Vec<HeaderName>,
    methods: Vec<(Method, MethodRoutes)>,
    /// The distinct headers and query parameters that suggest that a request has a key.
    pub(crate) key_sources: Vec<KeySource>,
}

/// The route indices for one method. Each method has its own router so that a more specific path
/// for another method cannot hide a match.
#[derive(Debug, Default)]
struct MethodRoutes {
    router: matchit::Router<usize>,
    has_patterns: bool,
    fallback: Option<usize>,
}

impl Routes {
    /// Validates and indexes routes. More specific paths take precedence, and a route without a
    /// path matches last.
    pub fn new(routes: Vec<Route>) -> Result<Self, RouteError> {
        let mut table = Self { key_sources: Route::all().get_key_sources(), ..Self::default() };
        for route in routes.into_iter().map(Route::finish) {
            if route.is_webhook() && route.policy.transactional {
                return Err(RouteError::TransactionalWebhook(route.name().to_owned()));
            }
            if route.acknowledges_early() {
                let profile = route.response_options.format().profile.name();
                return Err(RouteError::EarlyAcknowledgement(route.name().to_owned(), profile));
            }
            if let Some(message) = unreachable_source(&route.scope.sources().collect::<Vec<_>>()) {
                return Err(RouteError::UnreachableScope(route.name().to_owned(), message));
            }
            if route.policy.timing.longest_timeout() > MAX_TIMEOUT {
                return Err(RouteError::TimeoutTooLong(route.name().to_owned()));
            }
            if let Some(setting) = route.sql_completion_conflict() {
                return Err(RouteError::SqlCompletionConflict(route.name().to_owned(), setting));
            }
            for source in route.scope.sources() {
                // Source names have the same storage constraints as scope values.
                if source == oncekey_core::sql::SCOPE_SOURCE || Scope::new("source", source).is_err() {
                    return Err(RouteError::ScopeSource(source.to_owned()));
                }
            }
            for method in &route.methods {
                table.add(method, route.path.as_deref())?;
            }
            for source in KeySource::decisive(&route.get_key_sources(), &route.key_header) {
                if !source.is_in_body() && !table.key_sources.contains(source) {
                    table.key_sources.push(source.clone());
                }
            }
            for name in route.scope.auth_headers().chain(&route.forward_key_as) {
                if !table.reserved_headers.contains(name) {
                    table.reserved_headers.push(name.clone());
                }
            }
            table.all.push(route);
        }
        Ok(table)
    }

    fn add(&mut self, method: &Method, path: Option<&str>) -> Result<(), RouteError> {
        if [Method::GET, Method::HEAD, Method::OPTIONS].contains(method) {
            return Err(RouteError::SafeMethod(method.clone()));
        }
        // `new` appends the route to `all` after adding its methods.
        let index = self.all.len();
        let routes = self.method_routes(method);
        let Some(path) = path else {
            let taken = routes.fallback.replace(index).is_some();
            return if taken { Err(RouteError::Overlap(method.clone(), "*".to_owned())) } else { Ok(()) };
        };
        check_syntax(path).map_err(|reason| RouteError::Pattern(path.to_owned(), reason))?;
        let pattern = normalize_pattern(path);
        routes.has_patterns = true;
        routes.router.insert(pattern.as_str(), index).map_err(|error| match error {
            matchit::InsertError::Conflict { with } if with == pattern => {
                RouteError::Overlap(method.clone(), path.to_owned())
            }
            matchit::InsertError::Conflict { with } => RouteError::Ambiguous(method.clone(), with, path.to_owned()),
            error => RouteError::Pattern(path.to_owned(), error.to_string()),
        })
    }

    fn method_routes(&mut self, method: &Method) -> &mut MethodRoutes {
        let found = self.methods.iter().position(|(candidate, _)| candidate == method);
        let index = found.unwrap_or_else(|| {
            self.methods.push((method.clone(), MethodRoutes::default()));
            self.methods.len() - 1
        });
        &mut self.methods[index].1
    }

    /// Returns the index of the most specific route that matches one of `paths`. Earlier paths win ties.
    pub(crate) fn find(&self, method: &Method, paths: &[&str]) -> Option<usize> {
        let (_, routes) = self.methods.iter().find(|(candidate, _)| candidate == method)?;
        if !routes.has_patterns {
            return routes.fallback;
        }
        // Returns the route's index and its generality. The lowest generality wins: a pattern without
        // a wildcard first, then the one whose parameters capture the fewest segments.
        let lookup = |path: &str| {
            let found = routes.router.at(path).ok()?;
            let has_wildcard = self.get(*found.value).name().contains("{*");
            let captured_segments: usize = found.params.iter().map(|(_, value)| value.split('/').count()).sum();
            Some((*found.value, (has_wildcard, captured_segments)))
        };
        // Frameworks interpret unusual paths differently. Try each interpretation, because a request
        // that reaches a handler without matching its route here could execute twice.
        let normalized = paths.iter().filter_map(|path| lookup(&normalize_path(path)));
        let unresolved = paths.iter().filter_map(|path| lookup(&with_original_segments(path)?));
        let best = normalized.chain(unresolved).min_by_key(|(_, generality)| *generality);
        let best = best.or_else(|| paths.iter().find_map(|path| lookup(&with_lenient_slashes(path)?)));
        best.map(|(index, _)| index).or(routes.fallback)
    }

    /// Returns the route for `method` and `path`, or else a route for another method at that path.
    /// This selects the error format: clients of `POST /orders` expect the same one from
    /// `GET /orders`.
    pub fn closest(&self, method: &Method, path: &str) -> Option<&Route> {
        // Try only the normalized path, because no protection depends on the result. Calling `find` for each method
        // would rewrite a hostile path about fifteen times.
        let path = normalize_path(path);
        let own = self.methods.iter().filter(|(candidate, _)| candidate == method);
        let matches = own
            .chain(&self.methods)
            .filter_map(|(_, routes)| routes.router.at(&path).ok().map(|found| *found.value).or(routes.fallback));
        matches.map(|index| self.get(index)).min_by_key(|route| route.path.is_none())
    }

    /// Returns the route at an index from [`Routes::find`].
    pub(crate) fn get(&self, index: usize) -> &Route {
        &self.all[index]
    }

    /// Checks that `store` supports all routes.
    pub(crate) fn check_store(&self, store: &StoreHandle) -> Result<(), RouteError> {
        for route in &self.all {
            if route.policy.transactional && !store.supports_sql_completion() {
                return Err(RouteError::SqlCompletionUnsupported(route.name().to_owned()));
            }
        }
        Ok(())
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Route> {
        self.all.iter()
    }
}

/// Rejects the patterns of other frameworks. They would be taken literally and leave the route unprotected.
fn check_syntax(pattern: &str) -> Result<(), String> {
    // A colon, a dollar sign and parentheses also occur in real paths: `/things:batch`, `/$batch`, `/items(1)`.
    const FOREIGN: [&str; 15] = ["<", ">", "[", "]", "*", "^", "|", "\\", "?", "#", "/:", "(:", ".:", "-:", ".+"];
    const FIX: &str = "use {name} to match a segment and {*rest} to match the rest of the path";
    if !pattern.starts_with('/') {
        return Err("it must start with `/`".to_owned());
    }
    let parts = pattern.split(['{', '}']);
    let in_literal = |text: &&str| parts.clone().step_by(2).any(|literal| literal.contains(text));
    let ends_with_anchor = pattern.ends_with('$') || pattern.contains("${");
    if let Some(text) = FOREIGN.into_iter().find(in_literal).or_else(|| ends_with_anchor.then_some("$")) {
        return Err(format!("`{text}` has no special meaning; {FIX}, or percent-encode a literal character"));
    }
    let is_word = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_alphanumeric() || c == '_' || c == '-');
    match parts.skip(1).step_by(2).find(|name| !name.strip_prefix('*').unwrap_or(name).split('.').all(is_word)) {
        Some(name) => Err(format!("`{{{name}}}` is not a plain parameter; {FIX}")),
        None => Ok(()),
    }
}

/// Normalizes a pattern without turning percent-encoded braces into parameters.
fn normalize_pattern(pattern: &str) -> String {
    normalize_path(&pattern.to_ascii_lowercase().replace("%7b", "{{").replace("%7d", "}}")).into_owned()
}

/// Normalizes a path but treats `%2F`, `;` and dot segments as data. Returns `None` if that cannot
/// make a difference.
///
/// Express and axum send `/orders/a%2Fb/pay` to the handler of `/orders/{id}/pay`. Full
/// normalization alone would leave that request unprotected.
fn with_original_segments(path: &str) -> Option<String> {
    path.contains(['%', ';', '.']).then(|| {
        let mut result = String::with_capacity(path.len());
        for segment in path.split('/').filter(|segment| !segment.is_empty()) {
            result.push('/');
            result.push_str(&percent_decode_str(segment).decode_utf8_lossy().replace('/', "%2f"));
        }
        result.make_ascii_lowercase();
        result
    })
}

/// Returns another reading of a path that matches no pattern, if there is one.
///
/// JavaScript's `URL` treats a backslash as a slash, and Express sends `/files//` to the handler of
/// `/files/{*rest}`.
fn with_lenient_slashes(path: &str) -> Option<String> {
    if path.contains('\\') {
        Some(normalize_path(&path.replace('\\', "/")).into_owned())
    } else {
        path.ends_with("//").then(|| format!("{}//", normalize_path(path)))
    }
}
