//! The commands other than `serve`, and what an operator does in the admin API and the dashboard.

mod admin;
mod check;
pub(super) mod copy;
mod dashboard;
mod demo;
mod operator;
mod recorded_errors;
mod tokens;
