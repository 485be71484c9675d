//! Derives the guarantee level from the server settings (protocol rules G1, G4).
//!
//! Redis can lose claims through eviction, a restart or a failover, and its settings determine which of
//! these are possible. Managed servers often hide settings, so the operator can declare their values in
//! oncekey's configuration.
//!
//! The result must never overstate the guarantee. An unreadable setting counts as its weakest value unless it
//! is declared. If it is both readable and declared, the weaker value applies. In a cluster, the
//! weakest master determines the level.

use std::collections::{BTreeMap, HashMap};

use oncekey_core::GuaranteeLevel;
use oncekey_store::Guarantee;

use crate::connection::RedisClient;
use crate::connection::node::Node;
use crate::connection::value::Value;
use crate::error::Error;

/// Declarable settings and their values, strongest first.
const DECLARABLE: [(&str, &[&str]); 3] = [
    ("maxmemory_policy", &["noeviction", "evicting"]),
    ("appendonly", &["yes", "no"]),
    ("appendfsync", &["always", "everysec", "no"]),
];

/// Server settings declared by the operator, for servers that do not report them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DeclaredSettings(BTreeMap<&'static str, &'static str>);

/// A declared setting has an unsupported name or value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{name} = {value}` is not a valid declaration for Redis")]
pub struct DeclarationError {
    name: String,
    value: String,
}

impl DeclaredSettings {
    /// Declares a setting, replacing any earlier value.
    pub(crate) fn set(&mut self, name: &str, value: &str) -> Result<(), DeclarationError> {
        let invalid = || DeclarationError { name: name.to_owned(), value: value.to_owned() };
        let (name, values) = DECLARABLE.into_iter().find(|(known, _)| *known == name).ok_or_else(invalid)?;
        let value = values.iter().copied().find(|known| *known == value).ok_or_else(invalid)?;
        self.0.insert(name, value);
        Ok(())
    }
}

/// The settings of one master, named as in [`DECLARABLE`]. Unreadable settings are absent.
#[derive(Clone, Debug, Default)]
struct Settings {
    values: HashMap<&'static str, String>,
    /// The number of connected replicas.
    replicas: Option<u32>,
    /// The value of `min-replicas-to-write`.
    min_replicas: Option<u32>,
}

/// See [`oncekey_store::Store::guarantee`].
pub(crate) async fn guarantee(client: &RedisClient) -> Result<Guarantee, Error> {
    let mut settings = Vec::new();
    for master in client.masters().await? {
        settings.push(read_settings(&master).await?);
    }
    let options = client.options();
    Ok(evaluate(&settings, &options.declared, options.wait_replicas))
}

/// Reads settings with CONFIG. If that is not permitted, INFO provides some of them.
async fn read_settings(master: &Node) -> Result<Settings, Error> {
    let mut settings = Settings::default();
    let info = query(master, &redis::cmd("INFO")).await?.map(Value::bytes).transpose()?.unwrap_or_default();
    let info = String::from_utf8_lossy(&info);
    let info: HashMap<&str, &str> = info.lines().filter_map(|entry| entry.split_once(':')).collect();
    let mut config = HashMap::new();
    for name in ["maxmemory-policy", "appendonly", "appendfsync", "min-replicas-to-write"] {
        let mut command = redis::cmd("CONFIG");
        command.arg("GET").arg(name);
        if let Some(reply) = query(master, &command).await?
            && let Some((_, value)) = reply.pairs()?.pop()
        {
            config.insert(name, value.text()?.to_owned());
        }
    }
    let policy = config.get("maxmemory-policy").map(String::as_str).or(info.get("maxmemory_policy").copied());
    if let Some(policy) = policy {
        let kind = if policy == "noeviction" { "noeviction" } else { "evicting" };
        settings.values.insert("maxmemory_policy", kind.to_owned());
    }
    let enabled = info.get("aof_enabled").map(|enabled| if *enabled == "1" { "yes" } else { "no" });
    if let Some(appendonly) = config.get("appendonly").map(String::as_str).or(enabled) {
        settings.values.insert("appendonly", appendonly.to_owned());
    }
    if let Some(appendfsync) = config.get("appendfsync") {
        settings.values.insert("appendfsync", appendfsync.clone());
    }
    settings.replicas = info.get("connected_slaves").and_then(|count| count.parse().ok());
    settings.min_replicas = config.get("min-replicas-to-write").and_then(|count| count.parse().ok());
    Ok(settings)
}

/// Returns `None` if the server rejects the command.
async fn query(master: &Node, command: &redis::Cmd) -> Result<Option<Value>, Error> {
    match master.send(command, false).await {
        Ok(reply) => Ok(Some(reply)),
        Err(Error::Rejected { .. }) => Ok(None),
        Err(error) => Err(error),
    }
}

/// The value of a setting that determines the guarantee.
#[derive(Clone, Copy)]
struct EffectiveSetting<'a> {
    /// `None` if the setting is neither readable nor declared.
    value: Option<&'a str>,
    /// Whether the value comes from the operator instead of a server.
    is_declared: bool,
}

/// Returns the weakest value of a setting across all masters.
fn weakest_value<'a>(
    settings: &'a [Settings],
    declared: &DeclaredSettings,
    (name, values): (&str, &[&'static str]),
) -> EffectiveSetting<'a> {
    // Higher is weaker. The known values come first, then an unrecognized one, then an unreadable one.
    let weakness = |value: Option<&str>| {
        value.map_or(values.len() + 1, |value| values.iter().position(|known| *known == value).unwrap_or(values.len()))
    };
    let declared = declared.0.get(name).copied();
    let per_master = settings.iter().map(|settings| match (settings.values.get(name).map(String::as_str), declared) {
        (Some(read), Some(declared)) if weakness(Some(declared)) > weakness(Some(read)) => (Some(declared), true),
        (Some(read), _) => (Some(read), false),
        (None, declared) => (declared, declared.is_some()),
    });
    let (value, is_declared) =
        per_master.max_by_key(|(value, _)| weakness(*value)).unwrap_or((declared, declared.is_some()));
    EffectiveSetting { value, is_declared }
}

/// Derives the guarantee from the settings of all masters.
fn evaluate(settings: &[Settings], declared: &DeclaredSettings, wait_replicas: u32) -> Guarantee {
    let [policy, appendonly, appendfsync] = DECLARABLE.map(|setting| weakest_value(settings, declared, setting));
    let mut level = GuaranteeLevel::AtMostOnceUntilFailover;
    let mut limits = Vec::new();
    let mut downgrade = |reason: String| {
        level = GuaranteeLevel::BestEffort;
        limits.push(reason);
    };
    match policy.value {
        Some("noeviction") => {}
        Some(_) => {
            downgrade("`maxmemory-policy` is not noeviction: the server evicts records when memory is full".to_owned());
        }
        None => downgrade(unreadable_setting("maxmemory-policy", "maxmemory_policy")),
    }
    match appendonly.value {
        Some("yes") => {}
        Some(_) => {
            downgrade("`appendonly` is no: a restart loses all writes that are not in a snapshot".to_owned());
        }
        None => downgrade(unreadable_setting("appendonly", "appendonly")),
    }
    match appendfsync.value {
        _ if appendonly.value != Some("yes") => {}
        Some("always") => {}
        // Each claim waits for `wait_replicas` replicas, which keep it if the master loses its last
        // second.
        Some("everysec") if wait_replicas > 0 => {}
        Some("everysec") => downgrade(
            "`appendfsync` is everysec and `wait_replicas` is 0: a host crash loses the last second of writes"
                .to_owned(),
        ),
        Some(_) => downgrade("`appendfsync` is no: a host crash loses writes that were not flushed to disk".to_owned()),
        None => downgrade(unreadable_setting("appendfsync", "appendfsync")),
    }
    let replicas = settings.iter().filter_map(|settings| settings.replicas).min();
    limits.push(match (wait_replicas, replicas) {
        (0, Some(0)) => {
            "Redis replicates asynchronously: records are lost if this server fails or is replaced".to_owned()
        }
        (0, _) => "`wait_replicas` is 0: a failover loses claims that have not reached the promoted replica".to_owned(),
        (required, Some(connected)) if connected < required => {
            format!(
                "`wait_replicas` is {required} but only {connected} replicas are connected: no claim is \
                 granted until enough connect"
            )
        }
        (_, _) => "a failover loses claims that the promoted replica has not acknowledged".to_owned(),
    });
    let min_replicas = settings.iter().map(|settings| settings.min_replicas).min().flatten();
    if wait_replicas == 0 && min_replicas.unwrap_or(0) == 0 && replicas != Some(0) {
        let found = if min_replicas.is_some() { "is 0:" } else { "cannot be read; without it," };
        limits.push(format!(
            "`min-replicas-to-write` {found} an isolated master keeps granting claims that are lost on failover"
        ));
    }
    let effective = [("maxmemory_policy", policy), ("appendonly", appendonly), ("appendfsync", appendfsync)];
    let declared_names = effective.iter().filter(|(_, setting)| setting.is_declared).map(|(name, _)| *name);
    let declared = declared_names.filter_map(|name| Some((name, *declared.0.get(name)?))).collect();
    Guarantee { level, limits, declared }
}

fn unreadable_setting(name: &str, declared_as: &str) -> String {
    format!("`{name}` cannot be read, and `{declared_as}` is not declared")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(values: &[(&'static str, &str)], replicas: u32) -> Settings {
        let values = values.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
        Settings { values, replicas: Some(replicas), min_replicas: Some(0) }
    }

    const SAFE: [(&str, &str); 3] =
        [("maxmemory_policy", "noeviction"), ("appendonly", "yes"), ("appendfsync", "always")];

    #[test]
    fn weak_settings_lower_level_and_are_reported() {
        use GuaranteeLevel::{AtMostOnceUntilFailover, BestEffort};
        // (settings that differ from `SAFE`, `wait_replicas`, expected level, text in a reported
        // limit)
        let cases: [(&[_], u32, _, &str); 6] = [
            (&[], 0, AtMostOnceUntilFailover, "asynchronously"),
            (&[("maxmemory_policy", "evicting")], 0, BestEffort, "maxmemory-policy"),
            (&[("appendonly", "no")], 0, BestEffort, "appendonly"),
            (&[("appendfsync", "no")], 1, BestEffort, "appendfsync"),
            (&[("appendfsync", "everysec")], 0, BestEffort, "everysec"),
            (&[("appendfsync", "everysec")], 1, AtMostOnceUntilFailover, "no claim is granted"),
        ];
        for (change, wait, level, expected) in cases {
            let values: Vec<_> = SAFE.iter().chain(change).copied().collect();
            let guarantee = evaluate(&[settings(&values, 0)], &DeclaredSettings::default(), wait);
            assert_eq!(guarantee.level, level, "{change:?}");
            assert!(guarantee.limits.iter().any(|reason| reason.contains(expected)), "{guarantee:?}");
        }
    }

    #[test]
    fn unreadable_setting_is_not_reported_with_a_value() {
        let limits = evaluate(&[Settings::default()], &DeclaredSettings::default(), 0).limits;
        assert!(limits.iter().any(|limit| limit.contains("`min-replicas-to-write` cannot be read")), "{limits:?}");
    }

    #[test]
    fn weakest_master_determines_level() {
        let weak: Vec<_> = SAFE.iter().chain(&[("appendfsync", "no")]).copied().collect();
        let guarantee = evaluate(&[settings(&SAFE, 1), settings(&weak, 1)], &DeclaredSettings::default(), 1);
        assert_eq!(guarantee.level, GuaranteeLevel::BestEffort);
    }

    #[test]
    fn declarations_fill_gaps_but_never_override_weaker_settings() {
        let mut declared = DeclaredSettings::default();
        for (name, value) in SAFE {
            declared.set(name, value).expect("valid declaration");
        }
        let assumed = evaluate(&[Settings::default()], &declared, 0);
        assert_eq!(assumed.level, GuaranteeLevel::AtMostOnceUntilFailover);
        assert_eq!(assumed.declared, BTreeMap::from(SAFE));
        assert_eq!(evaluate(&[Settings::default()], &DeclaredSettings::default(), 0).level, GuaranteeLevel::BestEffort);
        let read = evaluate(&[settings(&[("appendonly", "no")], 0)], &declared, 0);
        assert_eq!(read.level, GuaranteeLevel::BestEffort, "{read:?}");
        assert!(DeclaredSettings::default().set("fsync", "on").is_err());
    }
}
