//! The settings of a [`Once`](crate::Once). The defaults are those of the Python package.

use std::time::Duration;

use http::HeaderName;
use oncekey_core::policy::{RecordingPolicy, inherited_message_ttl};
use oncekey_core::problem::ProblemFormat;
use oncekey_core::sql::Schema;
use oncekey_core::{KeySource, Namespace, Recipe};

/// The header that carries the key, unless `key_from` names other sources.
pub(crate) const KEY_HEADER: HeaderName = HeaderName::from_static("idempotency-key");

/// One of PostgreSQL's [isolation levels](https://www.postgresql.org/docs/current/transaction-iso.html).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IsolationLevel {
    /// `READ COMMITTED`
    ReadCommitted,
    /// `REPEATABLE READ`
    RepeatableRead,
    /// `SERIALIZABLE`
    Serializable,
}

/// The settings of a `Once`. Each is described at the method of `Once` that sets it.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) schema: Schema,
    pub(crate) namespace: Namespace,
    pub(crate) require_key: bool,
    pub(crate) key_from: Vec<KeySource>,
    pub(crate) recipe: Recipe,
    pub(crate) compares_host: bool,
    pub(crate) recording: RecordingPolicy,
    pub(crate) max_request_size: u64,
    pub(crate) isolation_level: Option<IsolationLevel>,
    /// `None` unless the application has set it, like `message_ttl`.
    pub(crate) ttl: Option<Duration>,
    pub(crate) message_ttl: Option<Duration>,
    pub(crate) duplicate_wait: Duration,
    pub(crate) problem_format: ProblemFormat,
    pub(crate) idle_timeout: Duration,
    pub(crate) sweep_interval: Duration,
}

impl Settings {
    pub(crate) fn request_lifetime(&self) -> Duration {
        self.ttl.unwrap_or(Duration::from_hours(48))
    }

    pub(crate) fn message_lifetime(&self) -> Duration {
        self.message_ttl.unwrap_or_else(|| inherited_message_ttl(self.request_lifetime()))
    }
}

impl Default for Settings {
    fn default() -> Self {
        let mut recording = RecordingPolicy::default();
        recording.trust_outcome = true;
        Self {
            schema: Schema::default(),
            namespace: Namespace::default(),
            require_key: true,
            key_from: vec![KeySource::Header(KEY_HEADER)],
            recipe: Recipe::default(),
            compares_host: true,
            recording,
            max_request_size: 1024 * 1024,
            isolation_level: None,
            ttl: None,
            message_ttl: None,
            duplicate_wait: Duration::from_secs(10),
            problem_format: ProblemFormat::default(),
            idle_timeout: Duration::from_mins(10),
            sweep_interval: Duration::from_secs(30),
        }
    }
}
