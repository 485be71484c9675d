//! The default settings of profiles, which are presets for conventions such as Stripe's (protocol
//! rule P6).
//!
//! They are written into the merged configuration, so `check-config` shows them with their source.
//!
//! Routes inherit the profile named in `[defaults]` or at the top level, unless they name their own. A
//! setting takes the first value found in: the route, `[defaults]` as the user wrote it, the route's
//! profile, and the built-in defaults. `apply` describes one exception.

use oncekey_core::problem::Profile;
use toml::Value;

use crate::config::diagnostic::ConfigSource;
use crate::config::layers::{Entry, Layer, Layers};
use crate::config::settings::RouteSettings;

/// Returns a profile's settings. `Route::profile` is the equivalent for the layer.
fn profile_settings(profile: Profile) -> impl Iterator<Item = (&'static str, Entry)> {
    let empty_list = || Value::Array(Vec::new());
    let values: Vec<(_, Value)> = match profile {
        Profile::Stripe => vec![("scope", vec!["stripe-account", "authorization"].into())],
        Profile::YooKassa => vec![("key_header", "Idempotence-Key".into()), ("scope", vec!["authorization"].into())],
        Profile::JsonRpc => {
            vec![("key", "optional".into()), ("release_status", vec![400, 401, 403, 404, 406, 415].into())]
        }
        Profile::Webhook => vec![
            ("key", "optional".into()),
            ("key_format", "any".into()),
            ("scope", vec!["path"].into()),
            ("release_status", vec!["3xx", "4xx", "5xx"].into()),
            ("retry_status", empty_list()),
            ("unknown_status", empty_list()),
            ("in_progress_status", 503.into()),
            ("on_unknown", "retry".into()),
            ("ttl", "45d".into()),
        ],
        _ => Vec::new(),
    };
    values.into_iter().map(move |(name, value)| (name, Entry { value, source: ConfigSource::Profile(profile.name()) }))
}

/// Returns `[defaults]` as the user wrote it, with the settings of `profile` in place of the built-in
/// values, or of all values but `ttl` if `profile_wins`. A `ttl` may be a limit on how long data is kept.
fn with_profile(written: &Layer, profile: Profile, profile_wins: bool) -> Layer {
    // A setting without a built-in value is left out, since a route with another profile could not unset it.
    let is_built_in = |name| written.contains(name) && !written.is_set(name);
    let mut layer = written.clone();
    layer
        .entries
        .extend(profile_settings(profile).filter(|(name, _)| (profile_wins && *name != "ttl") || is_built_in(*name)));
    layer
}

/// Fills in the settings of the inherited profile, and of each route that names another one.
pub(crate) fn apply(layers: &mut Layers) {
    let top = layers.top.deserialize();
    let written = layers.defaults.clone();
    let inherited = written.deserialize::<RouteSettings>().profile(&top);
    layers.defaults = with_profile(&written, inherited, false);
    for index in 0..layers.routes.len() {
        let profile = layers.route_settings(&layers.routes[index]).profile(&top);
        // Values in `[defaults]` normally win over a route's profile. The webhook and JSON-RPC profiles are the
        // exception: `[defaults]` describes the API's own clients, and could require, for example,
        // a scope header that a webhook sender never sends.
        let profile_wins = matches!(profile, Profile::Webhook | Profile::JsonRpc) && profile != inherited;
        for (name, entry) in with_profile(&written, profile, profile_wins).entries {
            if layers.defaults.get(name) != Some(&entry) {
                layers.routes[index].overrides.entries.entry(name).or_insert(entry);
            }
        }
    }
}
