//! Extracts W3C Trace Context from client requests and injects it into upstream requests.

use std::collections::HashMap;

use http::HeaderMap;
use oncekey_core::TraceContext;
use opentelemetry::Context;
use opentelemetry::propagation::TextMapPropagator as _;
use opentelemetry::trace::{SpanContext, SpanId, TraceContextExt as _, TraceFlags, TraceId, TraceState};
use opentelemetry_sdk::propagation::TraceContextPropagator;
use tracing::Span;
use tracing_opentelemetry::OpenTelemetrySpanExt as _;

const TRACEPARENT: &str = "traceparent";
const TRACESTATE: &str = "tracestate";

/// Returns the client's trace context, or an empty one if it is missing or invalid.
pub(super) fn extract(headers: &HeaderMap) -> Context {
    let mut parents = headers.get_all(TRACEPARENT).iter();
    let parent = parents.next().and_then(|value| value.to_str().ok()).unwrap_or_default();
    // Multiple `traceparent` headers are invalid.
    if parents.next().is_some() || parent.is_empty() {
        return Context::new();
    }
    let states: Vec<_> = headers.get_all(TRACESTATE).iter().filter_map(|value| value.to_str().ok()).collect();
    let carrier =
        HashMap::from([(TRACEPARENT.to_owned(), parent.to_owned()), (TRACESTATE.to_owned(), states.join(","))]);
    TraceContextPropagator::new().extract_with_context(&Context::new(), &carrier)
}

/// Replaces the trace headers of an outgoing request with the current span's context. If tracing is
/// disabled, the client's headers are left in place.
pub(crate) fn inject(headers: &mut HeaderMap) {
    let Some(context) = current_context() else { return };
    let mut carrier = HashMap::new();
    TraceContextPropagator::new().inject_context(&context, &mut carrier);
    for name in [TRACEPARENT, TRACESTATE] {
        match carrier.get(name).filter(|value| !value.is_empty()).and_then(|value| value.parse().ok()) {
            Some(value) => headers.insert(name, value),
            None => headers.remove(name),
        };
    }
}

/// Returns the current execution span's context to store in the record, or `None` if the span is
/// not exported.
pub(crate) fn execution_context() -> Option<TraceContext> {
    let context = current_context()?;
    let span = context.span().span_context().clone();
    let context = TraceContext::new(span.trace_id().to_bytes(), span.span_id().to_bytes())?;
    span.is_sampled().then_some(context)
}

fn current_context() -> Option<Context> {
    if !super::is_enabled() {
        return None;
    }
    let context = Span::current().context();
    context.span().span_context().is_valid().then_some(context)
}

/// Returns the span context for a link to a recorded execution.
pub(super) fn link_context(execution: TraceContext) -> SpanContext {
    let trace = TraceId::from_bytes(execution.trace_id());
    let span = SpanId::from_bytes(execution.span_id());
    let is_remote = true;
    SpanContext::new(trace, span, TraceFlags::SAMPLED, is_remote, TraceState::NONE)
}
