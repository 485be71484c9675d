//! `tracing` spans for requests and replays.
//!
//! Declare `oncekey.route`, `oncekey.outcome` and `oncekey.operation_id` as `tracing::field::Empty`
//! on the application's request span, and the layer fills them in. The route is the configured
//! pattern, and the outcome matches the label of `oncekey_requests_total`.
//!
//! The same values go to the access log, if it is enabled.

use std::sync::Arc;

use crate::engine::SPAN_TARGET;
use http::Response;
use oncekey_core::problem::Code;
use oncekey_core::{OperationId, TraceContext};
use tracing::Span;

use crate::body::ResponseBody;
use crate::telemetry::access_log::AccessLogEntry;

/// A response extension that lets a trace exporter link a replay to the original execution.
///
/// It is present only if the `replay` span is enabled. The execution is known only if the inner
/// service put a [`TraceContext`] in the extensions of the original response.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ReplaySpan {
    /// The `replay` span, which closes when this value is dropped.
    pub span: Span,
    /// The trace context of the original execution, if it was recorded.
    pub execution: Option<TraceContext>,
}

impl ReplaySpan {
    pub(crate) fn new(id: OperationId, route: &str, execution: Option<TraceContext>) -> Self {
        let span = tracing::info_span!(
            target: SPAN_TARGET,
            "replay",
            oncekey.operation_id = %id,
            oncekey.route = route,
        );
        Self { span, execution }
    }

    pub(crate) fn attach(self, response: &mut Response<ResponseBody>) {
        if !self.span.is_disabled() {
            response.extensions_mut().insert(self);
        }
    }
}

/// Reports a request to the application's span and to the access log.
pub(crate) struct RequestSpan {
    span: Span,
    access: Option<Arc<AccessLogEntry>>,
}

impl RequestSpan {
    pub(crate) fn current(access: Option<Arc<AccessLogEntry>>) -> Self {
        Self { span: Span::current(), access }
    }

    pub(crate) fn record_operation(&self, id: OperationId) {
        self.span.record("oncekey.operation_id", tracing::field::display(id));
        if let Some(access) = &self.access {
            access.set_operation(id);
        }
    }

    pub(crate) fn record_problem(&self, code: Code) {
        if let Some(access) = &self.access {
            access.set_problem(code);
        }
    }

    pub(crate) fn finish(&self, route: &str, outcome: &'static str) {
        self.span.record("oncekey.route", route);
        self.span.record("oncekey.outcome", outcome);
        if let Some(access) = &self.access {
            access.set_outcome(route, outcome);
        }
    }
}
