//! HTTP/1 response framing and headers.

use super::*;

async fn respond_and_close(raw: &str) -> SendResult {
    let (mut peer, pending) = start_keyed_over_http1().await;
    // The client closes early if it rejects the head.
    peer.try_send(raw).await;
    drop(peer);
    pending.await
}

async fn parse_body(raw: &str) -> Result<Bytes, UpstreamError> {
    read_body(respond_and_close(raw).await.expect("response head should arrive")).await
}

#[tokio::test]
async fn truncated_body_is_error() {
    for raw in [
        "HTTP/1.1 201 Created\r\nContent-Length: 9\r\n\r\nhalf",
        "HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n",
        "HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n9\r\nhalf",
        "HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\nnonsense\r\n",
        "HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n0\r\n",
    ] {
        assert!(is_interrupted(parse_body(raw).await), "{raw}");
    }
}

#[tokio::test]
async fn close_delimited_body_is_complete() {
    assert_eq!(parse_body("HTTP/1.1 201 Created\r\n\r\n{\"order\":1}").await.unwrap(), "{\"order\":1}");
    assert_eq!(parse_body("HTTP/1.0 201 Created\r\n\r\n{\"order\":1}").await.unwrap(), "{\"order\":1}");
}

#[tokio::test]
async fn reset_during_body_is_error() {
    let (mut peer, pending) = start_keyed_over_http1().await;
    peer.send("HTTP/1.1 201 Created\r\n\r\nhalf").await;
    let mut body = pending.await.unwrap().into_body();
    assert_eq!(with_timeout(body.frame()).await.unwrap().unwrap().into_data().unwrap(), "half");
    peer.reset();
    assert!(is_interrupted(with_timeout(body.frame()).await.unwrap()));
}

#[tokio::test]
async fn response_head_size_is_limited() {
    // The limits are 256 headers and roughly 64 KiB.
    for (lines, size, accepted) in [(250, 200, true), (300, 20, false), (30, 2000, true), (80, 2000, false)] {
        let headers: Vec<_> = (0..lines).map(|number| format!("X-{number}: {}\r\n", "v".repeat(size))).collect();
        let raw = format!("HTTP/1.1 200 OK\r\n{}\r\n", headers.concat());
        let result = respond_and_close(&raw).await;
        assert_eq!(result.is_ok(), accepted, "{lines} lines of {size} bytes: {:?}", result.err());
    }
}

#[tokio::test]
async fn skips_informational_responses() {
    let raw = "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 201 Created\r\nContent-Length: 2\r\n\r\nok";
    let response = respond_and_close(raw).await.unwrap();
    assert_eq!(response.status(), 201);
    assert!(!response.headers().contains_key("link"));
    assert_eq!(read_body(response).await.unwrap(), "ok");
}

#[tokio::test]
async fn rejects_ambiguous_framing() {
    for raw in [
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\nokk",
        "HTTP/1.1 200 OK\r\nContent-Length: +2\r\n\r\nok",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip\r\n\r\nok",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip, chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
        "HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
        "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: upgrade\r\n\r\n",
    ] {
        assert!(is_interrupted(respond_and_close(raw).await), "{raw}");
    }
}

#[tokio::test]
async fn chunked_overrides_content_length_and_extra_bytes_close_connection() {
    let raw = "HTTP/1.1 200 OK\r\nContent-Length: 54\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n\
        HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nevil";
    let (address, connections) = count_connections(|peer| peer.respond_to_all(raw)).await;
    let fixture = Fixture::new(address);
    for _ in 0..2 {
        let response = fixture.send_keyed().await.unwrap();
        assert!(!response.headers().contains_key("content-length"));
        assert_eq!(read_body(response).await.unwrap(), "ok");
    }
    assert_eq!(connections.load(Ordering::Relaxed), 2);
}

#[tokio::test]
async fn merges_equal_content_lengths() {
    for lines in ["Content-Length: 2\r\nContent-Length: 2", "Content-Length: 2, 2"] {
        let raw = format!("HTTP/1.1 200 OK\r\n{lines}\r\n\r\nok");
        let response = respond_and_close(&raw).await.unwrap();
        assert_eq!(response.headers().get_all("content-length").iter().collect::<Vec<_>>(), ["2"]);
        assert_eq!(read_body(response).await.unwrap(), "ok");
    }
}

#[tokio::test]
async fn http10_response_becomes_http11_and_closes_connection() {
    let raw = "HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nContent-Length: 2\r\n\r\nok";
    let (address, connections) = count_connections(|peer| peer.respond_to_all(raw)).await;
    let fixture = Fixture::new(address);
    for _ in 0..2 {
        let response = fixture.send_keyed().await.unwrap();
        assert_eq!(response.version(), http::Version::HTTP_11);
        assert_eq!(response.headers()["via"], "1.0 oncekey");
        read_body(response).await.unwrap();
    }
    assert_eq!(connections.load(Ordering::Relaxed), 2);
}

#[tokio::test]
async fn strips_hop_by_hop_headers() {
    let raw = "HTTP/1.1 200 OK\r\nConnection: keep-alive, X-Hop\r\nKeep-Alive: timeout=5\r\nX-Hop: 1\r\n\
        Proxy-Authenticate: Basic\r\nVia: 1.1 cache\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\nContent-Length: 2\r\n\r\nok";
    let response = respond_and_close(raw).await.unwrap();
    assert_eq!(sorted_names(response.headers()), ["content-length", "set-cookie", "via"]);
    assert_eq!(response.headers()["via"], "1.1 cache, 1.1 oncekey");
    assert_eq!(response.headers().get_all("set-cookie").iter().collect::<Vec<_>>(), ["a=1", "b=2"]);
}

#[tokio::test]
async fn trailers_release_connection() {
    let raw = "HTTP/1.1 200 OK\r\nTrailer: X-Sum\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nX-Sum: 9\r\n\r\n";
    let (address, connections) = count_connections(|peer| peer.respond_to_all(raw)).await;
    let fixture = Fixture::new(address);
    for _ in 0..2 {
        let response = fixture.send_keyed().await.unwrap();
        assert_eq!(response.headers()["trailer"], "X-Sum");
        let collected = with_timeout(response.into_body().collect()).await.unwrap();
        assert_eq!(collected.trailers().unwrap()["x-sum"], "9");
    }
    assert_eq!(connections.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn forwards_redirects_and_encoded_bodies_unchanged() {
    let raw =
        "HTTP/1.1 302 Found\r\nLocation: http://127.0.0.1:1/\r\nContent-Encoding: gzip\r\nContent-Length: 3\r\n\r\nraw";
    let response = respond_and_close(raw).await.unwrap();
    assert_eq!((response.status().as_u16(), &response.headers()["content-encoding"]), (302, &"gzip".parse().unwrap()));
    assert_eq!(read_body(response).await.unwrap(), "raw");
}
