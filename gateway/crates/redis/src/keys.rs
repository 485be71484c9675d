//! Names of Redis keys.
//!
//! Records are assigned by ID to *buckets*. A cluster has [`BUCKETS`] of them, and other deployments
//! have one. The keys of a bucket share a hash tag, so one script can update its records and indexes.
//! Each namespace has its own keys, so a script cannot reach the data of another namespace.
//!
//! These names are part of the stored format:
//!
//! | Key | Type | Content |
//! |---|---|---|
//! | `r:ID` | String | A record |
//! | `running`, `unknown` | Sorted set | The IDs of the records in that state, by claim time |
//! | `expiring` | Sorted set | The IDs of unknown records, by expiry |
//! | `totals` | Hash | The number and size of completed and failed records, by expiry period |
//! | `owners` | Hash | The expiry of each node's lease |
//! | `trail` | Sorted set | The audit log |

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use oncekey_core::{Namespace, OperationId};

/// The number of buckets in a cluster. Changing it would make existing records unreachable.
pub const BUCKETS: u8 = 64;

/// The bucket for keys that all namespaces share. Commands are routed by bucket, so these keys need
/// one too.
pub(crate) const SHARED_BUCKET: u8 = 0;

/// Returns a record's bucket in a cluster. IDs are hashes, so the first byte is evenly distributed.
pub const fn bucket(id: OperationId) -> u8 {
    id.as_bytes()[0] % BUCKETS
}

/// The key names of one store.
#[derive(Clone)]
pub struct Keys {
    prefix: String,
    namespace: Namespace,
    /// The text between the hash tag and a key's name. It is empty in the default namespace.
    infix: String,
    channel: String,
    bucket_count: u8,
    /// The [script keys](Self::for_script) of each bucket.
    prefixes: Arc<[[Vec<u8>; 2]]>,
}

impl fmt::Debug for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Keys").field(&self.prefix).finish()
    }
}

impl Keys {
    /// Creates the key names for `prefix` in the default namespace, on a server that is not a cluster.
    /// Stores with different prefixes can share a server.
    pub fn new(prefix: &str) -> Self {
        Self::with_buckets(prefix, Namespace::default(), 1)
    }

    pub(crate) fn with_buckets(prefix: &str, namespace: Namespace, bucket_count: u8) -> Self {
        let infix =
            if namespace == Namespace::default() { String::new() } else { format!("n:{}:", namespace.as_str()) };
        let prefixes = (0..bucket_count)
            .map(|bucket| ["", "r:"].map(|name| format!("{}{infix}{name}", tag(prefix, bucket)).into_bytes()))
            .collect();
        let channel = format!("{prefix}:ended");
        Self { prefix: prefix.to_owned(), namespace, infix, channel, bucket_count, prefixes }
    }

    pub(crate) fn prefix(&self) -> &str {
        &self.prefix
    }

    pub(crate) fn with_prefix(&self, prefix: &str) -> Self {
        Self::with_buckets(prefix, self.namespace.clone(), self.bucket_count)
    }

    pub(crate) fn namespace(&self) -> &Namespace {
        &self.namespace
    }

    pub(crate) fn with_namespace(&self, namespace: Namespace) -> Self {
        Self::with_buckets(&self.prefix, namespace, self.bucket_count)
    }

    pub(crate) fn buckets(&self) -> Range<u8> {
        0..self.bucket_count
    }

    pub(crate) fn bucket(&self, id: OperationId) -> u8 {
        bucket(id) % self.bucket_count
    }

    /// Returns a key that all namespaces share. It is in [`SHARED_BUCKET`].
    pub(crate) fn shared(&self, name: &str) -> Vec<u8> {
        format!("{}{name}", tag(&self.prefix, SHARED_BUCKET)).into_bytes()
    }

    /// Returns the key of a record.
    pub fn record(&self, id: OperationId) -> Vec<u8> {
        let [_, record_prefix] = self.for_script(self.bucket(id));
        [record_prefix, &id.as_bytes()[..]].concat()
    }

    /// Returns a SCAN pattern for all record keys. It can also match the keys of another prefix, so
    /// check the results with [`record_id`](Self::record_id).
    pub(crate) fn record_pattern(&self) -> String {
        self.pattern(&format!("{}r:*", self.infix))
    }

    /// Returns a SCAN pattern for the keys of all namespaces but the default one. Check the results
    /// with [`namespace_of`](Self::namespace_of).
    pub(crate) fn namespace_pattern(&self) -> String {
        self.pattern("n:*")
    }

    fn pattern(&self, name: &str) -> String {
        // A backslash before every character keeps the prefix from containing wildcards.
        let escaped: String = self.prefix.chars().flat_map(|character| ['\\', character]).collect();
        format!("{{{escaped}:*}}:{name}")
    }

    /// Returns the namespace in `key`, if it has this prefix and is not in the default namespace.
    pub(crate) fn namespace_of(&self, key: &[u8]) -> Option<Namespace> {
        let name = self.buckets().find_map(|bucket| key.strip_prefix(tag(&self.prefix, bucket).as_bytes()))?;
        let namespace = name.strip_prefix(b"n:")?.split(|byte| *byte == b':').next()?;
        std::str::from_utf8(namespace).ok()?.parse().ok()
    }

    /// Returns the ID in `key` if it is the key of a record in this store.
    pub(crate) fn record_id(&self, key: &[u8]) -> Option<OperationId> {
        let id = OperationId::from_bytes(*key.last_chunk()?);
        (self.record(id) == key).then_some(id)
    }

    /// Returns the key of the lock on an operation whose record is in another store.
    pub(crate) fn lock(&self, id: OperationId) -> Vec<u8> {
        [&self.index(self.bucket(id), "l:")[..], &id.as_bytes()[..]].concat()
    }

    /// Returns the key of a bucket's index.
    pub fn index(&self, bucket: u8, name: &str) -> Vec<u8> {
        format!("{}{}{name}", tag(&self.prefix, bucket), self.infix).into_bytes()
    }

    /// Returns the KEYS of a bucket's scripts: the prefix of all its keys, and that of its records.
    ///
    /// Neither key ever exists. A cluster rejects a script with several missing keys while their slot is
    /// migrating, so no script can see a bucket that is split between two servers.
    pub(crate) fn for_script(&self, bucket: u8) -> &[Vec<u8>; 2] {
        &self.prefixes[usize::from(bucket)]
    }

    /// Returns the pub/sub channel for completion notifications, shared by all buckets.
    pub fn channel(&self) -> &str {
        &self.channel
    }
}

/// Returns the hash tag that maps all keys of a bucket to one slot.
fn tag(prefix: &str, bucket: u8) -> String {
    format!("{{{prefix}:{bucket}}}:")
}

/// Returns a bucket's cluster slot: CRC16 (XMODEM) of the hash tag, modulo 16384.
pub fn slot(keys: &Keys, bucket: u8) -> u16 {
    let tag = tag(&keys.prefix, bucket);
    let tag = tag.trim_start_matches('{').trim_end_matches("}:");
    crc16(tag.as_bytes()) % 16384
}

fn crc16(bytes: &[u8]) -> u16 {
    const POLYNOMIAL: u16 = 0x1021;
    let mut crc: u16 = 0;
    for byte in bytes {
        crc ^= u16::from(*byte) << 8;
        for _ in 0..8 {
            crc = if crc & 0x8000 == 0 { crc << 1 } else { (crc << 1) ^ POLYNOMIAL };
        }
    }
    crc
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crc16_matches_cluster_specification() {
        assert_eq!(crc16(b"123456789"), 0x31c3);
        assert_eq!(crc16(b"foo") % 16384, 12182);
    }

    #[test]
    fn bucket_keys_share_hash_tag() {
        let keys = Keys::with_buckets("oncekey", Namespace::default(), BUCKETS);
        let id = OperationId::from_bytes([65; 16]);
        for key in keys.for_script(keys.bucket(id)).iter().chain(&[keys.record(id)]) {
            assert!(key.starts_with(b"{oncekey:1}:"), "{}", String::from_utf8_lossy(key));
        }
    }

    #[test]
    fn record_keys_of_other_stores_are_not_recognized() {
        let keys = Keys::new("oncekey");
        let id = OperationId::from_bytes([65; 16]);
        assert_eq!(keys.record_id(&keys.record(id)), Some(id));
        for other in [keys.with_prefix("oncekey:1"), keys.with_namespace("billing".parse().unwrap())] {
            assert_eq!(keys.record_id(&other.record(id)), None);
        }
    }
}
