//! The PostgreSQL schema, as text: oncekey's tables and the SQL interface (protocol rules Q1 to Q8).
//!
//! The PostgreSQL store and the Python package both install this schema and run their own I/O.
//! Statements are written for the default schema, and [`Schema::qualify`] adapts them to another.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

/// The schema version. Versions 1 to 12 belong to development builds and are refused.
pub const VERSION: u32 = 13;

/// The scope source of the records that `oncekey.claim` creates.
pub const SCOPE_SOURCE: &str = "sql";

/// The advisory lock that serializes installations ("oncekey" in ASCII).
pub const INSTALL_LOCK: i64 = 0x006f_6e63_656b_6579;

const DEFAULT_NAME: &str = "oncekey";

/// The name of the PostgreSQL schema that holds all of oncekey's objects. The default is `oncekey`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schema(Box<str>);

/// The name is not a lower-case SQL identifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a schema name must be 1 to 63 characters from a-z 0-9 _ and must not start with a digit")]
pub struct InvalidSchema;

impl Schema {
    /// Rewrites a statement that names its objects as `oncekey.NAME` so that it uses this schema.
    pub fn qualify<'a>(&self, statement: &'a str) -> Cow<'a, str> {
        if &*self.0 == DEFAULT_NAME {
            Cow::Borrowed(statement)
        } else {
            Cow::Owned(statement.replace("oncekey.", &format!("\"{self}\".")))
        }
    }

    /// Returns one statement that installs the schema, or does nothing if it is installed.
    ///
    /// Concurrent runs are safe. It changes nothing and fails with SQLSTATE 55000 if it finds another
    /// version of the schema, or an old version in any other schema, whose records would be ignored.
    pub fn install_statement(&self) -> String {
        let (tables, functions) = (include_str!("sql/tables.sql"), include_str!("sql/functions.sql"));
        // The checks query `pg_class`, because `to_regclass` could answer from a cache that is older than the lock.
        let statement = format!(
            "DO $install$
DECLARE
    installed integer;
    other name;
BEGIN
PERFORM pg_advisory_xact_lock({INSTALL_LOCK});
IF EXISTS (
    SELECT FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
    WHERE relname = 'oncekey_schema' AND nspname = '{self}'
) THEN
    -- An application's role may only be allowed to call the functions.
    IF has_table_privilege('oncekey.oncekey_schema', 'SELECT') THEN
        SELECT version INTO installed FROM oncekey.oncekey_schema;
    ELSE
        installed := oncekey.schema_version();
    END IF;
    IF installed IS DISTINCT FROM {VERSION} THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = format(
            'oncekey: the schema {self} has version %s, but this release needs version {VERSION}', installed),
            HINT = 'Use the release that created it, or drop it once its records are no longer needed.';
    END IF;
    RETURN;
END IF;
SELECT nspname INTO other FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
WHERE relname = 'oncekey_schema'
    AND NOT EXISTS (SELECT FROM pg_proc WHERE pronamespace = relnamespace AND proname = 'schema_version');
IF FOUND THEN
    RAISE object_not_in_prerequisite_state
        USING MESSAGE = format('oncekey: the schema %I has records in an older format', other),
        HINT = 'Use the release that created them, or drop the tables once the records are no longer needed.';
END IF;
-- CREATE SCHEMA IF NOT EXISTS would need the CREATE privilege on the database even if the schema exists.
IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = '{self}') THEN
    CREATE SCHEMA \"{self}\";
END IF;

{tables}
{functions}
INSERT INTO oncekey.oncekey_schema (version) VALUES ({VERSION});
END $install$"
        );
        self.qualify(&statement).into_owned()
    }
}

impl Default for Schema {
    fn default() -> Self {
        Self(DEFAULT_NAME.into())
    }
}

impl FromStr for Schema {
    type Err = InvalidSchema;

    fn from_str(name: &str) -> Result<Self, InvalidSchema> {
        let is_allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_');
        let starts_with_digit = name.starts_with(|first: char| first.is_ascii_digit());
        if (1..=63).contains(&name.len()) && name.bytes().all(is_allowed) && !starts_with_digit {
            Ok(Self(name.into()))
        } else {
            Err(InvalidSchema)
        }
    }
}

impl fmt::Display for Schema {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
