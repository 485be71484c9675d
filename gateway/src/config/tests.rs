//! Tests for loading and validating settings.

mod all_settings;
mod combinations;
mod errors;
mod guides;
mod precedence;
mod profiles;
mod round_trip;
mod schema;

use super::{Config, Environment, Flag, Purpose, Sources, load_str};

fn load_file(text: &str) -> Result<Config, String> {
    load_with(text, Environment::default(), Vec::new())
}

fn load_with(text: &str, environment: Environment, flags: Vec<Flag>) -> Result<Config, String> {
    let sources = Sources { file: None, flags, environment, purpose: Purpose::Serve };
    load_str("oncekey.toml", text, &sources).map_err(|error| error.to_string())
}

fn load_error(text: &str) -> String {
    load_file(text).expect_err(text)
}

/// Returns the warnings for a file, one per line.
fn warnings(text: &str) -> String {
    let loaded = load_file(text).expect(text);
    loaded.warnings.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}
