//! Derives the guarantee level from the database settings and file system (protocol rules G1, G5).

use std::collections::BTreeMap;
use std::path::Path;

use oncekey_core::{GuaranteeLevel, RecordId};
use oncekey_store::Guarantee;

use crate::error::Error;
use crate::filesystem;
use crate::writer::{Operation, Transaction};

/// The value of `PRAGMA synchronous = FULL`. Higher values are stricter.
const FULL: i64 = 2;

/// Reads the durability settings of the writer's connection.
pub(crate) struct ReadSettings;

pub(crate) struct Settings {
    synchronous: i64,
    journal: String,
}

impl Operation for ReadSettings {
    type Output = Settings;

    fn record_id(&self) -> Option<RecordId> {
        None
    }

    fn run(&self, transaction: &mut Transaction<'_>) -> Result<Settings, Error> {
        let connection = transaction.connection();
        Ok(Settings {
            synchronous: connection.pragma_query_value(None, "synchronous", |row| row.get(0))?,
            journal: connection.pragma_query_value(None, "journal_mode", |row| row.get(0))?,
        })
    }
}

impl Settings {
    /// Returns the guarantee level and the reasons, if any, why it is below `at_most_once`.
    pub(crate) fn guarantee(&self, path: &Path) -> Guarantee {
        let mut limits = Vec::new();
        if self.synchronous < FULL {
            limits.push("`PRAGMA synchronous` is below FULL: a power failure loses recent commits".to_owned());
        }
        if self.journal != "wal" {
            limits.push(format!("`PRAGMA journal_mode` is {} instead of wal", self.journal));
        }
        if let Some(file_system) = filesystem::describe_if_non_durable(path) {
            limits.push(format!("the database file {} is on {file_system}", path.display()));
        }
        let level = if limits.is_empty() { GuaranteeLevel::AtMostOnce } else { GuaranteeLevel::BestEffort };
        Guarantee { level, limits, declared: BTreeMap::new() }
    }
}
