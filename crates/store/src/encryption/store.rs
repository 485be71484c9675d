//! A store wrapper that encrypts fingerprints, responses and queued requests, and decrypts them on
//! reads.
//!
//! A response is bound to its record's ID, token and state, so it cannot be decrypted if it is copied
//! to another record or attempt. A record that cannot be decrypted is returned as unreadable. Reporting
//! it as absent would let its operation execute again.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use crate::{
    ActionResult, AdminAction, AdminCommand, AuditFilter, AuditPage, Claim, ClaimResult, Cursor, Filter, Gauges,
    Guarantee, MAX_ADMIN_BATCH, OperationQueue, Operator, Outcome, Page, QueuedRequest, RecordSnapshot,
    ReservedOperation, Resolution, ResolveResult, RetrySchedule, Stats, Store, StoreAdmin, StoreError, StoreHandle,
    SweepStats, WriteResult,
};
use async_trait::async_trait;
use bytes::Bytes;
use oncekey_core::{Event, Namespace, OwnerId, RecordId, RecordedResponse, Scope, State, Timestamp, Token};

use crate::encryption::codec::{
    EncryptionContext, decrypt_fingerprint, decrypt_request, encrypt_fingerprint, encrypt_request,
};
use crate::encryption::envelope::{DecryptError, EncryptError};
use crate::encryption::keys::{KeyId, Keys};

/// How to treat responses and queued requests stored before encryption was enabled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PlaintextPolicy {
    /// Read them. An attacker with write access to the store can then forge an unencrypted record.
    #[default]
    Allow,
    /// Treat them as unreadable.
    Reject,
}

/// Wraps a store and encrypts its data at rest.
pub struct EncryptedStore {
    pub(crate) inner: StoreHandle,
    pub(crate) cipher: RecordCipher,
}

impl EncryptedStore {
    /// Wraps `inner`, which must not itself be an encrypted store.
    pub fn new(inner: impl Into<StoreHandle>, keys: Arc<Keys>, plaintext: PlaintextPolicy) -> Self {
        Self { inner: inner.into(), cipher: RecordCipher { keys, plaintext } }
    }

    /// Returns the ID of the key used for encryption.
    pub fn primary_key_id(&self) -> KeyId {
        self.cipher.keys.primary_id()
    }
}

impl std::fmt::Debug for EncryptedStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("EncryptedStore").field("keys", &self.cipher.keys).finish_non_exhaustive()
    }
}

/// Encrypts the arguments and decrypts the results of store calls.
#[derive(Clone)]
pub(crate) struct RecordCipher {
    pub(crate) keys: Arc<Keys>,
    pub(crate) plaintext: PlaintextPolicy,
}

impl RecordCipher {
    pub(crate) fn encrypt_claim(&self, claim: Claim) -> Result<Claim, EncryptError> {
        let fingerprint = encrypt_fingerprint(&self.keys, claim.identity.id(), &claim.fingerprint)?;
        Ok(Claim { fingerprint, ..claim })
    }

    pub(crate) fn encrypt_outcome(
        &self,
        id: RecordId,
        token: Token,
        outcome: &Outcome,
    ) -> Result<Outcome, EncryptError> {
        let state = match outcome.event {
            Event::Complete => State::Completed,
            Event::Fail => State::Failed,
            // Other events have no response. If one did, this state would make it undecryptable.
            _ => State::Processing,
        };
        let response = self.encrypt_response(EncryptionContext { id, token, state }, outcome.response.as_deref())?;
        Ok(Outcome { event: outcome.event, response })
    }

    fn encrypt_resolution(&self, id: RecordId, resolution: &Resolution) -> Result<Resolution, EncryptError> {
        Ok(match resolution {
            Resolution::Completed { response, token } => {
                let context = EncryptionContext { id, token: *token, state: State::Completed };
                Resolution::Completed { response: Arc::new(context.encrypt(&self.keys, response)?), token: *token }
            }
            Resolution::Failed => Resolution::Failed,
        })
    }

    pub(crate) fn encrypt_response(
        &self,
        context: EncryptionContext,
        response: Option<&RecordedResponse>,
    ) -> Result<Option<Arc<RecordedResponse>>, EncryptError> {
        response.map(|response| context.encrypt(&self.keys, response).map(Arc::new)).transpose()
    }

    /// Decrypts a record in place. On error it stays marked as encrypted, which callers treat as unreadable.
    pub(crate) fn decrypt(&self, snapshot: &mut RecordSnapshot) -> Result<(), DecryptError> {
        let decrypted = self.decrypt_fields(snapshot);
        // The response may be forged plaintext. Replace it with an empty one that is marked as
        // encrypted, so that it is never replayed.
        if decrypted.is_err()
            && let Some(response) = &mut snapshot.response
        {
            *response = Arc::new(RecordedResponse::encrypted(response.status, Bytes::new()));
        }
        decrypted
    }

    fn decrypt_fields(&self, snapshot: &mut RecordSnapshot) -> Result<(), DecryptError> {
        let record = &mut snapshot.record;
        let id = record.identity.id();
        let decrypted = record.fingerprint.ciphertext().map(|encrypted| decrypt_fingerprint(&self.keys, id, encrypted));
        let was_encrypted = decrypted.is_some();
        if let Some(decrypted) = decrypted {
            record.fingerprint = decrypted?;
        }
        let Some(response) = &mut snapshot.response else { return Ok(()) };
        let context = EncryptionContext { id, token: record.token, state: record.state };
        match context.decrypt(&self.keys, response) {
            // Accept a plaintext response only if the fingerprint is plaintext too, as in a record that
            // predates encryption. Next to an encrypted fingerprint, it may be a forgery.
            Err(DecryptError::Plaintext) if !was_encrypted && self.plaintext == PlaintextPolicy::Allow => {}
            decrypted => *response = Arc::new(decrypted?),
        }
        Ok(())
    }

    pub(crate) fn decrypt_request(
        &self,
        id: RecordId,
        queue_token: Token,
        stored: &QueuedRequest,
    ) -> Result<QueuedRequest, DecryptError> {
        match decrypt_request(&self.keys, id, queue_token, stored) {
            Err(DecryptError::Plaintext) if self.plaintext == PlaintextPolicy::Allow => Ok(stored.clone()),
            decrypted => decrypted,
        }
    }

    fn decrypt_reserved(&self, mut reserved: ReservedOperation) -> Option<ReservedOperation> {
        let id = reserved.snapshot.record.identity.id();
        let decrypted = self.decrypt_request(id, reserved.queue_token, &reserved.request);
        match self.decrypt(&mut reserved.snapshot).and(decrypted) {
            Ok(request) => Some(ReservedOperation { request, ..reserved }),
            Err(error) => {
                tracing::error!(operation = %id, %error, "cannot decrypt a queued request; leaving it in the queue");
                None
            }
        }
    }

    fn decrypt_claim_result(&self, result: ClaimResult) -> ClaimResult {
        match result {
            ClaimResult::Granted { .. } => result,
            ClaimResult::Exists(snapshot) => ClaimResult::Exists(self.decrypt_or_log(snapshot)),
        }
    }

    pub(crate) fn decrypt_or_log(&self, mut snapshot: Box<RecordSnapshot>) -> Box<RecordSnapshot> {
        if let Err(error) = self.decrypt(&mut snapshot) {
            let id = snapshot.record.identity.id();
            tracing::error!(operation = %id, %error, "cannot read record: decryption failed");
        }
        snapshot
    }
}

#[async_trait]
impl Store for EncryptedStore {
    async fn claim(&self, claim: Claim) -> Result<ClaimResult, StoreError> {
        let result = self.inner.claim(self.cipher.encrypt_claim(claim)?).await?;
        Ok(self.cipher.decrypt_claim_result(result))
    }

    async fn record_outcome(&self, id: RecordId, token: Token, outcome: Outcome) -> Result<WriteResult, StoreError> {
        let outcome = self.cipher.encrypt_outcome(id, token, &outcome)?;
        Ok(match self.inner.record_outcome(id, token, outcome).await? {
            written @ WriteResult::Written { .. } => written,
            WriteResult::Fenced(snapshot) => {
                WriteResult::Fenced(snapshot.map(|snapshot| self.cipher.decrypt_or_log(snapshot)))
            }
        })
    }

    async fn get(&self, id: RecordId) -> Result<Option<RecordSnapshot>, StoreError> {
        let snapshot = self.inner.get(id).await?;
        Ok(snapshot.map(|snapshot| *self.cipher.decrypt_or_log(Box::new(snapshot))))
    }

    async fn get_metadata(&self, ids: &[RecordId]) -> Result<Vec<RecordSnapshot>, StoreError> {
        let mut snapshots = self.inner.get_metadata(ids).await?;
        // Waiting duplicates poll this method, so logging here would repeat the error on every poll. It
        // is logged when the full record is read.
        for snapshot in &mut snapshots {
            let _ = self.cipher.decrypt(snapshot);
        }
        Ok(snapshots)
    }

    fn watch_completion(&self, ids: &[RecordId]) -> Option<Pin<Box<dyn Future<Output = ()> + Send>>> {
        self.inner.watch_completion(ids)
    }

    async fn heartbeat(&self, owner: OwnerId, lease: Duration) -> Result<Timestamp, StoreError> {
        self.inner.heartbeat(owner, lease).await
    }

    async fn release_lease(&self, owner: OwnerId) -> Result<(), StoreError> {
        self.inner.release_lease(owner).await
    }

    async fn sweep(&self, now: Timestamp, limit: u32) -> Result<SweepStats, StoreError> {
        self.inner.sweep(now, limit).await
    }

    async fn add_replays(&self, replays: &[(RecordId, u32)]) -> Result<(), StoreError> {
        self.inner.add_replays(replays).await
    }

    async fn resolve(&self, id: RecordId, resolution: Resolution) -> Result<ResolveResult, StoreError> {
        self.inner.resolve(id, self.cipher.encrypt_resolution(id, &resolution)?).await
    }

    async fn guarantee(&self) -> Result<Guarantee, StoreError> {
        self.inner.guarantee().await
    }

    fn namespace(&self) -> &Namespace {
        self.inner.namespace()
    }

    fn describe(&self) -> String {
        self.inner.describe()
    }

    fn into_handle(self: Arc<Self>) -> StoreHandle {
        self.inner.wrap(self.clone()).mark_encrypted()
    }
}

#[async_trait]
impl StoreAdmin for EncryptedStore {
    async fn list(&self, filter: &Filter, cursor: Option<Cursor>, limit: u32) -> Result<Page, StoreError> {
        let mut page = self.inner.admin()?.list(filter, cursor, limit).await?;
        for listed in &mut page.records {
            let record = &mut listed.record;
            if let Some(encrypted) = record.fingerprint.ciphertext()
                && let Ok(fingerprint) = decrypt_fingerprint(&self.cipher.keys, record.identity.id(), encrypted)
            {
                record.fingerprint = fingerprint;
            }
        }
        Ok(page)
    }

    /// Resolving as completed uses a separate transaction for each record, because the response
    /// must be encrypted separately for each. After an error, repeating the command resumes it.
    async fn apply(&self, ids: &[RecordId], command: &AdminCommand) -> Result<Vec<ActionResult>, StoreError> {
        let AdminAction::Resolve(resolution @ Resolution::Completed { .. }) = &command.action else {
            return self.inner.admin()?.apply(ids, command).await;
        };
        if ids.len() > MAX_ADMIN_BATCH {
            return Err(StoreError::NotApplied("too many records in one admin command".into()));
        }
        let mut results = Vec::with_capacity(ids.len());
        for &id in ids {
            let action = AdminAction::Resolve(self.cipher.encrypt_resolution(id, resolution)?);
            results.extend(self.inner.admin()?.apply(&[id], &AdminCommand { action, ..command.clone() }).await?);
        }
        Ok(results)
    }

    async fn audit_log(
        &self,
        filter: &AuditFilter,
        cursor: Option<Cursor>,
        limit: u32,
    ) -> Result<AuditPage, StoreError> {
        self.inner.admin()?.audit_log(filter, cursor, limit).await
    }

    async fn log_sweep(&self, stats: SweepStats, operator: &Operator) -> Result<(), StoreError> {
        self.inner.admin()?.log_sweep(stats, operator).await
    }

    async fn stats(&self) -> Result<Stats, StoreError> {
        self.inner.admin()?.stats().await
    }

    async fn gauges(&self) -> Result<Gauges, StoreError> {
        self.inner.admin()?.gauges().await
    }
}

#[async_trait]
impl OperationQueue for EncryptedStore {
    async fn enqueue(&self, claim: Claim, request: QueuedRequest) -> Result<ClaimResult, StoreError> {
        let request = encrypt_request(&self.cipher.keys, claim.identity.id(), claim.token, &request)?;
        let result = self.inner.queue()?.enqueue(self.cipher.encrypt_claim(claim)?, request).await?;
        Ok(self.cipher.decrypt_claim_result(result))
    }

    /// Operations that cannot be decrypted are logged and stay queued until their key is configured.
    async fn reserve_due(&self, limit: u32, reserve_for: Duration) -> Result<Vec<ReservedOperation>, StoreError> {
        let encrypted = self.inner.queue()?.reserve_due(limit, reserve_for).await?;
        Ok(encrypted.into_iter().filter_map(|reserved| self.cipher.decrypt_reserved(reserved)).collect())
    }

    async fn reschedule(&self, id: RecordId, token: Token, schedule: RetrySchedule) -> Result<bool, StoreError> {
        self.inner.queue()?.reschedule(id, token, schedule).await
    }

    async fn discard(&self, id: RecordId, queue_token: Token) -> Result<(), StoreError> {
        self.inner.queue()?.discard(id, queue_token).await
    }

    async fn load_request(&self, id: RecordId) -> Result<Option<(Token, QueuedRequest)>, StoreError> {
        let Some((queue_token, stored)) = self.inner.queue()?.load_request(id).await? else { return Ok(None) };
        let request = self.cipher.decrypt_request(id, queue_token, &stored);
        Ok(Some((queue_token, request.map_err(|error| StoreError::Corrupt(error.into()))?)))
    }

    async fn reserve_except(
        &self,
        scope: &Scope,
        limit: u32,
        reserve_for: Duration,
    ) -> Result<Vec<ReservedOperation>, StoreError> {
        let encrypted = self.inner.queue()?.reserve_except(scope, limit, reserve_for).await?;
        Ok(encrypted.into_iter().filter_map(|reserved| self.cipher.decrypt_reserved(reserved)).collect())
    }

    async fn queued_bytes(&self, scope: Option<&Scope>) -> Result<u64, StoreError> {
        self.inner.queue()?.queued_bytes(scope).await
    }
}
