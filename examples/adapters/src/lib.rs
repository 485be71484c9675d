//! Implementations of `oncekey::Database` to copy. See the README.

pub mod deadpool;
pub mod diesel;
pub mod sea_orm;
pub mod sqlx;
