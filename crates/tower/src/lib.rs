//! Tower middleware that executes each keyed HTTP request once.
//!
//! Applications should depend on the `oncekey` crate, which re-exports this API along with the stores.
//!
//! [`IdempotencyLayer`] wraps any service that accepts a [`RequestBody`]. It identifies an
//! operation by key, scope and fingerprint, executes it once, and replays the recorded response to
//! retries. Requests that match no [`Route`] or omit an optional key pass through unbuffered.
//!
//! The layer reads the entire request body before claiming the key, and records the response before
//! delivering it. A partial request therefore never executes, and a retry sees the same response as
//! the first request. [`OncekeyBuilder::max_buffer_size`] limits the memory used. Event streams,
//! oversized responses and responses on routes with `stream = true` are streamed instead.
//!
//! An error from the inner service leaves the outcome `unknown`. If the service can prove that
//! nothing ran, it should include [`oncekey_engine::NotExecuted`] in the error's source chain.
//! Errors are logged, so they must not contain bodies, credentials or keys.
//!
//! A keyed request waits for the inner service to be ready just before executing. Replays and
//! waiting duplicates therefore do not count against a concurrency limit, and a readiness failure
//! counts as not executed.
//!
//! # Example
//!
//! ```
//! use http::{Request, Response};
//! use http_body_util::{BodyExt, Full};
//! use oncekey_store::MemoryStore;
//! use oncekey_tower::{BodyError, Oncekey, RequestBody, ScopeExtractor};
//! use tower::{ServiceBuilder, ServiceExt};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), BodyError> {
//! async fn place(order: Request<RequestBody>) -> Result<Response<Full<bytes::Bytes>>, BodyError> {
//!     Ok(Response::new(Full::new(order.into_body().collect().await?.to_bytes())))
//! }
//! let oncekey = Oncekey::builder(MemoryStore::default(), ScopeExtractor::authorization()).build().await?;
//! let service = ServiceBuilder::new().layer(oncekey.layer()).service_fn(place);
//! for replayed in [false, true] {
//!     let order = Request::post("/orders").header("Idempotency-Key", "k").header("Authorization", "Bearer a");
//!     let response = service.clone().oneshot(order.body(Full::<bytes::Bytes>::from("tea"))?).await?;
//!     assert_eq!(response.headers().contains_key("Idempotent-Replayed"), replayed);
//! }
//! oncekey.shutdown().await;
//! # Ok(())
//! # }
//! ```
//!
//! # Tracing
//!
//! The layer emits `tracing` spans with the target [`SPAN_TARGET`](oncekey_engine::SPAN_TARGET) as
//! children of the current span. It also fills in `oncekey.route`, `oncekey.outcome` and
//! `oncekey.operation_id` if the current span declares them. Use [`ReplaySpan`] to link a replay to
//! the original execution.
//!
//! # Features
//!
//! Enable `axum` if the layer is used inside a nested axum router. Without it, the layer matches and
//! fingerprints only the path after the prefix. The `oncekey` crate enables it by default.
//!
//! # Caveats
//!
//! - The trailers of keyed requests are dropped. Response trailers are recorded.
//! - A keyed gRPC call must send exactly one message. Its status is classified like the closest HTTP status.

// Each module imports only the modules before it in this order:
// body, route, telemetry, response, request, service, layer, builder.
mod body;
mod builder;
mod layer;
mod request;
mod response;
mod route;
mod service;
mod telemetry;

pub use body::{BodyError, RequestBody, ResponseBody};
pub use builder::{BuildError, Oncekey, OncekeyBuilder};
pub use layer::{Idempotency, IdempotencyLayer};
pub use request::auth::ForwardAuth;
pub use request::key::Inspection;
pub use response::cors::{AllowedOrigin, Cors, InvalidOriginError};
pub use response::problem_response;
pub use route::scope::{InvalidScope, ScopeExtractor};
pub use route::table::{RouteError, Routes};
pub use route::{AsyncMode, ResponseOptions, Route};
pub use telemetry::Observers;
pub use telemetry::mismatches::ScopeKeyReuse;
pub use telemetry::spans::ReplaySpan;
pub use telemetry::unmatched::UnmatchedPath;
