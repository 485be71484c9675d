//! The compatibility suite: unmodified third-party clients and frameworks, with the code and the
//! configurations of the guides. It generates the tables in `docs/reference/compatibility.md`.

mod applications;
mod clients;
mod deployments;
pub(crate) mod docs;
mod exceptions;
mod forms;
mod guides;
mod ingress;
mod matrix;
mod mcp;
mod outcomes;
mod pollers;
pub(crate) mod proxies;
mod redirects;
mod restarts;
mod retries;
mod retry_libraries;
mod sdk_errors;
mod vendors;
mod walkthroughs;

/// The directory of the applications and client drivers.
const PROGRAMS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/compatibility");
