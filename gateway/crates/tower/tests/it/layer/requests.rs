//! The requests that the inner service receives.

use std::time::Duration;

use bytes::Bytes;
use http::{HeaderName, Request, Response};
use http_body_util::BodyExt;
use oncekey_tower::{Attempt, NotExecuted};
use oncekey_tower::{BodyError, RequestBody};
use tower::{Layer, ServiceExt};

use crate::layer::bodies::{all_bytes, channel_body, from_chunks, full};
use crate::layer::harness::*;

#[tokio::test(start_paused = true)]
async fn adds_operation_id_attempt_and_identity_encoding() {
    let harness = Setup::default()
        .start(Upstream::new(|number| async move {
            if number == 0 { Err(NotExecuted::because("injected failure").into()) } else { Ok(created("")) }
        }))
        .await;
    let request = || {
        post("\"k-1\"")
            .uri("/orders?b=2&a=1")
            .header("X-Twice", "2")
            .header("X-Twice", "1")
            .header("Accept-Encoding", "gzip, br")
            .header("Oncekey-Operation-Id", "forged")
            .header("Oncekey-Operation-Id", "forged too")
            .header("Oncekey-Attempt", "7")
            .body(from_chunks([Ok(all_bytes()), Ok(Bytes::new()), Ok(all_bytes())]))
            .unwrap()
    };
    assert_eq!(harness.send(request()).await.status(), 502);
    assert_eq!(harness.send(request()).await.status(), 201);
    for (index, request) in harness.requests.lock().iter().enumerate() {
        let header = |name: &str| request.headers().get_all(name).iter().collect::<Vec<_>>();
        assert_eq!(request.uri(), "/orders?b=2&a=1");
        assert_eq!(header("Idempotency-Key"), ["\"k-1\""], "as sent");
        assert_eq!(header("X-Account-Id"), ["acc-1"]);
        assert_eq!(header("X-Twice"), ["2", "1"]);
        assert_eq!(header("Accept-Encoding"), ["identity"]);
        assert_eq!(header("Oncekey-Operation-Id"), [&id("k-1").to_string()]);
        assert_eq!(header("Oncekey-Attempt"), [&(index + 1).to_string()]);
        assert_eq!(request.body(), &[all_bytes(), all_bytes()].concat());
        let attempt = request.extensions().get::<Attempt>().unwrap();
        assert_eq!((attempt.id, attempt.number as usize), (id("k-1"), index + 1));
    }
}

#[tokio::test(start_paused = true)]
async fn forwarded_key_is_stable_across_attempts() {
    let names = ["idempotence-key", "x-request-id"].map(HeaderName::from_static);
    let setup = Setup::with_route(orders().forward_key_as(names.to_vec()));
    let harness = setup.start(Upstream::respond_with(|| Response::builder().status(429).body(full("")).unwrap())).await;
    let request = |account: &str| {
        let request = Request::post("/orders").header("Idempotency-Key", "abc").header("X-Account-Id", account);
        request.header("Idempotence-Key", "forged").header("Idempotence-Key", "forged too").body(full("")).unwrap()
    };
    for account in ["acc-1", "acc-1", "acc-2"] {
        assert_eq!(harness.send(request(account)).await.status(), 429);
    }
    let requests = harness.requests.lock();
    let sent = |number: usize, name: &str| requests[number].headers().get_all(name).iter().cloned().collect::<Vec<_>>();
    for number in [0, 1] {
        assert_eq!(sent(number, "Idempotency-Key"), ["abc"]);
        for name in ["Idempotence-Key", "X-Request-Id"] {
            assert_eq!(sent(number, name), ["0461b51f-6dcf-4c20-a31d-d3b5d0381b4e"], "derived from acc-1 and abc");
        }
    }
    assert_ne!(sent(2, "Idempotence-Key"), sent(0, "Idempotence-Key"), "the derived key depends on the scope");
}

/// The guides' advice relies on this: a provider returns the old charge's ID, which a unique column then refuses.
#[tokio::test(start_paused = true)]
async fn key_that_is_reused_after_its_expiry_is_forwarded_as_before() {
    let setup = Setup::with_route(orders().forward_key_as([HeaderName::from_static("provider-key")]));
    let harness = setup.start(Upstream::respond_with(|| created(""))).await;
    for body in ["100", "9000"] {
        assert_eq!(harness.send(post("abc").body(full(body)).unwrap()).await.status(), 201);
        run_pending_tasks().await;
        harness.clock.advance(Duration::from_hours(49));
    }
    let requests = harness.requests.lock();
    assert_eq!(requests[0].headers()["provider-key"], requests[1].headers()["provider-key"]);
}

#[tokio::test(start_paused = true)]
async fn keyed_body_has_exact_length() {
    let (layer, _) = Setup::default().layer().await;
    let inner = tower::service_fn(|request: Request<RequestBody>| async move {
        let exact = http_body::Body::size_hint(request.body()).exact();
        Ok::<_, BodyError>(Response::new(full(format!("{exact:?}"))))
    });
    let request = post("k").body(from_chunks([Ok("ab".into()), Ok("cde".into())])).unwrap();
    let response = layer.layer(inner).oneshot(request).await.unwrap();
    assert_eq!(collect_body(response).await.body(), "Some(5)");
}

#[tokio::test(start_paused = true)]
async fn unkeyed_traffic_streams_unchanged() {
    let (layer, _) = Setup::default().layer().await;
    let echo = tower::service_fn(|request: Request<RequestBody>| async move {
        let (head, body) = request.into_parts();
        let mut response = Response::new(body);
        *response.headers_mut() = head.headers;
        Ok::<_, BodyError>(response)
    });
    let mut service = layer.layer(echo);
    for (path, key_headers) in
        [("/orders", &[][..]), ("/else", &[("Idempotency-Key", "k"), ("Idempotency-Key", "l")][..])]
    {
        let sent = [("Accept-Encoding", "br"), ("Connection", "x")];
        let request = Request::post(path);
        let request =
            sent.iter().chain(key_headers).fold(request, |request, (name, value)| request.header(*name, *value));
        let (sender, body) = channel_body();
        let request = request.body(body).unwrap();
        let headers = request.headers().clone();
        let response = call(&mut service, request).await.await.unwrap();
        assert_eq!(response.headers(), &headers);
        let mut body = response.into_body();
        for chunk in ["first", "second"] {
            sender.send(Ok(chunk.into())).unwrap();
            assert_eq!(body.frame().await.unwrap().unwrap().into_data().unwrap(), chunk, "before the body has ended");
        }
        sender.send(Err("cut".into())).unwrap();
        assert_eq!(body.frame().await.unwrap().unwrap_err().to_string(), "cut");
    }
}

#[tokio::test(start_paused = true)]
async fn unkeyed_error_propagates() {
    let harness = Harness::new(Upstream::new(|_| async { Err("broken".into()) })).await;
    let request = Request::post("/else").body(full("")).unwrap();
    assert_eq!(harness.service.clone().oneshot(request).await.err().unwrap().to_string(), "broken");
}

#[tokio::test(start_paused = true)]
async fn accept_encoding_can_be_preserved() {
    let harness = Setup::with_route(orders().preserve_accept_encoding()).start(Upstream::counting()).await;
    harness.send(post("a").header("Accept-Encoding", "gzip, br").body(full("")).unwrap()).await;
    harness.send(order("b")).await;
    let requests = harness.requests.lock();
    assert_eq!(requests[0].headers()["accept-encoding"], "gzip, br");
    assert!(!requests[1].headers().contains_key("accept-encoding"));
}
