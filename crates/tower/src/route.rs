//! Route configuration.

pub(crate) mod scope;
pub(crate) mod table;

use std::sync::Arc;

use http::{HeaderMap, HeaderName, Method};
use oncekey_core::policy::Policy;
use oncekey_core::problem::ProblemFormat;
use oncekey_core::{KeyFormat, Recipe, ScopeSource};
use oncekey_engine::Probe;
use oncekey_store::TransactionalStore;

use crate::route::scope::ScopeExtractor;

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

/// Selects which requests of a route are queued for a worker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AsyncMode {
    /// Execute every request immediately.
    #[default]
    Never,
    /// Queue requests that send `Prefer: respond-async`.
    Allowed,
    /// Queue every keyed request.
    Always,
}

/// Options for the responses that oncekey generates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResponseOptions {
    /// The status codes and problem types to use.
    pub style: ProblemFormat,
    /// Headers added to every generated response, typically for CORS. Headers that oncekey sets
    /// take precedence.
    pub headers: HeaderMap,
}
