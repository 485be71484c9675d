//! Fingerprints of form, multipart and compressed bodies, and their agreement with `explain`.

use std::io::Write;

use flate2::Compression;
use flate2::write::GzEncoder;
use oncekey_testkit::TestRequest;
use serde_json::Value;

use crate::command::{oncekey, stdout_json};
use crate::gateway::harness::{keyed, order, setup};

fn gzip(body: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(body).expect("compress");
    encoder.finish().expect("compress")
}

fn compressed(key: &str, body: &[u8]) -> TestRequest {
    keyed(key).header("content-encoding", "gzip").json(gzip(body))
}

fn multipart(boundary: &str, note: &str) -> TestRequest {
    let body = format!(
        "--{boundary}\r\nContent-Disposition: form-data; name=\"note\"\r\n\r\n{note}\r\n--{boundary}\r\n\
         Content-Disposition: form-data; name=\"file\"; filename=\"a.bin\"\r\nContent-Type: image/png\r\n\r\n\0\r\n--{boundary}--\r\n"
    );
    keyed("multipart").header("content-type", &format!("multipart/form-data; boundary={boundary}")).body(body)
}

#[tokio::test]
async fn equivalent_bodies_are_replayed() {
    let (upstream, gateway) = setup("[defaults]\nfingerprint.ignore = [\"/at\"]\n").await;
    let form =
        |body: &str| keyed("form").header("content-type", "application/x-www-form-urlencoded").body(body.to_owned());
    let json = |body: &str| keyed("json").json(body.to_owned());
    let cases = [
        (form("b=2&a=%31"), form("a=1&b=2"), form("a=1&b=3")),
        (multipart("aaa", "hi"), multipart("bbb", "hi"), multipart("aaa", "ho")),
        (compressed("gzip", br#"{"amount": 1200}"#), order("gzip"), compressed("gzip", br#"{"amount": 1201}"#)),
        (json(r#"{"at":1,"a":1}"#), json(r#"{"a":1,"at":2}"#), json(r#"{"at":1,"a":2}"#)),
    ];
    for (first, retry, different) in cases {
        assert_eq!(gateway.send(&first).await.status, 201, "{first:?}");
        assert!(gateway.send(&retry).await.is_replay(), "{retry:?}");
        assert_eq!(gateway.send(&different).await.problem(), Some("key-reused"), "{different:?}");
    }
    assert_eq!(upstream.total(), 4);
    gateway.stop().await;
}

#[tokio::test]
async fn explain_matches_stored_fingerprint() {
    let settings = "[defaults]\nfingerprint = { ignore = [\"/at\"], headers = [\"X-Region\"] }\n";
    let (_upstream, gateway) = setup(settings).await;
    let directory = tempfile::tempdir().expect("create directory");
    let head = "POST /orders?b=2&a=1 HTTP/1.1\r\nHost: api\r\nX-Account-Id: acc-1\r\nIdempotency-Key: k\r\nX-Region: eu\r\n\
                Content-Type: application/json\r\nContent-Encoding: gzip\r\n";
    let body = gzip(br#"{"at": 1, "items": [{"qty": 2.0}]}"#);
    let request = [format!("{head}Content-Length: {}\r\n\r\n", body.len()).as_bytes(), &body].concat();
    let response = gateway.exchange(&request).await;
    assert_eq!(response.status, 201);

    let (file, config) = (directory.path().join("request.http"), directory.path().join("oncekey.toml"));
    std::fs::write(&file, &request).expect("write file");
    std::fs::write(&config, settings).expect("write file");
    let explained = oncekey().args(["explain", "--json", "--config"]).arg(&config).arg("--request").arg(&file).output();
    let explained: Value = serde_json::from_slice(&explained.expect("run oncekey").stdout).expect("JSON");
    let record = stdout_json(&gateway.run_cli(&["records", "show", "--scope", "acc-1", "--key", "k", "--json"]));
    let request = &explained["requests"][0];
    assert!(request["fingerprint"].is_string());
    assert_eq!((&request["fingerprint"], &request["operation_id"]), (&record["fingerprint"], &record["id"]));
    gateway.stop().await;
}
