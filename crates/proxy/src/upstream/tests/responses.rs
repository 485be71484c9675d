//! HTTP/1 response framing and headers.

use super::*;

async fn respond_and_close(raw: &'static str) -> Fixture {
    let address = spawn_upstream(move |_, mut peer| async move {
        peer.message().await;
        peer.send(raw).await;
        peer.shutdown().await;
        let _ = peer.read_to_end().await;
    })
    .await;
    Fixture::new(address)
}

async fn body_of(raw: &'static str) -> Result<Bytes, UpstreamError> {
    read_body(respond_and_close(raw).await.post().await.expect("response head should arrive")).await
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
        assert!(is_interrupted(body_of(raw).await), "{raw}");
    }
}

#[tokio::test]
async fn close_delimited_body_is_complete() {
    assert_eq!(body_of("HTTP/1.1 201 Created\r\n\r\n{\"order\":1}").await.unwrap(), "{\"order\":1}");
    assert_eq!(body_of("HTTP/1.0 201 Created\r\n\r\n{\"order\":1}").await.unwrap(), "{\"order\":1}");
}

#[tokio::test]
async fn reset_during_body_is_error() {
    let (read_tx, read_rx) = tokio::sync::mpsc::unbounded_channel::<()>();
    let read_rx = Arc::new(tokio::sync::Mutex::new(read_rx));
    let address = spawn_upstream(move |_, mut peer| {
        let read_rx = Arc::clone(&read_rx);
        async move {
            peer.message().await;
            peer.send("HTTP/1.1 201 Created\r\n\r\nhalf").await;
            // Wait until the client has read the data, or the reset could discard the head.
            with_timeout(read_rx.lock().await.recv()).await;
            peer.reset();
        }
    })
    .await;
    let mut body = Fixture::new(address).post().await.unwrap().into_body();
    assert_eq!(with_timeout(body.frame()).await.unwrap().unwrap().into_data().unwrap(), "half");
    read_tx.send(()).unwrap();
    assert!(is_interrupted(with_timeout(body.frame()).await.unwrap()));
}

#[tokio::test]
async fn response_head_size_is_limited() {
    for (lines, size, accepted) in [(250, 200, true), (300, 20, false), (30, 2000, true), (80, 2000, false)] {
        let headers: Vec<_> = (0..lines).map(|number| format!("X-{number}: {}\r\n", "v".repeat(size))).collect();
        let raw: &'static str = format!("HTTP/1.1 200 OK\r\n{}\r\n", headers.concat()).leak();
        let result = respond_and_close(raw).await.post().await;
        assert_eq!(result.is_ok(), accepted, "{lines} lines of {size} bytes: {:?}", result.err());
    }
}

#[tokio::test]
async fn skips_informational_responses() {
    let raw = "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 201 Created\r\nContent-Length: 2\r\n\r\nok";
    let response = respond_and_close(raw).await.post().await.unwrap();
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
        assert!(is_interrupted(respond_and_close(raw).await.post().await), "{raw}");
    }
}

#[tokio::test]
async fn chunked_overrides_content_length_and_closes_connection() {
    let address = spawn_upstream(|number, mut peer| async move {
        peer.message().await;
        assert!(number < 2);
        peer.send("HTTP/1.1 200 OK\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n")
            .await;
        assert!(peer.read_to_end().await.unwrap().is_empty(), "connection should not be reused");
    })
    .await;
    let fixture = Fixture::new(address);
    for _ in 0..2 {
        let response = fixture.post().await.unwrap();
        assert!(!response.headers().contains_key("content-length"));
        assert_eq!(read_body(response).await.unwrap(), "ok");
    }
}

#[tokio::test]
async fn merges_equal_content_lengths() {
    for lines in ["Content-Length: 2\r\nContent-Length: 2", "Content-Length: 2, 2"] {
        let raw: &'static str = format!("HTTP/1.1 200 OK\r\n{lines}\r\n\r\nok").leak();
        let response = respond_and_close(raw).await.post().await.unwrap();
        assert_eq!(response.headers().get_all("content-length").iter().collect::<Vec<_>>(), ["2"]);
        assert_eq!(read_body(response).await.unwrap(), "ok");
    }
}

#[tokio::test]
async fn http10_response_becomes_http11_and_closes_connection() {
    let address = spawn_upstream(|_, mut peer| async move {
        peer.message().await;
        peer.send("HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nContent-Length: 2\r\n\r\nok").await;
        assert!(peer.read_to_end().await.unwrap().is_empty(), "connection should not be reused");
    })
    .await;
    let fixture = Fixture::new(address);
    for _ in 0..2 {
        let response = fixture.post().await.unwrap();
        assert_eq!(response.version(), http::Version::HTTP_11);
        assert_eq!(response.headers()["via"], "1.0 oncekey");
        read_body(response).await.unwrap();
    }
}

#[tokio::test]
async fn strips_hop_by_hop_headers() {
    let raw = "HTTP/1.1 200 OK\r\nConnection: keep-alive, X-Hop\r\nKeep-Alive: timeout=5\r\nX-Hop: 1\r\n\
        Proxy-Authenticate: Basic\r\nVia: 1.1 cache\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\nContent-Length: 2\r\n\r\nok";
    let response = respond_and_close(raw).await.post().await.unwrap();
    let mut names: Vec<&str> = response.headers().keys().map(http::HeaderName::as_str).collect();
    names.sort_unstable();
    assert_eq!(names, ["content-length", "set-cookie", "via"]);
    assert_eq!(response.headers()["via"], "1.1 cache, 1.1 oncekey");
    assert_eq!(response.headers().get_all("set-cookie").iter().collect::<Vec<_>>(), ["a=1", "b=2"]);
}

#[tokio::test]
async fn trailers_release_connection() {
    let address = spawn_upstream(|number, mut peer| async move {
        assert_eq!(number, 0, "connection should be reused");
        while peer.try_message().await.is_some() {
            peer.send("HTTP/1.1 200 OK\r\nTrailer: X-Sum\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nX-Sum: 9\r\n\r\n")
                .await;
        }
    })
    .await;
    let fixture = Fixture::new(address);
    for _ in 0..2 {
        let response = fixture.post().await.unwrap();
        assert_eq!(response.headers()["trailer"], "X-Sum");
        let collected = with_timeout(response.into_body().collect()).await.unwrap();
        assert_eq!(collected.trailers().unwrap()["x-sum"], "9");
    }
}

#[tokio::test]
async fn forwards_redirects_and_encoded_bodies_unchanged() {
    let raw =
        "HTTP/1.1 302 Found\r\nLocation: http://127.0.0.1:1/\r\nContent-Encoding: gzip\r\nContent-Length: 3\r\n\r\nraw";
    let response = respond_and_close(raw).await.post().await.unwrap();
    assert_eq!((response.status().as_u16(), &response.headers()["content-encoding"]), (302, &"gzip".parse().unwrap()));
    assert_eq!(read_body(response).await.unwrap(), "raw");
}
