//! Encryption for transactional mode.

use std::any::Any;
use std::sync::Arc;

use async_trait::async_trait;
use oncekey_core::{RecordId, Token};
use oncekey_store::{
    BeginResult, Claim, Outcome, StoreError, Transaction, TransactionAction, TransactionResult, TransactionalStore,
};

use crate::keys::Keys;
use crate::store::{PlaintextPolicy, RecordCipher};

/// Encrypts records written in transactions. Use it with an
/// [`EncryptedStore`](crate::EncryptedStore) that has the same keys.
///
/// ```
/// # use std::sync::Arc;
/// use oncekey_store_sealed::{EncryptedStore, EncryptedTransactions, Keys, PlaintextPolicy};
///
/// # fn wrap(sqlite: Arc<oncekey_store_sqlite::SqliteStore>, keys: Arc<Keys>) {
/// let store = EncryptedStore::new(sqlite.clone(), keys.clone(), PlaintextPolicy::Reject);
/// let transactions = EncryptedTransactions::new(sqlite, keys, PlaintextPolicy::Reject);
/// # }
/// ```
pub struct EncryptedTransactions {
    inner: Arc<dyn TransactionalStore>,
    cipher: RecordCipher,
}

impl EncryptedTransactions {
    /// Wraps `inner`, encrypting its records with `keys`.
    pub fn new(inner: Arc<dyn TransactionalStore>, keys: Arc<Keys>, plaintext: PlaintextPolicy) -> Self {
        Self { inner, cipher: RecordCipher { keys, plaintext } }
    }
}

#[async_trait]
impl TransactionalStore for EncryptedTransactions {
    async fn begin(&self, claim: Claim) -> Result<BeginResult, StoreError> {
        let id = claim.identity.id();
        let token = claim.token;
        Ok(match self.inner.begin(self.cipher.encrypt_claim(claim)?).await? {
            BeginResult::Open { attempt, transaction } => {
                let cipher = self.cipher.clone();
                let transaction = Box::new(EncryptedTransaction { inner: transaction, cipher, id, token });
                BeginResult::Open { attempt, transaction }
            }
            BeginResult::Exists(snapshot) => BeginResult::Exists(self.cipher.decrypt_or_log(snapshot)),
            BeginResult::Busy => BeginResult::Busy,
        })
    }

    fn is_encrypted(&self) -> bool {
        true
    }
}

struct EncryptedTransaction {
    inner: Box<dyn Transaction>,
    cipher: RecordCipher,
    id: RecordId,
    token: Token,
}

#[async_trait]
impl Transaction for EncryptedTransaction {
    fn handle(&self) -> Arc<dyn Any + Send + Sync> {
        self.inner.handle()
    }

    async fn finish(self: Box<Self>, action: TransactionAction) -> Result<TransactionResult, StoreError> {
        let Self { inner, cipher, id, token } = *self;
        let decryptor = cipher.clone();
        let encrypt = move |outcome: Outcome| cipher.encrypt_outcome(id, token, &outcome);
        let action = match action {
            TransactionAction::Commit(outcome) => TransactionAction::Commit(encrypt(outcome)?),
            TransactionAction::CommitRecord(outcome) => TransactionAction::CommitRecord(encrypt(outcome)?),
            TransactionAction::RollBack => TransactionAction::RollBack,
            TransactionAction::BeforeCommit(before_commit) => {
                TransactionAction::BeforeCommit(Box::new(move |connection| match before_commit(connection) {
                    // Roll back if encryption fails.
                    TransactionAction::Commit(outcome) => {
                        encrypt(outcome).map_or(TransactionAction::RollBack, TransactionAction::Commit)
                    }
                    TransactionAction::CommitRecord(outcome) => {
                        encrypt(outcome).map_or(TransactionAction::RollBack, TransactionAction::CommitRecord)
                    }
                    action @ (TransactionAction::RollBack | TransactionAction::BeforeCommit(_)) => action,
                }))
            }
        };
        Ok(match inner.finish(action).await? {
            TransactionResult::RecordExists(snapshot) => {
                TransactionResult::RecordExists(decryptor.decrypt_or_log(snapshot))
            }
            result @ (TransactionResult::Recorded { .. }
            | TransactionResult::RolledBack
            | TransactionResult::RetryableConflict) => result,
        })
    }
}
