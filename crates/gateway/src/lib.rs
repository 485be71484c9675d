//! The oncekey gateway: a reverse proxy that executes each operation once.
//!
//! This crate assembles the other crates into a running process. A request passes through:
//!
//! ```text
//! proxy server ──▶ request span ──▶ idempotency layer ──▶ upstream client
//!                                          │
//!                                   engine ──▶ store
//! ```
//!
//! - [`serve`] starts the gateway, reloads it on SIGHUP and drains it on SIGTERM or SIGINT.
//! - [`serve_dashboard`] serves only the admin listener, for applications that use the SQL interface.
//! - [`check`] reports whether it could start, without side effects.
//! - [`store_factory`] opens the gateway's store for operator commands.
//! - [`traces`] exports spans to an OpenTelemetry collector.
//!
//! # Example
//!
//! ```no_run
//! use oncekey_gateway::config::{Environment, Sources};
//!
//! # async fn example() -> Result<(), oncekey_gateway::Error> {
//! let sources = Sources {
//!     file: Some("oncekey.toml".into()),
//!     environment: Environment::from_process(),
//!     ..Sources::default()
//! };
//! oncekey_gateway::serve(sources).await
//! # }
//! ```

pub mod admin;
mod admin_server;
mod auth;
pub mod check;
pub mod cli;
pub mod config;
mod dashboard;
mod error;
mod files;
mod guarantees;
mod jwt;
mod lifecycle;
mod options;
mod process;
mod reload;
mod scopes;
mod service;
pub mod store_factory;
mod systemd;
pub mod traces;

pub use dashboard::serve_dashboard;
pub use guarantees::guarantee_levels;
pub use lifecycle::{Listeners, serve, serve_on};
pub use scopes::offline_route;
