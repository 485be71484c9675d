//! Route settings that control how operations are executed and recorded. The HTTP layer defines its
//! own additional settings.
//!
//! A response is "delivered" when it is sent to the client, and "recorded" when it is stored for
//! replay. The "status lists" are `release_status`, `retry_status` and `unknown_status`.

mod unknown;

use std::sync::Arc;
use std::time::Duration;

use http::header::WWW_AUTHENTICATE;
use http::{HeaderMap, HeaderName, StatusCode};

use crate::record::Lifetimes;

pub use unknown::{GuaranteeLimit, OnUnknown, RecoveryAction};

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
    /// An operation with an unknown outcome is executed again only this soon after its first claim. Later,
    /// the upstream or its providers may have forgotten the key.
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
    /// How long after its claim a request gets `in-progress`, while its execution continues. A duplicate waits no
    /// longer than that. With `None`, the first request waits for its response.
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

/// Controls how upstream responses are classified and recorded.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each flag is an independent setting")]
#[non_exhaustive]
pub struct RecordingPolicy {
    /// Statuses that are delivered and free the key for any request, leaving no record.
    pub release_status: StatusSet,
    /// Statuses that are delivered and mark the record `failed`, so that a retry executes again.
    pub retry_status: StatusSet,
    /// Statuses that are delivered and mark the record `unknown`.
    pub unknown_status: StatusSet,
    /// Maximum size of a recorded body, in bytes.
    pub max_response_size: u64,
    /// Whether to send every response to the first client as it arrives.
    pub stream: bool,
    /// Whether to record `Set-Cookie`.
    pub store_set_cookie: bool,
    /// Whether the upstream gets the client's `Accept-Encoding` instead of `identity`.
    pub preserve_accept_encoding: bool,
    /// Additional headers to omit from the record.
    pub drop_headers: Vec<HeaderName>,
    /// Whether the upstream may classify its response with `Oncekey-Outcome`.
    pub trust_outcome: bool,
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

impl Default for RecordingPolicy {
    fn default() -> Self {
        Self {
            release_status: StatusSet::new(&[401, 403]),
            // The statuses from 520 are Cloudflare's. With 521 and 523, it could not connect.
            retry_status: StatusSet::new(&[425, 429, 521, 523]),
            // Timeout middleware sends 408 after it has cancelled a handler, which may have committed by then.
            unknown_status: StatusSet::new(&[408, 502, 504, 520, 522, 524]),
            max_response_size: 1024 * 1024,
            stream: false,
            store_set_cookie: false,
            preserve_accept_encoding: false,
            drop_headers: Vec::new(),
            trust_outcome: false,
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

/// A set of status codes, given as numbers and classes (`"5xx"`).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StatusSet {
    codes: std::collections::BTreeSet<u16>,
}

impl StatusSet {
    /// Creates a set containing `codes`.
    pub fn new(codes: &[u16]) -> Self {
        Self { codes: codes.iter().copied().collect() }
    }

    /// Adds one code.
    pub fn insert(&mut self, code: u16) {
        self.codes.insert(code);
    }

    /// Adds the hundred codes of a class; `class` is 1 to 5.
    pub fn insert_class(&mut self, class: u16) {
        self.codes.extend(class * 100..class * 100 + 100);
    }

    /// Removes the codes that are in `other`.
    pub fn subtract(&mut self, other: &Self) {
        self.codes.retain(|code| !other.contains(*code));
    }

    /// Whether the set contains `code`.
    pub fn contains(&self, code: u16) -> bool {
        self.codes.contains(&code)
    }

    /// The codes, in order.
    pub fn codes(&self) -> impl Iterator<Item = u16> + '_ {
        self.codes.iter().copied()
    }
}

/// Where a setting comes from, ordered from least to most specific.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Specificity {
    /// Nobody has set it.
    BuiltIn,
    /// It is set for all routes.
    Defaults,
    /// The route sets it.
    Route,
}

/// Resolves overlaps between a route's status lists. A status stays in the list that was set most specifically.
pub fn merge_status_lists(
    unknown: (&mut StatusSet, Specificity),
    retry: (&mut StatusSet, Specificity),
    release: (&mut StatusSet, Specificity),
) {
    // A status in no list is recorded and replayed. By default, 401 and 403 are in `release_status`, so replacing
    // that list could make a client get the same 401 after fixing its credentials (protocol rule E8).
    if release.1 != Specificity::BuiltIn && retry.1 == Specificity::BuiltIn {
        retry.0.insert(401);
        retry.0.insert(403);
    }
    let lists = [unknown, retry, release];
    let originals = lists.each_ref().map(|(list, specificity)| (StatusSet::clone(list), *specificity));
    for (list, specificity) in lists {
        for (other_list, other_specificity) in &originals {
            if *other_specificity > specificity {
                list.subtract(other_list);
            }
        }
    }
}

/// The effect of a complete upstream response on its record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResponseClass {
    /// Recorded and replayed.
    Completed,
    /// Delivered to the client. A retry executes again.
    Failed,
    /// Delivered only to the client that sent the request. The key becomes free for any request.
    Released,
    /// Delivered to the client. The operation may or may not have taken effect.
    Unknown,
}

#[doc(hidden)]
impl RecordingPolicy {
    /// Classifies a response by its status (protocol rules E7, E8 and E13).
    ///
    /// A 503 that is in no status list is `Failed` if it has `Retry-After`, and `Unknown` otherwise.
    /// A 529, which some APIs send when overloaded, is also `Failed` if it has `Retry-After`.
    pub fn classify(&self, status: StatusCode, has_retry_after: bool) -> ResponseClass {
        self.listed_class(status).unwrap_or(match status.as_u16() {
            503 | 529 if has_retry_after => ResponseClass::Failed,
            503 => ResponseClass::Unknown,
            _ => ResponseClass::Completed,
        })
    }

    /// Returns whether a response asks for payment before the request can run. Like a 401, such a
    /// challenge is not an outcome, so it releases the key unless a status list has 402.
    pub fn is_payment_challenge(&self, status: StatusCode, headers: &HeaderMap) -> bool {
        status == StatusCode::PAYMENT_REQUIRED
            && self.listed_class(status).is_none()
            && (headers.contains_key(WWW_AUTHENTICATE) || headers.contains_key("payment-required"))
    }

    /// Returns the class of the first list that contains `status`, in the order `unknown_status`,
    /// `retry_status`, `release_status`. The earlier ones are the safer choices.
    pub fn listed_class(&self, status: StatusCode) -> Option<ResponseClass> {
        let code = status.as_u16();
        if self.unknown_status.contains(code) {
            Some(ResponseClass::Unknown)
        } else if self.retry_status.contains(code) {
            Some(ResponseClass::Failed)
        } else if self.release_status.contains(code) {
            Some(ResponseClass::Released)
        } else {
            None
        }
    }

    /// Parses `Oncekey-Outcome`, which takes precedence over [`Self::classify`].
    ///
    /// Returns `None` if the header is absent or not trusted. Returns an error if it is invalid or
    /// repeated, in which case callers should ignore it.
    pub fn declared_class(&self, headers: &HeaderMap) -> Result<Option<ResponseClass>, InvalidOutcomeHeader> {
        if !self.trust_outcome {
            return Ok(None);
        }
        let mut values = headers.get_all(OUTCOME_HEADER).iter();
        let Some(value) = values.next() else { return Ok(None) };
        if values.next().is_some() {
            return Err(InvalidOutcomeHeader);
        }
        match value.as_bytes().trim_ascii() {
            b"completed" => Ok(Some(ResponseClass::Completed)),
            b"failed" => Ok(Some(ResponseClass::Failed)),
            b"released" => Ok(Some(ResponseClass::Released)),
            b"unknown" => Ok(Some(ResponseClass::Unknown)),
            _ => Err(InvalidOutcomeHeader),
        }
    }
}

/// The header in which the upstream declares the outcome.
pub const OUTCOME_HEADER: HeaderName = HeaderName::from_static("oncekey-outcome");

/// `Oncekey-Outcome` is repeated or has an unsupported value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`Oncekey-Outcome` must have a single value: completed, failed, released or unknown")]
pub struct InvalidOutcomeHeader;
