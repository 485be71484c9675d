//! Logging to stderr: text on a terminal, JSON otherwise.

use std::io::{IsTerminal as _, stderr};

use tracing::{Level, Metadata, Subscriber};
use tracing_subscriber::filter::{FilterExt as _, LevelFilter, filter_fn};
use tracing_subscriber::layer::{Filter, SubscriberExt as _};
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _};

use crate::cli::arguments::{LogFormat, LoggingArguments};
use crate::config::Environment;
use crate::error::Error;
use crate::traces::{self, Traces, WithTraceId};

/// Installs the global subscriber. Call once per process.
///
/// `--log-level` overrides `RUST_LOG`, and the default is `info`. An invalid `RUST_LOG` is a usage
/// error, because ignoring it would hide logs that the user asked for. Spans go to `traces` and are
/// not logged.
pub(crate) fn init(arguments: LoggingArguments, environment: &Environment, traces: &Traces) -> Result<(), Error> {
    let filter = env_filter(arguments.log_level, environment).map_err(Error::usage)?;
    let format = arguments.log_format.unwrap_or(if stderr().is_terminal() { LogFormat::Text } else { LogFormat::Json });
    let started = subscriber(filter, format, traces).try_init();
    started.map_err(|error| Error::failed(format_args!("cannot initialize logging: {error}")))
}

/// Combines the trace ID, log and span export layers.
fn subscriber(filter: EnvFilter, format: LogFormat, traces: &Traces) -> impl Subscriber + Send + Sync + use<> {
    let trace_ids = traces.trace_id_layer(without_sensitive_events(filter.clone()));
    let logs = tracing_subscriber::fmt::layer().with_writer(stderr).with_ansi(stderr().is_terminal());
    let logs = match format {
        LogFormat::Text => logs.map_event_format(WithTraceId::text).boxed(),
        LogFormat::Json => logs.json().flatten_event(true).map_event_format(WithTraceId::json).boxed(),
    };
    tracing_subscriber::registry()
        .with(trace_ids)
        .with(logs.with_filter(without_sensitive_events(filter)))
        .with(traces.layer())
}

/// Restricts `filter` to exclude spans and the `debug` and `trace` events of dependencies. Those
/// events may include SQL parameters or raw messages, and logs must never contain keys, scopes or
/// bodies (protocol rule P2).
fn without_sensitive_events<S: Subscriber>(filter: EnvFilter) -> impl Filter<S> {
    let max_level = filter.max_level_hint();
    let is_loggable = filter_fn(|metadata: &Metadata<'_>| {
        let is_own = metadata.target().starts_with("oncekey");
        !traces::is_span(metadata) && (is_own || *metadata.level() <= Level::INFO)
    });
    match max_level {
        Some(max_level) => filter.and(is_loggable.with_max_level_hint(max_level)),
        None => filter.and(is_loggable),
    }
}

fn env_filter(level: Option<LevelFilter>, environment: &Environment) -> Result<EnvFilter, String> {
    if let Some(level) = level {
        return Ok(EnvFilter::default().add_directive(level.into()));
    }
    match environment.get("RUST_LOG")? {
        None | Some("") => Ok(EnvFilter::default().add_directive(LevelFilter::INFO.into())),
        Some(directives) => {
            let describe = |error| {
                format!("environment RUST_LOG: {error}; allowed: off, error, warn, info, debug, trace, or TARGET=LEVEL")
            };
            EnvFilter::builder().parse(directives).map_err(describe)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flag_overrides_rust_log_and_default() {
        let environment = Environment::from([("RUST_LOG", "oncekey=debug")]);
        let render = |level, environment: &Environment| env_filter(level, environment).map(|filter| filter.to_string());
        assert_eq!(render(None, &Environment::default()), Ok("info".to_owned()));
        assert_eq!(render(None, &environment), Ok("oncekey=debug".to_owned()));
        assert_eq!(render(Some(LevelFilter::WARN), &environment), Ok("warn".to_owned()));
    }

    #[test]
    fn dependency_debug_events_are_never_logged() {
        let output = tempfile::NamedTempFile::new().unwrap();
        let environment = Environment::from([("RUST_LOG", "trace")]);
        let filter = without_sensitive_events(env_filter(None, &environment).expect("valid log level"));
        let logs =
            tracing_subscriber::fmt::layer().with_ansi(false).with_writer(output.reopen().unwrap()).with_filter(filter);
        tracing::subscriber::with_default(tracing_subscriber::registry().with(logs), || {
            tracing::debug!(target: "tokio_postgres::query", "executing with parameters: canary");
            tracing::trace!(target: "h2::codec", "canary");
            let _span = tracing::info_span!(target: oncekey_tower::SPAN_TARGET, "canary").entered();
            tracing::info!(target: "h2", "from a dependency");
            tracing::trace!(target: "oncekey_tower::engine::leader", "from oncekey");
        });
        let output = std::fs::read_to_string(output).unwrap();
        assert!(output.contains("from a dependency") && output.contains("from oncekey"), "{output}");
        assert!(!output.contains("canary"), "{output}");
    }

    /// `tracing` caches an interest of `never`, so a disabled span costs nothing per request.
    #[test]
    fn spans_are_disabled_without_exporter() {
        let everything = env_filter(Some(LevelFilter::TRACE), &Environment::default()).expect("valid log level");
        let span = tracing::info_span!(target: oncekey_tower::SPAN_TARGET, "request");
        let callsite = span.metadata().expect("disabled spans have metadata");
        assert!(subscriber(everything, LogFormat::Json, &Traces::disabled()).register_callsite(callsite).is_never());
    }

    #[test]
    fn invalid_level_is_rejected() {
        let environment = Environment::from([("RUST_LOG", "oncekey=loud")]);
        assert!(env_filter(None, &environment).is_err());
    }
}
