//! What happens to a keyed request: its route, scope and fingerprint, its outcome, and the responses to its retries.

mod bodies;
mod hosts;
mod large_responses;
mod long_operations;
mod outcomes;
mod profiles;
pub(super) mod responses;
mod routes;
pub(crate) mod scopes;
mod shadow;
mod unknowns;
mod waiters;
