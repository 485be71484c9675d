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
//! [`run`] starts the gateway, reloads it on SIGHUP and drains it on SIGTERM or SIGINT.

mod error;
mod files;
mod guarantees;
mod jwt;
mod lifecycle;
mod probe;
mod process;
mod reload;
mod scopes;
mod service;
pub mod store_factory;
mod tap;
pub mod traces;

pub use error::GatewayError;
pub use files::{FileError, check_jwks_file, load_tls};
pub use guarantees::{check_requirements, guarantee_levels};
pub use jwt::check_jwks;
pub use lifecycle::{Listeners, admin_access, run};
pub use scopes::offline_route;
pub use service::check_upstream;
