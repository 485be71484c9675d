//! The API for background jobs and queue consumers.

use std::error::Error;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{HeaderMap, Method, StatusCode};
use oncekey_core::fingerprint::{Body, RequestParts};
use oncekey_core::policy::{Policy, ResponseClass};
use oncekey_core::record::Origin;
use oncekey_core::response::RecordedBody;
use oncekey_core::{
    Cause, Fingerprint, Identity, Key, KeyError, Recipe, RecordId, RecordedResponse, Scope, ScopeError,
};
use oncekey_store::{Clock, StoreError, StoreHandle, SystemClock, TransactionalStore};

use crate::attempt::{Attempt, NotExecuted};
use crate::call::{Call, CallOutcome, ExecutionMode, ExecutionResult, SharedOutcome};
use crate::dispatcher::Dispatcher;
use crate::node::Node;
use crate::settings::Settings;

/// Runs each [`Job`] at most once and replays its result. Clones share their state.
///
/// Create one with [`Jobs::builder`], or get one from a running [`Engine`](crate::Engine::jobs).
///
/// # Example
///
/// ```
/// use std::time::Duration;
/// use oncekey_engine::{Job, Jobs};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let store = oncekey_store::MemoryStore::default();
/// let jobs = Jobs::builder(store).build().await?;
/// let job = Job::new("send-invoice", "acc-1", "message-7")?.input("12 EUR");
/// let send_invoice = |_| async { Ok::<_, std::io::Error>("invoice 1 sent") };
///
/// let first = jobs.run(job.clone(), send_invoice).await?;
/// let second = jobs.run(job, send_invoice).await?;
/// assert!(second.is_replayed());
/// assert_eq!(second.result(), first.result());
///
/// jobs.shutdown(Duration::from_secs(30)).await;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Jobs {
    dispatcher: Dispatcher<Bytes>,
}

impl Jobs {
    /// Returns a builder for a process that runs jobs but serves no HTTP routes.
    pub fn builder(store: impl Into<StoreHandle>) -> JobsBuilder {
        JobsBuilder { store: store.into(), clock: Arc::new(SystemClock), settings: Settings::default() }
    }

    pub(crate) fn new(node: Arc<Node>) -> Self {
        Self { dispatcher: Dispatcher::new(node) }
    }

    /// Runs a job or replays its result.
    ///
    /// The result is recorded before it is returned, unless that takes longer than the policy's
    /// `record_timeout`. `handler` is called again only if the job is transactional and was rolled
    /// back after a serialization failure or deadlock.
    ///
    /// # Errors
    ///
    /// A handler error, panic or timeout is logged and results in [`JobError::Unknown`], because the
    /// job may have taken effect. It results in [`JobError::NotExecuted`] if the error's source chain
    /// contains [`NotExecuted`] or the job is transactional. To record a permanent failure, encode it
    /// in the result.
    ///
    /// # Cancellation
    ///
    /// Dropping the future does not cancel the job. The job also keeps running if this method
    /// returns [`JobError::InProgress`] after the policy's `answer_timeout`.
    ///
    /// # Example
    ///
    /// ```
    /// use oncekey_engine::{Job, NotExecuted};
    ///
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let store = oncekey_store::MemoryStore::default();
    /// # let jobs = oncekey_engine::Jobs::builder(store).build().await?;
    /// let job = Job::new("send-invoice", "acc-1", "message-7")?;
    ///
    /// let refused = |_| async { Err::<String, _>(NotExecuted::because("connection refused")) };
    /// assert!(jobs.run(job.clone(), refused).await.unwrap_err().is_retryable());
    ///
    /// let interrupted = |_| async { Err::<String, _>("connection reset after sending") };
    /// assert!(!jobs.run(job, interrupted).await.unwrap_err().is_retryable());
    /// # Ok(())
    /// # }
    /// ```
    pub async fn run<H, F, R, E>(&self, job: Job, handler: H) -> Result<JobOutput, JobError>
    where
        H: Fn(Attempt) -> F + Send + Sync + 'static,
        F: Future<Output = Result<R, E>> + Send + 'static,
        R: Into<Bytes> + 'static,
        E: Into<Box<dyn Error + Send + Sync>> + 'static,
    {
        if let Some(transactions) = &job.transactions
            && transactions.is_encrypted() != self.dispatcher.node.store.is_encrypted()
        {
            return Err(JobError::PartialEncryption);
        }
        let handler = Arc::new(handler);
        let call = Call {
            identity: self.identity(&job),
            fingerprint: job.fingerprint(&Recipe::default()),
            origin: Origin { route: Arc::clone(&job.policy.route), method: "JOB".into(), path: Arc::clone(&job.name) },
            policy: Arc::clone(&job.policy),
            handler: Arc::new(move |attempt| Box::pin(execute(Arc::clone(&handler), attempt))),
            transactions: job.transactions.clone(),
            refingerprint: Arc::new(move |recipe| job.fingerprint(recipe)),
            fail_open: None,
            probe: None,
            mode: ExecutionMode::Immediate,
            wait_timer: Arc::default(),
        };
        match self.dispatcher.run(Box::new(call)).await {
            CallOutcome::Executed { original, .. } => Ok(JobOutput { result: Some(original), replayed: false }),
            CallOutcome::Shared(outcome) => shared_result(outcome),
            CallOutcome::Started { .. } | CallOutcome::FailOpen(_) => {
                unreachable!("jobs neither respond early nor fail open")
            }
        }
    }

    /// Returns the ID of a job's record, as shown in logs and the admin API.
    pub fn operation_id(&self, job: &Job) -> RecordId {
        self.identity(job).id()
    }

    /// Waits up to `drain` for running executions, marks the rest unknown and releases the lease.
    /// Returns the number of aborted executions. Stop submitting jobs first.
    ///
    /// This stops the whole node, including the engine that this handle came from, if any.
    pub async fn shutdown(&self, drain: Duration) -> usize {
        self.dispatcher.node.shutdown(drain).await
    }

    fn identity(&self, job: &Job) -> Identity {
        Identity::new(self.dispatcher.node.store.namespace().clone(), job.scope.clone(), job.key.clone())
    }
}

impl fmt::Debug for Jobs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Jobs").field("namespace", self.dispatcher.node.store.namespace()).finish_non_exhaustive()
    }
}

/// A builder for [`Jobs`].
#[must_use]
pub struct JobsBuilder {
    store: StoreHandle,
    clock: Arc<dyn Clock>,
    settings: Settings,
}

impl JobsBuilder {
    /// Sets the lease, the concurrency limit and the other node-wide settings.
    pub fn settings(self, settings: Settings) -> Self {
        Self { settings, ..self }
    }

    /// Replaces the system clock, for tests.
    pub fn clock(self, clock: Arc<dyn Clock>) -> Self {
        Self { clock, ..self }
    }

    /// Registers this process with the store and starts background tasks that run until
    /// [`Jobs::shutdown`]. Must be called within a Tokio runtime.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable. No tasks are left running in that case.
    pub async fn build(self) -> Result<Jobs, StoreError> {
        Node::start(self.store, self.clock, self.settings).await.map(Jobs::new)
    }
}

/// An operation to run once, identified by a name, a scope and a key.
///
/// The name becomes the scope source `job:NAME`. A job therefore collides neither with another
/// consumer of the same message nor with an HTTP request that has the same scope value and key.
///
/// # Example
///
/// ```
/// use std::time::Duration;
/// use oncekey_engine::Job;
///
/// let job = Job::new("send-invoice", "acc-1", "message-7")?
///     .input(r#"{"amount":12}"#)
///     .ttl(Duration::from_hours(14 * 24));
/// # Ok::<_, oncekey_engine::InvalidJobError>(())
/// ```
#[derive(Clone)]
pub struct Job {
    name: Arc<str>,
    scope: Scope,
    key: Key,
    input: Bytes,
    policy: Arc<Policy>,
    transactions: Option<Arc<dyn TransactionalStore>>,
}

impl Job {
    /// Creates a job with no input and the default policy. `scope` is typically an account, tenant
    /// or queue, and `key` a message ID.
    ///
    /// # Errors
    ///
    /// Fails if the scope or key is empty, or an argument is too long or has an invalid character.
    pub fn new(name: &str, scope: &str, key: &str) -> Result<Self, InvalidJobError> {
        let source = format!("job:{name}");
        // The source name must satisfy the same limits as a scope value.
        Scope::new("job", &source)?;
        let scope = Scope::new(&source, scope)?;
        let key = Key::from_decoded(key)?;
        let name: Arc<str> = name.into();
        let policy = Arc::new(Policy { route: Arc::clone(&name), ..Policy::default() });
        Ok(Self { name, scope, key, input: Bytes::new(), policy, transactions: None })
    }

    /// Sets the input. Reusing the key with different input bytes is a [`JobError::Mismatch`]. Only a
    /// hash of the input is stored.
    #[must_use]
    pub fn input(self, input: impl Into<Bytes>) -> Self {
        Self { input: input.into(), ..self }
    }

    /// Sets how long the result is retained. After that, the job runs again. The default is 48 hours.
    #[must_use]
    pub fn ttl(mut self, ttl: Duration) -> Self {
        Arc::make_mut(&mut self.policy).timing.ttl = ttl;
        self
    }

    /// Replaces the whole policy, including timeouts, the TTL and the maximum stored result size.
    /// [`Policy::transactional`] applies only to HTTP routes and is ignored.
    #[must_use]
    pub fn policy(self, policy: impl Into<Arc<Policy>>) -> Self {
        let mut policy = policy.into();
        if policy.transactional {
            Arc::make_mut(&mut policy).transactional = false;
        }
        Self { policy, ..self }
    }

    /// Commits the record atomically with the writes made through [`Attempt::transaction`]. Any
    /// handler error or panic then results in [`JobError::NotExecuted`].
    #[must_use]
    pub fn transactional(self, transactions: impl TransactionalStore) -> Self {
        Self { transactions: Some(Arc::new(transactions)), ..self }
    }

    fn fingerprint(&self, recipe: &Recipe) -> Fingerprint {
        let request = RequestParts {
            method: &Method::POST,
            path: &self.name,
            query: None,
            headers: &HeaderMap::new(),
            body: &Body::unencoded(&self.input),
        };
        Fingerprint::compute(&request, recipe)
    }
}

impl fmt::Debug for Job {
    /// Omits the scope, key and input to keep them out of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Job").field("name", &self.name).finish_non_exhaustive()
    }
}

/// An invalid argument to [`Job::new`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InvalidJobError {
    /// The scope or the job name is invalid.
    #[error(transparent)]
    Scope(#[from] ScopeError),
    /// The key is invalid.
    #[error(transparent)]
    Key(#[from] KeyError),
}

/// The result of a job that completed in this or an earlier call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobOutput {
    result: Option<Bytes>,
    replayed: bool,
}

impl JobOutput {
    /// Returns the handler's result, or `None` on a replay if the result was not stored, usually
    /// because it exceeded the policy's `max_response`.
    pub fn result(&self) -> Option<&Bytes> {
        self.result.as_ref()
    }

    /// Returns whether another call executed the job.
    pub fn is_replayed(&self) -> bool {
        self.replayed
    }
}

/// The reason why [`Jobs::run`] has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum JobError {
    /// This or another call is still executing the job.
    #[error("the job is still running")]
    InProgress,
    /// The job had no effect. The next call runs it again.
    #[error("the job was not executed")]
    NotExecuted,
    /// The concurrency limit was reached or the node has shut down. The job did not start.
    #[error("too many operations are running")]
    Overloaded,
    /// The scope reached its record quota. The job did not start.
    #[error("the scope has reached its record quota")]
    QuotaExceeded,
    /// The store failed. This call had no effect.
    #[error("the store is unavailable")]
    StoreUnavailable,
    /// The key was already used with different input.
    #[error("the key was already used with different input")]
    Mismatch,
    /// The job may or may not have taken effect.
    #[error("the outcome of the job is unknown")]
    Unknown {
        /// Whether a retry can settle the outcome, because the job is transactional or its policy
        /// allows another attempt. Otherwise an operator must resolve the record.
        recoverable: bool,
    },
    /// The record is corrupt or its encryption key is missing.
    #[error("the job's record cannot be read")]
    Unreadable,
    /// Only one of the store and the job's transactions is encrypted. The job did not start.
    #[error("cannot run the job: use `EncryptedStore` and `EncryptedTransactions` together, or neither")]
    PartialEncryption,
}

impl JobError {
    /// Returns whether running the same job later can succeed without an operator's help.
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::InProgress | Self::NotExecuted | Self::Overloaded | Self::QuotaExceeded | Self::StoreUnavailable => {
                true
            }
            Self::Unknown { recoverable } => *recoverable,
            Self::Mismatch | Self::Unreadable | Self::PartialEncryption => false,
        }
    }
}

async fn execute<H, F, R, E>(handler: Arc<H>, attempt: Attempt) -> ExecutionResult<Bytes>
where
    H: Fn(Attempt) -> F + Send + Sync + 'static,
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
    ExecutionResult::Responded { original: result, response, class: ResponseClass::Completed, conclusive: true }
}

fn classify_error(error: &(dyn Error + Send + Sync + 'static)) -> ExecutionResult<Bytes> {
    match NotExecuted::find(error) {
        Some(proof) => ExecutionResult::NotExecuted(proof.clone()),
        None => ExecutionResult::Ambiguous(Cause::HandlerFailed, error.to_string()),
    }
}

fn shared_result(outcome: SharedOutcome) -> Result<JobOutput, JobError> {
    match outcome {
        // A retryable response belongs to a failed execution, so it is not a result.
        SharedOutcome::NotExecuted | SharedOutcome::NotCommitted | SharedOutcome::Replayed { retryable: true, .. } => {
            Err(JobError::NotExecuted)
        }
        SharedOutcome::Replayed { response, .. } => match &response.body {
            RecordedBody::Stored(result) => Ok(JobOutput { result: Some(result.clone()), replayed: true }),
            RecordedBody::NotStored => Ok(JobOutput { result: None, replayed: true }),
            RecordedBody::Encrypted(_) => Err(JobError::Unreadable),
        },
        SharedOutcome::InProgress | SharedOutcome::Accepted { .. } => Err(JobError::InProgress),
        SharedOutcome::Mismatch => Err(JobError::Mismatch),
        SharedOutcome::Unknown { recoverable } => Err(JobError::Unknown { recoverable }),
        SharedOutcome::Overloaded => Err(JobError::Overloaded),
        SharedOutcome::QuotaExceeded => Err(JobError::QuotaExceeded),
        SharedOutcome::StoreUnavailable => Err(JobError::StoreUnavailable),
        SharedOutcome::Unreadable => Err(JobError::Unreadable),
    }
}
