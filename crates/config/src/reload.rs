//! Decides which reloaded settings take effect and which require a restart.

use std::path::Path;

use super::diagnostic::{ConfigSource, Diagnostic};
use super::table::{Level, SETTINGS};
use super::{ConfigError, LoadedConfig, MergedConfig, Purpose, Sources, checks, ensure_no_errors, load};
use crate::config::Config;

/// The top-level settings that can be reloaded, in addition to `[defaults]` and the routes. The
/// others configure state that cannot change while operations are running.
const RELOADABLE: [&str; 21] = [
    "upstream",
    "upstream_http",
    "upstream_idle",
    "upstream_tls.ca",
    "upstream_tls.cert",
    "upstream_tls.key",
    "upstream_tls.server_name",
    "profile",
    "cache_for",
    "drain",
    "drain_delay",
    "max_inflight",
    "max_waiters_all",
    "admin.token",
    "admin.read_token",
    "jwt.jwks",
    "jwt.issuer",
    "jwt.audience",
    "jwt.leeway",
    "sweep.every",
    "sweep.batch",
];

/// The result of reloading the configuration.
#[derive(Clone, Debug)]
pub struct ReloadedConfig {
    /// The new configuration. Settings that require a restart keep their old values.
    pub loaded: LoadedConfig,
    /// The changed settings that require a restart.
    pub needs_restart: Vec<&'static str>,
}

/// Reloads all sources. Blocks on file I/O and has no side effects.
///
/// Fails if the configuration is invalid, if the file has become empty, or if the new values
/// conflict with settings that keep their old values until a restart.
pub fn reload(sources: &Sources, running: &LoadedConfig) -> Result<ReloadedConfig, ConfigError> {
    let new = load(sources)?;
    if new.file_is_blank && !running.file_is_blank {
        // An empty file is valid, but it would reset routes and scopes, so retries would execute again.
        let source = ConfigSource::WholeFile(
            sources.file.as_deref().map(Path::display).map_or_else(String::new, |path| path.to_string()).into(),
        );
        let message = "the file is now empty; it may be partially written, or a pipe that was already consumed";
        return Err(ConfigError(vec![Diagnostic::new(&source, "", message)]));
    }
    let mut merged = new.merged.clone();
    let needs_restart = restore_fixed_settings(&mut merged, &running.merged);
    if needs_restart.is_empty() {
        return Ok(ReloadedConfig { loaded: new, needs_restart });
    }
    let config = Config::build(&merged).map_err(|diagnostic| ConfigError(vec![diagnostic]))?;
    let diagnostics = match sources.purpose {
        Purpose::Serve => checks::check(&config, &merged, &sources.environment),
        Purpose::Operate => checks::Diagnostics::default(),
    };
    ensure_no_errors(diagnostics.errors)?;
    let warnings = merge_warnings(new.warnings, diagnostics.warnings);
    Ok(ReloadedConfig {
        loaded: LoadedConfig { config, warnings, merged, file_is_blank: new.file_is_blank },
        needs_restart,
    })
}

/// Restores the settings that require a restart and returns the names of those that changed.
fn restore_fixed_settings(merged: &mut MergedConfig, running: &MergedConfig) -> Vec<&'static str> {
    let mut needs_restart = Vec::new();
    for setting in SETTINGS.iter().filter(|setting| setting.level == Level::Top) {
        let name = setting.name;
        let (new, old) = (merged.top.get(name), running.top.get(name));
        if RELOADABLE.contains(&name) || new.map(|new| &new.value) == old.map(|old| &old.value) {
            continue;
        }
        needs_restart.push(name);
        match old {
            Some(old) => merged.top.insert(name, old.clone()),
            None => merged.top.remove(name),
        };
    }
    needs_restart
}

fn merge_warnings(mut warnings: Vec<Diagnostic>, extra: Vec<Diagnostic>) -> Vec<Diagnostic> {
    warnings.extend(extra);
    warnings.sort();
    warnings.dedup();
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Flag;

    /// Loads `before`, rewrites the file to `after` and reloads. `--namespace` is set both times.
    fn reload_with(before: &str, after: &str) -> Result<ReloadedConfig, String> {
        let file = tempfile::NamedTempFile::new().expect("file is accessible");
        let flag = Flag { name: "--namespace", setting: "namespace", text: "flagged".to_owned() };
        let sources = Sources { file: Some(file.path().to_owned()), flags: vec![flag], ..Sources::default() };
        std::fs::write(file.path(), before).expect("write succeeds");
        let running = load(&sources).expect(before);
        std::fs::write(file.path(), after).expect("write succeeds");
        let name = file.path().display().to_string();
        reload(&sources, &running).map_err(|error| error.to_string().replace(&name, "oncekey.toml"))
    }

    #[test]
    fn reload_applies_only_reloadable_settings() {
        let after = "listen = \"127.0.0.1:2\"\nupstream = \"http://other\"\nprofile = \"ietf\"\ndrain = \"5m\"\n\
                     max_inflight = 7\nmax_buffered = \"1MiB\"\nadmin.token = \"env:T\"\n[defaults]\nwait = \"3s\"\n[[route]]\npath = \"/a\"\n";
        let ReloadedConfig { loaded, needs_restart } =
            reload_with("listen = \"127.0.0.1:1\"\n", after).expect("valid config");
        assert_eq!(needs_restart, ["listen", "max_buffered"]);
        let config = loaded.config;
        assert_eq!((config.listen.port(), config.limits.buffered), (1, 256 << 20));
        assert!(config.admin.token.is_some());
        assert_eq!(config.upstream.url.to_string(), "http://other");
        assert_eq!((config.drain.timeout.as_secs(), config.limits.inflight), (300, 7));
        let route = &config.routes[0].route;
        assert_eq!((&*route.policy.route, route.policy.timing.wait.as_secs()), ("/a", 3));
        assert_eq!(route.response_options.style.profile.name(), "ietf");
    }

    #[test]
    fn equivalent_values_are_unchanged() {
        let needs_restart = reload_with("lease = \"60s\"\n", "\nlease = \"1m\"\nnamespace = \"beaten-by-the-flag\"\n")
            .expect("valid config")
            .needs_restart;
        assert!(needs_restart.is_empty(), "{needs_restart:?}");
    }

    #[test]
    fn reloadable_settings_exist() {
        for name in RELOADABLE {
            assert!(SETTINGS.iter().any(|setting| setting.level == Level::Top && setting.name == name), "{name}");
        }
    }

    #[test]
    fn removed_setting_reverts_to_default() {
        let ReloadedConfig { loaded, needs_restart } =
            reload_with("drain = \"5m\"\nlease = \"1m\"\n", "# all built in\n").expect("valid config");
        assert_eq!((loaded.config.drain.timeout.as_secs(), loaded.config.store.lease.as_secs()), (70, 60));
        assert_eq!(needs_restart, ["lease"]);
    }

    #[test]
    fn invalid_file_is_rejected() {
        let error = reload_with("", "drain = \"5m\"\n[defaults]\nwait = 3\n").expect_err("invalid config");
        assert!(error.starts_with("oncekey.toml:3:8: defaults.wait: 3 needs a unit"), "{error}");
        assert!(reload_with("", "not toml").expect_err("invalid config").contains("invalid TOML"));
    }

    /// This happens during a rewrite, or with a pipe: `--config <(decrypt oncekey.toml)`.
    #[test]
    fn emptied_file_is_rejected() {
        let error = reload_with("[defaults]\nscope = [\"static:us\"]\n", " \n").expect_err("empty file");
        assert!(error.starts_with("oncekey.toml: the file is now empty"), "{error}");
        reload_with("", "").expect("file was already empty");
        reload_with("", "drain = \"5m\"\n").expect("file is no longer empty");
    }

    #[test]
    fn conflict_with_retained_setting_is_rejected() {
        // The file is valid by itself, but `listen` stays at port 8080 until a restart.
        let after = "listen = \"127.0.0.1:4321\"\nupstream = \"http://127.0.0.1:8080\"\n";
        let error = reload_with("", after).expect_err("upstream loop");
        assert_eq!(
            error,
            "oncekey.toml:2:12: upstream: points to the gateway's own `listen` address, which would cause a loop"
        );
    }
}
