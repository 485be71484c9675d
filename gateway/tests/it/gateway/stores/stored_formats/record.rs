//! Records a fixture set with the current build. Changing this file does not affect existing sets.

use std::fs;
use std::io::Write as _;
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;
use oncekey_testkit::CountingUpstream;

use super::{Backend, LEASED_CLAIM, MANIFESTS, Manifest, Operation, RECORDED_AT, Response, Retry, SQL_CLAIM, Store};
use super::{SETS, digest, replay, to_bytes, to_text};
use crate::gateway::stores::encryption::KEY_1;

/// The start of the configuration file for each of [`MANIFESTS`].
const NAMESPACES: [&str; 2] =
    ["", "namespace = 'encrypted'\nencryption = { keys = ['env:ONCEKEY_KEY_1'], unencrypted = 'refuse' }\n"];

const ROUTES: &str = "
[defaults]
scope = ['header:X-Account-Id', 'authorization', 'cookie:session', 'secret-header:X-Api-Key']
max_response_size = '1KiB'

[[route]]
path = '/orders'

[[route]]
path = '/recipe'
fingerprint = { headers = ['X-Tenant'], ignore = ['/sent_at', 'query:nonce', 'form:csrf'] }

[[route]]
path = '/composite'
key_from = ['query:shop', 'json:/id']

[[route]]
path = '/webhook'
profile = 'webhook'
key_from = ['json:/id']
";

const ACCOUNT: &str = "X-Account-Id: acc-1";
const JSON: &str = "Content-Type: application/json";
const FORM: &str = "Content-Type: application/x-www-form-urlencoded";
const ECHO: &str = "X-Test-Body: echo";
const ORDER: &str = r#"{"sku": "A\u00e9", "amount": 1.20e3, "tags": [null, true, {"b": -0, "a": "\n"}]}"#;
const MULTIPART: &str = "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.bin\"\r\n\
    Content-Type: image/png\r\n\r\n\0\u{ff}\r\n--b\r\nContent-Disposition: form-data; name=note\r\n\r\nhi\r\n--b--\r\n";

/// A request whose key is its name. `X-Test-*` headers script the upstream's response.
struct Case {
    name: &'static str,
    request: String,
    retry: Retry,
}

fn post(name: &'static str, target: &str, lines: &[&str], body: &str) -> Case {
    let (lines, length) = (lines.join("\r\n"), body.chars().count());
    let request = format!(
        "POST {target} HTTP/1.1\r\nHost: api.example\r\nIdempotency-Key: {name}\r\n{lines}\r\n\
         Content-Length: {length}\r\n\r\n{body}"
    );
    Case { name, request, retry: Retry::Replays }
}

fn order(name: &'static str, lines: &[&str]) -> Case {
    post(name, "/orders", &[&[ACCOUNT, JSON], lines].concat(), ORDER)
}

fn order_at(name: &'static str, host: &str, lines: &[&str]) -> Case {
    let case = order(name, lines);
    Case { request: case.request.replacen("api.example", host, 1), ..case }
}

fn cases() -> Vec<Case> {
    let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
    gzip.write_all(ORDER.as_bytes()).expect("compress");
    let compressed = to_text(&gzip.finish().expect("compress"));
    let gzip_lines = ["Content-Encoding: gzip", "Accept-Encoding: gzip", "X-Test-Header: Content-Encoding: gzip"];
    let problem = |code: &str| Retry::Problem(code.to_owned());
    vec![
        Case { retry: Retry::Executes, ..order("failed", &["X-Test-Status: 429"]) },
        Case { retry: problem("outcome-unknown"), ..order("unknown", &["X-Test-Status: 502"]) },
        Case { retry: problem("response-not-stored"), ..order("too-large", &["X-Test-Body-Bytes: 1025"]) },
        // Kinds of response.
        order("json", &[]),
        order("server-error", &["X-Test-Status: 500"]),
        order("binary", &["X-Test-Body-Bytes: 300"]),
        order("empty", &["X-Test-Body: none"]),
        order("no-content", &["X-Test-Status: 204"]),
        order(
            "repeated-headers",
            &["X-Test-Header: Link: </b>", "X-Test-Header: X-Empty:", "X-Test-Header: Link: </a>; title=\u{c3}\u{a9}"],
        ),
        order("trailers", &["TE: trailers", "X-Test-Framing: chunked", "X-Test-Trailer: X-Checksum: 1"]),
        order("traced", &["Traceparent: 00-11111111111111111111111111111111-2222222222222222-01"]),
        post("compressed", "/orders", &[&[ACCOUNT, JSON, ECHO], &gzip_lines[..]].concat(), &compressed),
        // Kinds of fingerprint.
        post("query", "/Orders/?b=2&a=%FF+1&i[][y]=1&i[][x]=2", &[ACCOUNT], ""),
        post("form", "/orders", &[ACCOUNT, FORM], "b=2&a=%C3%A9+1&b=1&empty"),
        post("multipart", "/orders", &[ACCOUNT, "Content-Type: multipart/form-data; boundary=b"], MULTIPART),
        post("invalid-json", "/orders", &[ACCOUNT, JSON], r#"{"a":1,"a":2}"#),
        order("method-override", &["X-HTTP-Method-Override: PATCH"]),
        post("recipe-json", "/recipe?nonce=1", &[ACCOUNT, JSON, "X-Tenant: t"], r#"{"sent_at":1,"a":2}"#),
        post("recipe-form", "/recipe", &[ACCOUNT, FORM], "csrf=1&a=2"),
        // Kinds of host name, apart from the one with a dot that every other request has.
        order_at("undotted", "blue", &[]),
        order_at("undotted-and-dotted", "blue", &["X-Forwarded-Host: a.example"]),
        order_at("forwarded", "api.internal", &["Forwarded: for=192.0.2.1;host=a.example"]),
        order_at("address-and-forwarded", "10.0.0.1", &["Forwarded: host=a.example"]),
        // Kinds of key and scope.
        order(r#""quoted,\"key\"""#, &[]),
        post("composite", "/composite?shop=a:b%25", &[ACCOUNT, JSON], r#"{"id":7}"#),
        post(
            "webhook",
            "/Webhook/",
            &[JSON, "X-Test-Body: none", "X-Test-Header: Oncekey-Outcome: completed"],
            r#"{"id":"evt_1"}"#,
        ),
        post("authorization", "/orders", &["Authorization: Bearer secret"], ""),
        post("cookie", "/orders", &["Cookie: theme=dark; session=secret"], ""),
        post("secret-header", "/orders", &["X-Api-Key: secret"], ""),
    ]
}

/// Sends all requests to a new gateway.
async fn record_namespace(store: &Store, namespace: &str) -> Manifest {
    let (upstream, collector) = (CountingUpstream::start().await, CountingUpstream::start().await);
    let environment = [
        KEY_1,
        // A traced response has its own format. Only the request with a `Traceparent` is sampled.
        ("OTEL_EXPORTER_OTLP_ENDPOINT", &collector.url()),
        ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf"),
        ("OTEL_TRACES_SAMPLER", "parentbased_always_off"),
    ];
    let settings = format!("{namespace}{ROUTES}");
    let gateway = store.gateway(&upstream, &settings, &environment).await;
    let mut operations = Vec::new();
    for Case { name, request, retry } in cases() {
        let response = Response::new(&gateway.exchange(to_bytes(&request)).await);
        assert!(response.operation_id().is_some(), "{name} was not protected: {response:?}");
        operations.push(Operation { name: name.to_owned(), request, retry, response });
    }
    gateway.stop().await;
    Manifest { settings, encryption_key: KEY_1.1.to_owned(), operations }
}

fn snapshot(store: &Store) -> Vec<u8> {
    match store {
        // A graceful shutdown leaves everything in the main file.
        Store::Sqlite { directory, .. } => fs::read(directory.path().join("oncekey.db")).expect("read database"),
        Store::Postgres(server) => server.dump("postgres").expect("run pg_dump").into_bytes(),
        Store::Redis(server) => {
            server.command(&["SAVE"]).expect("save snapshot");
            fs::read(server.directory().join("dump.rdb")).expect("read snapshot")
        }
    }
}

/// Starts a store, and records every case in it. Also returns the manifest of each namespace.
pub(super) async fn fill_store(backend: Backend) -> (Store, Vec<Manifest>) {
    let store = Store::start(backend, RECORDED_AT, None);
    let mut manifests = Vec::new();
    for namespace in NAMESPACES {
        manifests.push(record_namespace(&store, namespace).await);
    }
    if let Store::Postgres(server) = &store {
        let headers = r#"{"Link": ["</b>", "</a>"]}"#;
        let complete = format!("SELECT oncekey.complete_text(claim, 201, '{headers}', 'order') FROM {SQL_CLAIM}");
        server.execute("postgres", &complete).await.expect("complete a claim");
        server.execute("postgres", &format!("SELECT {LEASED_CLAIM}")).await.expect("claim with a lease");
    }
    (store, manifests)
}

/// Writes the next format's set to `target/tmp/stored-formats`, and checks that the same build can replay it.
#[tokio::test]
#[ignore = "needs faketime"]
async fn new_set_can_be_replayed() {
    let format = format!("format-{}", SETS.len() + 1);
    let set = Path::new(env!("CARGO_TARGET_TMPDIR")).join("stored-formats").join(&format);
    fs::create_dir_all(&set).expect("create directory");
    for backend in Backend::ALL {
        let (store, manifests) = fill_store(backend).await;
        for (name, manifest) in MANIFESTS.into_iter().zip(manifests) {
            // Each store gives the same responses. The replays below would fail otherwise.
            let json = serde_json::to_string_pretty(&manifest).expect("JSON");
            fs::write(set.join(name), json + "\n").expect("write manifest");
        }
        fs::write(set.join(backend.snapshot_name()), snapshot(&store)).expect("write snapshot");
    }
    for backend in Backend::ALL {
        replay(&set, backend).await;
    }
    eprintln!("Add this entry to SETS: ({format:?}, {:?})", digest(&set));
}
