//! The defaults that profiles supply, and their precedence.
//!
//! A *profile* is a preset for a convention such as Stripe's. Explicit settings override it, except
//! that a route's own `webhook` profile wins over `[defaults]`.

use oncekey_core::ScopeSource;
use oncekey_core::problem::Profile;
use oncekey_tower::Route;

use super::{load_error, load_file, load_with};
use crate::config::{Environment, Flag};

#[test]
fn profiles_supply_defaults_that_explicit_settings_override() {
    for (text, key_header, scope) in [
        ("profile = 'stripe'", "idempotency-key", "stripe-account authorization"),
        ("[defaults]\nprofile = 'yookassa'", "idempotence-key", "authorization"),
        ("profile = 'yookassa'\n[defaults]\nkey_header = 'K'", "k", "authorization"),
        ("profile = 'yookassa'\n[[route]]\nprofile = 'ietf'", "idempotency-key", "header:X-Account-Id"),
        ("profile = 'webhook'\n[[route]]\nprofile = 'yookassa'", "idempotence-key", "authorization"),
        ("[defaults]\nscope = ['cookie:a']\n[[route]]\nprofile = 'stripe'", "idempotency-key", "cookie:a"),
        ("[defaults]\nscope = ['cookie:a']\n[[route]]\nprofile = 'webhook'", "idempotency-key", "path"),
        ("[[route]]\nprofile = 'webhook'\nscope = ['cookie:a']", "idempotency-key", "cookie:a"),
    ] {
        let loaded = load_file(text).expect(text);
        let route = &loaded.routes[0];
        let sources: Vec<_> = route.scope.iter().map(ToString::to_string).collect();
        assert_eq!((route.route.get_key_header().as_str(), &*sources.join(" ")), (key_header, scope), "{text}");
        // Printing the configuration and loading it again must not change it.
        let printed = load_file(&loaded.to_toml()).expect(text);
        assert_eq!(format!("{printed:?}"), format!("{loaded:?}"), "{text}");
    }
}

#[test]
fn library_and_gateway_profiles_agree() {
    for profile in Profile::ALL {
        let loaded = load_file(&format!("[[route]]\nprofile = '{}'", profile.name())).unwrap();
        let describe = |route: Route| format!("{:?}", route.scope(ScopeSource::Path.into()));
        assert_eq!(describe(loaded.routes[0].route.clone()), describe(Route::all().profile(profile)));
    }
}

#[test]
fn profile_flag_overrides_the_environment_and_the_file() {
    let flags = vec![Flag { name: "--profile", setting: "profile", text: "stripe".to_owned() }];
    let loaded = load_with("defaults.profile = 'ietf'", Environment::from([("ONCEKEY_PROFILE", "yookassa")]), flags);
    let loaded = loaded.unwrap();
    assert_eq!(loaded.defaults.response_options(&loaded.settings).format().profile, Profile::Stripe);
}

#[test]
fn invalid_settings_name_the_line_and_allowed_values() {
    for (text, ending) in [
        ("profile = 'webhook'\n[defaults]\nin_progress_status = 202", "profile: 409, 423, 425, 503"),
        ("[[route]]\nprofile = 'webhook'\nmin_guarantee = 'at_most_once'", "best_effort"),
        ("[cors]\norigins = ['*']\ncredentials = true", "otherwise: false"),
        ("[cors]\n\norigins = ['https://a.example/']", "SCHEME://HOST[:PORT] or \"*\""),
    ] {
        let error = load_error(text);
        assert!(error.starts_with("oncekey.toml:3:") && error.ends_with(ending), "{error}");
    }
}

#[test]
fn only_a_webhook_s_own_ttl_shortens_its_45_days() {
    for (text, days) in [
        ("profile = 'webhook'", 45),
        ("[[route]]\nprofile = 'webhook'", 45),
        ("[[route]]\nprofile = 'webhook'\nttl = '2d'", 2),
        ("defaults.ttl = '2d'\n[[route]]\nprofile = 'webhook'", 45),
        ("defaults.ttl = '90d'\n[[route]]\nprofile = 'webhook'\nttl = '2d'", 2),
        ("[defaults]\nprofile = 'webhook'\nttl = '2d'", 2),
        ("profile = 'webhook'\ndefaults.ttl = '2d'\n[[route]]\nprofile = 'webhook'", 2),
        ("defaults.ttl = '3d'\n[[route]]\nprofile = 'jsonrpc'", 3),
        ("defaults.ttl = '90d'\n[[route]]\nprofile = 'webhook'", 90),
        ("profile = 'webhook'\n[[route]]\nprofile = 'default'", 2),
    ] {
        let loaded = load_file(text).expect(text);
        assert_eq!(loaded.routes[0].route.get_policy().timing.ttl.as_secs(), days * 86_400, "{text}");
        assert_eq!(format!("{:?}", load_file(&loaded.to_toml()).expect(text)), format!("{loaded:?}"), "{text}");
    }
}
