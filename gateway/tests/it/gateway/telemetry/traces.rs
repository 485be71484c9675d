//! Span export, trace context propagation and collector outages.

pub(crate) mod collector;

use std::net::TcpListener;

use futures_util::future::select;
use oncekey_testkit::{CountingUpstream, TestRequest, free_address, wait_until};
use opentelemetry_proto::tonic::trace::v1::span::SpanKind;
use rusqlite::{Connection, OpenFlags};

use crate::command::{EXIT_USAGE, assert_failure, oncekey};
use crate::gateway::harness::{Gateway, order, setup};
use collector::{Collector, ExportedSpan};

const FIRST_TRACEPARENT: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
const SECOND_TRACEPARENT: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

/// Allowed span attributes. Any addition must not expose bodies, credentials or keys.
const ATTRIBUTES: [&str; 7] = [
    "http.request.method",
    "http.response.status_code",
    "oncekey.attempt",
    "oncekey.event",
    "oncekey.operation_id",
    "oncekey.outcome",
    "oncekey.route",
];

/// Returns environment variables that export spans to `collector` with minimal delay.
fn exporter_env<'a>(collector: &'a str, protocol: &'a str) -> [(&'a str, &'a str); 3] {
    [
        ("OTEL_EXPORTER_OTLP_ENDPOINT", collector),
        ("OTEL_EXPORTER_OTLP_PROTOCOL", protocol),
        ("OTEL_BSP_SCHEDULE_DELAY", "20"),
    ]
}

/// Starts an upstream, an HTTP collector and a gateway that exports to it.
async fn setup_traced(settings: &str) -> (CountingUpstream, Collector, Gateway) {
    let upstream = CountingUpstream::start().await;
    let collector = Collector::http().await;
    let url = collector.url();
    let gateway = Gateway::start_with_env(&exporter_env(&url, "http/protobuf"), &upstream.url(), settings).await;
    (upstream, collector, gateway)
}

/// Returns the trace ID and span ID.
fn parse_traceparent(parent: &str) -> (&str, &str) {
    let mut parts = parent.split('-').skip(1);
    (parts.next().expect("trace ID"), parts.next().expect("span ID"))
}

fn trace_id(traceparent: &str) -> &str {
    let (trace, _) = parse_traceparent(traceparent);
    trace
}

fn single_span<'a>(spans: &'a [ExportedSpan], name: &str, trace: &str) -> &'a ExportedSpan {
    let found: Vec<_> = spans.iter().filter(|span| span.name == name && span.trace == trace).collect();
    assert_eq!(found.len(), 1, "expected one {name} span in trace {trace}: {spans:#?}");
    found[0]
}

/// Returns the stored head of the only response. Its first line is `1 201 stored` (format version,
/// status, body stored) if it has no trace context.
fn stored_head(gateway: &Gateway) -> String {
    let database =
        Connection::open_with_flags(gateway.store_file(), OpenFlags::SQLITE_OPEN_READ_ONLY).expect("open database");
    let head: Vec<u8> = database.query_row("SELECT head FROM responses", (), |row| row.get(0)).expect("one response");
    String::from_utf8(head).expect("string")
}

#[tokio::test]
async fn replay_span_links_to_remote_execution() {
    let upstream = CountingUpstream::start().await;
    let collector = Collector::http().await;
    let url = collector.url();
    let settings = "[[route]]\npath = \"/orders\"\n";
    let gateway = Gateway::start_with_env(&exporter_env(&url, "http/protobuf"), &upstream.url(), settings).await;
    let peer = gateway.start_peer_with_env(&exporter_env(&url, "http/protobuf"), &upstream.url(), settings).await;
    let first =
        gateway.send(&order("k").header("traceparent", FIRST_TRACEPARENT).header("tracestate", "vendor=1")).await;
    let replay = peer.send(&order("k").header("traceparent", SECOND_TRACEPARENT)).await;
    assert_eq!((first.is_replay(), replay.is_replay()), (false, true));
    assert_eq!(first.header("traceparent").or(replay.header("traceparent")), None);
    let id = first.header("oncekey-operation-id").expect("operation ID").to_owned();
    gateway.stop().await;
    peer.stop().await;

    // Shutdown has flushed all spans.
    let spans = collector.spans();
    let (trace, parent) = parse_traceparent(FIRST_TRACEPARENT);
    let (retry_trace, retry_parent) = parse_traceparent(SECOND_TRACEPARENT);

    // The first request has a server span, with a child for each step.
    let request = single_span(&spans, "POST", trace);
    assert_eq!(request.parent, parent);
    assert_eq!(request.kind, SpanKind::Server);
    assert!(!request.is_error);
    for (name, value) in [
        ("http.request.method", "POST"),
        ("http.response.status_code", "201"),
        ("oncekey.route", "/orders"),
        ("oncekey.outcome", "executed"),
        ("oncekey.operation_id", id.as_str()),
    ] {
        assert_eq!(request.attribute(name), Some(value), "{name}");
    }
    for (name, outcome) in [("claim", "granted"), ("execute", "completed"), ("record", "written")] {
        let step = single_span(&spans, name, trace);
        assert_eq!((&step.parent, step.attribute("oncekey.outcome")), (&request.span, Some(outcome)), "{name}");
        assert_eq!(step.attribute("oncekey.operation_id"), Some(id.as_str()), "{name}");
    }
    let execution = single_span(&spans, "execute", trace);
    assert_eq!(execution.attribute("oncekey.attempt"), Some("1"));
    assert_eq!(execution.attribute("oncekey.route"), Some("/orders"));
    let arrivals = upstream.requests();
    assert_eq!(arrivals.len(), 1);
    assert_eq!(arrivals[0].headers["traceparent"], format!("00-{trace}-{}-01", execution.span));
    assert_eq!(arrivals[0].headers["tracestate"], "vendor=1");

    // The retry has a trace of its own, which links to the execution on the other gateway.
    let repeated = single_span(&spans, "POST", retry_trace);
    assert_eq!((repeated.parent.as_str(), repeated.attribute("oncekey.outcome")), (retry_parent, Some("replayed")));
    let replayed = single_span(&spans, "replay", retry_trace);
    assert_eq!(replayed.parent, repeated.span);
    assert_eq!(replayed.links, [(execution.trace.clone(), execution.span.clone())]);
    assert_eq!(single_span(&spans, "claim", retry_trace).attribute("oncekey.outcome"), Some("exists"));
    for span in &spans {
        assert_eq!(span.service, "oncekey");
        let unexpected: Vec<_> = span.attributes.keys().filter(|name| !ATTRIBUTES.contains(&name.as_str())).collect();
        assert!(unexpected.is_empty(), "{unexpected:?} of {span:?}");
    }
}

#[tokio::test]
async fn waiter_span_links_to_execution() {
    let settings = "[defaults]\nduplicate_wait = \"60s\"\nmax_waiters_per_key = 1\n";
    let (upstream, collector, gateway) = setup_traced(settings).await;
    let traced = |traceparent: &str| order("k").header("x-test-gate", "g").header("traceparent", traceparent);
    let (slow, duplicate) = (traced(FIRST_TRACEPARENT), traced(SECOND_TRACEPARENT));
    let duplicates = async {
        upstream.wait_for_requests(1).await;
        // Only one may wait, so the other's rejection shows that a waiter exists.
        let (one, other) = (Box::pin(gateway.send(&duplicate)), Box::pin(gateway.send(&duplicate)));
        let (overflow, waiting) = select(one, other).await.factor_first();
        assert_eq!(overflow.problem(), Some("overloaded"));
        upstream.open_gate("g");
        waiting.await
    };
    let (first, waited) = tokio::join!(gateway.send(&slow), duplicates);
    assert_eq!((first.is_replay(), waited.is_replay()), (false, true));
    gateway.stop().await;

    let spans = collector.spans();
    let (trace, _) = parse_traceparent(FIRST_TRACEPARENT);
    let (retry_trace, _) = parse_traceparent(SECOND_TRACEPARENT);
    let find_span = |outcome: &str| {
        let found =
            spans.iter().find(|span| span.trace == retry_trace && span.attribute("oncekey.outcome") == Some(outcome));
        found.unwrap_or_else(|| panic!("no {outcome} in {spans:#?}"))
    };
    let (wait, request) = (find_span("replayed"), find_span("waited"));
    assert_eq!(wait.name.as_str(), "wait");
    assert_eq!(request.name.as_str(), "POST");
    assert_eq!(wait.parent, request.span);
    let (execution, replay) = (single_span(&spans, "execute", trace), single_span(&spans, "replay", retry_trace));
    assert_eq!(replay.links, [(execution.trace.clone(), execution.span.clone())]);
    assert_eq!(replay.parent, request.span);
}

#[tokio::test]
async fn only_request_logs_include_trace_id() {
    let settings = "[[route]]\npath = \"/orders\"\non_unknown = \"retry\"\n";
    let (upstream, _collector, mut gateway) = setup_traced(settings).await;
    gateway.send(&order("k").header("x-test-cut", "fin").header("traceparent", FIRST_TRACEPARENT)).await;
    gateway.send(&order("k").header("traceparent", SECOND_TRACEPARENT)).await;
    gateway.terminate().await;
    let log = gateway.process.stderr().wait_for_eof().await;
    let logged_trace = |message: &str| {
        let line = log.iter().find(|line| line.contains(message)).unwrap_or_else(|| panic!("{message}: {log:?}"));
        serde_json::from_str::<serde_json::Value>(line).expect("JSON")["trace_id"].as_str().map(str::to_owned)
    };
    assert_eq!(logged_trace("the outcome is unknown").as_deref(), Some(trace_id(FIRST_TRACEPARENT)));
    assert_eq!(
        logged_trace("taking over an operation with an unknown outcome").as_deref(),
        Some(trace_id(SECOND_TRACEPARENT))
    );
    assert_eq!(logged_trace("drained"), None);

    // Without an exporter, no log line has a trace ID.
    let gateway = Gateway::start(&upstream.url(), settings).await;
    gateway.send(&order("off").header("x-test-cut", "fin").header("traceparent", FIRST_TRACEPARENT)).await;
    gateway.wait_for_log("the outcome is unknown").await;
    assert!(gateway.process.stderr().all().iter().all(|line| !line.contains("trace_id")));
}

/// The upstream always receives the gateway's span as its parent.
#[tokio::test]
async fn keyless_and_unprotected_requests_are_traced() {
    let upstream = CountingUpstream::start().await;
    let collector = Collector::http().await;
    let url = collector.url();
    let settings = "[[route]]\npath = \"/orders\"\nkey = \"optional\"\n";
    let environment = [
        &exporter_env(&url, "http/protobuf")[..],
        &[("OTEL_SERVICE_NAME", "shop"), ("OTEL_EXPORTER_OTLP_HEADERS", "x-tenant=a")],
    ]
    .concat();
    let gateway = Gateway::start_with_env(&environment, &upstream.url(), settings).await;
    let no_key = TestRequest::post("/orders").header("traceparent", FIRST_TRACEPARENT);
    let unprotected = TestRequest::get("/orders/7?q=1").header("traceparent", SECOND_TRACEPARENT);
    for request in [&no_key, &unprotected] {
        assert!(gateway.send(request).await.status.is_success());
    }
    let malformed = TestRequest::get("/orders/7").header("traceparent", "00-xyz-1-01").header("tracestate", "a=1");
    assert!(gateway.send(&malformed).await.status.is_success());
    gateway.stop().await;
    let spans = collector.spans();
    let arrivals = upstream.requests();
    let expected = [(FIRST_TRACEPARENT, "POST", "/orders", "no_key"), (SECOND_TRACEPARENT, "GET", "-", "unmatched")];
    for (index, (traceparent, method, route, outcome)) in expected.into_iter().enumerate() {
        let (trace, parent) = parse_traceparent(traceparent);
        let request = single_span(&spans, method, trace);
        assert_eq!((request.parent.as_str(), request.attribute("oncekey.route")), (parent, Some(route)));
        assert_eq!(request.attribute("oncekey.outcome"), Some(outcome));
        assert_eq!(arrivals[index].headers["traceparent"], format!("00-{trace}-{}-01", request.span));
        assert_eq!(request.service, "shop");
    }
    // An invalid `traceparent` starts a new trace and drops `tracestate`.
    let root = spans.iter().find(|span| span.parent.is_empty()).expect("root span");
    assert_eq!(arrivals[2].headers["traceparent"], format!("00-{}-{}-01", root.trace, root.span));
    assert_eq!(arrivals[2].headers.get("tracestate"), None);
    assert_eq!(collector.header("x-tenant").as_deref(), Some("a"));
}

#[tokio::test]
async fn context_passes_through_without_exporter() {
    let (upstream, gateway) = setup("").await;
    gateway.send(&order("k").header("traceparent", FIRST_TRACEPARENT).header("tracestate", "vendor=1")).await;
    let arrivals = upstream.requests();
    assert_eq!(arrivals[0].headers["traceparent"], FIRST_TRACEPARENT);
    assert_eq!(arrivals[0].headers["tracestate"], "vendor=1");
    assert!(stored_head(&gateway).starts_with("1 201 stored\n"), "{}", stored_head(&gateway));
}

/// The client's sampling decision is honored and propagated.
#[tokio::test]
async fn unsampled_trace_is_not_exported_or_stored() {
    let (upstream, collector, gateway) = setup_traced("").await;
    let (trace, _) = parse_traceparent(FIRST_TRACEPARENT);
    gateway.send(&order("k").header("traceparent", &FIRST_TRACEPARENT.replace("-01", "-00"))).await;
    assert!(stored_head(&gateway).starts_with("1 201 stored\n"), "{}", stored_head(&gateway));
    let traceparent = upstream.requests()[0].headers["traceparent"].to_str().expect("string").to_owned();
    assert!(traceparent.starts_with(&format!("00-{trace}-")) && traceparent.ends_with("-00"), "{traceparent}");
    gateway.stop().await;
    assert_eq!(collector.spans(), []);
}

#[tokio::test]
async fn spans_are_exported_over_grpc() {
    let upstream = CountingUpstream::start().await;
    let collector = Collector::grpc().await;
    let url = collector.url();
    let gateway = Gateway::start_with_env(&exporter_env(&url, "grpc"), &upstream.url(), "").await;
    gateway.send(&order("k").header("traceparent", FIRST_TRACEPARENT)).await;
    let execution =
        wait_until("a span", async || collector.spans().into_iter().find(|span| span.name == "execute")).await;
    assert_eq!(execution.trace, trace_id(FIRST_TRACEPARENT));
    gateway.stop().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn collector_outage_does_not_affect_requests_or_shutdown() {
    let upstream = CountingUpstream::start().await;
    let silent = TcpListener::bind("127.0.0.1:0").expect("allocate port");
    let closed_port = free_address().expect("allocate port");
    for address in [silent.local_addr().expect("address"), closed_port] {
        for protocol in ["http/protobuf", "grpc"] {
            let url = format!("http://{address}");
            // Make the export queue overflow.
            let small_queue = [("OTEL_BSP_MAX_QUEUE_SIZE", "16"), ("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "8")];
            let environment = [&exporter_env(&url, protocol)[..], &small_queue[..]].concat();
            let mut gateway = Gateway::start_with_env(&environment, &upstream.url(), "").await;
            for n in 0..40 {
                let key = format!("{address}-{protocol}-{n}");
                assert_eq!(gateway.send(&order(&key)).await.status, 201);
            }
            if address == closed_port {
                gateway.wait_for_log("cannot export spans").await;
            }
            gateway.terminate().await;
            let log = gateway.process.stderr().wait_for_eof().await;
            let warnings = log.iter().filter(|line| line.contains("cannot export spans")).count();
            assert!(warnings <= 1, "{log:?}");
        }
    }
}

#[test]
fn invalid_exporter_config_fails_startup() {
    for (name, value) in [("OTEL_TRACES_EXPORTER", "zipkin"), ("OTEL_EXPORTER_OTLP_ENDPOINT", "no url at all")] {
        let mut serve = oncekey();
        serve
            .args(["serve", "--scope=path", "--upstream", "http://127.0.0.1:1", "--store", "memory:"])
            .env(name, value);
        let rejected = serve.output().expect("run command");
        assert_failure(&rejected, EXIT_USAGE, &["OTEL_"]);
    }
    // Other commands do not export spans and ignore these variables.
    let other = oncekey()
        .arg("check-config")
        .envs([crate::command::SCOPE])
        .env("OTEL_TRACES_EXPORTER", "zipkin")
        .output()
        .expect("run command");
    assert_eq!(other.status.code(), Some(0), "{other:?}");
}
