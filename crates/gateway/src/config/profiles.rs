//! The default settings of profiles, which are presets for conventions such as Stripe's (protocol
//! rule P6).
//!
//! They are written into the merged configuration, so `check-config` shows them with their source.
//!
//! Routes inherit the profile named in `[defaults]` or at the top level, unless they name their own. A
//! setting takes the first value found in: the route, `[defaults]` as the user wrote it, the route's
//! profile, and the built-in defaults. `apply` describes one exception for webhooks.

use http::StatusCode;
use oncekey::AsyncMode;
use oncekey_core::problem::Profile;
use toml::Value;

use crate::config::diagnostic::{ConfigSource, Diagnostic};
use crate::config::layers::{Entry, MergedConfig, RouteSection};
use crate::config::settings::{RouteSettings, Settings};

/// Returns a profile's settings. `Route::profile` is the equivalent for the library.
fn profile_settings(profile: Profile) -> impl Iterator<Item = (&'static str, Entry)> {
    let empty_list = || Value::Array(Vec::new());
    let values: Vec<(_, Value)> = match profile {
        Profile::Default | Profile::Ietf => Vec::new(),
        Profile::Stripe => vec![("scope", vec!["stripe-account", "authorization"].into())],
        Profile::YooKassa => vec![("key_header", "Idempotence-Key".into()), ("scope", vec!["authorization"].into())],
        Profile::Webhook => vec![
            ("key", "required".into()),
            ("key_format", "any".into()),
            ("scope", vec!["path"].into()),
            ("release_status", vec!["3xx", "4xx", "5xx"].into()),
            ("retry_status", empty_list()),
            ("unknown_status", empty_list()),
            ("in_progress_status", 503.into()),
            ("on_unknown", "retry".into()),
            ("async", "never".into()),
        ],
    };
    values.into_iter().map(move |(name, value)| (name, Entry { value, source: ConfigSource::Profile(profile.name()) }))
}

/// Returns the profile that applies to a route.
pub(crate) fn effective(top: &Settings, route: &RouteSettings) -> Profile {
    route.profile.unwrap_or(top.profile).value
}

/// Fills in the settings of each route's profile. Fails if a webhook route could lose events.
pub(crate) fn apply(merged: &mut MergedConfig) -> Result<(), Diagnostic> {
    let top: Settings = merged.top.deserialize();
    let written_defaults = merged.defaults.clone();
    let is_unset = |name: &str| *written_defaults.source(name) == ConfigSource::Default;
    let inherited = effective(&top, &written_defaults.deserialize());
    // Copy the inherited profile's settings into `[defaults]`, unless the user has set them. A route
    // with a different profile must not inherit these, so the loop overrides them on that route with
    // the built-in values. That is impossible for a setting without a built-in value, so such settings
    // are not copied.
    let inherited_settings =
        || profile_settings(inherited).filter(|(name, _)| is_unset(name) && written_defaults.contains(name));
    merged.defaults.entries.extend(inherited_settings());

    for index in 0..merged.routes.len() {
        let profile = effective(&top, &merged.route_settings(&merged.routes[index]));
        if profile != inherited {
            // Values in `[defaults]` normally win over a route's profile. The webhook profile is the
            // exception: `[defaults]` describes the API's own clients, and could require, for example,
            // a scope header that a webhook sender never sends.
            let from_profile =
                profile_settings(profile).filter(|(name, _)| profile == Profile::Webhook || is_unset(name));
            let built_in = inherited_settings().map(|(name, _)| (name, written_defaults.entries[name].clone()));
            // `or_insert` keeps the first value: the route's, then its profile's, then the built-in
            // one.
            for (name, entry) in from_profile.chain(built_in) {
                merged.routes[index].overrides.entries.entry(name).or_insert(entry);
            }
        }
        if profile == Profile::Webhook {
            check_webhook(merged, &merged.routes[index])?;
        }
    }
    Ok(())
}

fn check_webhook(merged: &MergedConfig, section: &RouteSection) -> Result<(), Diagnostic> {
    let route = merged.route_settings(section);
    let (name, allowed) = if route.async_mode.value != AsyncMode::Never {
        ("async", "never")
    } else if route.in_progress_status == Some(StatusCode::ACCEPTED) {
        ("in_progress_status", "409, 423, 425, 503")
    } else {
        return Ok(());
    };
    let message = format!(
        "a sender that gets 202 never redelivers the event, even if it then fails; allowed with the `webhook` \
         profile: {allowed}"
    );
    Err(merged.route_diagnostic(section, name, message))
}
