//! Types for the less common options of routes.

mod unknown;

use std::sync::Arc;
use std::time::Duration;

use oncekey_store::record::Lifetimes;

pub use oncekey_core::fingerprint::{Field, FieldError, RecipeError};
pub use oncekey_core::policy::{RecordingPolicy, StatusSet};
pub use oncekey_core::problem::{ProblemFormat, Profile};
pub use oncekey_core::{KeyFormat, KeySource, KeySourceError, Recipe};
pub use unknown::OnUnknown;
#[doc(hidden)]
pub use unknown::{GuaranteeLimit, RecoveryAction};

/// The policy of a route, shared by all its requests.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Policy {
    /// The route's configured path, or `*` if there is none. Used as the route label in records and metrics.
    #[doc(hidden)]
    pub route: Arc<str>,
    /// Record lifetimes and timeouts.
    pub timing: Timing,
    /// How responses are classified and recorded.
    pub recording: RecordingPolicy,
    /// Maximum number of duplicates that may wait on one key.
    pub max_waiters_per_key: usize,
    /// Whether to forward a request without a claim or record if the store is unavailable, instead of
    /// rejecting it with `store-unavailable`. This lowers the guarantee to `best_effort`.
    pub fail_open: bool,
    /// How to handle unknown outcomes.
    pub on_unknown: OnUnknown,
    /// An operation with an unknown outcome is executed again only if it has had fewer attempts than this.
    pub max_attempts: u32,
    /// How long after its first claim an operation with an unknown outcome may be executed again. After that time, the
    /// upstream or its providers may have forgotten the key.
    pub retry_window: Duration,
    /// Whether the application commits its response by calling `oncekey.complete` (protocol rules X1 to X6).
    #[doc(hidden)]
    pub transactional: bool,
}

/// A route's record lifetimes and timeouts.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Timing {
    /// How long a record is retained after it becomes `completed` or `failed`.
    pub ttl: Duration,
    /// How long a record is retained after it becomes `unknown`.
    pub unknown_ttl: Duration,
    /// How long a duplicate waits for the outcome.
    pub duplicate_wait: Duration,
    /// The value of the `Retry-After` header.
    pub retry_after: Duration,
    /// How long a request waits after claiming its key before it gets `in-progress`. The handler keeps running. A
    /// duplicate waits no longer than this either. With `None`, the first request waits for its response.
    pub response_timeout: Option<Duration>,
    /// Time limit for an execution, up to the last byte of the response (or its headers, if streamed).
    pub upstream_timeout: Duration,
    /// Time limit for connecting to the upstream.
    #[doc(hidden)]
    pub connect_timeout: Duration,
    /// How long the first response may be delayed while it is being recorded.
    pub record_timeout: Duration,
}

#[doc(hidden)]
impl Timing {
    /// Returns how long a request may wait for anything but an execution, such as its own body.
    pub fn wait_limit(&self) -> Duration {
        self.response_timeout.unwrap_or_default().max(Duration::from_mins(1))
    }

    /// Returns how long a duplicate waits for a running execution, which is no longer than the first request does.
    pub fn duplicate_limit(&self) -> Duration {
        self.response_timeout.map_or(self.duplicate_wait, |timeout| timeout.min(self.duplicate_wait))
    }

    /// Returns the longest time for which anything may wait.
    pub fn longest_timeout(&self) -> Duration {
        let timeouts = [self.connect_timeout, self.upstream_timeout, self.record_timeout, self.duplicate_wait];
        timeouts.into_iter().fold(self.wait_limit(), Duration::max)
    }

    /// Returns the lifetimes to store with a claim.
    pub fn lifetimes(&self, lease: Duration) -> Lifetimes {
        Lifetimes { run: self.upstream_timeout.saturating_add(lease), ttl: self.ttl, unknown_ttl: self.unknown_ttl }
    }
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            ttl: Duration::from_hours(48),
            unknown_ttl: Duration::from_hours(30 * 24),
            duplicate_wait: Duration::from_mins(1),
            retry_after: Duration::from_secs(2),
            response_timeout: None,
            upstream_timeout: Duration::from_mins(10),
            connect_timeout: Duration::from_secs(5),
            record_timeout: Duration::from_secs(5),
        }
    }
}

impl Default for Policy {
    /// Returns the protocol defaults for the route `*`.
    fn default() -> Self {
        Self {
            route: "*".into(),
            timing: Timing::default(),
            recording: RecordingPolicy::default(),
            max_waiters_per_key: 64,
            fail_open: false,
            on_unknown: OnUnknown::Hold,
            max_attempts: 5,
            // Stripe forgets a key after 24 hours.
            retry_window: Duration::from_hours(23),
            transactional: false,
        }
    }
}
