//! An in-memory OTLP collector for HTTP and gRPC.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::Bytes;
use axum::http::HeaderMap;
use axum::routing::post;
use opentelemetry_proto::tonic::collector::trace::v1::trace_service_server::{TraceService, TraceServiceServer};
use opentelemetry_proto::tonic::collector::trace::v1::{ExportTraceServiceRequest, ExportTraceServiceResponse};
use opentelemetry_proto::tonic::common::v1::{KeyValue, any_value};
use opentelemetry_proto::tonic::trace::v1::span::SpanKind;
use opentelemetry_proto::tonic::trace::v1::status::StatusCode;
use parking_lot::Mutex;
use prost::Message as _;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// A span received by the collector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ExportedSpan {
    pub(crate) name: String,
    pub(crate) trace: String,
    pub(crate) span: String,
    /// Empty for a root span.
    pub(crate) parent: String,
    pub(crate) kind: SpanKind,
    pub(crate) is_error: bool,
    pub(crate) attributes: BTreeMap<String, String>,
    /// The trace ID and span ID of each link.
    pub(crate) links: Vec<(String, String)>,
    /// The `service.name` resource attribute.
    pub(crate) service: String,
}

impl ExportedSpan {
    pub(crate) fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes.get(name).map(String::as_str)
    }
}

/// All export requests received so far.
#[derive(Clone, Debug, Default)]
struct Exports {
    spans: Vec<ExportedSpan>,
    /// The protobuf-encoded requests.
    raw: Vec<Vec<u8>>,
    headers: Vec<HeaderMap>,
}

/// A collector that listens on a free port until dropped.
pub(crate) struct Collector {
    address: SocketAddr,
    exports: Arc<Mutex<Exports>>,
    _server: JoinSet<()>,
}

impl Collector {
    /// Starts an `http/protobuf` collector.
    pub(crate) async fn http() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("allocate port");
        let address = listener.local_addr().expect("address");
        let exports = Arc::<Mutex<Exports>>::default();
        let shared = exports.clone();
        let handler = move |headers: HeaderMap, body: Bytes| async move {
            let request = ExportTraceServiceRequest::decode(body).expect("OTLP message");
            record(&shared, request, headers);
            ExportTraceServiceResponse::default().encode_to_vec()
        };
        let router = axum::Router::new().route("/v1/traces", post(handler));
        let mut server = JoinSet::new();
        server.spawn(async move { axum::serve(listener, router).await.expect("server should be running") });
        Self { address, exports, _server: server }
    }

    /// Starts a gRPC collector.
    pub(crate) async fn grpc() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("allocate port");
        let address = listener.local_addr().expect("address");
        let exports = Arc::<Mutex<Exports>>::default();
        let service = TraceServiceServer::new(GrpcService(exports.clone()));
        let mut server = JoinSet::new();
        server.spawn(async move {
            let connections = tonic::transport::server::TcpIncoming::from(listener);
            let serve = tonic::transport::Server::builder().add_service(service).serve_with_incoming(connections);
            serve.await.expect("server should be running");
        });
        Self { address, exports, _server: server }
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns all spans received so far.
    pub(crate) fn spans(&self) -> Vec<ExportedSpan> {
        self.exports.lock().spans.clone()
    }

    /// Returns all raw requests as one string, to search for leaked values.
    pub(crate) fn text(&self) -> String {
        let exports = self.exports.lock();
        exports.raw.iter().map(|message| String::from_utf8_lossy(message).into_owned()).collect()
    }

    /// Returns a header of the first export request.
    pub(crate) fn header(&self, name: &str) -> Option<String> {
        let exports = self.exports.lock();
        Some(exports.headers.first()?.get(name)?.to_str().ok()?.to_owned())
    }
}

struct GrpcService(Arc<Mutex<Exports>>);

#[tonic::async_trait]
impl TraceService for GrpcService {
    async fn export(
        &self,
        request: tonic::Request<ExportTraceServiceRequest>,
    ) -> Result<tonic::Response<ExportTraceServiceResponse>, tonic::Status> {
        let headers = request.metadata().clone().into_headers();
        record(&self.0, request.into_inner(), headers);
        Ok(tonic::Response::new(ExportTraceServiceResponse::default()))
    }
}

fn record(exports: &Mutex<Exports>, request: ExportTraceServiceRequest, headers: HeaderMap) {
    let raw = request.encode_to_vec();
    let mut spans = Vec::new();
    for resource in request.resource_spans {
        let attributes = attribute_map(&resource.resource.unwrap_or_default().attributes);
        let service = attributes.get("service.name").cloned().unwrap_or_default();
        for span in resource.scope_spans.into_iter().flat_map(|scope| scope.spans) {
            spans.push(ExportedSpan {
                kind: span.kind(),
                name: span.name,
                trace: hex(&span.trace_id),
                span: hex(&span.span_id),
                parent: hex(&span.parent_span_id),
                is_error: span.status.is_some_and(|status| status.code() == StatusCode::Error),
                attributes: attribute_map(&span.attributes),
                links: span.links.iter().map(|link| (hex(&link.trace_id), hex(&link.span_id))).collect(),
                service: service.clone(),
            });
        }
    }
    let mut exports = exports.lock();
    exports.spans.extend(spans);
    exports.raw.push(raw);
    exports.headers.push(headers);
}

fn attribute_map(attributes: &[KeyValue]) -> BTreeMap<String, String> {
    let text = |attribute: &KeyValue| match attribute.value.as_ref().and_then(|value| value.value.as_ref()) {
        Some(any_value::Value::StringValue(text)) => text.clone(),
        Some(any_value::Value::IntValue(number)) => number.to_string(),
        other => format!("{other:?}"),
    };
    attributes.iter().map(|attribute| (attribute.key.clone(), text(attribute))).collect()
}

fn hex(bytes: &[u8]) -> String {
    use std::fmt::Write as _;
    bytes.iter().fold(String::new(), |mut text, byte| {
        write!(text, "{byte:02x}").expect("write to string");
        text
    })
}
