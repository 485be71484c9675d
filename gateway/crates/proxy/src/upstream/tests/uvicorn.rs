//! Connections to a server that calls itself uvicorn (protocol rule E12).

use super::*;

const OK: &str = "HTTP/1.1 200 OK\r\nServer: uvicorn\r\nContent-Length: 2\r\n\r\nok";

/// Starts a server that answers each request with the number of earlier requests on its connection.
async fn count_earlier_requests(name: &'static str) -> (SocketAddr, Arc<AtomicUsize>) {
    count_connections(move |mut peer| async move {
        let mut earlier = 0;
        while peer.try_read_message().await.is_some() {
            peer.send(format!("HTTP/1.1 200 OK\r\nServer: {name}\r\nContent-Length: 1\r\n\r\n{earlier}")).await;
            earlier += 1;
        }
    })
    .await
}

#[tokio::test]
async fn keyed_request_follows_no_other_request_only_on_uvicorn() {
    for (name, expected) in [("uvicorn", "010010"), ("gunicorn", "012345")] {
        let fixture = Fixture::new(count_earlier_requests(name).await.0);
        let mut answers = Vec::new();
        for is_keyed in [false, false, true, false, false, true] {
            let response =
                if is_keyed { fixture.send_keyed().await } else { fixture.send(bodyless_request(Method::GET)).await };
            answers.extend(read_body(response.unwrap()).await.unwrap());
        }
        assert_eq!(answers, expected.as_bytes(), "{name}");
    }
}

/// Only a reset keeps the gateway's port out of `TIME_WAIT`.
#[tokio::test]
async fn connection_is_closed_and_reset_after_the_whole_body() {
    let (mut peer, pending) = start_keyed_over_http1().await;
    peer.send(OK).await;
    assert_eq!(body_of(pending).await.unwrap(), "ok");
    assert_eq!(peer.read_to_end().await.unwrap(), b"");
    let stream = peer.into_stream();
    wait_for(|| stream.take_error().unwrap().is_some()).await;
}

#[tokio::test]
async fn spare_is_opened_before_the_request_that_uses_it() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Auto);
    let mut pending = fixture.start_keyed().await;
    let mut peer = listener.accept().await;
    for _ in 0..3 {
        peer.read_message().await;
        peer.send(OK).await;
        assert_eq!(body_of(pending).await.unwrap(), "ok");
        peer = listener.accept().await;
        pending = fixture.start_keyed().await;
    }
}

/// uvicorn counts idle connections against its `--limit-concurrency`.
#[tokio::test]
async fn request_waits_for_a_spare_that_is_still_connecting() {
    let (address, connections) = count_earlier_requests("uvicorn").await;
    let fixture = Fixture::new(address);
    let attempts = futures_util::future::join_all((0..20).map(|_| start_execution())).await;
    // Each request starts before the runtime has had a turn to open the spare.
    for execution in attempts {
        assert_eq!(body_of(fixture.send(keyed_request(execution.attempt))).await.unwrap(), "0");
    }
    assert_eq!(body_of(fixture.send(bodyless_request(Method::GET))).await.unwrap(), "0");
    assert_eq!(connections.load(Ordering::Relaxed), 21);
}

#[tokio::test]
async fn keyed_request_closes_an_idle_connection_that_it_may_not_use() {
    let (fixture, listener) =
        Fixture::scripted_with(HttpVersion::Auto, |options| options.idle_timeout = Duration::from_hours(1));
    let read = fixture.start(bodyless_request(Method::GET));
    let mut peer = listener.accept().await;
    peer.read_message().await;
    peer.send(OK).await;
    assert_eq!(body_of(read).await.unwrap(), "ok");
    let _order = fixture.start_keyed().await;
    let _own_connection = listener.accept().await;
    assert_eq!(peer.read_to_end().await.unwrap(), b"");
}

#[tokio::test]
async fn request_is_not_executed_if_its_spare_cannot_connect() {
    let (fixture, listener) = Fixture::scripted(HttpVersion::Auto);
    let (pending, next) = (fixture.start_keyed().await, start_execution().await);
    let mut peer = listener.accept().await;
    drop(listener);
    peer.read_message().await;
    peer.send(OK).await;
    assert_eq!(body_of(pending).await.unwrap(), "ok");
    assert!(is_not_sent(fixture.send(keyed_request(next.attempt)).await));
}

#[tokio::test]
async fn no_spare_follows_an_announced_close_or_meets_a_disabled_pool() {
    let closing = "HTTP/1.1 503 Busy\r\nServer: uvicorn\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok";
    for (response, idle_seconds, has_spare) in [(OK, 1, true), (closing, 1, false), (OK, 0, false)] {
        let address = spawn_upstream(move |peer| peer.respond_to_all(response)).await;
        let fixture = Fixture::with_options(&address.to_string(), |options| {
            options.idle_timeout = Duration::from_secs(idle_seconds);
        });
        body_of(fixture.send_keyed()).await.unwrap();
        let deadline = tokio::time::Instant::now() + TEST_TIMEOUT;
        let spare = fixture.transport().http1_idle.take(true, deadline).await;
        assert_eq!(spare.is_some(), has_spare, "{response} {idle_seconds}");
    }
}
