//! Decodes and validates stored records and responses.
//!
//! A record that cannot be decoded, or whose identity does not hash to its ID, is corrupt. Stores
//! report it as such, and never skip it.
//!
//! A response is stored in two parts: its body, and its *head*, which encodes the status, headers and
//! trailers (see `RecordedResponse::encode_head`). The record has its own copy of the status.

use std::time::Duration;

use bytes::Bytes;
use oncekey_core::{Fingerprint, Identity, Key, OperationId, RecordedResponse, Scope};

use crate::claim::RecordSnapshot;
use crate::record::{Lifetimes, Origin, Times};
use crate::{Cause, OwnerId, Record, State, Timestamp, Token};

/// The value of a column in an SQL database.
#[derive(Clone, Copy, Debug)]
pub enum Column<'a> {
    /// NULL.
    Null,
    /// A number, a Boolean as 0 or 1, or a time or duration in microseconds.
    Integer(i64),
    /// Binary data or UTF-8 text.
    Bytes(&'a [u8]),
}

/// Decodes a record from these columns, ignoring any further ones:
///
/// - namespace, scope source, scope, key, state, token and owner
/// - fingerprint, recipe, route, method and path
/// - the three [`Lifetimes`] and the five [`Times`], in the order of their fields
/// - response status, attempts, replays, cause, and whether the attempt is transactional
/// - the current time, and the expiry of the owner's lease
///
/// Fails with a description if the record is corrupt.
pub fn decode_record<'a>(
    id: OperationId,
    columns: impl Iterator<Item = Column<'a>>,
) -> Result<RecordSnapshot, &'static str> {
    let mut row = Row(columns);
    let record = Record {
        identity: decode_identity(id, [row.text()?, row.text()?, row.text()?, row.text()?])?,
        state: row.text()?.parse().map_err(|()| "invalid state")?,
        token: Token::from_bytes(row.array()?),
        owner: OwnerId::from_bytes(row.array()?),
        fingerprint: decode_fingerprint(row.array()?, row.text()?)?,
        origin: Origin { route: row.text()?.into(), method: row.text()?.into(), path: row.text()?.into() },
        lifetimes: Lifetimes { run: row.duration()?, ttl: row.duration()?, unknown_ttl: row.duration()? },
        times: Times {
            created: row.time()?.ok_or(INVALID)?,
            started: row.time()?.ok_or(INVALID)?,
            ended: row.time()?,
            deadline: row.time()?.ok_or(INVALID)?,
            expires: row.time()?,
        },
        response_status: row.number()?,
        attempts: row.number()?.ok_or(INVALID)?,
        replays: row.number()?.unwrap_or(0),
        cause: row.bytes()?.map(|cause| Cause::from_stored(&String::from_utf8_lossy(cause))),
        transactional: row.number()? == Some(1),
    };
    if (record.state == State::Processing) != record.times.expires.is_none() {
        return Err("state and expiry are inconsistent");
    }
    let now = row.time()?.ok_or(INVALID)?;
    let lease_expiry = row.time()?;
    let owner_alive = lease_expiry.is_some_and(|until| now < until) || record.owner == OwnerId::APPLICATION;
    Ok(RecordSnapshot { record, response: None, owner_alive, lease_expiry, now, is_resumable: false })
}

const INVALID: &str = "a column has an invalid value";

/// Reads the columns of a row in order. NULL is `None`.
struct Row<I>(I);

impl<'a, I: Iterator<Item = Column<'a>>> Row<I> {
    fn bytes(&mut self) -> Result<Option<&'a [u8]>, &'static str> {
        match self.0.next() {
            Some(Column::Bytes(bytes)) => Ok(Some(bytes)),
            Some(Column::Null) => Ok(None),
            Some(Column::Integer(_)) | None => Err(INVALID),
        }
    }

    fn number<T: TryFrom<i64>>(&mut self) -> Result<Option<T>, &'static str> {
        match self.0.next() {
            Some(Column::Integer(number)) => T::try_from(number).map(Some).map_err(|_| "a number is out of range"),
            Some(Column::Null) => Ok(None),
            Some(Column::Bytes(_)) | None => Err(INVALID),
        }
    }

    fn text(&mut self) -> Result<&'a str, &'static str> {
        self.bytes()?.and_then(|bytes| str::from_utf8(bytes).ok()).ok_or(INVALID)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], &'static str> {
        self.bytes()?.and_then(|bytes| bytes.try_into().ok()).ok_or(INVALID)
    }

    fn duration(&mut self) -> Result<Duration, &'static str> {
        self.number()?.map(Duration::from_micros).ok_or(INVALID)
    }

    fn time(&mut self) -> Result<Option<Timestamp>, &'static str> {
        Ok(self.number()?.map(Timestamp::from_micros))
    }
}

/// Decodes an identity and checks that it hashes to `id`.
pub fn decode_identity(id: OperationId, [namespace, source, scope, key]: [&str; 4]) -> Result<Identity, &'static str> {
    let (Ok(namespace), Ok(scope), Ok(key)) = (namespace.parse(), Scope::new(source, scope), Key::from_decoded(key))
    else {
        return Err("invalid namespace, scope or key");
    };
    let identity = Identity::new(namespace, scope, key);
    if identity.id() == id { Ok(identity) } else { Err("namespace, scope and key do not match the record ID") }
}

/// Decodes a fingerprint.
pub fn decode_fingerprint(digest: [u8; 32], recipe: &str) -> Result<Fingerprint, &'static str> {
    Ok(Fingerprint::from_parts(digest, recipe.parse().map_err(|_| "unknown fingerprint recipe")?))
}

/// Builds a response from the record's `status` and the `head` and `body` columns. Returns `None`
/// if no response is stored.
///
/// Fails with a description if the parts are inconsistent, which means the record is corrupt.
pub fn decode_response(
    status: Option<u16>,
    head: Option<&[u8]>,
    body: Option<Bytes>,
) -> Result<Option<RecordedResponse>, &'static str> {
    let (head, status) = match (head, status) {
        (None, None) => return Ok(None),
        (Some(head), Some(status)) => (head, status),
        _ => return Err("stored response or its status is missing"),
    };
    let response = RecordedResponse::decode(head, body).map_err(|_| "cannot decode stored response")?;
    if response.status.as_u16() != status {
        return Err("stored response status differs from the record's status");
    }
    Ok(Some(response))
}
