//! Parses the response that resolves an unknown outcome. Parsing is strict because it is replayed to clients.

use std::sync::Arc;
use std::{fmt, iter};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use oncekey_core::RecordedResponse;
use oncekey_core::policy::RecordingPolicy;
use oncekey_core::response::{RecordedBody, SINGLE_VALUED_HEADERS, strip_reserved};
use serde::de::{IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::admin::changes::RecordAction;

/// Maximum number of headers, and of trailers. A `HeaderMap` panics above 24,576 names, and a replay adds some.
const MAX_HEADER_LINES: usize = 10_000;
const KEY_HEADER: HeaderName = HeaderName::from_static("idempotency-key");
/// Headers of a copied response that are dropped without an error, because the server sets them for each replay.
const PER_MESSAGE: [&str; 6] = ["alt-svc", "connection", "content-length", "date", "keep-alive", "transfer-encoding"];

#[derive(Clone, Copy, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum TargetState {
    Completed,
    Failed,
}

impl TargetState {
    /// Combines the members `as` and `response` of a resolve request.
    pub(crate) fn into_action(self, response: Option<ResponseJson>) -> Result<RecordAction, String> {
        match (self, response) {
            (Self::Completed, Some(response)) => response.into_action(),
            (Self::Completed, None) => Err(r#""as":"completed" requires a "response" to replay"#.to_owned()),
            (Self::Failed, None) => Ok(RecordAction::Resolve(None)),
            (Self::Failed, Some(_)) => Err(r#""as":"failed" takes no "response"; a retry executes again"#.to_owned()),
        }
    }
}

/// Parses a standalone response, in the format of a resolve request's `response` member.
pub(crate) fn parse_response(json: &[u8]) -> Result<RecordAction, String> {
    let shape = r#"a response is {"status","headers","body" or "body_base64", optional "trailers"}"#;
    // Skip the byte order mark that editors on Windows write.
    let json = json.strip_prefix("\u{feff}".as_bytes()).unwrap_or(json);
    serde_json::from_slice::<ResponseJson>(json).map_err(|error| format!("{error}; {shape}"))?.into_action()
}

/// A response supplied by an operator.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ResponseInput)]
pub(crate) struct ResponseJson {
    #[schema(minimum = 200, maximum = 599)]
    status: u16,
    headers: Option<HeaderLines>,
    /// A string is the body's text. Any other value is sent as JSON, with `application/json` as the default `Content-Type`.
    #[schema(value_type = Option<serde_json::Value>)]
    body: Option<Box<RawValue>>,
    /// An alternative to `body` for binary content.
    body_base64: Option<String>,
    trailers: Option<HeaderLines>,
}

impl ResponseJson {
    fn into_action(self) -> Result<RecordAction, String> {
        let status = StatusCode::from_u16(self.status).ok().filter(|_| (200..600).contains(&self.status));
        let status = status.ok_or_else(|| format!("status {} cannot be recorded; allowed: 200 to 599", self.status))?;
        let (mut headers, trailers) = (header_map(self.headers)?, header_map(self.trailers)?);
        let text = self.body.map(|body| body_text(&body, &mut headers)).transpose()?;
        let body = match (text, self.body_base64) {
            (Some(_), Some(_)) => return Err(r#"set "body" or "body_base64", not both"#.to_owned()),
            (_, None) if headers.contains_key(CONTENT_ENCODING) => {
                return Err("the body is not compressed, so remove the header Content-Encoding".to_owned());
            }
            (text, None) => text.unwrap_or_default().into_bytes(),
            (None, Some(text)) => STANDARD.decode(text).map_err(|error| format!("the body is not base64: {error}"))?,
        };
        if matches!(self.status, 204 | 205 | 304) && !body.is_empty() {
            return Err(format!("a response with status {} must have no body", self.status));
        }
        // Only the headers that would be recorded from an upstream response can be replayed. The record's route is
        // not known here, so the default key header and recording policy apply.
        let recording = RecordingPolicy::default();
        let response = RecordedResponse::new(status, &headers, RecordedBody::Stored(body.into()), &recording);
        let is_lost =
            |name: &&HeaderName| !response.headers.contains_key(*name) && !PER_MESSAGE.contains(&name.as_str());
        if let Some(name) = headers.keys().find(is_lost) {
            return Err(format!("header \"{name}\" is never replayed; remove it"));
        }
        Ok(RecordAction::Resolve(Some(Arc::new(response.with_trailers(&trailers, &recording)))))
    }
}

/// Returns the text to replay for the member `body`, and adds the `Content-Type` of a JSON value if it is missing.
fn body_text(body: &RawValue, headers: &mut HeaderMap) -> Result<String, String> {
    if !body.get().starts_with('"') {
        headers.entry(CONTENT_TYPE).or_insert(HeaderValue::from_static("application/json"));
        if !is_json(headers) {
            return Err(
                r#"the body is JSON, but the Content-Type is not; change it, or make "body" a string"#.to_owned()
            );
        }
        // The value is kept as it was written, because parsing could round a long ID or an amount.
        return Ok(body.get().to_owned());
    }
    let text: String = serde_json::from_str(body.get()).map_err(|error| format!("the body is invalid: {error}"))?;
    // JSON within JSON is easily mistyped, and a client may get the response before anyone notices.
    if !text.is_empty() && is_json(headers) {
        let invalid = |error| format!("the Content-Type is JSON, but the body is not: {error}");
        serde_json::from_str::<IgnoredAny>(&text).map_err(invalid)?;
    }
    Ok(text)
}

fn is_json(headers: &HeaderMap) -> bool {
    let content_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let media_type = content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    media_type == "application/json" || media_type.ends_with("+json")
}

/// Header lines.
#[derive(Deserialize, ToSchema)]
#[serde(untagged, expecting = r#"expected headers as {"name":"value"} or [["name","value"]]"#)]
enum HeaderLines {
    #[schema(value_type = BTreeMap<String, String>)]
    Object(#[serde(deserialize_with = "members")] Vec<(String, String)>),
    List(Vec<(String, String)>),
}

/// Reads every member of an object. A map would silently keep only the last value of a repeated name.
fn members<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<(String, String)>, D::Error> {
    struct Members;

    impl<'de> Visitor<'de> for Members {
        type Value = Vec<(String, String)>;

        fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
            formatter.write_str("an object")
        }

        fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Self::Value, A::Error> {
            iter::from_fn(|| object.next_entry().transpose()).collect()
        }
    }

    deserializer.deserialize_map(Members)
}

/// Parses header lines and removes those that only oncekey may set.
fn header_map(lines: Option<HeaderLines>) -> Result<HeaderMap, String> {
    let lines = match lines {
        None => Vec::new(),
        Some(HeaderLines::Object(lines) | HeaderLines::List(lines)) => lines,
    };
    if lines.len() > MAX_HEADER_LINES {
        return Err(format!("the response has {} header lines; allowed: up to {MAX_HEADER_LINES}", lines.len()));
    }
    let mut headers = HeaderMap::new();
    for (name, value) in lines {
        // Accept only ASCII. Clients read other bytes as Latin-1, which would garble UTF-8.
        if !value.is_ascii() {
            return Err(format!("header {name:?} has characters that are not ASCII; percent-encode them"));
        }
        // Some servers refuse to send a value with whitespace around it.
        let parsed = HeaderName::try_from(&name).ok().zip(HeaderValue::from_bytes(value.as_bytes().trim_ascii()).ok());
        let (name, value) = parsed.ok_or_else(|| format!("header {name:?} has an invalid name or value"))?;
        if headers.contains_key(&name) && SINGLE_VALUED_HEADERS.iter().any(|single| name == *single) {
            return Err(format!("header \"{name}\" is given more than once, but can have only one value; keep one"));
        }
        headers.append(name, value);
    }
    strip_reserved(&mut headers, &KEY_HEADER);
    Ok(headers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copied_response_is_accepted_unless_its_replay_would_be_unreadable() {
        let parse = |header: &str, body: &str| {
            parse_response(format!("\u{feff}{{\"status\": 201, \"headers\": {{{header}}}, {body}}}\r\n").as_bytes())
                .err()
        };
        assert_eq!(parse(r#""Alt-Svc": "clear""#, r#""body": "a""#), None);
        assert_eq!(parse(r#""Content-Encoding": "gzip""#, r#""body_base64": "H4sI""#), None);
        assert!(parse(r#""Content-Encoding": "gzip""#, r#""body": "a""#).unwrap().contains("Content-Encoding"));
    }

    #[test]
    fn only_a_header_with_a_list_of_values_can_be_repeated() {
        let parse = |headers: &str| parse_response(format!(r#"{{"status": 201, "headers": {headers}}}"#).as_bytes());
        for (headers, name) in [
            (r#"[["Content-Type", "text/plain"], ["Content-Type", "text/plain"]]"#, "content-type"),
            (r#"{"Content-Type": "text/plain", "content-type": "text/html"}"#, "content-type"),
            (r#"{"Location": "/orders/1", "Location": "/orders/2"}"#, "location"),
            (r#"[["ETag", "a"], ["Link", "<a>"], ["ETAG", "b"]]"#, "etag"),
        ] {
            let error = parse(headers).err().expect(headers);
            assert!(error.contains(&format!("\"{name}\" is given more than once")), "{error}");
        }
        for headers in [r#"[["Link", "<b>"], ["link", "<a>"]]"#, r#"{"Link": "<b>", "Link": "<a>"}"#] {
            let Ok(RecordAction::Resolve(Some(response))) = parse(headers) else { panic!("{headers}") };
            assert_eq!(Vec::from_iter(response.headers.get_all("link")), ["<b>", "<a>"], "{headers}");
        }
    }

    #[test]
    fn body_is_text_or_a_json_value_as_written() {
        let exact = r#"{"id":18446744073709551617, "amount":12.10}"#;
        // Each case has the headers and the body that are given, and the Content-Type and the body to replay.
        for (headers, body, content_type, replayed) in [
            ("{}", exact, Some("application/json"), exact),
            ("{}", "[1]", Some("application/json"), "[1]"),
            (r#"{"Content-Type":"application/hal+json"}"#, "{}", Some("application/hal+json"), "{}"),
            ("{}", r#""{\"id\":2}""#, None, r#"{"id":2}"#),
            ("{}", "null", None, ""),
        ] {
            let json = format!(r#"{{"status": 201, "headers": {headers}, "body": {body} }}"#);
            let Ok(RecordAction::Resolve(Some(response))) = parse_response(json.as_bytes()) else { panic!("{json}") };
            assert_eq!(response.headers.get(CONTENT_TYPE).map(|value| value.to_str().unwrap()), content_type, "{json}");
            assert_eq!(response.body, RecordedBody::Stored(replayed.into()), "{json}");
        }
    }
}
