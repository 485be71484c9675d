//! JSON representations of records and statistics, shared by the API and the CLI.
//!
//! A view shows a record's effective state, which is what a request would find now. For example, a
//! `processing` record whose claim has expired is shown as `unknown` before the store is updated.
//!
//! Views include keys and scopes, which operators need but which must never be logged.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderValue};
use oncekey_core::response::RecordedBody;
use oncekey_core::{
    EffectiveState, GuaranteeLevel, Identity, Record, RecordedResponse, State, Timestamp, effective_state,
};
use oncekey_store::{ListedRecord, RecordSnapshot, Stats};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use crate::admin::history::EventView;
use crate::admin::schema::RecordState;

/// A record with its effective state at the time it was read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = Record)]
pub struct RecordView {
    /// The record's identity.
    #[serde(flatten)]
    pub identity: IdentityView,
    /// The effective state. A `processing` record with an expired claim is `unknown`.
    #[schema(value_type = RecordState)]
    pub state: &'static str,
    /// Why the outcome is unknown, such as `timeout` or `upstream status 502`. Null in other states.
    #[schema(required)]
    pub cause: Option<String>,
    /// The request that created the record.
    #[serde(flatten)]
    pub origin: OriginView,
    /// Lifecycle timestamps.
    #[serde(flatten)]
    pub times: TimesView,
    /// The status of the recorded response, if any.
    #[schema(required)]
    pub response_status: Option<u16>,
    /// Executions granted so far.
    pub attempts: u32,
    /// The number of replays, which lags by about a second.
    pub replays: u64,
    /// The hex ID of the process that made the current claim.
    pub owner: String,
}

/// The components of a record's identity.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Identity)]
pub struct IdentityView {
    /// The operation ID.
    #[schema(format = "uuid")]
    pub id: String,
    /// The namespace.
    pub namespace: String,
    /// The scope's value.
    pub scope: String,
    /// Where the scope was read from.
    pub scope_source: String,
    /// The client's key, decoded.
    pub key: String,
}

impl std::fmt::Debug for IdentityView {
    /// Omits the scope and key to keep them out of logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "IdentityView({})", self.id)
    }
}

/// The request that created a record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = Origin)]
pub struct OriginView {
    /// The route's configured path.
    pub route: String,
    /// The request's method.
    pub method: String,
    /// The request's path.
    pub path: String,
    /// The fingerprint digest in hex, or `encrypted` if it cannot be decrypted.
    pub fingerprint: String,
}

/// Timestamps from the store's clock, in RFC 3339 format and UTC with microsecond precision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = Times)]
pub struct TimesView {
    /// When the record was first claimed.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// When the current claim was granted. Null while the operation is queued.
    #[schema(required, format = DateTime)]
    pub started_at: Option<String>,
    /// When the record became `completed` or `failed`. Null in other states.
    #[schema(required, format = DateTime)]
    pub completed_at: Option<String>,
    /// When the record expires. Null while `processing`.
    #[schema(required, format = DateTime)]
    pub expires_at: Option<String>,
}

impl RecordView {
    /// Creates the view of a record at `now`, or returns `None` if it has expired. See
    /// [`effective_state`] for the parameters.
    pub fn new(record: &Record, now: Timestamp, owner_alive: bool, trust_clock: bool) -> Option<Self> {
        let state = match effective_state(record, now, owner_alive, trust_clock) {
            EffectiveState::Absent => return None,
            EffectiveState::Queued | EffectiveState::Processing | EffectiveState::Abandoned => State::Processing,
            EffectiveState::Completed => State::Completed,
            EffectiveState::Failed => State::Failed,
            EffectiveState::Unknown => State::Unknown,
        };
        Some(Self {
            identity: IdentityView::new(&record.identity),
            state: state.name(),
            cause: record.uncertainty().filter(|_| state == State::Unknown).map(|cause| cause.to_string()),
            origin: origin(record),
            times: times(record, state),
            response_status: record.response_status,
            attempts: record.attempts,
            replays: record.replays,
            owner: record.owner.to_string(),
        })
    }

    /// Like [`Self::new`], for a record fetched by ID.
    pub fn from_snapshot(snapshot: &RecordSnapshot, trust_clock: bool) -> Option<Self> {
        Self::new(&snapshot.record, snapshot.now, snapshot.owner_alive, trust_clock)
    }

    /// Like [`Self::new`], for a record from a list.
    pub fn from_listed(listed: &ListedRecord, trust_clock: bool) -> Option<Self> {
        Self::new(&listed.record, listed.now, listed.owner_alive, trust_clock)
    }
}

impl IdentityView {
    /// Creates the view of an identity.
    pub fn new(identity: &Identity) -> Self {
        Self {
            id: identity.id().to_string(),
            namespace: identity.namespace().as_str().to_owned(),
            scope: identity.scope().value().to_owned(),
            scope_source: identity.scope().source().to_owned(),
            key: identity.key().as_str().to_owned(),
        }
    }
}

fn origin(record: &Record) -> OriginView {
    OriginView {
        route: record.origin.route.to_string(),
        method: record.origin.method.to_string(),
        path: record.origin.path.to_string(),
        fingerprint: match record.fingerprint.ciphertext() {
            Some(_) => "encrypted".to_owned(),
            None => record.fingerprint.to_string(),
        },
    }
}

fn times(record: &Record, state: State) -> TimesView {
    let times = &record.times;
    let ended = times.ended.filter(|_| matches!(state, State::Completed | State::Failed));
    // The store sets a record's expiry time only when it leaves `processing`. A record that is shown as
    // unknown but still stored as `processing` would thus appear never to expire. Derive the time from
    // the claim's deadline, as `effective_state` does.
    let implicit_expiry = (state == State::Unknown).then(|| times.deadline.after(record.lifetimes.unknown_ttl));
    TimesView {
        created_at: times.created.to_string(),
        started_at: (!record.is_queued()).then(|| times.started.to_string()),
        completed_at: ended.map(|ended| ended.to_string()),
        expires_at: times.expires.or(implicit_expiry).map(|expires| expires.to_string()),
    }
}

/// A record with its history and, if requested, its response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct RecordDetail {
    /// The record.
    #[serde(flatten)]
    pub record: RecordView,
    /// The record's events, oldest first.
    pub history: Vec<EventView>,
    /// The recorded response. Null if there is none, and omitted if it was not requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<ResponseView>)]
    pub response: Option<Option<ResponseView>>,
}

/// The result of a bulk resolve or purge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = BulkResult)]
pub struct BulkResultView {
    /// The number of eligible records that matched the filter.
    pub matched: usize,
    /// The number of records changed. Records that were modified concurrently are skipped.
    pub changed: usize,
    /// The number of records that a purge left in place because they were running or changed
    /// concurrently. Omitted for a resolution.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub skipped: Option<usize>,
    /// The IDs of the first 100 changed records, or matched records in a dry run.
    #[schema(max_items = 100)]
    pub ids: Vec<String>,
    /// Whether the call must be repeated to process more records.
    pub has_more: bool,
    /// Describes how the next retry of an affected operation will be handled.
    pub retry_message: String,
}

/// A recorded response, in the format that a resolve request accepts.
#[derive(Clone, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = Response)]
pub struct ResponseView {
    /// The HTTP status.
    pub status: u16,
    /// The headers. Values with the same name keep their order.
    pub headers: Vec<(String, String)>,
    /// The body.
    #[serde(flatten)]
    pub body: BodyView,
    /// The trailers in order, each as `[name, value]`. Omitted if empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub trailers: Vec<(String, String)>,
}

impl std::fmt::Debug for ResponseView {
    /// Omits the headers and body to keep them out of logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ResponseView({})", self.status)
    }
}

/// A recorded body. The JSON member name indicates the encoding.
#[derive(Clone, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = Body)]
pub enum BodyView {
    /// UTF-8.
    Body(String),
    /// Any other bytes, in base64.
    BodyBase64(String),
    /// Always `false`: the body was streamed and not stored. Resolve requests reject this member,
    /// so a missing body cannot be mistaken for an empty one.
    BodyStored(bool),
    /// Always `false`: the response is encrypted with an unavailable key, or the ciphertext is corrupt.
    BodyReadable(bool),
}

impl ResponseView {
    /// The view of a recorded response. Header values that are not UTF-8 are shown with replacement characters.
    pub fn new(response: &RecordedResponse) -> Self {
        let body = match &response.body {
            RecordedBody::NotStored => BodyView::BodyStored(false),
            RecordedBody::Encrypted(_) => BodyView::BodyReadable(false),
            RecordedBody::Stored(bytes) => match std::str::from_utf8(bytes) {
                Ok(text) => BodyView::Body(text.to_owned()),
                Err(_) => BodyView::BodyBase64(STANDARD.encode(bytes)),
            },
        };
        let headers = header_lines(&response.headers);
        let trailers = header_lines(&response.trailers);
        Self { status: response.status.as_u16(), headers, body, trailers }
    }
}

fn header_lines(headers: &HeaderMap) -> Vec<(String, String)> {
    let text = |value: &HeaderValue| String::from_utf8_lossy(value.as_bytes()).into_owned();
    headers.iter().map(|(name, value)| (name.as_str().to_owned(), text(value))).collect()
}

/// A page of records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = RecordList)]
pub struct ListView {
    /// The records, newest claim first.
    pub records: Vec<RecordView>,
    /// The cursor for the next page. Null on the last page.
    #[schema(required)]
    pub next: Option<String>,
}

/// How often a scope reused a key for a different request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct ScopeKeyReuse {
    /// The scope's value.
    pub scope: String,
    /// The estimated number of `key-reused` responses since the node started.
    pub count: u64,
    /// The maximum amount by which `count` is overestimated.
    pub max_overcount: u64,
}

/// Writes to one path that carried a key but matched no route, and were therefore not protected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct UnmatchedPath {
    /// The method.
    pub method: String,
    /// The path, with `{id}` in place of each segment that looks like an ID.
    pub path: String,
    /// A lower bound of the number of requests since the node started.
    pub count: u64,
    /// Time since the latest request.
    pub idle_seconds: u64,
}

/// How well each of a node's routes is protected against a second execution (see
/// `docs/concepts/guarantees.md`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Guarantees {
    lowest: GuaranteeLevel,
    routes: BTreeMap<String, GuaranteeLevel>,
    is_assumed: bool,
    shadow: Vec<String>,
}

impl Guarantees {
    /// Combines per-route levels. The `store` level applies if there are no routes.
    pub fn new(store: GuaranteeLevel, routes: BTreeMap<String, GuaranteeLevel>) -> Self {
        Self { lowest: routes.values().copied().min().unwrap_or(store), routes, is_assumed: false, shadow: Vec::new() }
    }

    /// Sets whether the levels depend on `assume_guarantee`.
    #[must_use]
    pub fn with_assumed(self, is_assumed: bool) -> Self {
        Self { is_assumed, ..self }
    }

    /// Sets the routes in shadow mode, which provide no guarantee.
    #[must_use]
    pub fn with_shadow_routes(self, shadow: Vec<String>) -> Self {
        Self { shadow, ..self }
    }

    /// Returns the level of each enforcing route.
    pub const fn routes(&self) -> &BTreeMap<String, GuaranteeLevel> {
        &self.routes
    }

    /// Returns the routes in shadow mode.
    pub fn shadow(&self) -> &[String] {
        &self.shadow
    }

    /// Returns whether the levels depend on `assume_guarantee`.
    pub const fn is_assumed(&self) -> bool {
        self.is_assumed
    }

    /// Returns the lowest effective level.
    pub const fn lowest(&self) -> GuaranteeLevel {
        self.lowest
    }
}

/// Store statistics and guarantee levels.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = Stats)]
pub struct StatsView {
    /// Records by stored state.
    pub records: BTreeMap<&'static str, u64>,
    /// The size of the store in bytes.
    pub bytes: u64,
    /// The lowest effective guarantee level.
    pub guarantee: &'static str,
    /// The guarantee level of each known route.
    pub route_guarantees: BTreeMap<String, &'static str>,
    /// Whether the levels depend on `assume_guarantee`. Omitted if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub assumed: bool,
    /// The routes in shadow mode, which are not protected. Omitted if empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub shadow: Vec<String>,
    /// The type and location of the store, without credentials.
    pub store: String,
    /// The oncekey version.
    pub version: String,
}

impl StatsView {
    /// Creates the view. `store` is the output of [`oncekey_store::Store::describe`].
    pub fn new(stats: Stats, guarantees: &Guarantees, store: String, version: &str) -> Self {
        Self {
            records: stats.records,
            bytes: stats.bytes,
            guarantee: guarantees.lowest.name(),
            route_guarantees: guarantees.routes.iter().map(|(route, level)| (route.clone(), level.name())).collect(),
            assumed: guarantees.is_assumed,
            shadow: guarantees.shadow.clone(),
            store,
            version: version.to_owned(),
        }
    }
}
