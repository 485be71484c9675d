//! The HTTP protocol for one request, independent of the framework.
//!
//! A framework's `run` calls [`Attempt::begin`], then the handler's closure, and then [`Attempt::finish`].

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderValue, Method, Response, StatusCode, Uri};
use metrics::{counter, histogram};
use oncekey_core::fingerprint::{Body, RequestParts};
use oncekey_core::policy::OUTCOME_HEADER;
use oncekey_core::problem::{Code, ProblemFormat, is_navigation};
use oncekey_core::response::{OPERATION_ID, REPLAYED, recorded_lines, retain, strip_reserved};
use oncekey_core::sql::SCOPE_SOURCE;
use oncekey_core::{Identity, Key, KeyFormat, KeySource, OperationId, Problem};
use tokio::time::Instant;

use crate::database::Database;
use crate::error::{Error, UsageKind};
use crate::milestones::Milestone;
use crate::once::Once;
use crate::operation::{ClaimOutcome, Operation};
use crate::settings::{KEY_HEADER, Settings};
use crate::settle::{Decision, settle};
use crate::sql::{NewRecord, Recorded, Statements, TableUse};
use crate::telemetry::{self, Activity};

const RETRY_AFTER: Duration = Duration::from_secs(2);

/// The limit of `oncekey._complete_raw` on the header lines, in bytes.
const MAX_HEADERS_SIZE: usize = 64 * 1024;

/// A response that oncekey sends instead of the handler's: a replay, a problem or a 500.
pub(crate) type Substitute = Box<Response<Bytes>>;

/// What oncekey keeps of a request.
pub(crate) struct Request {
    /// The route's pattern, such as `/orders/{id}`.
    pub(crate) route: Arc<str>,
    pub(crate) method: Method,
    pub(crate) uri: Uri,
    pub(crate) headers: HeaderMap,
    /// The whole body, or a part of it that already exceeds `max_request_size`.
    pub(crate) body: Bytes,
}

impl Request {
    /// Returns the response for a request that is refused before its key is known.
    pub(crate) fn reject(&self, problem: &Problem) -> Substitute {
        telemetry::count_request(&self.route, telemetry::problem_outcome(problem.code));
        self.problem_response(problem, &ProblemFormat::default())
    }

    fn problem_response(&self, problem: &Problem, format: &ProblemFormat) -> Substitute {
        telemetry::problems(&self.route, problem.code).increment(1);
        let mut response = problem.response(format, Some(RETRY_AFTER));
        if is_navigation(&self.headers) {
            problem.show_as_page(&mut response, Bytes::from);
        }
        response.into()
    }

    /// Returns the request's identity, or `None` if it has no key and needs none.
    fn identify(&self, settings: &Settings, scope: Option<String>) -> Result<Option<Identity>, Problem> {
        if self.method.is_safe() {
            return Ok(None);
        }
        // Decode the body only if the key is in it. Otherwise the size limit would also refuse requests without a key.
        let is_in_body = settings.key_from.iter().any(KeySource::is_in_body);
        let body = if is_in_body { self.decode_body(settings)? } else { Body::unencoded(&[]) };
        let Some(key) = Key::from_sources(&settings.key_from, &self.parts(&body), KeyFormat::Any)? else {
            let is_required = settings.require_key && matches!(self.method, Method::POST | Method::PATCH);
            return if is_required { Err(Problem::key_missing_from(&settings.key_from)) } else { Ok(None) };
        };
        let scope = scope.ok_or_else(|| Problem::new(Code::ScopeMissing))?;
        let scope = oncekey_core::Scope::new(SCOPE_SOURCE, &scope).map_err(|error| {
            Problem::with_detail(Code::ScopeInvalid, format!("Identify the caller with a valid scope: {error}."))
        })?;
        Ok(Some(Identity::new(settings.namespace.clone(), scope, key)))
    }

    fn decode_body(&self, settings: &Settings) -> Result<Body<'_>, Problem> {
        let limit = settings.max_request_size;
        if self.body.len() as u64 > limit {
            return Err(Problem::body_too_large(limit));
        }
        Body::decode(&self.headers, &self.body, limit).map_err(|_| Problem::decoded_too_large(limit))
    }

    fn parts<'a>(&'a self, body: &'a Body<'a>) -> RequestParts<'a> {
        RequestParts {
            method: &self.method,
            path: self.uri.path(),
            query: self.uri.query(),
            headers: &self.headers,
            body,
        }
    }
}

impl fmt::Debug for Request {
    /// Omits the headers, the query and the body, which may contain credentials. `#[instrument]` would log them.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Request").field("method", &self.method).field("route", &self.route).finish_non_exhaustive()
    }
}

/// The handler's response, as far as oncekey needs it.
pub(crate) struct Reply<'a> {
    /// Whether the handler returned it as `Ok`.
    pub(crate) is_ok: bool,
    pub(crate) status: StatusCode,
    pub(crate) headers: &'a mut HeaderMap,
    /// `None` if the body is a stream, or exceeds `max_response_size`. It is then delivered, but not stored.
    pub(crate) body: Option<&'a [u8]>,
}

/// A request whose handler may run.
pub(crate) struct Attempt<'a, D> {
    once: &'a Once<D>,
    request: Request,
    /// `None` if the request has no key, and so gets a plain transaction.
    operation: Option<Operation<'a, D>>,
    /// Counts the request as a running execution in the metrics, if it has a key.
    execution: Option<Activity>,
    claim_time: Duration,
}

impl<'a, D: Database> Attempt<'a, D> {
    /// Returns the transaction in which the handler runs, or the response to send without running it.
    /// `scope` is from [`crate::scope::encode`].
    pub(crate) async fn begin(
        once: &'a Once<D>,
        request: Request,
        scope: Option<String>,
    ) -> Result<(Self, D::Transaction), Substitute> {
        let started = Instant::now();
        if once.shared.milestones.reach(&request.route, &request.method, Milestone::MetricsDeclared) {
            telemetry::declare_route(&request.route);
        }
        let identity = request.identify(&once.settings, scope).map_err(|problem| request.reject(&problem))?;
        let operation = identity.map(|identity| Operation::new(once, Arc::clone(&request.route), identity));
        if operation.is_none() {
            telemetry::count_request(&request.route, "no_key");
        }
        let mut attempt = Self { once, request, operation, execution: None, claim_time: Duration::ZERO };
        let transaction = attempt.claim().await?;
        attempt.execution = attempt.operation.is_some().then(|| Activity::execution(&attempt.request.route));
        attempt.claim_time = started.elapsed();
        Ok((attempt, transaction))
    }

    /// Ends the transaction, and gives the reply the headers that its client gets. An error is the response to send
    /// instead.
    pub(crate) async fn finish(mut self, transaction: D::Transaction, reply: Reply<'_>) -> Result<(), Substitute> {
        self.execution = None;
        let started = Instant::now();
        let result = self.end_transaction(transaction, &reply).await;
        if self.operation.is_some() {
            let overhead = self.claim_time + started.elapsed();
            histogram!("oncekey_overhead_duration_seconds", "route" => Arc::clone(&self.request.route))
                .record(overhead);
        }
        self.add_own_headers(reply.headers);
        result
    }

    /// Begins a transaction that holds the key, if the request has one.
    async fn claim(&mut self) -> Result<D::Transaction, Substitute> {
        let Once { database, settings, sql, .. } = self.once;
        let result = match (&mut self.operation, self.request.decode_body(settings)) {
            (None, _) => sql.begin(database).await.map(ClaimOutcome::Granted),
            (Some(operation), Ok(body)) => operation.claim(&self.request.parts(&body)).await,
            (Some(_), Err(problem)) => return Err(self.reject(problem)),
        };
        match result {
            Ok(ClaimOutcome::Granted(transaction)) => Ok(transaction),
            Ok(ClaimOutcome::Completed(recorded)) => Err(self.replay(recorded)),
            Ok(ClaimOutcome::Refused(code)) => Err(self.reject(Problem::new(code))),
            Err(error) => Err(self.fail(&error, Some(Problem::new(Code::StoreUnavailable)))),
        }
    }

    async fn end_transaction(&mut self, mut transaction: D::Transaction, reply: &Reply<'_>) -> Result<(), Substitute> {
        let decision = settle(&self.once.settings.recording, reply.status, reply.headers, reply.is_ok);
        let decision = decision.map_err(|error| self.fail(&error, None))?;
        if decision == Decision::Commit {
            match self.commit(transaction, reply).await {
                // Record an error response by itself if a failed statement has undone the writes. Unlike a success, it
                // is still true without them.
                Err(Error::Usage { kind: UsageKind::TransactionAborted, .. }) if reply.status.as_u16() >= 400 => {}
                result => return result.map_err(|error| self.fail_to_commit(&error)),
            }
        } else {
            self.warn_of_lost_writes(&mut transaction, reply).await;
            // Ignore a failed rollback. It means that the connection is lost, which rolls back too.
            _ = D::rollback(transaction).await;
        }
        if decision == Decision::Release || self.operation.is_none() {
            return Ok(());
        }
        // Claim the key again to record the error, because the rollback has freed it. If a duplicate has taken the key
        // since, this request gets the duplicate's outcome, so that one key never has two.
        let transaction = self.claim().await?;
        self.record_and_commit(transaction, reply).await.map_err(|error| self.fail_to_commit(&error))
    }

    /// Commits the handler's writes.
    async fn commit(&mut self, mut transaction: D::Transaction, reply: &Reply<'_>) -> Result<(), Error> {
        let Request { route, method, .. } = &self.request;
        if self.once.shared.milestones.reach(route, method, Milestone::SuccessChecked)
            && self.once.sql.table_use::<D>(&mut transaction).await? == TableUse::None
        {
            // Only warn. If the request failed instead, each retry would repeat a write that went through the pool.
            tracing::warn!(
                %method, %route,
                "the route succeeded, but its transaction used no table; if it writes through the pool, use the \
                 closure's connection instead, or a retry after a crash will repeat those writes"
            );
        }
        self.record_and_commit(transaction, reply).await
    }

    async fn record_and_commit(&mut self, mut transaction: D::Transaction, reply: &Reply<'_>) -> Result<(), Error> {
        let Some(operation) = &mut self.operation else {
            Statements::check_not_aborted::<D>(&mut transaction).await?;
            return D::commit(transaction).await.map_err(Error::database::<D>);
        };
        let mut headers = reply.headers.clone();
        strip_reserved(&mut headers, &KEY_HEADER);
        let header_lines = recorded_lines(&headers, &self.once.settings.recording);
        let record = if header_lines.len() <= MAX_HEADERS_SIZE {
            NewRecord { status: reply.status, header_lines: &header_lines, body: reply.body }
        } else {
            NewRecord { status: reply.status, header_lines: "", body: None }
        };
        operation.commit(transaction, &record).await
    }

    /// Warns, once for each route, if the handler has written and then returned an error status as `Ok`. Its author
    /// may expect those writes to commit.
    async fn warn_of_lost_writes(&self, transaction: &mut D::Transaction, reply: &Reply<'_>) {
        let (Request { route, method, .. }, Once { sql, shared, .. }) = (&self.request, self.once);
        if reply.is_ok
            && !reply.headers.contains_key(OUTCOME_HEADER)
            && !shared.milestones.has_reached(route, method, Milestone::RollbackReported)
            && sql.table_use::<D>(transaction).await.is_ok_and(|usage| usage == TableUse::Written)
            && shared.milestones.reach(route, method, Milestone::RollbackReported)
        {
            tracing::warn!(
                %method, %route, status = reply.status.as_u16(),
                "the route returned an error status, so its writes were rolled back; to keep them, as for a declined \
                 payment, add the response header `Oncekey-Outcome: completed`"
            );
        }
    }

    fn replay(&mut self, recorded: Recorded) -> Substitute {
        let Some(body) = recorded.body else { return self.reject(Problem::response_not_stored(recorded.status)) };
        let mut response = Response::new(body);
        *response.status_mut() = recorded.status;
        *response.headers_mut() = recorded.headers;
        self.add_own_headers(response.headers_mut());
        response.headers_mut().insert(REPLAYED, HeaderValue::from_static("true"));
        response.into()
    }

    fn reject(&mut self, mut problem: Problem) -> Substitute {
        if let Some(operation) = &mut self.operation {
            operation.outcome = telemetry::problem_outcome(problem.code);
        }
        problem.operation_id = self.operation_id();
        let mut format = ProblemFormat::default();
        format.in_progress = self.once.settings.in_progress_status;
        let mut response = self.request.problem_response(&problem, &format);
        self.echo_key(response.headers_mut());
        response
    }

    /// Returns the response for a failed commit. It advises a retry only if the request has a key, because the commit
    /// may have succeeded without an answer.
    fn fail_to_commit(&mut self, error: &Error) -> Substitute {
        let detail = "The result of this request could not be confirmed; retry shortly with the same key.";
        let problem = self.operation.is_some().then(|| Problem::with_detail(Code::StoreUnavailable, detail));
        self.fail(error, problem)
    }

    /// Logs an error, and returns its response. `if_unavailable` is the problem for a database that is down, or `None`
    /// if the client must not be told to retry.
    fn fail(&mut self, error: &Error, if_unavailable: Option<Problem>) -> Substitute {
        let (route, operation) = (&self.request.route, self.operation_id().map(tracing::field::display));
        tracing::error!(%route, operation, error = error as &dyn std::error::Error, "the request's transaction failed");
        match if_unavailable {
            Some(_) if error.is_conflict() => self.reject(Problem::new(Code::NotCommitted)),
            Some(problem) if error.is_transient() => {
                counter!("oncekey_store_errors_total").increment(1);
                self.reject(problem)
            }
            // Send the error's fixed message, which names the fix. The database's own error may contain data, so it
            // goes only to the log.
            _ => {
                let mut response = Response::new(Bytes::from(error.to_string()));
                *response.status_mut() = StatusCode::INTERNAL_SERVER_ERROR;
                response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
                response.into()
            }
        }
    }

    /// Replaces the headers that only oncekey may send.
    fn add_own_headers(&self, headers: &mut HeaderMap) {
        let Some(id) = self.operation_id() else { return retain(headers, |name| name != OUTCOME_HEADER) };
        strip_reserved(headers, &KEY_HEADER);
        self.echo_key(headers);
        headers.insert(OPERATION_ID, id.into());
    }

    fn echo_key(&self, headers: &mut HeaderMap) {
        for name in self.once.settings.key_from.iter().filter_map(KeySource::header) {
            if let Some(value) = self.request.headers.get(name) {
                headers.insert(name, value.clone());
            }
        }
    }

    fn operation_id(&self) -> Option<OperationId> {
        self.operation.as_ref().map(|operation| operation.identity.id())
    }
}
