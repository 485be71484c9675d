//! Decides which reloaded settings take effect and which require a restart.

use crate::config::layers::{Layer, Level};
use crate::config::values::quantities::is_same_quantity;
use crate::config::{Config, ConfigError, Diagnostic, load};

/// The sections that can be reloaded, in addition to `[defaults]` and the routes.
const RELOADABLE_SECTIONS: [&str; 5] = ["upstream_tls.", "auth.", "jwt.", "sweep.", "cors."];

/// The other settings that can be reloaded. The rest configure state that cannot change while
/// operations are running.
const RELOADABLE: &[&str] = &[
    "upstream",
    "upstream_host",
    "upstream_http",
    "upstream_key_header",
    "upstream_idle_timeout",
    "profile",
    "problem_type_base",
    "access_log",
    "replay_cache_ttl",
    "shutdown_timeout",
    "shutdown_delay",
    "max_inflight",
    "max_waiters_total",
    "admin.token",
    "admin.read_token",
];

fn is_reloadable(name: &str) -> bool {
    RELOADABLE.contains(&name) || RELOADABLE_SECTIONS.iter().any(|section| name.starts_with(section))
}

impl Config {
    /// Loads the sources again. Also returns the changed settings that keep their old values until a
    /// restart. Blocks on file I/O and has no side effects.
    ///
    /// Fails if the configuration is invalid, if the file has become empty, or if the new values
    /// conflict with the old ones that are kept.
    pub(crate) fn reload(&self) -> Result<(Self, Vec<&'static str>), ConfigError> {
        let Self { mut layers, sources, warnings, .. } = load(&self.sources)?;
        if let Some(path) = sources.file.as_ref().filter(|_| layers.file_is_blank && !self.layers.file_is_blank) {
            // An empty file is valid, but it would reset routes and scopes to the defaults. The scope is
            // part of a record's identity, so retries would miss their records and execute again.
            let message = "the file is now empty; it may be partially written, or a pipe that was already consumed";
            return Err(Diagnostic::for_file(path, message.to_owned()).into());
        }
        let needs_restart = restore_fixed_settings(&mut layers.top, &self.layers.top);
        // The gateway will run with a mix of new and restored values, so validate that too.
        Ok((Self::new(layers, sources, warnings)?, needs_restart))
    }
}

/// Restores the settings that require a restart and returns the names of those that changed.
fn restore_fixed_settings(new: &mut Layer, running: &Layer) -> Vec<&'static str> {
    let mut needs_restart = Vec::new();
    for name in Level::Top.settings().map(|setting| setting.name).filter(|name| !is_reloadable(name)) {
        let old = running.get(name);
        let replaced = match old {
            Some(old) => new.entries.insert(name, old.clone()),
            None => new.entries.remove(name),
        };
        let is_unchanged = match (old, replaced) {
            (Some(old), Some(new)) => old.value == new.value || is_same_quantity(&old.value, &new.value),
            (old, new) => old.is_none() && new.is_none(),
        };
        if !is_unchanged {
            needs_restart.push(name);
        }
    }
    needs_restart
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{Flag, Sources};

    /// Loads `before`, rewrites the file to `after` and reloads. `--namespace` and `--scope` are set both times.
    fn reload_with(before: &str, after: &str) -> Result<(Config, Vec<&'static str>), String> {
        let file = tempfile::NamedTempFile::new().expect("file is accessible");
        let flag = Flag { name: "--namespace", setting: "namespace", text: "flagged".to_owned() };
        let scope = Flag { name: "--scope", setting: "scope", text: "path".to_owned() };
        let sources = Sources { file: Some(file.path().to_owned()), flags: vec![flag, scope], ..Sources::default() };
        std::fs::write(file.path(), before).expect("write succeeds");
        let running = load(&sources).expect(before);
        std::fs::write(file.path(), after).expect("write succeeds");
        let name = file.path().display().to_string();
        running.reload().map_err(|error| error.to_string().replace(&name, "oncekey.toml"))
    }

    #[test]
    fn reload_applies_only_reloadable_settings() {
        let after = r#"
            listen = "127.0.0.1:2"
            upstream = "http://other"
            profile = "ietf"
            shutdown_timeout = "5m"
            max_inflight = 7
            max_buffer_size = "1MiB"
            admin.token = "env:T"

            [defaults]
            duplicate_wait = "3s"

            [[route]]
            path = "/a"
        "#;
        let (config, needs_restart) = reload_with("listen = \"127.0.0.1:1\"\n", after).expect("valid config");
        assert_eq!(needs_restart, ["listen", "max_buffer_size"]);
        let settings = &config.settings;
        assert_eq!((settings.listen.port(), settings.max_buffer_size.value), (1, 256 * bytesize::MIB));
        assert!(settings.admin_token.is_some());
        assert_eq!(settings.describe_upstream(), "http://other");
        assert_eq!((settings.shutdown_timeout.value.as_secs(), settings.max_inflight.value), (300, 7));
        let route = &config.routes[0].route;
        assert_eq!((route.name(), route.get_policy().timing.duplicate_wait.as_secs()), ("/a", 3));
        assert_eq!(route.get_response_options().format().profile.name(), "ietf");
    }

    #[test]
    fn equivalent_values_are_unchanged() {
        let needs_restart =
            reload_with("node_lease = \"60s\"\n", "\nnode_lease = \"1m\"\nnamespace = \"overridden-by-the-flag\"\n")
                .expect("valid config")
                .1;
        assert!(needs_restart.is_empty(), "{needs_restart:?}");
    }

    #[test]
    fn changed_store_password_needs_restart() {
        let (_, needs_restart) =
            reload_with("store = 'postgres://me:old@db/x'", "store = 'postgres://me:new@db/x'").expect("valid config");
        assert_eq!(needs_restart, ["store"]);
    }

    #[test]
    fn reloadable_settings_exist() {
        for name in RELOADABLE {
            assert!(Level::Top.find(name).is_some(), "{name}");
        }
        for section in RELOADABLE_SECTIONS {
            assert!(Level::Top.settings().any(|setting| setting.name.starts_with(section)), "{section}");
        }
    }

    #[test]
    fn removed_setting_reverts_to_default() {
        let (config, needs_restart) =
            reload_with("shutdown_timeout = \"5m\"\nnode_lease = \"1m\"\n", "# all built in\n").expect("valid config");
        assert_eq!(
            (config.settings.shutdown_timeout.value.as_secs(), config.settings.node_lease.value.as_secs()),
            (70, 60)
        );
        assert_eq!(needs_restart, ["node_lease"]);
    }

    #[test]
    fn invalid_file_is_rejected() {
        let error =
            reload_with("", "shutdown_timeout = \"5m\"\n[defaults]\nduplicate_wait = 3\n").expect_err("invalid config");
        assert!(error.starts_with("oncekey.toml:3:18: defaults.duplicate_wait: 3 needs a unit"), "{error}");
        assert!(reload_with("", "not toml").expect_err("invalid config").contains("invalid TOML"));
    }

    /// This happens during a rewrite, or with a pipe: `--config <(decrypt oncekey.toml)`.
    #[test]
    fn emptied_file_is_rejected() {
        let error = reload_with("[defaults]\nscope = [\"static:us\"]\n", " \n").expect_err("empty file");
        assert!(error.starts_with("oncekey.toml: the file is now empty"), "{error}");
        reload_with("", "").expect("file was already empty");
        reload_with("", "shutdown_timeout = \"5m\"\n").expect("file is no longer empty");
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
