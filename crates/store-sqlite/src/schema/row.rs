//! Decodes and validates record rows.
//!
//! A row that cannot be decoded, or whose identity does not match its ID, is reported as `Corrupt`.
//! It is never skipped.
//!
//! Column numbers are zero-based positions in [`RECORD_COLUMNS`]. `seq` is the row ID, and the owner
//! is the node that holds the claim. `tables.sql` describes the columns.

use std::time::Duration;

use oncekey_core::record::{Lifetimes, Origin, Times};
use oncekey_core::{
    Cause, Fingerprint, Identity, Key, Namespace, OwnerId, Record, RecordId, RecordedResponse, Scope, State, Timestamp,
    Token,
};
use oncekey_store::{RecordSnapshot, stored};
use rusqlite::types::FromSql;
use rusqlite::{Connection, Row};

use crate::error::Error;
use crate::sql::Statement;

/// The columns of a record and its owner's lease, in the order that [`decode`] expects.
pub(crate) const RECORD_COLUMNS: &str = "\
    records.seq, records.id, namespace, scope_source, scope, key, state, token, records.owner, fingerprint, recipe,
    route, method, path, run, ttl, unknown_ttl, created, started, ended, deadline, expires, response_status,
    attempts, replays, alive_until, cause";

/// The length of [`RECORD_COLUMNS`], and so the index of the first additional column in a query.
pub(crate) const COLUMN_COUNT: usize = 27;

#[derive(Debug)]
pub(crate) struct StoredRecord {
    pub(crate) seq: i64,
    pub(crate) record: Record,
    /// When the owner's lease expires.
    alive_until: Option<Timestamp>,
}

impl StoredRecord {
    pub(crate) fn owner_alive(&self, now: Timestamp) -> bool {
        self.alive_until.is_some_and(|until| now < until)
    }

    pub(crate) fn into_snapshot(self, now: Timestamp) -> RecordSnapshot {
        RecordSnapshot { owner_alive: self.owner_alive(now), record: self.record, response: None, now }
    }
}

/// Reads a record without its response.
pub(crate) fn find(connection: &Connection, id: RecordId) -> Result<Option<StoredRecord>, Error> {
    static FIND: Statement =
        Statement::new(|| format!("SELECT {RECORD_COLUMNS} FROM records LEFT JOIN nodes USING (owner) WHERE id = ?1"));
    connection.prepare_cached(&FIND)?.query([id.as_bytes()])?.next()?.map(decode).transpose()
}

/// Reads the [`RECORD_COLUMNS`] of a row.
pub(crate) fn decode(row: &Row<'_>) -> Result<StoredRecord, Error> {
    let seq = row.get(0)?;
    let id = RecordId::from_bytes(row.get(1).map_err(|_| Error::UnreadableId { seq })?);
    let columns = Columns { row, id };
    let record = Record {
        identity: columns.identity()?,
        state: columns.text(6)?.parse().map_err(|()| columns.corrupt("invalid state"))?,
        token: Token::from_bytes(columns.get(7)?),
        owner: OwnerId::from_bytes(columns.get(8)?),
        fingerprint: columns.fingerprint()?,
        origin: Origin {
            route: columns.text(11)?.into(),
            method: columns.text(12)?.into(),
            path: columns.text(13)?.into(),
        },
        lifetimes: Lifetimes {
            run: columns.duration(14)?,
            ttl: columns.duration(15)?,
            unknown_ttl: columns.duration(16)?,
        },
        times: Times {
            created: columns.time(17)?,
            started: columns.time(18)?,
            ended: columns.optional_time(19)?,
            deadline: columns.time(20)?,
            expires: columns.optional_time(21)?,
        },
        response_status: columns.get(22)?,
        attempts: columns.get(23)?,
        replays: columns.count(24)?,
        cause: columns.get::<Option<String>>(26)?.as_deref().map(Cause::from_stored),
        transactional: false,
    };
    let alive_until = columns.optional_time(25)?;
    if (record.state == State::Processing) != record.times.expires.is_none() {
        return Err(columns.corrupt("state and expiry are inconsistent"));
    }
    Ok(StoredRecord { seq, record, alive_until })
}

/// Decodes a response from the head and body columns, which start at `offset`.
pub(crate) fn decode_response(
    row: &Row<'_>,
    offset: usize,
    record: &Record,
) -> Result<Option<RecordedResponse>, Error> {
    let columns = Columns { row, id: record.identity.id() };
    let head: Option<&[u8]> =
        row.get_ref(offset)?.as_blob_or_null().map_err(|_| columns.corrupt("the response head is not a blob"))?;
    let body: Option<Vec<u8>> = columns.get(offset + 1)?;
    stored::decode_response(record.response_status, head, body.map(Into::into))
        .map_err(|reason| columns.corrupt(reason))
}

/// Typed access to a row. Errors include the record ID.
struct Columns<'a> {
    row: &'a Row<'a>,
    id: RecordId,
}

impl Columns<'_> {
    fn corrupt(&self, reason: &'static str) -> Error {
        Error::Corrupt { id: self.id, reason }
    }

    fn get<T: FromSql>(&self, column: usize) -> Result<T, Error> {
        self.row.get(column).map_err(|error| match error {
            rusqlite::Error::SqliteFailure(..) => error.into(),
            _ => self.corrupt("a column has an invalid value"),
        })
    }

    fn text(&self, column: usize) -> Result<&str, Error> {
        self.row.get_ref(column)?.as_str().map_err(|_| self.corrupt("a column is not valid text"))
    }

    fn time(&self, column: usize) -> Result<Timestamp, Error> {
        self.get(column).map(Timestamp::from_micros)
    }

    fn optional_time(&self, column: usize) -> Result<Option<Timestamp>, Error> {
        Ok(self.get::<Option<i64>>(column)?.map(Timestamp::from_micros))
    }

    fn count(&self, column: usize) -> Result<u64, Error> {
        u64::try_from(self.get::<i64>(column)?).map_err(|_| self.corrupt("a count is negative"))
    }

    fn duration(&self, column: usize) -> Result<Duration, Error> {
        self.count(column).map(Duration::from_micros)
    }

    /// Decodes the identity and checks that it hashes to the record's ID.
    fn identity(&self) -> Result<Identity, Error> {
        let unreadable = "invalid namespace, scope or key";
        let identity = Identity::new(
            Namespace::from_stored(self.text(2)?).map_err(|_| self.corrupt(unreadable))?,
            Scope::new(self.text(3)?, self.text(4)?).map_err(|_| self.corrupt(unreadable))?,
            Key::from_decoded(self.text(5)?).map_err(|_| self.corrupt(unreadable))?,
        );
        if identity.id() == self.id {
            Ok(identity)
        } else {
            Err(self.corrupt("namespace, scope and key do not match the record ID"))
        }
    }

    fn fingerprint(&self) -> Result<Fingerprint, Error> {
        let recipe = self.text(10)?.parse().map_err(|_| self.corrupt("unknown fingerprint recipe"))?;
        Ok(Fingerprint::from_parts(self.get(9)?, recipe))
    }
}

/// Converts a duration to microseconds, saturating at `i64::MAX`.
pub(crate) fn micros(duration: Duration) -> i64 {
    i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)
}
