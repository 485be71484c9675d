//! Converts between Rust values and PostgreSQL's types.

use std::error::Error;
use std::time::Duration;

use bytes::{BufMut, BytesMut};
use oncekey_core::OperationId;
use oncekey_store::{FOREVER, Timestamp};
use tokio_postgres::types::{FromSql, IsNull, ToSql, Type, accepts, to_sql_checked};

/// A parameter with an explicit type, so the server need not infer it.
pub(crate) type Param<'a> = (&'a (dyn ToSql + Sync), Type);

/// Builds the parameters of a statement that takes a batch as one array per column.
#[derive(Default)]
pub(crate) struct Params<'a>(Vec<(Box<dyn ToSql + Send + Sync + 'a>, Type)>);

impl<'a> Params<'a> {
    /// Adds a single value.
    pub(crate) fn value(&mut self, kind: Type, value: impl ToSql + Send + Sync + 'a) {
        self.0.push((Box::new(value), kind));
    }

    /// Adds an array with one element for each of `rows`.
    pub(crate) fn column<R, T: ToSql + Send + Sync + 'a>(
        &mut self,
        rows: &'a [R],
        kind: Type,
        value: impl Fn(&'a R) -> T,
    ) {
        self.value(kind, rows.iter().map(value).collect::<Vec<_>>());
    }

    pub(crate) fn to_vec(&self) -> Vec<Param<'_>> {
        self.0.iter().map(|(value, kind)| (&**value as _, kind.clone())).collect()
    }
}

/// Converts a duration to its column value. It is capped at 250 years, up to which PostgreSQL's interval
/// arithmetic is exact.
pub(crate) fn micros(duration: Duration) -> i64 {
    i64::try_from(duration.min(FOREVER).as_micros()).unwrap_or(i64::MAX)
}

/// A record ID as a `uuid`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PgId(pub(crate) OperationId);

impl PgId {
    /// Converts IDs to the elements of a `uuid[]` parameter.
    pub(crate) fn array(ids: &[OperationId]) -> Vec<Self> {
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
        Ok(Self(OperationId::from_bytes(bytes.try_into()?)))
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
