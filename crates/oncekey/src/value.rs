//! Stores a closure's result as JSON.
//!
//! The result of `run_then`'s first closure is called a *value*. It takes the place of a response in the key's record,
//! until the second closure has a final response (protocol rule Q15).

use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use crate::error::{Error, UsageKind};

/// The shortest time for which a value is kept. If it expired with a short `ttl`, a retry would start a pending payment
/// again.
pub(crate) const MIN_TTL: Duration = Duration::from_hours(30 * 24);

/// A value, as it is stored.
pub(crate) struct StoredValue {
    /// Tells this operation from a later one that uses the same key after this record is gone.
    pub(crate) nonce: Uuid,
    pub(crate) json: Bytes,
}

impl StoredValue {
    pub(crate) fn new(json: Vec<u8>) -> Self {
        // Draw the nonce from the random keys of the standard library's hasher. It need not be secret, and a random
        // number generator would add crates to the application.
        let random = RandomState::new();
        Self { nonce: Uuid::from_u64_pair(random.hash_one(0), random.hash_one(1)), json: json.into() }
    }
}

/// Returns the JSON to store for `result`. Fails if that has more than `max_size` bytes or cannot be read back, so that
/// nothing commits with a result that no retry could use.
pub(crate) fn encode<T: Serialize + DeserializeOwned>(result: &T, max_size: u64) -> Result<Vec<u8>, Error> {
    let invalid = |error| Error::usage_caused_by(UsageKind::InvalidResult, error);
    let json = serde_json::to_vec(result).map_err(invalid)?;
    if json.len() as u64 > max_size {
        return Err(Error::usage(UsageKind::ResultTooLarge));
    }
    serde_json::from_slice::<T>(&json).map_err(invalid)?;
    Ok(json)
}

/// Reads a stored result. The first attempt reads its own too, so that it gets exactly what a retry would.
pub(crate) fn decode<T: DeserializeOwned>(json: &[u8]) -> Result<T, Error> {
    serde_json::from_slice(json).map_err(|error| Error::usage_caused_by(UsageKind::IncompatibleResult, error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn floats_are_read_back_exactly() {
        let doubles: Vec<_> = (1..300).map(|years| 0.9_f64.powi(years)).chain([f64::MIN, 5e-324, -0.0]).collect();
        let singles: Vec<_> = (1..300_u16).map(|cents| f32::from(cents) / 7.0).collect();
        let result = (doubles, singles);
        let stored: (Vec<f64>, Vec<f32>) = decode(&encode(&result, u64::MAX).unwrap()).unwrap();
        assert_eq!(stored, result);
    }
}
