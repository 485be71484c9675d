//! Black-box checks of any HTTP API that claims to honor `Idempotency-Key`.
//!
//! This crate implements `oncekey verify`. It sends real writes to one endpoint and judges the
//! responses, without assuming that the server is oncekey.
//!
//! ```no_run
//! use oncekey_verify::{Status, Verifier};
//!
//! # async fn example() -> Result<(), oncekey_verify::UsageError> {
//! let verifier = Verifier::builder("http://127.0.0.1:8080/orders")
//!     .header("Authorization: Bearer first-caller")
//!     .header("Authorization: Bearer second-caller")
//!     .build()?;
//! let report = verifier.run().await;
//! assert!(report.error.is_none() && report.count(Status::Fail) == 0, "{report}");
//! # Ok(())
//! # }
//! ```
//!
//! A client cannot count executions. The verifier therefore starts with two *controls*: the same
//! request under two different keys. Their responses show what distinguishes two executions, such as
//! an order ID. A check that lacks the evidence for a verdict is [`Status::Inconclusive`].

mod checks;
mod client;
mod evidence;
mod fields;
mod report;
mod session;
mod target;
mod template;

use std::time::Duration;

use bytes::Bytes;
use http::HeaderName;
pub use oncekey_core::problem::Profile;

pub use report::{Check, Finding, Report, Status};
use session::{MAX_DURATION, MAX_REQUESTS, Session, Timeouts};
use target::Target;
use template::Template;

/// An invalid URL, request or header. The message never contains a header value or a query string.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct UsageError(String);

impl UsageError {
    fn new(message: impl Into<String>) -> Self {
        Self(message.into())
    }
}

/// Configures a [`Verifier`].
#[must_use]
pub struct Builder {
    url: String,
    request: Option<http::Request<Bytes>>,
    headers: Vec<String>,
    key_header: Option<HeaderName>,
    profile: Option<Profile>,
    allow_remote: bool,
    timeouts: Timeouts,
}

impl Builder {
    /// Sets the request to send. The default is a POST of a small JSON order.
    ///
    /// The URL replaces the request's host, and also its path unless the URL has none. The verifier
    /// supplies the idempotency keys.
    pub fn request(mut self, request: http::Request<Bytes>) -> Self {
        self.request = Some(request);
        self
    }

    /// Adds a header in the form `NAME: VALUE`, replacing any header of that name in the request.
    ///
    /// If a name is added twice, its second value belongs to a second caller. Without credentials,
    /// each caller gets a random `X-Account-Id`.
    pub fn header(mut self, line: impl Into<String>) -> Self {
        self.headers.push(line.into());
        self
    }

    /// Sets the header that carries the key. The default is the profile's, usually `Idempotency-Key`.
    pub fn key_header(mut self, name: HeaderName) -> Self {
        self.key_header = Some(name);
        self
    }

    /// Requires the conventions of a profile. By default, any 4xx status may reject a reused key.
    pub const fn profile(mut self, profile: Profile) -> Self {
        self.profile = Some(profile);
        self
    }

    /// Allows a host other than `localhost` or a loopback address.
    pub const fn allow_remote(mut self, allow: bool) -> Self {
        self.allow_remote = allow;
        self
    }

    /// Limits the time to connect, and the time to receive a whole response. The default is 30 seconds.
    pub const fn response_timeout(mut self, timeout: Duration) -> Self {
        self.timeouts.response = timeout;
        self
    }

    /// Limits how long a request is repeated while the server asks the client to wait. The default is
    /// 10 seconds. The duration of the slowest execution so far is added to it.
    pub const fn retry_timeout(mut self, timeout: Duration) -> Self {
        self.timeouts.retry = timeout;
        self
    }

    /// Validates the options. This does not use the network, not even to resolve the host.
    pub fn build(self) -> Result<Verifier, UsageError> {
        let target = Target::parse(&self.url)?;
        let template = Template::new(&target, self.request, &self.headers, self.key_header, self.profile)?;
        if !self.allow_remote && target.loopback_addresses().is_none() {
            return Err(UsageError(format!(
                "{} is not a loopback address, and verify sends up to {MAX_REQUESTS} real writes; pass --yes to \
                 send them",
                target.host
            )));
        }
        Ok(Verifier { target, template, timeouts: self.timeouts })
    }
}

/// Runs the checks against one endpoint.
pub struct Verifier {
    target: Target,
    template: Template,
    timeouts: Timeouts,
}

impl Verifier {
    /// Starts configuring a verifier for an `http` or `https` URL.
    pub fn builder(url: impl Into<String>) -> Builder {
        Builder {
            url: url.into(),
            request: None,
            headers: Vec::new(),
            key_header: None,
            profile: None,
            allow_remote: false,
            timeouts: Timeouts::default(),
        }
    }

    /// Describes the endpoint and the limits of a run, for display before it starts.
    pub fn plan(&self) -> String {
        format!(
            "Verifying {} with real writes.\nLimits: {MAX_REQUESTS} requests, {} seconds and 1 MiB per response, {} \
             minutes in total.",
            self.endpoint(),
            self.timeouts.response.as_secs(),
            MAX_DURATION.as_secs() / 60,
        )
    }

    /// Runs all checks in order. Dropping the future closes its connections and sends nothing more.
    pub async fn run(&self) -> Report {
        let mut session = Session::new(&self.target, &self.template, self.timeouts);
        let checks = checks::run(&mut session).await;
        Report { endpoint: self.endpoint(), checks, requests: session.requests, error: session.unreachable }
    }

    /// Returns the method and URL. The query is omitted because it may contain a credential.
    fn endpoint(&self) -> String {
        format!("{} {}{}", self.template.method, self.target.origin(), self.template.path)
    }
}
