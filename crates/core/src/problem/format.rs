//! Configurable parts of a problem response: the status profile and the `type` prefix.

use http::StatusCode;

use super::code::Code;

/// The default prefix of a problem's `type`. The `problem_type_base` setting overrides it.
pub const DEFAULT_TYPE_BASE: &str = "urn:oncekey:problem:";

/// The convention that a route's clients expect. It determines the status and body of problems.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Profile {
    /// The oncekey defaults.
    #[default]
    Default,
    /// The IETF draft for the `Idempotency-Key` header.
    Ietf,
    /// The Stripe API.
    Stripe,
    /// The API of the payment provider at yookassa.ru.
    YooKassa,
    /// Senders that redeliver an event until they see a 2xx.
    Webhook,
    /// JSON-RPC 2.0, including the Model Context Protocol (MCP).
    JsonRpc,
}

impl Profile {
    /// All profiles.
    pub const ALL: [Self; 6] = [Self::Default, Self::Ietf, Self::Stripe, Self::YooKassa, Self::Webhook, Self::JsonRpc];

    /// The name used in configuration and documentation.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Default => "default",
            Self::Ietf => "ietf",
            Self::Stripe => "stripe",
            Self::YooKassa => "yookassa",
            Self::Webhook => "webhook",
            Self::JsonRpc => "jsonrpc",
        }
    }
}

/// How a route formats its problems.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProblemFormat {
    /// The status profile.
    pub profile: Profile,
    /// The status of `in-progress`: 202, 409, 423, 425 or 503.
    pub in_progress: StatusCode,
    /// The prefix of the `type` member, to which the code is appended.
    pub type_base: String,
}

impl ProblemFormat {
    /// Returns the defaults for `profile`.
    pub fn new(profile: Profile) -> Self {
        Self { profile, in_progress: Code::InProgress.status(profile), type_base: DEFAULT_TYPE_BASE.to_owned() }
    }

    /// The HTTP status of a code.
    pub fn status(&self, code: Code) -> StatusCode {
        if code == Code::InProgress { self.in_progress } else { code.status(self.profile) }
    }

    /// Whether `code` is sent as a plain 202 response instead of a problem document.
    pub(super) fn uses_accepted_status(&self, code: Code) -> bool {
        code == Code::InProgress && self.in_progress == StatusCode::ACCEPTED
    }
}

impl Default for ProblemFormat {
    fn default() -> Self {
        Self::new(Profile::Default)
    }
}
