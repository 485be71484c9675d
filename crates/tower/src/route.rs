//! Route configuration and matching.

use std::sync::Arc;

use http::{HeaderName, Method};
use oncekey_core::policy::{OnStoreError, Policy};
use oncekey_core::{KeyFormat, Recipe, Scope, ScopeSource};
use oncekey_engine::Probe;
use oncekey_store::TransactionalStore;

use crate::async_mode::AsyncMode;
use crate::problem::ResponseOptions;
use crate::scope::ScopeExtractor;

/// Selects requests to protect and configures how they are handled.
#[derive(Clone, Debug)]
pub struct Route {
    /// The methods to protect. GET, HEAD and OPTIONS are not allowed.
    pub methods: Vec<Method>,
    /// The path pattern. `{name}` matches one segment and `{*rest}` matches the remainder. `None`
    /// matches every path.
    pub path: Option<String>,
    /// How the key, scope and fingerprint are derived from a request.
    pub rules: RequestRules,
    /// How operations are executed and recorded.
    pub policy: Arc<Policy>,
    /// Options for generated responses.
    pub response_options: ResponseOptions,
    /// Queries the upstream about unknown outcomes, if the policy enables probing.
    pub probe: Option<Probe>,
    /// Enables transactional mode, where the handler runs in the transaction that records its response.
    pub transactions: Option<Arc<dyn TransactionalStore>>,
    /// Whether to enforce idempotency or only observe requests.
    pub mode: Mode,
    /// Which requests are queued. They only execute if workers are running; see
    /// [`Oncekey::spawn_workers`](crate::Oncekey::spawn_workers).
    pub async_mode: AsyncMode,
}

/// Whether a route enforces idempotency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// Execute each operation once.
    #[default]
    Enforce,
    /// Forward every request unchanged and count the outcome it would have had.
    ///
    /// Requires [`oncekey_engine::Engine::prepare_shadow`], which [`crate::Oncekey::start`] calls
    /// automatically.
    Shadow,
}

impl Default for Route {
    /// Protects every POST, PUT, PATCH and DELETE with the default settings.
    fn default() -> Self {
        let methods = vec![Method::POST, Method::PUT, Method::PATCH, Method::DELETE];
        Self {
            methods,
            path: None,
            rules: RequestRules::default(),
            policy: Arc::default(),
            response_options: ResponseOptions::default(),
            probe: None,
            transactions: None,
            mode: Mode::default(),
            async_mode: AsyncMode::default(),
        }
    }
}

impl Route {
    /// Creates a default route for a path pattern. `{name}` matches one segment and `{*rest}`
    /// matches the remainder.
    pub fn at(path: impl Into<String>) -> Self {
        let path: String = path.into();
        let policy = Policy { route: path.as_str().into(), ..Policy::default() };
        Self { path: Some(path), policy: Arc::new(policy), ..Self::default() }
    }

    /// Enables transactional mode. Handlers get the transaction from the store's extractor.
    ///
    /// `transactions` must belong to the store that oncekey is started with.
    #[must_use]
    pub fn transactional(self, transactions: Arc<dyn TransactionalStore>) -> Self {
        Self { transactions: Some(transactions), ..self }
    }

    /// Sets which requests are queued for a worker.
    #[must_use]
    pub fn async_mode(self, async_mode: AsyncMode) -> Self {
        Self { async_mode, ..self }
    }

    /// Returns whether this route can queue requests.
    pub fn is_async(&self) -> bool {
        self.async_mode != AsyncMode::Never
    }

    /// Switches the route to [`Mode::Shadow`].
    #[must_use]
    pub fn shadow(self) -> Self {
        Self { mode: Mode::Shadow, ..self }
    }
}

/// Rules for deriving the key, scope and fingerprint from a request.
#[derive(Clone, Debug)]
pub struct RequestRules {
    /// Whether to reject a request without a key (`key-missing`) instead of passing it through.
    pub key_required: bool,
    /// The header that carries the key.
    pub key_header: HeaderName,
    /// The accepted key format.
    pub key_format: KeyFormat,
    /// The scope extractors. The first one that returns a value is used.
    pub scope: Vec<ScopeExtractor>,
    /// The parts of the request that the fingerprint covers.
    pub recipe: Recipe,
    /// The maximum request body size, in bytes.
    pub max_request: u64,
    /// Additional headers that send the upstream a key derived from the namespace, scope and key.
    pub forward_key_as: Vec<HeaderName>,
}

impl Default for RequestRules {
    fn default() -> Self {
        Self {
            key_required: false,
            key_header: HeaderName::from_static("idempotency-key"),
            key_format: KeyFormat::Any,
            scope: vec![ScopeSource::Header(HeaderName::from_static("x-account-id")).into()],
            recipe: Recipe::default(),
            max_request: 1024 * 1024,
            forward_key_as: Vec::new(),
        }
    }
}

/// An invalid route configuration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RouteError {
    /// The route lists GET, HEAD or OPTIONS.
    #[error("cannot protect {0}: safe methods always pass through")]
    SafeMethod(Method),
    /// A transactional route fails open, which would leave its handler without a transaction.
    #[error("route {0} cannot use `on_store_error = \"open\"` in transactional mode")]
    FailOpenTransaction(String),
    /// A transactional route is in shadow mode, which would leave its handler without a transaction.
    #[error("route {0} cannot use `mode = \"shadow\"` in transactional mode")]
    ShadowTransaction(String),
    /// The path pattern is invalid.
    #[error("invalid path pattern `{0}`: {1}")]
    Pattern(String, String),
    /// The name of a scope source cannot be stored in a record.
    #[error("invalid scope source name `{0}`; use 1 to 255 characters and no control characters")]
    ScopeSource(String),
    /// Two routes have the same method and path.
    #[error("{0} {1} is protected by two routes")]
    Overlap(Method, String),
    /// Two patterns for the same method overlap and neither takes precedence.
    #[error("{0} {1} and {2} conflict: neither pattern is more specific")]
    Ambiguous(Method, String, String),
}

/// A validated routing table.
#[derive(Debug, Default)]
pub struct Routes {
    all: Vec<Route>,
    methods: Vec<(Method, MethodRoutes)>,
}

/// The route indices for one method. Each method has its own router so that a more specific path
/// for another method cannot hide a match.
#[derive(Debug, Default)]
struct MethodRoutes {
    router: matchit::Router<usize>,
    fallback: Option<usize>,
}

impl Routes {
    /// Validates and indexes routes. More specific paths take precedence, and a route without a
    /// path matches last.
    pub fn new(routes: Vec<Route>) -> Result<Self, RouteError> {
        let mut index = Self::default();
        for route in routes {
            if route.transactions.is_some() && route.policy.on_store_error == OnStoreError::Open {
                return Err(RouteError::FailOpenTransaction(route.policy.route.to_string()));
            }
            if route.transactions.is_some() && route.mode == Mode::Shadow {
                return Err(RouteError::ShadowTransaction(route.policy.route.to_string()));
            }
            for extractor in &route.rules.scope {
                // Source names have the same storage constraints as scope values.
                Scope::new("source", extractor.source())
                    .map_err(|_| RouteError::ScopeSource(extractor.source().to_owned()))?;
            }
            for method in &route.methods {
                index.add(method, route.path.as_deref())?;
            }
            index.all.push(route);
        }
        Ok(index)
    }

    fn add(&mut self, method: &Method, path: Option<&str>) -> Result<(), RouteError> {
        if [Method::GET, Method::HEAD, Method::OPTIONS].contains(method) {
            return Err(RouteError::SafeMethod(method.clone()));
        }
        let index = self.all.len();
        let routes = self.method_routes(method);
        let Some(path) = path else {
            let taken = routes.fallback.replace(index).is_some();
            return if taken { Err(RouteError::Overlap(method.clone(), "*".to_owned())) } else { Ok(()) };
        };
        routes.router.insert(path, index).map_err(|error| match error {
            matchit::InsertError::Conflict { with } if with == path => {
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

    /// Returns the index of the matching route.
    pub(crate) fn find(&self, method: &Method, path: &str) -> Option<usize> {
        let (_, routes) = self.methods.iter().find(|(candidate, _)| candidate == method)?;
        routes.router.at(path).ok().map(|found| *found.value).or(routes.fallback)
    }

    /// Returns the route at an index from [`Routes::find`].
    pub(crate) fn get(&self, index: usize) -> &Route {
        &self.all[index]
    }

    /// Returns whether any route is in shadow mode.
    pub fn has_shadow_route(&self) -> bool {
        self.all.iter().any(|route| route.mode == Mode::Shadow)
    }

    /// Iterates over the routes.
    pub fn iter(&self) -> impl Iterator<Item = &Route> {
        self.all.iter()
    }
}
