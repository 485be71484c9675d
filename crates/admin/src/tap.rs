//! `GET /api/tap`: streams this node's request events as newline-delimited JSON. The embedding
//! program filters and buffers the events through a [`TapSource`].
//!
//! A *tap* is one live subscription to these events, such as a running `oncekey tap` command.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Query, State};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::{BoxStream, unfold};
use http::StatusCode;
use http::header::CONTENT_TYPE;
use oncekey_core::RecordId;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use utoipa::openapi::schema::AnyOfBuilder;
use utoipa::openapi::{Object, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::options::AdminState;
use crate::query::{unknown_parameter, validate_params};
use crate::response::ApiError;
use crate::view::IdentityView;

/// An idle stream sends a line at this interval, so that each end can detect a disconnect.
pub const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(15);

/// Describes how one request was handled.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct TapEvent {
    /// The time of the event from the node's clock, in RFC 3339 format and UTC.
    #[schema(format = DateTime)]
    pub time: String,
    /// The node's ID in hex, which matches the `owner` of its records.
    pub node: String,
    /// The request and its outcome.
    #[serde(flatten)]
    pub request: RequestSummary,
    /// The record's identity. Absent if there is none or the request was rejected before it was known.
    #[serde(flatten)]
    #[schema(schema_with = optional_identity_schema)]
    pub identity: Option<IdentityView>,
    /// The execution started by this request.
    #[serde(flatten)]
    pub execution: AttemptSummary,
    /// The time spent on the request.
    #[serde(flatten)]
    pub durations: Durations,
}

/// A flattened `None` adds no members, but the derived schema would describe it as null.
fn optional_identity_schema() -> Schema {
    Schema::AnyOf(AnyOfBuilder::new().item(IdentityView::schema()).item(Object::new()).build())
}

/// A request and its outcome.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RequestSummary {
    /// The route's configured path, or `-` if no route protects the request.
    pub route: String,
    /// The outcome label used in metrics.
    pub outcome: String,
    /// The request method.
    pub method: String,
    /// The request path, without the query.
    pub path: String,
    /// The response status. Null if the request was passed through or the client disconnected first.
    #[schema(required)]
    pub status: Option<u16>,
    /// The problem code, if any.
    #[schema(required)]
    pub problem: Option<String>,
}

/// The execution started by a request, if any.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AttemptSummary {
    /// The attempt number, starting at 1. Null if this request executed nothing.
    #[schema(required)]
    pub attempt: Option<u32>,
    /// The record's state after the previous attempt, if any.
    #[serde(rename = "follows")]
    #[schema(required)]
    pub previous_state: Option<String>,
}

/// How long a request took, in milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Durations {
    /// Total time from receiving the request headers to responding.
    #[serde(rename = "took_ms")]
    pub total_ms: f64,
    /// Time spent waiting for another request's execution.
    pub waited_ms: f64,
    /// Time spent executing.
    pub executed_ms: f64,
}

impl Durations {
    /// Converts durations to milliseconds, rounded to the nearest microsecond.
    pub fn new(total: Duration, waited: Duration, executed: Duration) -> Self {
        let millis = |time: Duration| (time.as_secs_f64() * 1e6).round() / 1e3;
        Self { total_ms: millis(total), waited_ms: millis(waited), executed_ms: millis(executed) }
    }
}

/// One line of a tap stream.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
pub enum TapLine {
    /// Events were dropped because the subscriber was too slow. A count of 0 is a keepalive.
    Skipped {
        /// The number of dropped events.
        skipped: u64,
    },
    /// A request event.
    Event(Box<TapEvent>),
}

/// Selects events that match all fields that are set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TapFilter {
    /// The route's configured path.
    pub route: Option<String>,
    /// The outcomes to include. An empty list matches all.
    pub outcomes: Vec<&'static str>,
    /// The request's method.
    pub method: Option<String>,
    /// The scope's value.
    pub scope: Option<String>,
    /// The key.
    pub key: Option<String>,
    /// The operation ID.
    pub id: Option<RecordId>,
}

/// An error from opening a tap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TapError {
    /// The given limit of open taps has been reached.
    TooMany(usize),
    /// The node is shutting down.
    ShuttingDown,
}

/// A stream of events that ends when the node shuts down.
pub type TapStream = BoxStream<'static, TapLine>;

/// A node's source of request events.
pub struct TapSource {
    /// All valid outcome labels.
    pub outcomes: Vec<&'static str>,
    /// Opens a tap.
    pub open: Box<dyn Fn(TapFilter) -> Result<TapStream, TapError> + Send + Sync>,
}

/// Streams this node's request events until the client disconnects or the node shuts down.
#[utoipa::path(
    get, path = "/api/tap",
    params(
        ("route" = Option<String>, Query, description = "The configured path, or `-` for unmatched requests."),
        ("outcome" = Option<String>, Query, description = "Comma-separated outcome labels."),
        ("method" = Option<String>, Query),
        ("scope" = Option<String>, Query),
        ("key" = Option<String>, Query),
        ("id" = Option<String>, Query, description = "The operation ID."),
    ),
    responses(
        (status = 200, description = "One JSON object per line.", body = TapLine, content_type = "application/x-ndjson"),
        (status = 429, description = "Too many taps are open."),
        (status = 503, description = "The node is shutting down."),
    ),
)]
pub(crate) async fn tap(
    State(admin): State<Arc<AdminState>>,
    Query(pairs): Query<Vec<(String, String)>>,
) -> Result<Response, ApiError> {
    let source = &admin.options.node.tap;
    let filter = parse_filter(pairs, &source.outcomes)?;
    let events = (source.open)(filter).map_err(map_tap_error)?;
    let lines = unfold(events, async |mut events| {
        let line = match timeout(KEEPALIVE_INTERVAL, events.next()).await {
            Ok(Some(line)) => line,
            Ok(None) => return None,
            // The stream is idle, so send a keepalive.
            Err(_) => TapLine::Skipped { skipped: 0 },
        };
        let mut text = serde_json::to_vec(&line).expect("tap lines contain only strings and finite numbers");
        text.push(b'\n');
        Some((Ok::<_, std::convert::Infallible>(Bytes::from(text)), events))
    });
    Ok(([(CONTENT_TYPE, "application/x-ndjson")], Body::from_stream(lines)).into_response())
}

fn map_tap_error(error: TapError) -> ApiError {
    match error {
        TapError::TooMany(limit) => ApiError::new(
            StatusCode::TOO_MANY_REQUESTS,
            format!("{limit} taps are open on this node, which is the limit; close one and try again."),
        ),
        TapError::ShuttingDown => ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "The node is shutting down."),
    }
}

const PARAMETERS: [&str; 6] = ["route", "outcome", "method", "scope", "key", "id"];

fn parse_filter(pairs: Vec<(String, String)>, outcomes: &[&'static str]) -> Result<TapFilter, ApiError> {
    let mut filter = TapFilter::default();
    for (name, value) in validate_params(pairs, &PARAMETERS)? {
        match name.as_str() {
            "route" => filter.route = Some(value),
            "outcome" => filter.outcomes = parse_outcomes(&value, outcomes)?,
            "method" => filter.method = Some(value.to_ascii_uppercase()),
            "scope" => filter.scope = Some(value),
            "key" => filter.key = Some(value),
            "id" => filter.id = Some(parse_id(&value)?),
            _ => return Err(unknown_parameter(&name, &PARAMETERS)),
        }
    }
    Ok(filter)
}

/// Parses a comma-separated list.
fn parse_outcomes(value: &str, outcomes: &[&'static str]) -> Result<Vec<&'static str>, ApiError> {
    let lookup = |name: &str| outcomes.iter().copied().find(|outcome| *outcome == name);
    let parsed = value.split(',').map(|name| {
        lookup(name.trim()).ok_or_else(|| {
            ApiError::bad_request(format!("`outcome` is `{}`; allowed: {}.", name.trim(), outcomes.join(", ")))
        })
    });
    parsed.collect()
}

fn parse_id(value: &str) -> Result<RecordId, ApiError> {
    value.parse().map_err(|_| ApiError::bad_request("`id` is not a valid operation ID."))
}
