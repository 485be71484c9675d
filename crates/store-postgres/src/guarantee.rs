//! Derives the guarantee level from the server's settings (protocol rules G1 and G4).
//!
//! An unreadable setting is assumed to have its weakest value unless it is declared. If a setting
//! is both readable and declared, the weaker value applies.
//!
//! A *declared* value is one that the operator states in oncekey's configuration. From strongest to
//! weakest, the levels are `AtMostOnce`, `AtMostOnceUntilFailover` (a failover can lose records) and
//! `BestEffort` (a crash can).

use std::collections::{BTreeMap, HashMap};

use oncekey_core::GuaranteeLevel;
use oncekey_store::Guarantee;
use tokio_postgres::Row;

use crate::connection::Session;
use crate::error::PgError;

/// Declarable settings and their values, strongest first. All but `standbys` are PostgreSQL settings.
const DECLARABLE: [(&str, &[&str]); 4] = [
    ("fsync", &["on", "off"]),
    ("full_page_writes", &["on", "off"]),
    ("synchronous_commit", &["remote_apply", "on", "remote_write", "local", "off"]),
    ("standbys", &["none", "synchronous", "asynchronous"]),
];

/// Reads the relevant settings as they apply to the store's connections.
const SETTINGS: &str = "SELECT name, setting FROM pg_settings WHERE name IN \
    ('fsync', 'full_page_writes', 'synchronous_commit', 'synchronous_standby_names', 'transaction_read_only')";

/// Counts connected standbys and disconnected ones with a replication slot. Unprivileged roles see
/// the rows but not their state.
const STANDBYS: &str = "SELECT \
    (SELECT count(*) FROM pg_stat_replication WHERE state IS DISTINCT FROM 'backup') + \
    (SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT active)";

/// Server settings declared by the operator, for use when they cannot be read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DeclaredSettings(BTreeMap<&'static str, &'static str>);

/// A declared setting has an unsupported name or value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("cannot declare `{name} = {value}` for PostgreSQL")]
pub struct DeclarationError {
    name: String,
    value: String,
}

impl DeclaredSettings {
    /// Declares a setting, replacing any earlier value.
    pub(crate) fn set(&mut self, name: &str, value: &str) -> Result<(), DeclarationError> {
        let invalid = || DeclarationError { name: name.to_owned(), value: value.to_owned() };
        let &(setting, allowed_values) = DECLARABLE.iter().find(|(setting, _)| *setting == name).ok_or_else(invalid)?;
        let &allowed_value = allowed_values.iter().find(|allowed| **allowed == value).ok_or_else(invalid)?;
        self.0.insert(setting, allowed_value);
        Ok(())
    }
}

/// Settings read from the server, including `standbys`. Unreadable settings are absent.
#[derive(Debug, Default)]
pub(crate) struct Settings(HashMap<String, String>);

pub(crate) async fn read(session: &Session) -> Result<Settings, PgError> {
    let mut values = HashMap::new();
    for row in read_if_permitted(session, SETTINGS).await? {
        values.insert(row.try_get(0)?, row.try_get(1)?);
    }
    let standbys = read_if_permitted(session, STANDBYS).await?.first().map(|row| row.try_get(0)).transpose()?;
    Ok(Settings::new(values, standbys))
}

/// Returns no rows if the server rejects the query.
async fn read_if_permitted(session: &Session, sql: &str) -> Result<Vec<Row>, PgError> {
    match session.read(sql, &[]).await {
        Err(failure) if failure.rejection_code().is_some() => Ok(Vec::new()),
        result => result,
    }
}

/// The value that applies, and whether it comes from a declaration.
struct EffectiveSetting<'a> {
    value: Option<&'a str>,
    is_declared: bool,
}

impl<'a> EffectiveSetting<'a> {
    /// Picks the weaker of the server's value and the declared value.
    fn new(read: Option<&'a str>, declared: Option<&'static str>, values: &[&str]) -> Self {
        // Unrecognized values rank as the weakest.
        let weakness = |value: &str| values.iter().position(|known| *known == value).unwrap_or(values.len());
        match (read, declared) {
            (Some(read), Some(declared)) if weakness(read) < weakness(declared) => {
                Self { value: Some(declared), is_declared: true }
            }
            (Some(read), _) => Self { value: Some(read), is_declared: false },
            (None, declared) => Self { value: declared, is_declared: declared.is_some() },
        }
    }
}

impl Settings {
    /// `standbys` is the number of standbys, or `None` if the role cannot read it.
    fn new(mut values: HashMap<String, String>, standbys: Option<i64>) -> Self {
        let has_synchronous = values.get("synchronous_standby_names").map(|names| !names.trim().is_empty());
        let kind = match (has_synchronous, standbys) {
            (Some(true), _) => Some("synchronous"),
            (_, Some(0)) => Some("none"),
            (Some(false), Some(_)) => Some("asynchronous"),
            (None, _) | (_, None) => None,
        };
        if let Some(kind) = kind {
            values.insert("standbys".to_owned(), kind.to_owned());
        }
        Self(values)
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// Returns the guarantee level, the settings that limit it, and the declarations it depends on.
    pub(crate) fn guarantee(&self, declared: &DeclaredSettings) -> Guarantee {
        let effective: HashMap<_, _> = DECLARABLE
            .iter()
            .map(|(name, values)| (*name, EffectiveSetting::new(self.get(name), declared.0.get(name).copied(), values)))
            .collect();
        let value = |name: &str| effective.get(name).and_then(|setting| setting.value);
        let mut level = GuaranteeLevel::AtMostOnce;
        let mut limits = Vec::new();
        let mut lower = |to: GuaranteeLevel, reason: String| {
            level = level.min(to);
            limits.push(reason);
        };
        for (name, risk) in [
            ("fsync", "a crash of the database host can lose any record"),
            ("full_page_writes", "a crash of the database host can corrupt the tables"),
        ] {
            match value(name) {
                Some("on") => {}
                Some(other) => lower(GuaranteeLevel::BestEffort, format!("`{name}` is {other}: {risk}")),
                None => lower(GuaranteeLevel::BestEffort, unreadable_message(name)),
            }
        }
        if self.get("transaction_read_only") == Some("on") {
            lower(GuaranteeLevel::BestEffort, "the server is read-only (`transaction_read_only` is on)".to_owned());
        }
        let has_synchronous = value("standbys") == Some("synchronous");
        match value("synchronous_commit") {
            Some("on" | "remote_apply") => {}
            Some("remote_write") if has_synchronous => lower(
                GuaranteeLevel::AtMostOnceUntilFailover,
                "`synchronous_commit` is remote_write: a failover after a crash of the standby's host can \
                 lose commits"
                    .to_owned(),
            ),
            // Without synchronous standbys, both values wait for the local disk.
            Some("remote_write" | "local") if !has_synchronous => {}
            Some("local") => lower(
                GuaranteeLevel::AtMostOnceUntilFailover,
                "`synchronous_commit` is local: commits don't wait for the synchronous standbys".to_owned(),
            ),
            Some(other) => lower(
                GuaranteeLevel::BestEffort,
                format!("`synchronous_commit` is {other}: a server crash loses the last commits"),
            ),
            None => lower(GuaranteeLevel::BestEffort, unreadable_message("synchronous_commit")),
        }
        let risk = match effective.get("standbys").map(|setting| (setting.value, setting.is_declared)) {
            Some((Some("asynchronous"), false)) => {
                Some("the server has standbys and none is synchronous (`synchronous_standby_names` is empty)")
            }
            Some((Some("asynchronous"), true)) => Some("`standbys` is declared asynchronous"),
            Some((Some(_), _)) => None,
            Some((None, _)) | None => Some(
                "cannot determine whether the server has asynchronous standbys, because its replication \
                 settings cannot be read (grant pg_monitor or declare `standbys`)",
            ),
        };
        if let Some(risk) = risk {
            lower(GuaranteeLevel::AtMostOnceUntilFailover, format!("{risk}: a failover can lose the last commits"));
        }
        let is_declared = |name: &str| effective.get(name).is_some_and(|setting| setting.is_declared);
        let declared = declared.0.iter().filter(|(name, _)| is_declared(name)).map(|(name, value)| (*name, *value));
        Guarantee { level, limits, declared: declared.collect() }
    }
}

fn unreadable_message(name: &str) -> String {
    format!("`{name}` cannot be read and is not declared")
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAFE: [(&str, &str); 5] = [
        ("fsync", "on"),
        ("full_page_writes", "on"),
        ("synchronous_commit", "on"),
        ("synchronous_standby_names", ""),
        ("transaction_read_only", "off"),
    ];

    fn settings(overrides: &[(&str, &str)], standbys: Option<i64>) -> Settings {
        let values =
            SAFE.iter().chain(overrides).map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        Settings::new(values, standbys)
    }

    #[test]
    fn weak_settings_lower_level_and_are_reported() {
        use GuaranteeLevel::{AtMostOnce, AtMostOnceUntilFailover, BestEffort};
        let synchronous = ("synchronous_standby_names", "FIRST 1 (a)");
        // Server settings, number of standbys (if readable), expected level, and text of the reason.
        let cases: [(&[_], Option<i64>, _, &str); 13] = [
            (&[], Some(0), AtMostOnce, ""),
            (&[synchronous], Some(2), AtMostOnce, ""),
            (&[synchronous], None, AtMostOnce, ""),
            (&[synchronous, ("synchronous_commit", "remote_apply")], Some(1), AtMostOnce, ""),
            (&[("synchronous_commit", "local")], Some(0), AtMostOnce, ""),
            (&[("synchronous_commit", "remote_write")], Some(0), AtMostOnce, ""),
            (&[], Some(1), AtMostOnceUntilFailover, "synchronous_standby_names"),
            (&[], None, AtMostOnceUntilFailover, "pg_monitor"),
            (&[synchronous, ("synchronous_commit", "local")], Some(1), AtMostOnceUntilFailover, "local"),
            (&[synchronous, ("synchronous_commit", "remote_write")], Some(1), AtMostOnceUntilFailover, "remote_write"),
            (&[("synchronous_commit", "off")], Some(0), BestEffort, "synchronous_commit"),
            (&[("fsync", "off")], Some(0), BestEffort, "fsync"),
            (&[("full_page_writes", "off")], Some(0), BestEffort, "full_page_writes"),
        ];
        for (overrides, standbys, level, expected_text) in cases {
            let guarantee = settings(overrides, standbys).guarantee(&declared(&[]));
            assert_eq!(guarantee.level, level, "{overrides:?} {standbys:?}");
            assert_eq!(guarantee.limits.is_empty(), level == AtMostOnce, "{guarantee:?}");
            assert!(guarantee.limits.iter().all(|reason| reason.contains(expected_text)), "{guarantee:?}");
        }
    }

    #[test]
    fn unreadable_settings_count_as_weakest() {
        let guarantee = Settings::default().guarantee(&DeclaredSettings::default());
        assert_eq!((guarantee.level, guarantee.limits.len()), (GuaranteeLevel::BestEffort, 4));
    }

    fn declared(declaration: &[(&str, &str)]) -> DeclaredSettings {
        let mut declared = DeclaredSettings::default();
        for (name, value) in declaration {
            declared.set(name, value).expect("valid declaration");
        }
        declared
    }

    #[test]
    fn declaration_replaces_unreadable_setting() {
        let declaration =
            [("fsync", "on"), ("full_page_writes", "on"), ("synchronous_commit", "on"), ("standbys", "none")];
        let guarantee = Settings::default().guarantee(&declared(&declaration));
        assert_eq!((guarantee.level, guarantee.limits.len()), (GuaranteeLevel::AtMostOnce, 0));
        assert_eq!(guarantee.declared, BTreeMap::from(declaration));
        for missing in 0..declaration.len() {
            let mut rest = declaration.to_vec();
            rest.remove(missing);
            let guarantee = Settings::default().guarantee(&declared(&rest));
            assert!(guarantee.level < GuaranteeLevel::AtMostOnce, "{guarantee:?}");
        }
    }

    #[test]
    fn weaker_of_read_and_declared_applies() {
        use GuaranteeLevel::{AtMostOnce, AtMostOnceUntilFailover, BestEffort};
        let synchronous = ("synchronous_standby_names", "FIRST 1 (a)");
        // Server settings, number of standbys, declaration, expected level, and whether the
        // declaration is used.
        let cases: [(&[_], Option<i64>, _, _, bool); 9] = [
            (&[("fsync", "off")], Some(0), ("fsync", "on"), BestEffort, false),
            (&[("synchronous_commit", "off")], Some(0), ("synchronous_commit", "on"), BestEffort, false),
            (&[("synchronous_commit", "on")], Some(0), ("synchronous_commit", "remote_apply"), AtMostOnce, false),
            (&[("synchronous_commit", "of a later release")], Some(0), ("synchronous_commit", "on"), BestEffort, false),
            (&[], Some(1), ("standbys", "none"), AtMostOnceUntilFailover, false),
            (&[], Some(1), ("standbys", "synchronous"), AtMostOnceUntilFailover, false),
            (&[], Some(0), ("standbys", "asynchronous"), AtMostOnceUntilFailover, true),
            (&[synchronous], None, ("standbys", "asynchronous"), AtMostOnceUntilFailover, true),
            (&[], Some(0), ("fsync", "off"), BestEffort, true),
        ];
        for (overrides, standbys, declaration, level, uses_declaration) in cases {
            let guarantee = settings(overrides, standbys).guarantee(&declared(&[declaration]));
            assert_eq!(guarantee.level, level, "{overrides:?} {standbys:?} {declaration:?}");
            assert_eq!(!guarantee.declared.is_empty(), uses_declaration, "{guarantee:?}");
        }
    }

    #[test]
    fn rejects_invalid_declarations() {
        for (name, value) in [("fsync", "yes"), ("appendfsync", "always"), ("standbys", "")] {
            assert!(DeclaredSettings::default().set(name, value).is_err(), "{name} {value}");
        }
    }
}
