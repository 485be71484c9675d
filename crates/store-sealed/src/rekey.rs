//! Key rotation: reencrypts records and queued requests that are unencrypted or use an older key.
//!
//! Each record is updated by compare-and-set on its token and state. A concurrent write wins, and
//! the next pass picks the record up. An interrupted run can be restarted and skips finished
//! records.
//!
//! A pass is one scan of all records. A value is "current" if it is encrypted with the primary key,
//! which is the first configured key.

use oncekey_core::response::RecordedBody;
use oncekey_core::{Record, RecordedResponse, State};
use oncekey_store::{Cursor, Filter, OperationQueue as _, RecordSnapshot, Reencryption, StoreAdmin as _, StoreError};

use crate::envelope::key_id;
use crate::store::EncryptedStore;

/// Record counts from [`EncryptedStore::rekey`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RekeyStats {
    /// Records examined.
    pub scanned: u64,
    /// Records reencrypted with the primary key, or that would be in a dry run.
    pub reencrypted: u64,
    /// Records that changed concurrently and need another pass.
    pub changed: u64,
    /// Records that could not be read and were left unchanged.
    pub unreadable: u64,
}

impl std::ops::AddAssign for RekeyStats {
    fn add_assign(&mut self, other: Self) {
        self.scanned += other.scanned;
        self.reencrypted += other.reencrypted;
        self.changed += other.changed;
        self.unreadable += other.unreadable;
    }
}

/// Ordered by severity. A record with a queued request reports the worse of its two results.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum RekeyResult {
    Current,
    Reencrypted,
    Changed,
    Unreadable,
}

impl EncryptedStore {
    /// Reencrypts up to `limit` records of the store's namespace, starting at `cursor`, and returns the
    /// next cursor. With `dry_run`, nothing is written.
    ///
    /// A pass runs from the newest claim to the oldest. A retry makes its record the newest without
    /// reencrypting the fingerprint, so a pass that has already started misses it. Repeat until a whole
    /// pass finds nothing to do.
    pub async fn rekey(
        &self,
        cursor: Option<Cursor>,
        limit: u32,
        dry_run: bool,
    ) -> Result<(RekeyStats, Option<Cursor>), StoreError> {
        self.rekey_matching(&Filter::default(), cursor, limit, dry_run).await
    }

    /// Like [`rekey`](Self::rekey), but only for queued and running operations.
    ///
    /// Call this after a pass over all records. A worker that claims a queued operation makes it the
    /// newest record, so that pass may have missed it and left its request encrypted with an old key.
    pub async fn rekey_unfinished(
        &self,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<(RekeyStats, Option<Cursor>), StoreError> {
        self.rekey_matching(&Filter { state: Some(State::Processing), ..Filter::default() }, cursor, limit, false).await
    }

    async fn rekey_matching(
        &self,
        filter: &Filter,
        cursor: Option<Cursor>,
        limit: u32,
        dry_run: bool,
    ) -> Result<(RekeyStats, Option<Cursor>), StoreError> {
        let page = self.inner.admin()?.list(filter, cursor, limit).await?;
        let mut stats = RekeyStats::default();
        for listed in page.records {
            stats.scanned += 1;
            let request_result = self.rekey_request(&listed.record, dry_run).await?;
            let record_result = self.rekey_record(&listed.record, dry_run).await?;
            match record_result.max(request_result) {
                RekeyResult::Current => {}
                RekeyResult::Reencrypted => stats.reencrypted += 1,
                RekeyResult::Changed => stats.changed += 1,
                RekeyResult::Unreadable => stats.unreadable += 1,
            }
        }
        Ok((stats, page.next))
    }

    async fn rekey_request(&self, record: &Record, dry_run: bool) -> Result<RekeyResult, StoreError> {
        let id = record.identity.id();
        // Only operations that may still run keep their request.
        if !matches!(record.state, State::Processing | State::Unknown) {
            return Ok(RekeyResult::Current);
        }
        let Ok(queue) = self.inner.queue() else { return Ok(RekeyResult::Current) };
        let Some((queue_token, stored)) = queue.load_request(id).await? else { return Ok(RekeyResult::Current) };
        let request = match self.cipher.decrypt_request(id, queue_token, &stored) {
            Ok(request) => request,
            Err(error) => {
                tracing::error!(operation = %id, %error, "cannot decrypt a queued request");
                return Ok(RekeyResult::Unreadable);
            }
        };
        Ok(if self.is_current(Some(&stored.0)) {
            RekeyResult::Current
        } else if dry_run || self.replace_request(id, queue_token, request).await? {
            RekeyResult::Reencrypted
        } else {
            RekeyResult::Changed
        })
    }

    async fn rekey_record(&self, record: &Record, dry_run: bool) -> Result<RekeyResult, StoreError> {
        // Without a response, the listed fingerprint is all there is to check, so skip reading the
        // record.
        if record.response_status.is_none() && self.is_current(record.fingerprint.ciphertext()) {
            return Ok(RekeyResult::Current);
        }
        let id = record.identity.id();
        let mut snapshot = match self.inner.get(id).await {
            Ok(Some(snapshot)) => snapshot,
            Ok(None) => return Ok(RekeyResult::Current),
            Err(StoreError::Corrupt(error)) => {
                tracing::error!(operation = %id, %error, "cannot read record");
                return Ok(RekeyResult::Unreadable);
            }
            Err(error) => return Err(error),
        };
        // Check the key IDs first, since decryption removes them. Current records are decrypted too, so
        // that damaged ones are reported.
        let is_current = self.is_record_current(&snapshot);
        if let Err(error) = self.cipher.decrypt(&mut snapshot) {
            tracing::error!(operation = %id, %error, "cannot read record: decryption failed");
            return Ok(RekeyResult::Unreadable);
        }
        if is_current {
            return Ok(RekeyResult::Current);
        }
        if dry_run {
            return Ok(RekeyResult::Reencrypted);
        }
        let RecordSnapshot { record, response, .. } = snapshot;
        let update =
            Reencryption { token: record.token, state: record.state, fingerprint: record.fingerprint, response };
        Ok(if self.reencrypt(id, update).await? { RekeyResult::Reencrypted } else { RekeyResult::Changed })
    }

    fn is_record_current(&self, snapshot: &RecordSnapshot) -> bool {
        let response_is_current = |response: &RecordedResponse| match &response.body {
            RecordedBody::Encrypted(bytes) => self.is_current(Some(bytes)),
            RecordedBody::Stored(_) | RecordedBody::NotStored => false,
        };
        self.is_current(snapshot.record.fingerprint.ciphertext())
            && snapshot.response.as_deref().is_none_or(response_is_current)
    }

    fn is_current(&self, encrypted: Option<&[u8]>) -> bool {
        encrypted.and_then(key_id) == Some(self.primary_key_id())
    }
}
