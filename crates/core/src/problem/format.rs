//! Configurable parts of a problem response: the status profile and the `type` prefix.

use http::StatusCode;

use super::code::Code;
use super::profile::Profile;

/// The default prefix of a problem's `type`. The `problem_type_base` setting overrides it.
pub const DEFAULT_TYPE_BASE: &str = "urn:oncekey:problem:";

/// How a route formats its problems.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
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
    #[doc(hidden)]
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
