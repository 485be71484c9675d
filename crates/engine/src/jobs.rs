//! The API for background jobs and queue consumers.

use std::error::Error;
use std::sync::Arc;

use bytes::Bytes;
use http::{HeaderMap, Method, StatusCode};
use oncekey_core::fingerprint::{Body, RequestParts};
use oncekey_core::policy::{Policy, ResponseClass};
use oncekey_core::record::Origin;
use oncekey_core::response::RecordedBody;
use oncekey_core::{
    Fingerprint, Identity, Key, KeyError, Namespace, Recipe, RecordId, RecordedResponse, Scope, ScopeError,
};

use oncekey_store::TransactionalStore;

use crate::{Attempt, Call, CallOutcome, Engine, ExecutionMode, ExecutionResult, FailOpenResult, Handler, NotExecuted};

/// An operation to run once, identified by a name, a scope and a key.
///
/// The name is part of the identity, so different consumers of one message do not collide.
#[derive(Clone, Debug)]
pub struct Job {
    identity: Identity,
    name: Arc<str>,
    input: Bytes,
    policy: Arc<Policy>,
    transactions: Option<Arc<dyn TransactionalStore>>,
}

/// An invalid argument to [`Job::new`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidJobError {
    /// The scope or the job name is invalid.
    #[error(transparent)]
    Scope(#[from] ScopeError),
    /// The key is invalid.
    #[error(transparent)]
    Key(#[from] KeyError),
}

impl Job {
    /// Creates a job with no input and the default policy, which retains its record for 48 hours.
    /// `scope` is typically an account, tenant or queue, and `key` a message ID.
    pub fn new(name: &str, scope: &str, key: &str) -> Result<Self, InvalidJobError> {
        let source = format!("job:{name}");
        // The source name must satisfy the same limits as a scope value.
        Scope::new("job", &source)?;
        let scope = Scope::new(&source, scope)?;
        let identity = Identity::new(Namespace::default(), scope, Key::from_decoded(key)?);
        let name: Arc<str> = name.into();
        let policy = Arc::new(Policy { route: Arc::clone(&name), ..Policy::default() });
        Ok(Self { identity, name, input: Bytes::new(), policy, transactions: None })
    }

    /// Sets the input. Reusing the key with different input bytes is a mismatch.
    #[must_use]
    pub fn with_input(self, input: impl Into<Bytes>) -> Self {
        Self { input: input.into(), ..self }
    }

    /// Sets the namespace. The default is `default`.
    #[must_use]
    pub fn in_namespace(mut self, namespace: Namespace) -> Self {
        self.identity = self.identity.with_namespace(namespace);
        self
    }

    /// Sets the policy, which includes timeouts, retention and the maximum stored result size.
    #[must_use]
    pub fn policy(self, policy: Arc<Policy>) -> Self {
        Self { policy, ..self }
    }

    /// Commits the record atomically with the writes made through [`Attempt::transaction`]. Any
    /// error or panic then results in [`JobOutcome::NotExecuted`].
    #[must_use]
    pub fn transactional(self, transactions: Arc<dyn TransactionalStore>) -> Self {
        Self { transactions: Some(transactions), ..self }
    }

    /// Returns the operation ID used in logs and the admin API.
    pub fn id(&self) -> RecordId {
        self.identity.id()
    }

    fn fingerprint(&self, recipe: &Recipe) -> Fingerprint {
        let operation = RequestParts {
            method: &Method::POST,
            path: &self.name,
            query: None,
            headers: &HeaderMap::new(),
            body: &Body::unencoded(&self.input),
        };
        Fingerprint::compute(&operation, recipe)
    }

    fn into_call(self, handler: Handler<Bytes>) -> Call<Bytes> {
        let fingerprint = self.fingerprint(&Recipe::default());
        let origin = Origin { route: self.policy.route.clone(), method: "JOB".into(), path: Arc::clone(&self.name) };
        let (identity, policy) = (self.identity.clone(), Arc::clone(&self.policy));
        let transactions = self.transactions.clone();
        let refingerprint = Arc::new(move |recipe: &Recipe| self.fingerprint(recipe));
        Call {
            identity,
            fingerprint,
            refingerprint,
            origin,
            policy,
            handler,
            transactions,
            fail_open: None,
            probe: None,
            mode: ExecutionMode::Immediate,
            wait_timer: Arc::default(),
        }
    }
}

/// The outcome of a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JobOutcome {
    /// The job completed in this or an earlier call.
    Done {
        /// The result, or `None` on a replay if it was too large to store.
        result: Option<Bytes>,
        /// Whether another call executed the job.
        replayed: bool,
    },
    /// Another call is executing the job. Retry later.
    InProgress,
    /// The key was already used with different input.
    Mismatch,
    /// The job may have run. An operator must resolve it.
    Unknown,
    /// The job had no effect. The next call runs it again.
    NotExecuted,
    /// The concurrency limit was reached. The job did not start.
    Overloaded,
    /// The scope reached its record quota. The job did not start.
    QuotaExceeded,
    /// The store failed before the job started.
    StoreUnavailable,
    /// The record exists but cannot be read. An operator must investigate.
    Unreadable,
}

impl Engine<Bytes> {
    /// Runs a job once or replays its result. The result is recorded before it is returned.
    ///
    /// A handler error results in [`JobOutcome::Unknown`], because the job may have taken effect.
    /// If the error's source chain contains [`NotExecuted`], the job can run again, and `handler`
    /// may be called again for a waiting caller. To record a permanent failure, encode it in the
    /// result.
    ///
    /// Dropping the future does not cancel the job. Returns within the policy's `answer_timeout`,
    /// or within `wait` for a duplicate.
    pub async fn once<W, F, R, E>(&self, job: Job, handler: W) -> JobOutcome
    where
        W: Fn(Attempt) -> F + Send + Sync + 'static,
        F: Future<Output = Result<R, E>> + Send + 'static,
        R: Into<Bytes> + 'static,
        E: Into<Box<dyn Error + Send + Sync>> + 'static,
    {
        let handler = Arc::new(handler);
        let boxed: Handler<Bytes> = Arc::new(move |attempt| Box::pin(execute(Arc::clone(&handler), attempt)));
        self.run(job.into_call(boxed)).await.into()
    }
}

async fn execute<W, F, R, E>(handler: Arc<W>, attempt: Attempt) -> ExecutionResult<Bytes>
where
    W: Fn(Attempt) -> F + Send + Sync + 'static,
    F: Future<Output = Result<R, E>> + Send + 'static,
    R: Into<Bytes>,
    E: Into<Box<dyn Error + Send + Sync>>,
{
    if let Err(proof) = attempt.begin().await {
        return ExecutionResult::NotExecuted(proof);
    }
    let max = attempt.policy.recording.max_response;
    let result = match handler(attempt).await {
        Ok(result) => result.into(),
        Err(error) => return classify_error(&*error.into()),
    };
    let fits = result.len() as u64 <= max;
    let body = if fits { RecordedBody::Stored(result.clone()) } else { RecordedBody::NotStored };
    // Every recorded outcome needs a status for display to operators.
    let response = RecordedResponse {
        status: StatusCode::OK,
        headers: HeaderMap::new(),
        body,
        trailers: HeaderMap::new(),
        trace: None,
    };
    ExecutionResult::Responded { first: result, response, class: ResponseClass::Completed }
}

fn classify_error(error: &(dyn Error + Send + Sync + 'static)) -> ExecutionResult<Bytes> {
    match NotExecuted::find(error) {
        Some(proof) => ExecutionResult::NotExecuted(proof.clone()),
        None => ExecutionResult::Ambiguous(error.to_string()),
    }
}

impl From<CallOutcome<Bytes>> for JobOutcome {
    fn from(outcome: CallOutcome<Bytes>) -> Self {
        match outcome {
            CallOutcome::Executed { first, .. } => Self::Done { result: Some(first), replayed: false },
            CallOutcome::Replayed { response, .. } => match &response.body {
                RecordedBody::Stored(result) => Self::Done { result: Some(result.clone()), replayed: true },
                RecordedBody::NotStored => Self::Done { result: None, replayed: true },
                RecordedBody::Encrypted(_) => Self::Unreadable,
            },
            // Jobs are never queued and never respond early.
            CallOutcome::InProgress | CallOutcome::Accepted { .. } | CallOutcome::Started { .. } => Self::InProgress,
            CallOutcome::Mismatch => Self::Mismatch,
            CallOutcome::FailOpen(FailOpenResult::Responded(result)) => {
                Self::Done { result: Some(result), replayed: false }
            }
            CallOutcome::Unknown { .. } | CallOutcome::FailOpen(FailOpenResult::Ambiguous(_)) => Self::Unknown,
            CallOutcome::NotExecuted | CallOutcome::FailOpen(FailOpenResult::NotExecuted(_)) => Self::NotExecuted,
            CallOutcome::Overloaded => Self::Overloaded,
            CallOutcome::QuotaExceeded => Self::QuotaExceeded,
            CallOutcome::StoreUnavailable => Self::StoreUnavailable,
            CallOutcome::Unreadable => Self::Unreadable,
        }
    }
}
