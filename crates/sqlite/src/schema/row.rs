//! Decodes and validates record rows.
//!
//! A row that cannot be decoded, or whose identity does not match its ID, is reported as `Corrupt`.
//! It is never skipped.
//!
//! `seq` is the row ID, and the owner is the node that holds the claim. `tables.sql` describes the
//! columns.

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
    route, method, path, claim_ttl, ttl, unknown_ttl, created, started, ended, deadline, expires, response_status,
    attempts, replays, alive_until, cause";

/// The length of [`RECORD_COLUMNS`], and so the index of the first additional column in a query.
pub(crate) const COLUMN_COUNT: usize = 27;

/// The position of each of the [`RECORD_COLUMNS`].
mod column {
    pub(super) const SEQ: usize = 0;
    pub(super) const ID: usize = 1;
    pub(super) const NAMESPACE: usize = 2;
    pub(super) const SCOPE_SOURCE: usize = 3;
    pub(super) const SCOPE: usize = 4;
    pub(super) const KEY: usize = 5;
    pub(super) const STATE: usize = 6;
    pub(super) const TOKEN: usize = 7;
    pub(super) const OWNER: usize = 8;
    pub(super) const FINGERPRINT: usize = 9;
    pub(super) const RECIPE: usize = 10;
    pub(super) const ROUTE: usize = 11;
    pub(super) const METHOD: usize = 12;
    pub(super) const PATH: usize = 13;
    pub(super) const CLAIM_TTL: usize = 14;
    pub(super) const TTL: usize = 15;
    pub(super) const UNKNOWN_TTL: usize = 16;
    pub(super) const CREATED: usize = 17;
    pub(super) const STARTED: usize = 18;
    pub(super) const ENDED: usize = 19;
    pub(super) const DEADLINE: usize = 20;
    pub(super) const EXPIRES: usize = 21;
    pub(super) const RESPONSE_STATUS: usize = 22;
    pub(super) const ATTEMPTS: usize = 23;
    pub(super) const REPLAYS: usize = 24;
    pub(super) const ALIVE_UNTIL: usize = 25;
    pub(super) const CAUSE: usize = 26;
}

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
    let seq = row.get(column::SEQ)?;
    let id = RecordId::from_bytes(row.get(column::ID).map_err(|_| Error::UnreadableId { seq })?);
    let columns = Columns { row, id };
    let record = Record {
        identity: columns.identity()?,
        state: columns.text(column::STATE)?.parse().map_err(|()| columns.corrupt("invalid state"))?,
        token: Token::from_bytes(columns.get(column::TOKEN)?),
        owner: OwnerId::from_bytes(columns.get(column::OWNER)?),
        fingerprint: columns.fingerprint()?,
        origin: Origin {
            route: columns.text(column::ROUTE)?.into(),
            method: columns.text(column::METHOD)?.into(),
            path: columns.text(column::PATH)?.into(),
        },
        lifetimes: Lifetimes {
            run: columns.duration(column::CLAIM_TTL)?,
            ttl: columns.duration(column::TTL)?,
            unknown_ttl: columns.duration(column::UNKNOWN_TTL)?,
        },
        times: Times {
            created: columns.time(column::CREATED)?,
            started: columns.time(column::STARTED)?,
            ended: columns.optional_time(column::ENDED)?,
            deadline: columns.time(column::DEADLINE)?,
            expires: columns.optional_time(column::EXPIRES)?,
        },
        response_status: columns.get(column::RESPONSE_STATUS)?,
        attempts: columns.get(column::ATTEMPTS)?,
        replays: columns.count(column::REPLAYS)?,
        cause: columns.get::<Option<String>>(column::CAUSE)?.as_deref().map(Cause::from_stored),
        transactional: false,
    };
    let alive_until = columns.optional_time(column::ALIVE_UNTIL)?;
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
            self.text(column::NAMESPACE)?.parse::<Namespace>().map_err(|_| self.corrupt(unreadable))?,
            Scope::new(self.text(column::SCOPE_SOURCE)?, self.text(column::SCOPE)?)
                .map_err(|_| self.corrupt(unreadable))?,
            Key::from_decoded(self.text(column::KEY)?).map_err(|_| self.corrupt(unreadable))?,
        );
        if identity.id() == self.id {
            Ok(identity)
        } else {
            Err(self.corrupt("namespace, scope and key do not match the record ID"))
        }
    }

    fn fingerprint(&self) -> Result<Fingerprint, Error> {
        let recipe = self.text(column::RECIPE)?.parse().map_err(|_| self.corrupt("unknown fingerprint recipe"))?;
        Ok(Fingerprint::from_parts(self.get(column::FINGERPRINT)?, recipe))
    }
}

/// Converts a duration to microseconds, saturating at `i64::MAX`.
pub(crate) fn micros(duration: Duration) -> i64 {
    i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)
}
