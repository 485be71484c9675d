//! [`Database`](crate::Database) for the pools of the supported drivers.
//!
//! Each version of a driver has a feature of its own, so supporting a new version breaks no application.

#[cfg(any(feature = "deadpool-postgres-0_14", feature = "deadpool-postgres-0_15"))]
pub mod deadpool_postgres;
#[cfg(feature = "diesel-async-0_10")]
mod diesel_async;
#[cfg(any(feature = "deadpool-postgres-0_14", feature = "deadpool-postgres-0_15", feature = "diesel-async-0_10"))]
mod guard;
#[cfg(any(feature = "sea-orm-1", feature = "sea-orm-2"))]
mod sea_orm;
#[cfg(any(feature = "sqlx-0_8", feature = "sqlx-0_9"))]
mod sqlx;
