//! OpenTelemetry (OTLP) span export and W3C Trace Context propagation.
//!
//! Tracing is disabled unless the standard `OTEL_*` variables configure a collector. When disabled,
//! a span costs one atomic load and trace headers pass through unchanged. When enabled, finished
//! spans go into a bounded queue and are dropped if it is full. A separate thread exports them, so
//! a slow or unavailable collector never affects requests.

mod context;
mod exporter;
mod request;
mod trace_id;
mod variables;

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use opentelemetry::trace::TracerProvider as _;
use opentelemetry_sdk::trace::SdkTracerProvider;
use tokio::runtime::Handle;
use tracing::{Metadata, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::{FilterExt as _, LevelFilter, filter_fn};
use tracing_subscriber::layer::{Filter, Identity};
use tracing_subscriber::registry::LookupSpan;

use crate::config::Environment;

pub(crate) use context::{execution_context, inject};
pub(crate) use request::Traced;
pub(crate) use trace_id::WithTraceId;

/// How long shutdown waits for the remaining spans to be exported.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(5);

/// Global, like the subscriber that exports the spans.
static IS_ENABLED: AtomicBool = AtomicBool::new(false);

/// The span exporter, if tracing is enabled.
pub(crate) struct Traces(Option<SdkTracerProvider>);

impl Traces {
    /// Returns a handle that exports nothing.
    pub(crate) const fn disabled() -> Self {
        Self(None)
    }

    /// Configures the exporter from the environment and runs it on `runtime`. Fails on unsupported
    /// settings. The collector does not have to be reachable yet.
    pub(crate) fn start(environment: &Environment, runtime: &Handle) -> Result<Self, String> {
        let Some(config) = variables::read(environment)? else { return Ok(Self::disabled()) };
        exporter::provider(&config, runtime).map(|provider| Self(Some(provider)))
    }

    /// Returns the layer that exports oncekey's spans. It ignores everything else.
    pub(crate) fn layer<S>(&self) -> Box<dyn Layer<S> + Send + Sync>
    where
        S: Subscriber + for<'span> LookupSpan<'span> + Send + Sync,
    {
        // An `Option` layer set to `None` would make `tracing` re-evaluate every span callsite on each use.
        let Some(provider) = &self.0 else { return Identity::new().with_filter(LevelFilter::OFF).boxed() };
        IS_ENABLED.store(true, Ordering::Relaxed);
        let layer = tracing_opentelemetry::layer()
            .with_tracer(provider.tracer("oncekey"))
            // Export only the attributes that spans record explicitly.
            .with_location(false)
            .with_threads(false)
            .with_level(false)
            .with_target(false)
            .with_tracked_inactivity(false);
        layer.with_filter(filter_fn(is_span)).boxed()
    }

    /// Returns a layer that captures the trace ID of each event accepted by `log_filter`. It must
    /// precede the log layer, and does nothing if tracing is disabled.
    pub(crate) fn trace_id_layer<S, F>(&self, log_filter: F) -> impl Layer<S> + Send + Sync + use<S, F>
    where
        S: Subscriber + for<'span> LookupSpan<'span> + Send + Sync,
        F: Filter<S> + Send + Sync + 'static,
    {
        // Disable the layer with a filter instead of wrapping it in an `Option`. An `Option` does not
        // forward `on_register_dispatch`, through which the layer gets the subscriber that it needs to
        // look up trace IDs.
        let filter: Box<dyn Filter<S> + Send + Sync> =
            if self.0.is_some() { Box::new(log_filter.or(filter_fn(is_span))) } else { Box::new(LevelFilter::OFF) };
        trace_id::TraceIdLayer::default().with_filter(filter)
    }

    /// Flushes the remaining spans, with a timeout. Blocks, and requires the runtime to still be running.
    pub(crate) fn shutdown(self) {
        if let Some(provider) = self.0
            && provider.shutdown_with_timeout(FLUSH_TIMEOUT).is_err()
        {
            tracing::warn!("could not export the remaining spans before shutdown");
        }
    }
}

/// Returns whether spans are exported.
fn is_enabled() -> bool {
    IS_ENABLED.load(Ordering::Relaxed)
}

/// Whether this is one of oncekey's spans.
pub(crate) fn is_span(metadata: &Metadata<'_>) -> bool {
    metadata.target() == oncekey_tower::SPAN_TARGET
}
