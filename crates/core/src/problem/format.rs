//! Configurable parts of a problem response: the status profile and the `type` prefix.

use http::StatusCode;

use super::code::Code;
use super::profile::Profile;

/// The default prefix of a problem's `type`. The `problem_type_base` setting overrides it.
pub const DEFAULT_TYPE_BASE: &str = "urn:oncekey:problem:";

/// The value of [`ProblemFormat::in_progress`] while neither the profile nor the application has chosen a status. It is
/// never sent.
const NOT_CHOSEN: StatusCode = StatusCode::PROCESSING;

/// How a route formats its problems.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProblemFormat {
    /// The status profile.
    pub profile: Profile,
    /// Set this to choose the status of `in-progress`: 202, 409, 423, 425 or 503.
    ///
    /// With [`Profile::Default`], its initial value is 102. That stands for 503, or for 202 on a route that clients can
    /// poll.
    pub in_progress: StatusCode,
    /// The prefix of the `type` member, to which the code is appended.
    pub type_base: String,
}

impl ProblemFormat {
    /// Returns the defaults for `profile`.
    pub fn new(profile: Profile) -> Self {
        let in_progress = if profile == Profile::Default { NOT_CHOSEN } else { Code::InProgress.status(profile) };
        Self { profile, in_progress, type_base: DEFAULT_TYPE_BASE.to_owned() }
    }

    /// Applies the default of a route that clients can poll, whose `in-progress` is 202 (protocol rule W2).
    #[doc(hidden)]
    pub fn prefer_polls(&mut self) {
        if self.in_progress == NOT_CHOSEN {
            self.in_progress = StatusCode::ACCEPTED;
        }
    }

    /// The HTTP status of a code.
    #[doc(hidden)]
    pub fn status(&self, code: Code) -> StatusCode {
        let is_chosen = code == Code::InProgress && self.in_progress != NOT_CHOSEN;
        if is_chosen { self.in_progress } else { code.status(self.profile) }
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
