//! The default settings of profiles, which are presets for conventions such as Stripe's (protocol
//! rule P6).
//!
//! [`Route::profile`] defines them. They are written into the merged configuration, so `check-config` shows them
//! with their source.
//!
//! Routes inherit the profile named in `[defaults]` or at the top level, unless they name their own. A
//! setting takes the first value found in: the route, `[defaults]` as the user wrote it, the route's
//! profile, and the built-in defaults. `apply` describes one exception.

use oncekey_core::TitleCase;
use oncekey_core::policy::{StatusSet, inherited_message_ttl};
use oncekey_core::problem::{Code, Profile};
use oncekey_tower::Route;
use oncekey_tower::policy::{OnUnknown, Policy};
use toml::Value;

use crate::config::diagnostic::ConfigSource;
use crate::config::layers::{Entry, Layer, Layers};
use crate::config::settings::RouteSettings;
use crate::config::values::Keyword as _;
use crate::config::values::quantities::DAY;

/// Returns a profile's settings: those that [`Route::profile`] changes, and those that only the gateway has.
fn profile_settings(profile: Profile) -> impl Iterator<Item = (&'static str, Entry)> {
    let (plain, preset) = (Route::all(), Route::all().profile(profile));
    let unchanged = settings_of(&plain);
    let mut values: Vec<_> = settings_of(&preset).into_iter().filter(|value| !unchanged.contains(value)).collect();
    values.extend(match profile {
        // The layer's builder always gets a scope, so only the gateway needs a default.
        Profile::Stripe => vec![("scope", vec!["stripe-account", "authorization"].into())],
        Profile::YooKassa => vec![("scope", vec!["authorization"].into())],
        // These undo what `[defaults]` may demand of the API's own clients.
        Profile::JsonRpc => vec![("key", "optional".into())],
        Profile::Webhook => vec![
            ("key", "optional".into()),
            ("key_format", "any".into()),
            ("in_progress_status", i64::from(Code::InProgress.status(profile).as_u16()).into()),
        ],
        _ => Vec::new(),
    });
    values.into_iter().map(move |(name, value)| (name, Entry { value, source: ConfigSource::Profile(profile.name()) }))
}

/// Returns the options of a route that a profile can change, as a configuration file would have them.
fn settings_of(route: &Route) -> [(&'static str, Value); 7] {
    let Policy { recording, timing, on_unknown, .. } = &**route.get_policy();
    let keyword = OnUnknown::VALUES.iter().find(|(_, value)| value == on_unknown).expect("each value has a keyword");
    [
        ("key_header", TitleCase(route.get_key_header()).to_string().into()),
        ("scope", route.get_scope().sources().collect::<Vec<_>>().into()),
        ("release_status", status_list(&recording.release_status)),
        ("retry_status", status_list(&recording.retry_status)),
        ("unknown_status", status_list(&recording.unknown_status)),
        ("on_unknown", keyword.0.into()),
        ("ttl", format!("{}d", timing.ttl.as_millis() / u128::from(DAY)).into()),
    ]
}

/// Lists statuses as numbers, and a whole class by its name, such as `"5xx"`.
fn status_list(statuses: &StatusSet) -> Value {
    let codes: Vec<_> = statuses.codes().map(i64::from).collect();
    let classes = codes.chunk_by(|first, second| first / 100 == second / 100);
    let members = classes.flat_map(|class| match class.len() {
        100 => vec![format!("{}xx", class[0] / 100).into()],
        _ => class.iter().copied().map(Value::from).collect(),
    });
    Value::Array(members.collect())
}

/// Returns `[defaults]` as the user wrote it, with the settings of `profile` in place of the built-in
/// values, or of all values if `profile_wins`. Even then, a `ttl` can lengthen the time for which webhooks are kept.
fn with_profile(written: &Layer, profile: Profile, profile_wins: bool) -> Layer {
    // A setting without a built-in value is left out, since a route with another profile could not unset it.
    let is_built_in = |name| written.contains(name) && !written.is_set(name);
    let ttl = written.deserialize::<RouteSettings>().ttl.value;
    let wins = |name| profile_wins && (name != "ttl" || inherited_message_ttl(ttl) != ttl);
    let mut layer = written.clone();
    layer.entries.extend(profile_settings(profile).filter(|(name, _)| wins(*name) || is_built_in(*name)));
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
