//! Reads the `OTEL_*` variables that enable export, and rejects unsupported ones. The OpenTelemetry
//! SDK reads the rest (headers, sampling, batching, resource attributes).

use std::time::Duration;

use crate::config::Environment;

/// OpenTelemetry's default for `OTEL_EXPORTER_OTLP_TIMEOUT`.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// TLS variables that are not supported. Setting one is an error, because ignoring it would
/// silently use other certificates than the operator intended.
const UNSUPPORTED_VARIABLES: [&str; 6] = [
    "OTEL_EXPORTER_OTLP_CERTIFICATE",
    "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE",
    "OTEL_EXPORTER_OTLP_CLIENT_KEY",
    "OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE",
    "OTEL_EXPORTER_OTLP_TRACES_CLIENT_CERTIFICATE",
    "OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY",
];

/// The OTLP transport.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Transport {
    /// `http/protobuf`.
    Http,
    /// `grpc`.
    Grpc,
}

/// Exporter settings from the environment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ExporterConfig {
    pub(super) transport: Transport,
    /// Whether the endpoint uses TLS.
    pub(super) secure: bool,
    /// Timeout for exporting one batch.
    pub(super) timeout: Duration,
    /// Whether the environment sets the service name.
    pub(super) has_service_name: bool,
}

/// Reads the exporter settings. Returns `None` unless an endpoint is set or `OTEL_TRACES_EXPORTER` is `otlp`.
pub(super) fn read(environment: &Environment) -> Result<Option<ExporterConfig>, String> {
    let var = |name: &str| Ok::<_, String>(environment.get(name)?.map(str::trim).filter(|value| !value.is_empty()));
    // The variable for traces takes precedence over the general one.
    let otlp_var = |name: &str| -> Result<_, String> {
        Ok(var(&format!("OTEL_EXPORTER_OTLP_TRACES_{name}"))?.or(var(&format!("OTEL_EXPORTER_OTLP_{name}"))?))
    };
    let endpoint = otlp_var("ENDPOINT")?;
    let disabled = var("OTEL_SDK_DISABLED")?.is_some_and(|value| value.eq_ignore_ascii_case("true"));
    match var("OTEL_TRACES_EXPORTER")? {
        _ if disabled => return Ok(None),
        Some("none") => return Ok(None),
        None if endpoint.is_none() => return Ok(None),
        None | Some("otlp") => {}
        Some(_) => return Err(unsupported("OTEL_TRACES_EXPORTER", "otlp, none")),
    }
    let transport = match otlp_var("PROTOCOL")? {
        None | Some("http/protobuf") => Transport::Http,
        Some("grpc") => Transport::Grpc,
        Some(_) => return Err(unsupported("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf, grpc")),
    };
    if var("OTEL_PROPAGATORS")?.is_some_and(|names| !names.split(',').any(|name| name.trim() == "tracecontext")) {
        return Err(unsupported("OTEL_PROPAGATORS", "tracecontext"));
    }
    if let Some(name) = UNSUPPORTED_VARIABLES.into_iter().find(|name| environment.contains(name)) {
        return Err(format!(
            "environment {name}: not supported; the collector is verified against the system's root certificates"
        ));
    }
    let secure = endpoint.is_some_and(|url| url.starts_with("https:"));
    if transport == Transport::Grpc && secure {
        return Err(
            "environment OTEL_EXPORTER_OTLP_ENDPOINT: grpc over TLS is not supported; use http/protobuf".to_owned()
        );
    }
    if endpoint.is_some_and(|url| url.contains(['@', '?'])) {
        return Err("environment OTEL_EXPORTER_OTLP_ENDPOINT: the URL may be logged and must not contain credentials \
             or a query; use OTEL_EXPORTER_OTLP_HEADERS"
            .to_owned());
    }
    let timeout =
        otlp_var("TIMEOUT")?.and_then(|millis| millis.parse().ok()).map_or(DEFAULT_TIMEOUT, Duration::from_millis);
    let attributes = var("OTEL_RESOURCE_ATTRIBUTES")?.unwrap_or_default();
    let has_service_name = var("OTEL_SERVICE_NAME")?.is_some()
        || attributes.split(',').any(|attribute| attribute.trim_start().starts_with("service.name="));
    Ok(Some(ExporterConfig { transport, secure, timeout, has_service_name }))
}

fn unsupported(variable: &str, allowed: &str) -> String {
    format!("environment {variable}: unsupported value; allowed: {allowed}")
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENDPOINT: (&str, &str) = ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:4318");

    #[test]
    fn export_requires_endpoint_or_explicit_exporter() {
        let enabled = |environment| read(&environment).map(|enabled| enabled.is_some());
        assert_eq!(enabled(Environment::default()), Ok(false));
        assert_eq!(enabled(Environment::from([("OTEL_EXPORTER_OTLP_HEADERS", "a=b")])), Ok(false));
        assert_eq!(enabled(Environment::from([("OTEL_EXPORTER_OTLP_ENDPOINT", " ")])), Ok(false));
        assert_eq!(enabled(Environment::from([("OTEL_TRACES_EXPORTER", "otlp")])), Ok(true));
        assert_eq!(enabled(Environment::from([ENDPOINT])), Ok(true));
        assert_eq!(enabled(Environment::from([ENDPOINT, ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "")])), Ok(true));
        assert_eq!(enabled(Environment::from([ENDPOINT, ("OTEL_TRACES_EXPORTER", "none")])), Ok(false));
        assert_eq!(enabled(Environment::from([ENDPOINT, ("OTEL_SDK_DISABLED", "true")])), Ok(false));
    }

    #[test]
    fn trace_variables_override_general_ones() {
        let environment = Environment::from([
            ENDPOINT,
            ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"),
            ("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "http/protobuf"),
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "https://collector.example/v1/traces"),
            ("OTEL_EXPORTER_OTLP_TIMEOUT", "1500"),
            ("OTEL_SERVICE_NAME", "payments"),
        ]);
        let timeout = Duration::from_millis(1500);
        assert_eq!(
            read(&environment),
            Ok(Some(ExporterConfig { transport: Transport::Http, secure: true, timeout, has_service_name: true }))
        );
    }

    #[test]
    fn unsupported_settings_are_rejected() {
        for (name, value) in [
            ("OTEL_TRACES_EXPORTER", "zipkin"),
            ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json"),
            ("OTEL_PROPAGATORS", "b3"),
            ("OTEL_EXPORTER_OTLP_CERTIFICATE", "/ca.pem"),
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://me:secret@collector.example"),
        ] {
            let error = read(&Environment::from([ENDPOINT, (name, value)])).expect_err(name);
            assert!(error.contains("OTEL_") && !error.contains("secret"), "{error}");
        }
        let grpc = ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc");
        let secure = ("OTEL_EXPORTER_OTLP_ENDPOINT", "https://collector.example");
        assert!(read(&Environment::from([grpc, secure])).is_err());
        assert!(read(&Environment::from([grpc, ENDPOINT])).is_ok());
    }
}
