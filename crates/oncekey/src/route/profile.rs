//! The route options that each profile implies (protocol rule P6).

use http::{HeaderName, StatusCode};
use oncekey_core::ScopeSource;
use oncekey_core::policy::{OnUnknown, StatusSet};
use oncekey_core::problem::{ProblemFormat, Profile};

use crate::route::Route;

/// # Profiles
impl Route {
    /// Adapts the route to a kind of client. Call this first, because it overwrites other options.
    ///
    /// Every profile selects the status and format of errors. In addition:
    ///
    /// - [`Profile::YooKassa`] reads the key from `Idempotence-Key`.
    /// - [`Profile::Webhook`] requires a key, uses the path as the scope and does not compare bodies
    ///   or queries. It records only a 2xx and replays it without its body. After any other result,
    ///   including an unknown one, the next delivery executes.
    ///
    /// The other profiles keep the scope that you gave the builder. Use
    /// [`ScopeExtractor::stripe`](crate::ScopeExtractor::stripe) to separate connected accounts.
    ///
    /// ```
    /// # use oncekey_core::problem::Profile;
    /// # use oncekey::Route;
    /// let route = Route::post("/webhooks/stripe").profile(Profile::Webhook).key_from(["json:/id".parse()?]);
    /// # Ok::<_, Box<dyn std::error::Error>>(())
    /// ```
    pub fn profile(mut self, profile: Profile) -> Self {
        self.response_options.format = ProblemFormat::new(profile);
        match profile {
            Profile::Default | Profile::Ietf | Profile::Stripe => self,
            Profile::YooKassa => self.key_header(HeaderName::from_static("idempotence-key")),
            Profile::Webhook => {
                self.recipe = self.recipe.without_payload();
                self.require_key().scope(ScopeSource::Path.into()).policy(|policy| {
                    // Every 3xx, 4xx and 5xx frees the key.
                    (3..=5).for_each(|class| policy.recording.release_status.insert_class(class));
                    policy.recording.retry_status = StatusSet::default();
                    policy.recording.unknown_status = StatusSet::default();
                    policy.on_unknown = OnUnknown::Retry;
                    policy.max_attempts = u32::MAX;
                })
            }
        }
    }

    pub(crate) fn is_webhook(&self) -> bool {
        self.response_options.format.profile == Profile::Webhook
    }

    /// Returns whether a request can get a 202 before its operation has finished.
    pub(crate) fn acknowledges_early(&self) -> bool {
        self.is_async() || self.response_options.format.in_progress == StatusCode::ACCEPTED
    }
}
