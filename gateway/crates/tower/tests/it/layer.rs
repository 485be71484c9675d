//! Tests the layer with a scripted inner service and the memory store. The store conformance suite
//! covers the other stores, and the gateway tests cover wire-level HTTP.

mod bodies;
mod budget;
mod compression;
mod cors;
mod declared_outcomes;
mod duplicates;
mod fail_open;
mod forward_auth;
mod frameworks;
mod grpc;
mod harness;
mod hosts;
mod identity;
mod jsonrpc;
mod key_sources;
mod keys;
mod lifecycle;
mod long_operations;
mod middleware;
mod outcomes;
mod privacy;
mod problems;
mod profiles;
mod readiness;
mod recipes;
mod redirects;
mod replays;
mod request_metrics;
mod requests;
mod response_options;
mod routes;
mod scopes;
mod shadow;
mod streams;
mod trailers;
