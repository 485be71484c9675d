//! The server span for each request.

use http::{Method, Request, Response};
use oncekey_proxy::ProxyService;
use oncekey_proxy::server::{ClientBody, HttpService, ServiceFuture};
use oncekey_tower::SPAN_TARGET;
use oncekey_tower::{ReplaySpan, ResponseBody};
use tracing::field::Empty;
use tracing::{Instrument as _, Span};
use tracing_opentelemetry::OpenTelemetrySpanExt as _;

use super::context::{extract, link_context};

/// Wraps each request in a span. If tracing is disabled, it calls the inner service directly.
pub(crate) struct Traced {
    pub(crate) inner: ProxyService,
}

impl HttpService for Traced {
    fn call(&self, request: Request<ClientBody>) -> ServiceFuture {
        if !super::is_enabled() {
            return self.inner.call(request);
        }
        let span = server_span(request.method());
        // This only fails if the span has already started.
        let _ = span.set_parent(extract(request.headers()));
        let future = span.in_scope(|| self.inner.call(request));
        let request_span = span.clone();
        let future = async move {
            let mut result = future.await;
            record_response(&request_span, &mut result);
            result
        };
        Box::pin(future.instrument(span))
    }
}

/// Creates the request span. The path is omitted because it may contain sensitive data; the layer
/// records the route and outcome instead.
fn server_span(method: &Method) -> Span {
    const STANDARD_METHODS: [Method; 9] = [
        Method::CONNECT,
        Method::DELETE,
        Method::GET,
        Method::HEAD,
        Method::OPTIONS,
        Method::PATCH,
        Method::POST,
        Method::PUT,
        Method::TRACE,
    ];
    // OpenTelemetry's HTTP conventions use `_OTHER` for nonstandard methods.
    let method = STANDARD_METHODS.iter().find(|known| *known == method).map_or("_OTHER", Method::as_str);
    tracing::info_span!(
        target: SPAN_TARGET,
        "request",
        otel.name = method,
        otel.kind = "server",
        otel.status_code = Empty,
        http.request.method = method,
        http.response.status_code = Empty,
        oncekey.route = Empty,
        oncekey.outcome = Empty,
        oncekey.operation_id = Empty,
    )
}

fn record_response<E>(span: &Span, result: &mut Result<Response<ResponseBody>, E>) {
    let Ok(response) = result else {
        span.record("otel.status_code", "ERROR");
        return;
    };
    span.record("http.response.status_code", response.status().as_u16());
    if response.status().is_server_error() {
        span.record("otel.status_code", "ERROR");
    }
    // If the response is a replay, link its span to the span of the original execution.
    if let Some(replay) = response.extensions_mut().remove::<ReplaySpan>()
        && let Some(execution) = replay.execution
    {
        replay.span.add_link(link_context(execution));
    }
}
