//! Parses Redis replies.

use std::vec::IntoIter;

use oncekey_core::OperationId;
use oncekey_store::Timestamp;
use redis::Value as Raw;

use crate::error::Error;

/// A simplified Redis reply. Accessors return [`Error::UnexpectedReply`] on a type mismatch.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value {
    Nil,
    Bytes(Vec<u8>),
    Number(i64),
    Array(Vec<Self>),
}

impl Value {
    /// Converts a reply from the `redis` crate. The caller handles top-level error replies. Nested
    /// errors are unexpected.
    pub(crate) fn from_raw(raw: Raw) -> Result<Self, Error> {
        Ok(match raw {
            Raw::Nil => Self::Nil,
            Raw::Int(number) => Self::Number(number),
            Raw::BulkString(bytes) => Self::Bytes(bytes),
            Raw::SimpleString(text) => Self::Bytes(text.into_bytes()),
            Raw::Okay => Self::Bytes(b"OK".to_vec()),
            Raw::Array(values) => Self::Array(values.into_iter().map(Self::from_raw).collect::<Result<_, _>>()?),
            _ => return Err(Error::UnexpectedReply),
        })
    }

    /// Returns `true` if the value is a string equal to `bytes`.
    pub(crate) fn is(&self, bytes: &[u8]) -> bool {
        matches!(self, Self::Bytes(actual) if actual == bytes)
    }

    /// Returns the bytes of a string.
    pub(crate) fn bytes(self) -> Result<Vec<u8>, Error> {
        match self {
            Self::Bytes(bytes) => Ok(bytes),
            _ => Err(Error::UnexpectedReply),
        }
    }

    /// Returns a string as UTF-8.
    pub(crate) fn text(&self) -> Result<&str, Error> {
        match self {
            Self::Bytes(bytes) => std::str::from_utf8(bytes).map_err(|_| Error::UnexpectedReply),
            _ => Err(Error::UnexpectedReply),
        }
    }

    /// Returns an integer, parsing it from a string if necessary.
    pub(crate) fn number(&self) -> Result<i64, Error> {
        match self {
            Self::Number(number) => Ok(*number),
            _ => self.text()?.parse().map_err(|_| Error::UnexpectedReply),
        }
    }

    /// Returns an integer, clamping negative values to zero.
    pub(crate) fn count(&self) -> Result<u64, Error> {
        Ok(u64::try_from(self.number()?).unwrap_or(0))
    }

    /// Parses a timestamp in microseconds.
    pub(crate) fn time(&self) -> Result<Timestamp, Error> {
        self.number().map(Timestamp::from_micros)
    }

    /// Parses a timestamp in its stored form of 8 big-endian bytes, which scripts call `stamp`.
    pub(crate) fn stamp(self) -> Result<Timestamp, Error> {
        self.byte_array().map(i64::from_be_bytes).map(Timestamp::from_micros)
    }

    /// Parses a binary record ID.
    pub(crate) fn id(self) -> Result<OperationId, Error> {
        self.byte_array().map(OperationId::from_bytes)
    }

    fn byte_array<const N: usize>(self) -> Result<[u8; N], Error> {
        self.bytes()?.try_into().map_err(|_| Error::UnexpectedReply)
    }

    /// Splits a script's `{stamp, results...}` reply.
    pub(crate) fn stamped(self) -> Result<(Timestamp, IntoIter<Self>), Error> {
        let mut values = self.into_vec()?.into_iter();
        Ok((values.next().ok_or(Error::UnexpectedReply)?.stamp()?, values))
    }

    /// Parses a timestamp from a sorted set score. Scores are exact until the year 2255.
    pub(crate) fn score(&self) -> Result<Timestamp, Error> {
        let score: f64 = self.text()?.parse().map_err(|_| Error::UnexpectedReply)?;
        #[expect(clippy::cast_possible_truncation, reason = "scores are whole microseconds and the cast saturates")]
        Ok(Timestamp::from_micros(score as i64))
    }

    /// Returns the elements of an array.
    pub(crate) fn into_vec(self) -> Result<Vec<Self>, Error> {
        match self {
            Self::Array(values) => Ok(values),
            _ => Err(Error::UnexpectedReply),
        }
    }

    /// Returns the elements of an array of length `N`.
    pub(crate) fn into_array<const N: usize>(self) -> Result<[Self; N], Error> {
        self.into_vec()?.try_into().map_err(|_| Error::UnexpectedReply)
    }

    /// Splits an array into field-value or member-score pairs.
    pub(crate) fn pairs(self) -> Result<Vec<(Vec<u8>, Self)>, Error> {
        let mut pairs = Vec::new();
        let mut values = self.into_vec()?.into_iter();
        while let Some(first) = values.next() {
            pairs.push((first.bytes()?, values.next().ok_or(Error::UnexpectedReply)?));
        }
        Ok(pairs)
    }
}

/// Converts a raw reply, mapping a server error to [`Error::Rejected`].
pub(crate) fn decode_reply(raw: Raw) -> Result<Value, Error> {
    match raw {
        Raw::ServerError(error) => Err(Error::rejected(&error)),
        raw => Value::from_raw(raw),
    }
}
