//! The state of one run. Every request goes through it, so it enforces the limits.

use std::time::Duration;

use http::StatusCode;
use http::header::RETRY_AFTER;
use tokio::time::{Instant, sleep};

use crate::client::{Client, ClientError, Connection, Exchange, Response};
use crate::evidence::{Evidence, Observation};
use crate::report::Verdict;
use crate::target::Target;
use crate::template::{Request, Template};

/// The most requests that a run sends, including repetitions.
pub(crate) const MAX_REQUESTS: usize = 100;
/// A run is abandoned after this time.
pub(crate) const MAX_DURATION: Duration = Duration::from_mins(5);
/// The first pause before a request is repeated. It doubles each time.
const INITIAL_BACKOFF: Duration = Duration::from_millis(100);

#[derive(Clone, Copy)]
pub(crate) struct Timeouts {
    pub(crate) response: Duration,
    pub(crate) retry: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self { response: Duration::from_secs(30), retry: Duration::from_secs(10) }
    }
}

/// Methods return `Err` with an inconclusive verdict if the current check cannot continue.
pub(crate) struct Session<'a> {
    target: &'a Target,
    pub(crate) template: &'a Template,
    client: Client<'a>,
    retry_timeout: Duration,
    pub(crate) requests: usize,
    has_response: bool,
    /// Set once the server turns out to be unreachable. Nothing is sent after that.
    pub(crate) unreachable: Option<String>,
    pub(crate) evidence: Evidence,
    /// The status with which the API reports a successful execution.
    success_status: Option<StatusCode>,
    /// Whether the API answers a new request with 202 and delivers the result to a retry.
    pub(crate) is_async: bool,
    pub(crate) fastest_execution: Duration,
    slowest_execution: Duration,
}

impl<'a> Session<'a> {
    pub(crate) fn new(target: &'a Target, template: &'a Template, timeouts: Timeouts) -> Self {
        Self {
            target,
            template,
            client: Client::new(target, timeouts.response),
            retry_timeout: timeouts.retry,
            requests: 0,
            has_response: false,
            unreachable: None,
            evidence: Evidence::default(),
            success_status: None,
            is_async: false,
            fastest_execution: Duration::MAX,
            slowest_execution: Duration::ZERO,
        }
    }

    /// Opens a connection for one request, which counts toward the limit.
    pub(crate) async fn connect(&mut self) -> Result<Connection, Verdict> {
        if self.unreachable.is_some() {
            return Err(unreachable());
        }
        if self.requests == MAX_REQUESTS {
            return Err(Verdict::inconclusive(
                format!("The run reached its limit of {MAX_REQUESTS} requests."),
                "Use a faster endpoint or a higher rate limit, so that fewer requests have to be repeated.",
            ));
        }
        let connection = self.client.connect().await.map_err(|error| self.on_error(&error))?;
        self.requests += 1;
        Ok(connection)
    }

    pub(crate) fn start(&self, connection: Connection, request: &Request) -> Exchange {
        connection.send(self.template.to_http(request))
    }

    /// Converts the result of an exchange.
    pub(crate) fn observe(
        &mut self,
        request: &Request,
        result: Result<Response, ClientError>,
    ) -> Result<Observation, Verdict> {
        let response = result.map_err(|error| self.on_error(&error))?;
        self.has_response = true;
        Ok(Observation::new(response, &request.key))
    }

    fn on_error(&mut self, error: &ClientError) -> Verdict {
        let is_unreachable = match error {
            ClientError::Connect(_) => true,
            ClientError::NoResponse(_) => !self.has_response,
            ClientError::Body(_) => false,
        };
        if is_unreachable {
            self.unreachable = Some(format!("cannot reach {}: {error}", self.target.origin()));
            return unreachable();
        }
        Verdict::inconclusive(
            format!("A request was sent, but {error}."),
            "Look for errors in the server's log, and use a request that has a short, finite response.",
        )
    }

    /// Executes a new operation as the first caller. Returns the request and its successful response.
    pub(crate) async fn execute(&mut self) -> Result<(Request, Observation), Verdict> {
        let request = self.template.request();
        let observation = self.send(&request).await?;
        let response = &observation.response;
        if !response.is_success() {
            return Err(self.rejected(response));
        }
        if observation.was_in_progress {
            self.is_async |= response.status != StatusCode::ACCEPTED;
        } else if response.has_replay_header() {
            return Err(Verdict::inconclusive(
                "A request with a new key got a response that is marked as a replay.",
                "The API seems to take its key from somewhere else. If that is a header, name it with --key-header.",
            ));
        }
        self.success_status.get_or_insert(response.status);
        self.fastest_execution = self.fastest_execution.min(response.server_time);
        self.slowest_execution = self.slowest_execution.max(response.server_time);
        Ok((request, observation))
    }

    fn rejected(&self, response: &Response) -> Verdict {
        let advice = match response.status.as_u16() {
            300..=399 => "verify does not follow redirects. Pass the final URL.",
            401 | 403 => "Pass valid credentials with --header 'NAME: VALUE'.",
            _ if response.problem() == Some("scope-missing") => {
                "Pass the header that identifies the caller with --header 'NAME: VALUE'."
            }
            404 | 405 => "Pass the URL of an endpoint that accepts this method, such as /orders.",
            429 => "Raise the rate limit for this caller, or try again later.",
            500.. => "Look for errors in the server's log.",
            _ if self.success_status.is_some() => "Pass a request that can succeed many times with --request FILE.",
            _ => "Pass a request that the API accepts with --request FILE, and any credentials with --header.",
        };
        Verdict::inconclusive(format!("An ordinary request with a new key got {response}."), advice)
    }

    /// Sends a request, and repeats it for a limited time while the server is busy or has queued it.
    pub(crate) async fn send(&mut self, request: &Request) -> Result<Observation, Verdict> {
        self.repeat_while(request, Self::is_pending).await
    }

    /// Like [`Self::send`] for an exact duplicate, to which a conflict also means "in progress".
    pub(crate) async fn retry(&mut self, request: &Request) -> Result<Observation, Verdict> {
        self.repeat_while(request, Self::is_in_progress).await
    }

    async fn repeat_while(
        &mut self,
        request: &Request,
        is_in_progress: fn(&Self, &Response) -> bool,
    ) -> Result<Observation, Verdict> {
        let deadline = Instant::now() + self.retry_limit();
        let mut backoff = INITIAL_BACKOFF;
        let mut was_in_progress = false;
        loop {
            let connection = self.connect().await?;
            let result = self.start(connection, request).finish().await;
            let mut observation = self.observe(request, result)?;
            observation.was_in_progress = was_in_progress;
            let response = &observation.response;
            let remaining = deadline.saturating_duration_since(Instant::now());
            let in_progress = is_in_progress(self, response);
            if remaining.is_zero() || !(in_progress || is_transient(response)) {
                return Ok(observation);
            }
            let retry_after = response.retry_after().unwrap_or_default();
            if retry_after > self.retry_limit() {
                // Some APIs respond with 202 and a long polling interval as their final result.
                if response.status == StatusCode::ACCEPTED && self.success_status.is_none() {
                    return Ok(observation);
                }
                return Err(Verdict::inconclusive(
                    format!("The server responded with {response} and asked to wait {retry_after:?}."),
                    "verify does not wait that long. Raise the rate limit for this caller, or try again later.",
                ));
            }
            was_in_progress |= in_progress;
            sleep(backoff.min(remaining).max(retry_after)).await;
            backoff *= 2;
        }
    }

    pub(crate) fn retry_limit(&self) -> Duration {
        self.retry_timeout + self.slowest_execution
    }

    /// Returns whether the response says that the result is not available yet.
    fn is_pending(&self, response: &Response) -> bool {
        let is_interim = match self.success_status {
            Some(status) => status != StatusCode::ACCEPTED,
            None => response.headers.contains_key(RETRY_AFTER),
        };
        response.problem() == Some("in-progress") || (response.status == StatusCode::ACCEPTED && is_interim)
    }

    /// Returns whether the response to an exact duplicate says that the original is still running.
    pub(crate) fn is_in_progress(&self, response: &Response) -> bool {
        self.is_pending(response)
            || (matches!(response.status.as_u16(), 409 | 423 | 425) && response.problem().is_none())
    }

    /// Returns whether the response is the final result of a successful execution, or a replay of one.
    pub(crate) fn is_result(&self, response: &Response) -> bool {
        response.is_success() && !self.is_pending(response)
    }

    /// Returns whether the server refused the request for a reason other than load or a fault.
    pub(crate) fn is_refusal(response: &Response) -> bool {
        let status = response.status;
        !response.is_success()
            && (status.is_redirection() || status.is_client_error())
            && !matches!(status.as_u16(), 408 | 429)
    }
}

fn is_transient(response: &Response) -> bool {
    matches!(response.status.as_u16(), 429 | 503)
}

fn unreachable() -> Verdict {
    Verdict::inconclusive("The server is unreachable.", "Check the URL, and that the server is running.")
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn no_connection_is_opened_beyond_the_request_limit() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let target = Target::parse(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
        let template = Template::new(&target, None, &[], None, None).unwrap();
        let mut session = Session::new(&target, &template, Timeouts::default());
        for _ in 0..MAX_REQUESTS {
            assert!(session.connect().await.is_ok());
            listener.accept().await.unwrap();
        }
        assert!(session.connect().await.is_err());
        assert_eq!((session.requests, session.unreachable), (MAX_REQUESTS, None));
    }
}
