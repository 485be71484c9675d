//! The counting upstream over HTTP/2.

use bytes::Bytes;
use h2::client::SendRequest;
use h2::{Reason, RecvStream};
use http::{Request, Response};
use oncekey_testkit::{CountingUpstream, payload};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

struct H2Client {
    sender: SendRequest<Bytes>,
    _driver: JoinSet<Result<(), h2::Error>>,
}

impl H2Client {
    async fn connect(upstream: &CountingUpstream) -> Self {
        let stream = TcpStream::connect(upstream.address()).await.unwrap();
        let (sender, connection) = h2::client::handshake(stream).await.unwrap();
        let mut driver = JoinSet::new();
        driver.spawn(connection);
        Self { sender, _driver: driver }
    }

    /// Sends an order. `script` lists the `x-test-*` headers that tell the upstream how to respond.
    async fn send(&mut self, key: &str, script: &[(&str, &str)]) -> Result<Response<RecvStream>, h2::Error> {
        let mut request =
            Request::post("http://a/orders").header("x-account-id", "acc-1").header("idempotency-key", key);
        for (name, value) in script {
            request = request.header(*name, *value);
        }
        let (response, mut body) = self.sender.send_request(request.body(()).unwrap(), false)?;
        body.send_data(Bytes::from_static(b"{}"), true)?;
        response.await
    }
}

async fn read_body(mut body: RecvStream) -> Result<Vec<u8>, h2::Error> {
    let mut bytes = Vec::new();
    while let Some(data) = body.data().await {
        let data = data?;
        body.flow_control().release_capacity(data.len())?;
        bytes.extend_from_slice(&data);
    }
    Ok(bytes)
}

#[tokio::test]
async fn counts_and_responds_over_http2() {
    let upstream = CountingUpstream::start_http2().await;
    let mut client = H2Client::connect(&upstream).await;

    let response = client.send("k", &[("x-test-body-bytes", "200000")]).await.unwrap();
    assert_eq!(response.status(), 201);
    assert_eq!(response.headers()["x-serial"], "1");
    assert!(read_body(response.into_body()).await.unwrap() == payload(1, 200_000));

    let script = [("x-test-framing", "chunked"), ("x-test-trailer", "X-Sum: 9"), ("x-test-informational", "103")];
    let mut body = client.send("k", &script).await.unwrap().into_body();
    while body.data().await.is_some() {}
    assert_eq!(body.trailers().await.unwrap().unwrap()["x-sum"], "9");
    assert_eq!(upstream.executions("acc-1", "k"), 2);

    let invalid = client.send("k", &[("x-test-reset", "PERHAPS")]).await.unwrap();
    assert_eq!(invalid.status(), 500);
}

#[tokio::test]
async fn aborted_requests_count_as_executed() {
    let upstream = CountingUpstream::start_http2().await;
    let scripts: [&[(&str, &str)]; 5] = [
        &[("x-test-reset", "CANCEL")],
        &[("x-test-reset", "NO_ERROR"), ("x-test-cut-after", "4")],
        &[("x-test-go-away", "yes")],
        &[("x-test-cut", "fin")],
        &[("x-test-cut", "rst"), ("x-test-cut-after", "4")],
    ];
    for (executions, script) in (1..).zip(scripts) {
        let mut client = H2Client::connect(&upstream).await;
        let failure = match client.send("k", script).await {
            Ok(response) => read_body(response.into_body()).await.err(),
            Err(error) => Some(error),
        };
        let failure = failure.unwrap_or_else(|| panic!("{script:?} should fail"));
        // A client would take a GOAWAY error to mean that the request was not executed.
        assert!(!(failure.is_go_away() && failure.is_remote()), "{script:?}: {failure:?}");
        assert_eq!(upstream.executions("acc-1", "k"), executions);
    }
}

#[tokio::test]
async fn refused_requests_do_not_count_as_executed() {
    let upstream = CountingUpstream::start_http2().await;
    for (refusal, is_goaway) in [("stream", false), ("go-away", true)] {
        let key = refusal;
        let script = [("x-test-refuse", refusal)];
        let refused = H2Client::connect(&upstream).await.send(key, &script).await.err().unwrap();
        assert!(refused.is_remote(), "{refused:?}");
        assert_eq!(refused.is_go_away(), is_goaway);
        assert_eq!(refused.reason() == Some(Reason::REFUSED_STREAM), !is_goaway);
        assert_eq!(upstream.executions("acc-1", key), 0);
        let retry = H2Client::connect(&upstream).await.send(key, &script).await.unwrap();
        assert_eq!((retry.status().as_u16(), upstream.executions("acc-1", key)), (201, 1));
    }
    upstream.wait_for_refusals(2).await;
}
