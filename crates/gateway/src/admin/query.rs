//! Query parsing for list endpoints. Parsing is strict, because ignoring a misspelled filter could
//! lead an operator to change the wrong records.

use oncekey_core::State;
use oncekey_store::{Cursor, Filter};
use serde::Deserialize;
use sha2::{Digest, Sha256};
use utoipa::{IntoParams, ToSchema};

use crate::admin::response::ApiError;
use crate::admin::schema::RecordState;

/// The default page size.
pub(crate) const DEFAULT_LIMIT: u32 = 100;
const MAX_LIMIT: u32 = 1000;

/// Distinguishes record cursors from audit cursors.
pub(crate) const CURSOR_KIND: &str = "records";

const PARAMETERS: [&str; 7] = ["scope", "key", "state", "route", "older_than", "limit", "cursor"];

/// The parsed query of `GET /api/v1/records`.
#[derive(Debug)]
pub(crate) struct ListQuery {
    pub(crate) filter: Filter,
    pub(crate) cursor: Option<Cursor>,
    pub(crate) limit: u32,
}

impl ListQuery {
    pub(crate) fn parse(pairs: Vec<(String, String)>) -> Result<Self, ApiError> {
        let mut query = Self { filter: Filter::default(), cursor: None, limit: DEFAULT_LIMIT };
        for (name, value) in validate_params(pairs, &PARAMETERS)? {
            match name.as_str() {
                "limit" => query.limit = parse_limit(&value)?,
                "cursor" => query.cursor = Some(decode_cursor(CURSOR_KIND, &value)?),
                _ => set_filter(&mut query.filter, &name, value)?,
            }
        }
        Ok(query)
    }
}

/// Selects the records that match all given members.
#[derive(Default, Deserialize, IntoParams, ToSchema)]
#[into_params(parameter_in = Query)]
#[serde(deny_unknown_fields)]
#[schema(as = Filter)]
pub(crate) struct FilterJson {
    scope: Option<String>,
    key: Option<String>,
    #[schema(value_type = Option<RecordState>)]
    #[param(value_type = Option<RecordState>)]
    state: Option<String>,
    /// The route's configured path.
    route: Option<String>,
    /// The minimum age of the current claim, such as `90s` or `48h`.
    older_than: Option<String>,
}

impl FilterJson {
    /// Validates the filter of a bulk change. The caller must either narrow the selection or set `all`
    /// to confirm that every record is meant, but not both.
    ///
    /// Empty strings are rejected because they usually come from an unset script variable.
    pub(crate) fn into_filter(self, all: bool) -> Result<Filter, ApiError> {
        let members = [
            ("scope", self.scope),
            ("key", self.key),
            ("state", self.state),
            ("route", self.route),
            ("older_than", self.older_than),
        ];
        let mut filter = Filter::default();
        let mut narrows = false;
        for (name, value) in members {
            let Some(value) = value else { continue };
            if value.is_empty() {
                return Err(ApiError::bad_request(format!("`filter.{name}` is empty; omit it to match any value.")));
            }
            narrows = true;
            reject_nul(name, &value)?;
            set_filter(&mut filter, name, value)?;
        }
        match (narrows, all) {
            (false, false) => Err(ApiError::bad_request(
                "An empty `filter` would match every record; set scope, key, state, route or older_than, or \
                 pass \"all\": true. Nothing was changed.",
            )),
            (true, true) => {
                Err(ApiError::bad_request("\"all\": true and a `filter` contradict each other. Nothing was changed."))
            }
            _ => Ok(filter),
        }
    }
}

/// Rejects a value that contains NUL. Some stores cannot represent NUL and would report it as a
/// store failure.
fn reject_nul(name: &str, value: &str) -> Result<(), ApiError> {
    if value.contains('\0') {
        return Err(ApiError::bad_request(format!("`{name}` must not contain a NUL character.")));
    }
    Ok(())
}

/// Rejects repeated and unknown parameters, and drops those with an empty value.
pub(crate) fn validate_params(pairs: Vec<(String, String)>, names: &[&str]) -> Result<Vec<(String, String)>, ApiError> {
    let mut params: Vec<(String, String)> = Vec::new();
    let mut seen = Vec::new();
    for (name, value) in pairs {
        if seen.contains(&name) {
            return Err(ApiError::bad_request(format!("`{name}` is given twice.")));
        }
        if !names.contains(&name.as_str()) {
            return Err(unknown_parameter(&name, names));
        }
        reject_nul(&name, &value)?;
        seen.push(name.clone());
        if !value.is_empty() {
            params.push((name, value));
        }
    }
    Ok(params)
}

/// Parses `value` into the filter field called `name`.
fn set_filter(filter: &mut Filter, name: &str, value: String) -> Result<(), ApiError> {
    match name {
        "scope" => filter.scope = Some(value),
        "key" => filter.key = Some(value),
        "route" => filter.route = Some(value),
        "state" => filter.state = Some(parse_state(&value)?),
        "older_than" => filter.older_than = Some(parse_duration(&value)?),
        _ => return Err(unknown_parameter(name, &PARAMETERS)),
    }
    Ok(())
}

pub(crate) fn unknown_parameter(name: &str, names: &[&str]) -> ApiError {
    ApiError::bad_request(format!("Unknown parameter `{name}`; allowed: {}.", names.join(", ")))
}

fn parse_state(value: &str) -> Result<State, ApiError> {
    let allowed = State::ALL.map(State::name).join(", ");
    value.parse().map_err(|()| ApiError::bad_request(format!("`state` is `{value}`; allowed: {allowed}.")))
}

fn parse_duration(value: &str) -> Result<std::time::Duration, ApiError> {
    humantime::parse_duration(value).map_err(|_| {
        ApiError::bad_request(format!("`older_than` is `{value}`; allowed: a duration like 90s, 10m, 48h, 30d."))
    })
}

pub(crate) fn parse_limit(value: &str) -> Result<u32, ApiError> {
    let limit = value.parse().ok().filter(|limit| (1..=MAX_LIMIT).contains(limit));
    limit.ok_or_else(|| ApiError::bad_request(format!("`limit` is `{value}`; allowed: 1 to {MAX_LIMIT}.")))
}

/// Prefixes a store cursor with a checksum, so that a corrupt cursor is reported as a bad request
/// instead of a store failure. `kind` prevents use with a different endpoint.
pub(crate) fn encode_cursor(kind: &str, Cursor(text): &Cursor) -> String {
    let checksum = Sha256::digest(format!("{kind} {text}"));
    format!("{:02x}{:02x}{:02x}{:02x}-{text}", checksum[0], checksum[1], checksum[2], checksum[3])
}

pub(crate) fn decode_cursor(kind: &str, encoded: &str) -> Result<Cursor, ApiError> {
    let cursor = encoded.split_once('-').map(|(_, text)| Cursor(text.to_owned()));
    let verified = cursor.filter(|cursor| encode_cursor(kind, cursor) == encoded);
    verified.ok_or_else(|| {
        ApiError::bad_request(
            "`cursor` is invalid; use the `next` value of the previous page, or omit it to start over.",
        )
    })
}
