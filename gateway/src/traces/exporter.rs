//! Exports spans to the collector.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use opentelemetry::KeyValue;
use opentelemetry_otlp::{Protocol, SpanExporter, WithExportConfig as _, WithHttpConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::{OTelSdkError, OTelSdkResult};
use opentelemetry_sdk::trace::{SdkTracerProvider, SpanData};
use tokio::runtime::Handle;

use super::variables::{ExporterConfig, Transport};
use crate::http_client;

/// Builds a tracer provider with a batching OTLP exporter.
pub(super) fn provider(config: &ExporterConfig, runtime: &Handle) -> Result<SdkTracerProvider, String> {
    // The gRPC client captures the current runtime when it is created.
    let _entered = runtime.enter();
    let exporter = match config.transport {
        Transport::Http => {
            let client = http_client::build(config.secure, |client| client.timeout(config.timeout))?;
            SpanExporter::builder().with_http().with_http_client(client).with_protocol(Protocol::HttpBinary).build()
        }
        Transport::Grpc => SpanExporter::builder().with_tonic().build(),
    };
    let exporter = exporter.map_err(|error| format!("environment OTEL_EXPORTER_OTLP_…: {error}"))?;
    let resource = Resource::builder().with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION")));
    let resource = if config.has_service_name { resource } else { resource.with_service_name("oncekey") };
    let exporter = RuntimeExporter { exporter: Arc::new(exporter), runtime: runtime.clone(), failing: false.into() };
    Ok(SdkTracerProvider::builder().with_resource(resource.build()).with_batch_exporter(exporter).build())
}

/// Runs exports on the Tokio runtime, because the SDK's batch thread has none. Logs once when
/// exports start failing and once when they recover.
#[derive(Debug)]
struct RuntimeExporter {
    exporter: Arc<SpanExporter>,
    runtime: Handle,
    failing: AtomicBool,
}

impl RuntimeExporter {
    fn log_transition(&self, result: &OTelSdkResult) {
        let was_failing = self.failing.swap(result.is_err(), Ordering::Relaxed);
        match result {
            Ok(()) if was_failing => tracing::info!("span export recovered"),
            Err(error) if !was_failing => {
                tracing::warn!(%error, "cannot export spans; they are dropped when the queue is full");
            }
            Ok(()) | Err(_) => {}
        }
    }
}

impl opentelemetry_sdk::trace::SpanExporter for RuntimeExporter {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let exporter = Arc::clone(&self.exporter);
        let result = self.runtime.spawn(async move { exporter.export(batch).await }).await;
        let result = result.unwrap_or_else(|error| Err(OTelSdkError::InternalFailure(error.to_string())));
        self.log_transition(&result);
        result
    }

    fn shutdown_with_timeout(&self, timeout: Duration) -> OTelSdkResult {
        self.exporter.shutdown_with_timeout(timeout)
    }

    fn set_resource(&mut self, resource: &Resource) {
        if let Some(exporter) = Arc::get_mut(&mut self.exporter) {
            exporter.set_resource(resource);
        }
    }
}
