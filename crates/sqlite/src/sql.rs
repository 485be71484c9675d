//! SQL fragments that several statements share. `schema/tables.sql` describes the tables.

use std::sync::LazyLock;

/// The text of a statement that is assembled from fragments on first use.
pub(crate) type Statement = LazyLock<String>;

/// The condition of the partial index `records_open`. SQLite uses that index only if a query repeats
/// this condition, even where a narrower one follows.
pub(crate) const IS_OPEN: &str = "state IN ('processing', 'unknown')";
