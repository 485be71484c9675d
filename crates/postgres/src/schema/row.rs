//! Record columns and their validation.
//!
//! A row that cannot be decoded, or whose identity does not hash to its ID, is reported as
//! `Corrupt`. It is never skipped.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut, BytesMut};
use oncekey_core::record::{Lifetimes, Origin, Times};
use oncekey_core::{
    Cause, Fingerprint, Identity, Key, Namespace, OwnerId, Record, RecordId, RecordedResponse, Scope, State, Timestamp,
    Token,
};
use oncekey_store::{RecordSnapshot, stored};
use tokio_postgres::Row;
use tokio_postgres::types::{FromSql, IsNull, ToSql, Type, accepts, to_sql_checked};

use crate::error::PgError;

/// The columns that [`decode`] reads by position: the record (`k`), its owner's `lease` and the
/// current time. The time is taken before the rows are read, so a concurrently renewed lease cannot
/// appear expired.
pub(crate) const RECORD_COLUMNS: &str = "\
    k.claim_no, k.id, k.namespace, k.scope_source, k.account_id, k.idempotency_key, k.status, k.token, k.owner,
    k.request_hash, k.recipe, k.route, k.method, k.path, k.claim_ttl_micros, k.ttl_micros, k.unknown_ttl_micros,
    k.created_at, k.started_at, k.completed_at, k.deadline, k.expires_at, k.response_status, k.attempts,
    coalesce(k.replays, 0), lease.alive_until, k.cause, k.transactional, coalesce($1, statement_timestamp())";

/// The number of [`RECORD_COLUMNS`], and so the index of the first additional column.
const COLUMN_COUNT: usize = 29;

/// The position of each of the [`RECORD_COLUMNS`].
pub(crate) mod column {
    pub(crate) const CLAIM_NO: usize = 0;
    pub(crate) const ID: usize = 1;
    pub(super) const NAMESPACE: usize = 2;
    pub(super) const SCOPE_SOURCE: usize = 3;
    pub(super) const ACCOUNT_ID: usize = 4;
    pub(super) const IDEMPOTENCY_KEY: usize = 5;
    pub(super) const STATUS: usize = 6;
    pub(super) const TOKEN: usize = 7;
    pub(super) const OWNER: usize = 8;
    pub(super) const REQUEST_HASH: usize = 9;
    pub(super) const RECIPE: usize = 10;
    pub(super) const ROUTE: usize = 11;
    pub(super) const METHOD: usize = 12;
    pub(super) const PATH: usize = 13;
    pub(super) const CLAIM_TTL_MICROS: usize = 14;
    pub(super) const TTL_MICROS: usize = 15;
    pub(super) const UNKNOWN_TTL_MICROS: usize = 16;
    pub(super) const CREATED_AT: usize = 17;
    pub(super) const STARTED_AT: usize = 18;
    pub(super) const COMPLETED_AT: usize = 19;
    pub(super) const DEADLINE: usize = 20;
    pub(super) const EXPIRES_AT: usize = 21;
    pub(super) const RESPONSE_STATUS: usize = 22;
    pub(super) const ATTEMPTS: usize = 23;
    pub(super) const REPLAYS: usize = 24;
    pub(super) const ALIVE_UNTIL: usize = 25;
    pub(super) const CAUSE: usize = 26;
    pub(super) const TRANSACTIONAL: usize = 27;
    pub(crate) const NOW: usize = 28;
}

/// A decoded record without its response.
#[derive(Debug)]
pub(crate) struct RecordRow {
    pub(crate) claim_no: i64,
    pub(crate) record: Record,
    pub(crate) owner_alive: bool,
    pub(crate) now: Timestamp,
}

impl RecordRow {
    pub(crate) fn into_snapshot(self, response: Option<Arc<RecordedResponse>>) -> RecordSnapshot {
        RecordSnapshot { record: self.record, response, owner_alive: self.owner_alive, now: self.now }
    }
}

/// Decodes the [`RECORD_COLUMNS`] of a row.
pub(crate) fn decode(row: &Row) -> Result<RecordRow, PgError> {
    let claim_no = row.try_get(column::CLAIM_NO)?;
    let PgId(id) = row.try_get(column::ID).map_err(|_| PgError::InvalidId { claim_no })?;
    let columns = RowDecoder { row, id };
    let record = Record {
        identity: columns.identity()?,
        state: columns.text(column::STATUS)?.parse().map_err(|()| columns.corrupt("invalid state"))?,
        token: Token::from_bytes(columns.bytes(column::TOKEN)?),
        owner: OwnerId::from_bytes(columns.bytes(column::OWNER)?),
        fingerprint: columns.fingerprint()?,
        origin: Origin {
            route: columns.text(column::ROUTE)?.into(),
            method: columns.text(column::METHOD)?.into(),
            path: columns.text(column::PATH)?.into(),
        },
        lifetimes: Lifetimes {
            run: columns.duration(column::CLAIM_TTL_MICROS)?,
            ttl: columns.duration(column::TTL_MICROS)?,
            unknown_ttl: columns.duration(column::UNKNOWN_TTL_MICROS)?,
        },
        times: Times {
            created: columns.time(column::CREATED_AT)?,
            started: columns.time(column::STARTED_AT)?,
            ended: columns.optional_time(column::COMPLETED_AT)?,
            deadline: columns.time(column::DEADLINE)?,
            expires: columns.optional_time(column::EXPIRES_AT)?,
        },
        response_status: columns.status()?,
        attempts: columns.number::<i32, _>(column::ATTEMPTS)?,
        replays: columns.number::<i64, _>(column::REPLAYS)?,
        cause: columns.get::<Option<&str>>(column::CAUSE)?.map(Cause::from_stored),
        transactional: columns.get(column::TRANSACTIONAL)?,
    };
    if (record.state == State::Processing) != record.times.expires.is_none() {
        return Err(columns.corrupt("expiry is inconsistent with state"));
    }
    let now = columns.time(column::NOW)?;
    let owner_alive = columns.optional_time(column::ALIVE_UNTIL)?.is_some_and(|until| now < until);
    Ok(RecordRow { claim_no, record, owner_alive, now })
}

/// Decodes the [`RECORD_COLUMNS`] followed by `response_headers` and `response_body`.
pub(crate) fn decode_with_response(row: &Row) -> Result<RecordSnapshot, PgError> {
    let stored = decode(row)?;
    let columns = RowDecoder { row, id: stored.record.identity.id() };
    let head: Option<&[u8]> = columns.get(COLUMN_COUNT)?;
    let body: Option<Vec<u8>> = columns.get(COLUMN_COUNT + 1)?;
    let response = stored::decode_response(stored.record.response_status, head, body.map(Into::into));
    let response = response.map_err(|reason| columns.corrupt(reason))?.map(Arc::new);
    Ok(stored.into_snapshot(response))
}

/// Decodes the record ID in the first column.
pub(crate) fn first_id(row: &Row) -> Result<RecordId, PgError> {
    Ok(row.try_get::<_, PgId>(0)?.0)
}

/// Typed access to a row. Errors include the record ID.
struct RowDecoder<'a> {
    row: &'a Row,
    id: RecordId,
}

impl<'a> RowDecoder<'a> {
    fn corrupt(&self, reason: &'static str) -> PgError {
        PgError::Corrupt { id: self.id, reason }
    }

    fn get<T: FromSql<'a>>(&self, column: usize) -> Result<T, PgError> {
        self.row.try_get(column).map_err(|_| self.corrupt("a column has an unexpected type or value"))
    }

    fn text(&self, column: usize) -> Result<&'a str, PgError> {
        self.get(column)
    }

    fn bytes<const N: usize>(&self, column: usize) -> Result<[u8; N], PgError> {
        self.get::<&[u8]>(column)?.try_into().map_err(|_| self.corrupt("a column has the wrong length"))
    }

    fn time(&self, column: usize) -> Result<Timestamp, PgError> {
        self.get::<PgTimestamp>(column).map(|at| at.0)
    }

    fn optional_time(&self, column: usize) -> Result<Option<Timestamp>, PgError> {
        Ok(self.get::<Option<PgTimestamp>>(column)?.map(|at| at.0))
    }

    /// Reads an integer column of type `S` and converts it to `T`.
    fn number<S: FromSql<'a>, T: TryFrom<S>>(&self, column: usize) -> Result<T, PgError> {
        let number: S = self.row.try_get(column).map_err(|_| self.corrupt("a column is not a number"))?;
        T::try_from(number).map_err(|_| self.corrupt("a number is out of range"))
    }

    fn status(&self) -> Result<Option<u16>, PgError> {
        let status: Option<i16> = self.get(column::RESPONSE_STATUS)?;
        status.map(|status| u16::try_from(status).map_err(|_| self.corrupt("negative response status"))).transpose()
    }

    fn duration(&self, column: usize) -> Result<Duration, PgError> {
        self.number::<i64, _>(column).map(Duration::from_micros)
    }

    /// Decodes the identity and checks that it hashes to the row's ID.
    fn identity(&self) -> Result<Identity, PgError> {
        let unreadable = "invalid namespace, scope or key";
        let identity = Identity::new(
            self.text(column::NAMESPACE)?.parse::<Namespace>().map_err(|_| self.corrupt(unreadable))?,
            Scope::new(self.text(column::SCOPE_SOURCE)?, self.text(column::ACCOUNT_ID)?)
                .map_err(|_| self.corrupt(unreadable))?,
            Key::from_decoded(self.text(column::IDEMPOTENCY_KEY)?).map_err(|_| self.corrupt(unreadable))?,
        );
        if identity.id() == self.id {
            Ok(identity)
        } else {
            Err(self.corrupt("namespace, scope and key do not match the record ID"))
        }
    }

    fn fingerprint(&self) -> Result<Fingerprint, PgError> {
        let recipe = self.text(column::RECIPE)?.parse().map_err(|_| self.corrupt("unknown fingerprint recipe"))?;
        Ok(Fingerprint::from_parts(self.bytes(column::REQUEST_HASH)?, recipe))
    }
}

/// Durations are capped at 250 years, up to which PostgreSQL's interval arithmetic is exact.
const MAX_DURATION: Duration = Duration::from_hours(250 * 365 * 24);

/// Converts a duration to its column value.
pub(crate) fn micros(duration: Duration) -> i64 {
    i64::try_from(duration.min(MAX_DURATION).as_micros()).unwrap_or(i64::MAX)
}

/// A record ID as a `uuid`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PgId(pub(crate) RecordId);

impl PgId {
    /// Converts IDs to the elements of a `uuid[]` parameter.
    pub(crate) fn array(ids: &[RecordId]) -> Vec<Self> {
        ids.iter().copied().map(Self).collect()
    }
}

impl ToSql for PgId {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn Error + Sync + Send>> {
        out.put_slice(self.0.as_bytes());
        Ok(IsNull::No)
    }

    accepts!(UUID);
    to_sql_checked!();
}

impl<'a> FromSql<'a> for PgId {
    fn from_sql(_: &Type, bytes: &'a [u8]) -> Result<Self, Box<dyn Error + Sync + Send>> {
        Ok(Self(RecordId::from_bytes(bytes.try_into()?)))
    }

    accepts!(UUID);
}

/// A `timestamptz` with microsecond precision.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PgTimestamp(pub(crate) Timestamp);

/// 2000-01-01T00:00:00Z in microseconds since the Unix epoch.
const POSTGRES_EPOCH: i64 = 946_684_800_000_000;
/// The first value past PostgreSQL's range, counted from its epoch.
const RANGE_END: i64 = 9_223_371_331_200_000_000;
/// The first value in PostgreSQL's range.
const RANGE_START: i64 = -211_813_488_000_000_000;

impl ToSql for PgTimestamp {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn Error + Sync + Send>> {
        // PostgreSQL rejects out-of-range times, but reads the extreme integers as plus and minus
        // infinity.
        out.put_i64(match self.0.as_micros().saturating_sub(POSTGRES_EPOCH) {
            RANGE_END.. => i64::MAX,
            ..RANGE_START => i64::MIN,
            micros => micros,
        });
        Ok(IsNull::No)
    }

    accepts!(TIMESTAMPTZ);
    to_sql_checked!();
}

impl<'a> FromSql<'a> for PgTimestamp {
    fn from_sql(_: &Type, bytes: &'a [u8]) -> Result<Self, Box<dyn Error + Sync + Send>> {
        // Saturate so that infinite timestamps stay at the ends of the range.
        let micros = i64::from_be_bytes(bytes.try_into()?);
        Ok(Self(Timestamp::from_micros(micros.saturating_add(POSTGRES_EPOCH))))
    }

    accepts!(TIMESTAMPTZ);
}
