//! Parses requests to resolve unknown outcomes. Parsing is strict because the result is replayed to clients.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use oncekey_core::policy::RecordingPolicy;
use oncekey_core::response::{RecordedBody, strip_reserved};
use oncekey_core::{RecordedResponse, State, Token};
use oncekey_store::Resolution;
use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, SeqAccess, Visitor};
use utoipa::openapi::{ArrayBuilder, OneOfBuilder, RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

/// Maximum size of a resolve request, in bytes of JSON.
pub(crate) const MAX_BYTES: usize = 16 * 1024 * 1024;
const MAX_REASON_CHARS: usize = 1000;
const KEY_HEADER: HeaderName = HeaderName::from_static("idempotency-key");

/// An operator's decision on an unknown outcome.
#[derive(Clone, Debug)]
pub struct ResolveRequest {
    /// The response to replay, or `None` if the operation did not take effect.
    pub response: Option<Arc<RecordedResponse>>,
}

/// An error from parsing a [`ResolveRequest`] or its response.
#[derive(Debug, thiserror::Error)]
pub enum ResolveRequestError {
    /// The request is not JSON or has the wrong structure.
    #[error(
        "{0}; expected {{\"as\":\"completed\",\"response\":{{\"status\",\"headers\",\"body\" or \
         \"body_base64\", optional \"trailers\"}}}} or {{\"as\":\"failed\"}}, each with an optional \
         \"reason\""
    )]
    Json(serde_json::Error),
    /// A standalone response, such as the value of `--response`, has the wrong structure.
    #[error("{0}; a response is {{\"status\",\"headers\",\"body\" or \"body_base64\", optional \"trailers\"}}")]
    ResponseJson(serde_json::Error),
    /// `completed` was given without a response.
    #[error("\"as\":\"completed\" requires a \"response\" to replay")]
    MissingResponse,
    /// `failed` was given with a response, which would never be replayed.
    #[error("\"as\":\"failed\" takes no \"response\", because the next retry executes again")]
    UnexpectedResponse,
    /// The status is not a valid final HTTP status.
    #[error("status {0} cannot be recorded; allowed: 200 to 599")]
    Status(u16),
    /// A name or value that HTTP doesn't allow.
    #[error("header {0:?} has an invalid name or value")]
    Header(String),
    /// Both `body` and `body_base64` were given.
    #[error("set \"body\" or \"body_base64\", not both")]
    ConflictingBodies,
    /// Not standard base64 with padding.
    #[error("\"body_base64\" is not base64: {0}")]
    Base64(base64::DecodeError),
    /// The status does not allow a body.
    #[error("a response with status {0} must have no body")]
    BodyNotAllowed(u16),
    /// The reason is too long for an audit entry.
    #[error("\"reason\" is longer than 1000 characters")]
    ReasonTooLong,
    /// The reason contains NUL, which some stores cannot represent.
    #[error("\"reason\" must not contain a NUL character")]
    ReasonContainsNul,
}

impl ResolveRequest {
    /// Parses the body of `POST /api/v1/records/{id}/resolve` into a request and an optional reason.
    pub(crate) fn parse(json: &[u8]) -> Result<(Self, Option<String>), ResolveRequestError> {
        let ResolveJson { state, response, reason } =
            serde_json::from_slice(json).map_err(ResolveRequestError::Json)?;
        Ok((Self::new(state, response)?, validate_reason(reason)?))
    }

    pub(crate) fn new(state: TargetState, response: Option<ResponseJson>) -> Result<Self, ResolveRequestError> {
        let response = match (state, response) {
            (TargetState::Completed, Some(response)) => Some(Arc::new(response.into_recorded()?)),
            (TargetState::Completed, None) => return Err(ResolveRequestError::MissingResponse),
            (TargetState::Failed, None) => None,
            (TargetState::Failed, Some(_)) => return Err(ResolveRequestError::UnexpectedResponse),
        };
        Ok(Self { response })
    }

    /// Builds the store's resolution, generating a token that fences late outcomes. Fails if the
    /// system random number generator does.
    pub(crate) fn resolution(&self) -> Result<Resolution, getrandom::Error> {
        let Some(response) = &self.response else { return Ok(Resolution::Failed) };
        let mut token = [0; 16];
        getrandom::fill(&mut token)?;
        Ok(Resolution::Completed { response: Arc::clone(response), token: Token::from_bytes(token) })
    }

    /// Returns the record's resulting state.
    pub(crate) fn state(&self) -> State {
        if self.response.is_some() { State::Completed } else { State::Failed }
    }
}

/// Checks that a reason can be stored in the audit log.
pub fn validate_reason(reason: Option<String>) -> Result<Option<String>, ResolveRequestError> {
    match reason {
        Some(reason) if reason.chars().count() > MAX_REASON_CHARS => Err(ResolveRequestError::ReasonTooLong),
        Some(reason) if reason.contains('\0') => Err(ResolveRequestError::ReasonContainsNul),
        reason => Ok(reason),
    }
}

/// Parses a standalone response, in the format of a resolve request's `response` member.
pub fn parse_response(json: &[u8]) -> Result<RecordedResponse, ResolveRequestError> {
    serde_json::from_slice::<ResponseJson>(json).map_err(ResolveRequestError::ResponseJson)?.into_recorded()
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ResolveRequest)]
pub(crate) struct ResolveJson {
    #[serde(rename = "as")]
    state: TargetState,
    /// Required for `completed`, and not allowed for `failed`.
    response: Option<ResponseJson>,
    #[schema(max_length = 1000)]
    reason: Option<String>,
}

#[derive(Clone, Copy, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum TargetState {
    Completed,
    Failed,
}

/// A response supplied by an operator.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ResponseInput)]
pub(crate) struct ResponseJson {
    #[schema(minimum = 200, maximum = 599)]
    status: u16,
    #[serde(default)]
    headers: HeaderLines,
    body: Option<String>,
    /// An alternative to `body` for binary content.
    body_base64: Option<String>,
    #[serde(default)]
    trailers: HeaderLines,
}

impl ResponseJson {
    fn into_recorded(self) -> Result<RecordedResponse, ResolveRequestError> {
        let status = StatusCode::from_u16(self.status).ok().filter(|status| (200..600).contains(&status.as_u16()));
        let status = status.ok_or(ResolveRequestError::Status(self.status))?;
        let body = match (self.body, self.body_base64) {
            (Some(_), Some(_)) => return Err(ResolveRequestError::ConflictingBodies),
            (text, None) => Bytes::from(text.unwrap_or_default()),
            (None, Some(base64)) => Bytes::from(STANDARD.decode(base64).map_err(ResolveRequestError::Base64)?),
        };
        let forbids_body =
            matches!(status, StatusCode::NO_CONTENT | StatusCode::RESET_CONTENT | StatusCode::NOT_MODIFIED);
        if forbids_body && !body.is_empty() {
            return Err(ResolveRequestError::BodyNotAllowed(self.status));
        }
        // This response will be replayed to clients, so drop the headers that would not be recorded
        // from an upstream response either. The record's route is not known here, so the default key
        // header and recording policy apply.
        let mut headers = self.headers.into_header_map()?;
        strip_reserved(&mut headers, &KEY_HEADER);
        let mut trailers = self.trailers.into_header_map()?;
        strip_reserved(&mut trailers, &KEY_HEADER);
        let recording = RecordingPolicy::default();
        let response = RecordedResponse::new(status, &headers, RecordedBody::Stored(body), &recording);
        Ok(response.with_trailers(&trailers, &recording))
    }
}

/// Header lines, given as an object or as `[[name, value], …]`.
#[derive(Default)]
struct HeaderLines(Vec<(String, String)>);

impl HeaderLines {
    fn into_header_map(self) -> Result<HeaderMap, ResolveRequestError> {
        let mut headers = HeaderMap::new();
        for (name, value) in self.0 {
            let parsed = (HeaderName::from_bytes(name.as_bytes()), HeaderValue::from_bytes(value.as_bytes()));
            let (Ok(parsed_name), Ok(value)) = parsed else { return Err(ResolveRequestError::Header(name)) };
            headers.append(parsed_name, value);
        }
        Ok(headers)
    }
}

impl ToSchema for HeaderLines {}

impl PartialSchema for HeaderLines {
    fn schema() -> RefOr<Schema> {
        let pair = ArrayBuilder::new().items(String::schema()).min_items(Some(2)).max_items(Some(2));
        OneOfBuilder::new().item(BTreeMap::<String, String>::schema()).item(ArrayBuilder::new().items(pair)).into()
    }
}

impl<'de> Deserialize<'de> for HeaderLines {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(HeaderLinesVisitor)
    }
}

struct HeaderLinesVisitor;

impl<'de> Visitor<'de> for HeaderLinesVisitor {
    type Value = HeaderLines;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("headers as {\"name\":\"value\"} or [[\"name\",\"value\"]]")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<HeaderLines, A::Error> {
        let mut lines = Vec::new();
        while let Some(line) = map.next_entry()? {
            lines.push(line);
        }
        Ok(HeaderLines(lines))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<HeaderLines, A::Error> {
        let mut lines = Vec::new();
        while let Some(line) = seq.next_element()? {
            lines.push(line);
        }
        Ok(HeaderLines(lines))
    }
}
