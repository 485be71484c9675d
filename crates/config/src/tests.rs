//! Tests for loading and validating settings.

mod all_settings;
mod combinations;
mod errors;
mod precedence;
mod reference;
mod round_trip;

use super::{Environment, Flag, LoadedConfig, Purpose, Sources, resolve};

fn load_file(text: &str) -> Result<LoadedConfig, String> {
    load_with(text, Environment::default(), Vec::new())
}

fn load_with(text: &str, environment: Environment, flags: Vec<Flag>) -> Result<LoadedConfig, String> {
    let sources = Sources { file: None, flags, environment, purpose: Purpose::Serve };
    resolve(Some(("oncekey.toml", text)), &sources).map_err(|error| error.to_string())
}

fn load_error(text: &str) -> String {
    load_file(text).expect_err(text)
}

/// Returns the warnings for a file, one per line.
fn warnings(text: &str) -> String {
    let loaded = load_file(text).expect(text);
    loaded.warnings.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

#[test]
fn stores_accept_all_declarable_values() {
    let declarable: Vec<_> = crate::declarable().collect();
    assert!(!declarable.is_empty());
    for (name, value) in declarable {
        let by_postgres = oncekey_store_postgres::DeclaredSettings::default().set(name, value).is_ok();
        let by_redis = oncekey_store_redis::DeclaredSettings::default().declare(name, value).is_ok();
        assert!(by_postgres != by_redis, "exactly one store must accept {name}");
    }
}
