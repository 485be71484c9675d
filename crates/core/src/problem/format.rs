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
    /// The status of `in-progress`, if you or the profile have chosen one: 202, 409, 423, 425 or 503.
    ///
    /// [`Profile::Default`] chooses none. It then sends 503, or 202 on a route that clients can poll.
    pub in_progress: Option<StatusCode>,
    /// The prefix of the `type` member, to which the code is appended.
    pub type_base: String,
}

impl ProblemFormat {
    /// Returns the defaults for `profile`.
    pub fn new(profile: Profile) -> Self {
        let in_progress = (profile != Profile::Default).then(|| Code::InProgress.status(profile));
        Self { profile, in_progress, type_base: DEFAULT_TYPE_BASE.to_owned() }
    }

    /// Applies the default of a route that clients can poll, whose `in-progress` is 202 (protocol rule W2).
    #[doc(hidden)]
    pub fn prefer_polls(&mut self) {
        self.in_progress.get_or_insert(StatusCode::ACCEPTED);
    }

    /// The HTTP status of a code.
    #[doc(hidden)]
    pub fn status(&self, code: Code) -> StatusCode {
        self.in_progress.filter(|_| code == Code::InProgress).unwrap_or_else(|| code.status(self.profile))
    }

    /// Whether `code` is sent as a plain 202 response instead of a problem document.
    pub(super) fn uses_accepted_status(&self, code: Code) -> bool {
        self.status(code) == StatusCode::ACCEPTED
    }
}

impl Default for ProblemFormat {
    fn default() -> Self {
        Self::new(Profile::Default)
    }
}
