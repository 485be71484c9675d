//! HTTP/2 clients, trailers and protocol detection.

use oncekey_testkit::{Http2Client, TestRequest, collect_response};

use super::*;

#[tokio::test]
async fn forwards_trailers_both_ways() {
    let gateway = Gateway::proxy_to_script(|mut peer| async move {
        let request = peer.read_message().await;
        assert_eq!((request.header("te"), &request.trailers[..]), (Some("trailers"), "x-in: 1"));
        peer.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nX-Out: 2\r\n\r\n").await;
    })
    .await;
    let client = Http2Client::connect(gateway.address).await.unwrap();
    let call = TestRequest::post("/").header("te", "trailers").header("trailer", "x-in");
    let (response, mut body) = client.open(&call, false).await.unwrap();
    body.send_data(Bytes::from_static(b"hi"), false).unwrap();
    body.send_trailers([("x-in".parse().unwrap(), "1".parse().unwrap())].into_iter().collect()).unwrap();
    let response = with_timeout(async { collect_response(response.await.unwrap()).await.unwrap() }).await;
    assert_eq!((&response.body[..], response.trailers["x-out"].to_str().unwrap()), (&b"ok"[..], "2"));
}

#[tokio::test]
async fn http1_trailers_require_te_header() {
    let raw = "HTTP/1.1 200 OK\r\nTrailer: X-Out\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nX-Out: 2\r\n\r\n";
    let gateway = Gateway::proxy_to_script(|peer| peer.respond_to_all(raw)).await;
    let request = "GET / HTTP/1.1\r\nHost: a\r\nTE: trailers\r\nConnection: TE\r\n\r\n";
    assert_eq!(gateway.request(request).await.trailers, "x-out: 2");
    let response = gateway.request(GET).await;
    assert_eq!((&response.body[..], &response.trailers[..]), (&b"ok"[..], ""));
}

#[tokio::test]
async fn body_read_timeout_stops_after_response_starts() {
    let echo = tower::service_fn(|request: Request<ClientBody>| async move {
        Ok::<_, BodyError>(Response::new(ResponseBody::streaming(request.into_body())))
    });
    let options = ServerOptions { body_read_timeout: Duration::from_millis(20), ..options() };
    let gateway = Gateway::with_options(echo, options, Drain::new()).await;
    let client = Http2Client::connect(gateway.address).await.unwrap();
    let (response, mut body) = client.open(&TestRequest::post("/"), false).await.unwrap();
    let mut response = with_timeout(response).await.unwrap();
    for chunk in ["one", "two"] {
        // Jump far past `body_read_timeout` before each chunk.
        tokio::time::pause();
        tokio::time::advance(Duration::from_secs(1)).await;
        tokio::time::resume();
        body.send_data(Bytes::from(chunk), chunk == "two").unwrap();
        assert_eq!(with_timeout(response.body_mut().data()).await.unwrap().unwrap(), chunk);
    }
}

#[tokio::test]
async fn preface_detection_does_not_block_http1() {
    let (gateway, _received) = Gateway::echo().await;
    // Each request starts like the HTTP/2 preface (`PRI * HTTP/2.0`) and then differs from it.
    for request in ["P / HTTP/1.1\r\nHost: a\r\n\r\n", "PR / HTTP/1.0\r\n\r\n", "PRI / HTTP/1.1\r\nHost: a\r\n\r\n"] {
        assert!(gateway.request(request).await.start_line().ends_with(" 200 ok"), "{request}");
    }
    // Send the request one byte at a time.
    let mut client = gateway.client().await;
    for byte in GET.bytes() {
        client.send([byte]).await;
    }
    assert_eq!(client.read_message().await.start_line(), "http/1.1 200 ok");
}
