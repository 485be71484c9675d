//! Runs the configurations of the guides and checks what the guides say about them.
//!
//! `example(guide, heading, language)` returns a code block from the book.

use oncekey_testkit::{TestRequest, docs, free_address};
use serde_json::json;

use super::applications::{Application, Framework};
use super::docs::example;
use crate::gateway::harness::{Gateway, assert_problem, order, setup};

#[derive(Clone, Copy, PartialEq)]
enum Signature {
    Genuine,
    Forged,
}

/// Builds a delivery in the sender's format. Part of its body changes with each attempt, unless the key covers it.
async fn delivery(gateway: &Gateway, sender: &str, event: &str, attempt: u32, signature: Signature) -> TestRequest {
    // Like a load balancer, name the same host to every gateway.
    let request = TestRequest::post(format!("/webhooks/{sender}")).header("host", "shop.example");
    let (request, body) = match sender {
        "stripe" => (request, json!({"id": event, "object": "event", "pending_webhooks": attempt})),
        "github" => (request.header("x-github-delivery", event), json!({"action": "opened"})),
        _ => (request, json!({"type": "notification", "event": event, "object": {"id": "pay-1", "attempt": attempt}})),
    };
    // The whitespace shows that the signed bytes arrive unchanged.
    let body = format!("{body:#}");
    let signed = gateway.send(&TestRequest::post(format!("/sign/{sender}")).json(body.clone())).await;
    let [header, genuine]: [String; 2] = serde_json::from_value(signed.json()).expect("header and signature");
    request.header(&header, if signature == Signature::Genuine { &genuine } else { "forged" }).json(body)
}

/// Returns the guide's route for Stripe, with another sender's path, and its `key_from` from the guide's table.
fn route_for(sender: &str) -> String {
    let page = docs::read("docs/gateway/webhooks.md");
    let row = page.lines().find(|line| line.starts_with(&format!("| {sender} |"))).expect(sender);
    let key_from = row.split('`').nth(1).expect("the row has a `key_from`");
    let route = example("gateway/webhooks", "Stripe", "toml");
    route.replace("stripe", &sender.to_lowercase()).replace(r#"["json:/id"]"#, key_from)
}

#[tokio::test]
#[ignore = "needs Node.js"]
async fn webhooks_execute_until_one_delivery_succeeds() {
    let (application, address) = (Application::new(Framework::Express), free_address().unwrap());
    let _replica = application.start_replica(address).await;
    let routes = [example("gateway/webhooks", "Stripe", "toml"), route_for("GitHub"), route_for("YooKassa")];
    let url = format!("http://{address}");
    let gateway = Gateway::start(&url, &routes.concat()).await;
    let peer = gateway.start_peer(&url, &format!("defaults.duplicate_wait = '0s'\n{}", routes.concat())).await;
    assert_eq!(gateway.stats().await["guarantee"], "best_effort");

    for sender in ["stripe", "github", "yookassa"] {
        // The application logs webhook executions under this name, and blocks them until `finish`.
        let handler = format!("slow-{sender}");
        let forged = delivery(&gateway, sender, "first", 0, Signature::Forged).await;
        assert_eq!(gateway.send(&forged).await.status, 400, "{sender}");

        // The application fails the first genuine delivery. A redelivery that waits for it then
        // executes. The peer is configured not to wait, so it responds with 503.
        let failing = gateway.send_in_background(&delivery(&gateway, sender, "first", 1, Signature::Genuine).await);
        application.wait_for_execution(&handler).await;
        let redelivery = delivery(&gateway, sender, "first", 2, Signature::Genuine).await;
        let waiting = gateway.send_in_background(&redelivery);
        assert_problem(&peer.send(&redelivery).await, 503, "in-progress");
        application.finish(&handler);
        assert_eq!((failing.await.status.as_u16(), waiting.await.status.as_u16()), (500, 200), "{sender}");

        // A replay skips the application's signature check, so it has a body only if the request's is the same.
        for (request, has_body) in [(&redelivery, true), (&forged, sender == "github")] {
            let replay = peer.send(request).await;
            assert_eq!(replay.status, 200, "{sender}");
            assert!(replay.is_replay(), "{sender}");
            assert_eq!(!replay.body.is_empty(), has_body, "{sender}");
        }
        assert_eq!(application.executions(&handler), 2, "{sender}");

        assert_eq!(gateway.send(&delivery(&gateway, sender, "second", 1, Signature::Genuine).await).await.status, 200);
        assert_eq!(application.executions(&handler), 3, "{sender}");
        let without_id = TestRequest::post(format!("/webhooks/{sender}")).json("{}");
        let refused = gateway.send(&without_id).await;
        // The application rejects it. It gets there even from GitHub, whose key is incomplete with the body alone.
        assert_eq!((refused.status.as_u16(), refused.problem()), (400, None), "{sender}");
    }
}

#[tokio::test]
#[ignore = "needs Node.js"]
async fn forged_handshake_does_not_suppress_a_webhook() {
    let (application, address) = (Application::new(Framework::Express), free_address().unwrap());
    let _replica = application.start_replica(address).await;
    let gateway = Gateway::start(&format!("http://{address}"), &example("gateway/webhooks", "Stripe", "toml")).await;
    application.finish("slow-stripe");

    let handshake =
        delivery(&gateway, "stripe", "e1", 0, Signature::Forged).await.body(r#"{"ssl_check":"1","id":"e1"}"#);
    assert_eq!(gateway.send(&handshake).await.status, 200);
    // The application fails the first genuine delivery.
    let real = delivery(&gateway, "stripe", "e1", 1, Signature::Genuine).await;
    for expected in [(500, false), (200, false), (200, true)] {
        let response = gateway.send(&real).await;
        assert_eq!((response.status.as_u16(), response.is_replay()), expected);
    }
    assert_eq!(application.executions("slow-stripe"), 2);
    gateway.wait_for_log("Oncekey-Outcome: completed").await;
}

#[tokio::test]
#[ignore = "needs Node.js"]
async fn graphql_mutations_execute_once_and_queries_pass_through() {
    let (application, address) = (Application::new(Framework::Express), free_address().unwrap());
    let _replica = application.start_replica(address).await;
    let post = || TestRequest::post("/graphql").scope("acc-1");
    for (settings, mutation) in [(String::new(), post().key("k")), (example("gateway/keys", "GraphQL", "toml"), post())]
    {
        let gateway = Gateway::start(&format!("http://{address}"), &settings).await;
        let mutation = mutation.json(example("gateway/keys", "GraphQL", "json"));
        let first = gateway.send(&mutation).await.json();
        assert!(first["data"]["createOrder"]["id"].is_string(), "{first}");
        assert_eq!(gateway.send(&mutation).await.json(), first, "{settings}");
        let query = post().json(r#"{"query":"{ latest }"}"#);
        assert_ne!(gateway.send(&query).await.body, gateway.send(&query).await.body, "{settings}");
    }
    assert_eq!((application.executions("mutation"), application.executions("query")), (2, 4));
}

#[tokio::test]
async fn status_lists_decide_what_a_retry_does() {
    let (upstream, mut gateway) = setup("").await;
    // Each row gives a section of the guide, the upstream's first status, and the expected status when
    // the key is then sent with the same body or a different one. 201 means that the second request
    // executed.
    for (heading, status, same_body_status, other_body_status) in [
        ("Validation errors", "422", 201, 201),
        ("Validation errors", "402", 402, 409),
        ("Declined payments", "402", 201, 409),
        ("Login redirects", "302", 201, 201),
        ("Login redirects", "303", 303, 409),
        ("Decide for each response", "400", 201, 201),
        ("Server errors", "500", 201, 409),
        ("Server errors", "502", 504, 409),
    ] {
        gateway.reload(&example("gateway/status-codes", heading, "toml")).await;
        for (body, expected) in [("1", same_body_status), ("2", other_body_status)] {
            // The execution count makes each key unique.
            let key = upstream.total().to_string();
            let first = order(&key).body("1").header("x-test-header", "Oncekey-Outcome: released");
            assert_eq!(gateway.send(&first.header("x-test-status", status)).await.status.as_str(), status);
            assert_eq!(gateway.send(&order(&key).body(body)).await.status, expected, "{heading}: {status}");
        }
    }
}

#[tokio::test]
async fn uploads_and_streams_over_the_default_limits_are_replayed() {
    const SIZE: usize = 1100 * 1024;
    let routes = ["Uploads", "Streamed responses"].map(|heading| example("gateway/async-operations", heading, "toml"));
    let (upstream, gateway) = setup(&routes.concat()).await;
    let stream = TestRequest::post("/completions").scope("acc-1").key("stream");
    let stream = stream.header("x-test-framing", "chunked").header("x-test-body-bytes", &SIZE.to_string());
    // Each attempt has its own boundary and CSRF token.
    for (attempt, is_replay) in [("first", false), ("second", true)] {
        let part = |name: &str, content: &str| {
            format!("--{attempt}\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{content}\r\n")
        };
        let form =
            [part("csrfmiddlewaretoken", attempt), part("file", &"x".repeat(SIZE)), format!("--{attempt}--\r\n")];
        let upload = TestRequest::post("/uploads").scope("acc-1").key("upload").body(form.concat());
        let response =
            gateway.send(&upload.header("content-type", &format!("multipart/form-data; boundary={attempt}"))).await;
        assert_eq!((response.status.as_u16(), response.is_replay()), (201, is_replay));

        let response = gateway.send(&stream).await;
        assert_eq!((response.body.len(), response.is_replay()), (SIZE, is_replay));
    }
    assert_eq!(upstream.total(), 2);
}
