//! Clients that stall cannot keep others out at the connection limit.
//!
//! The connections are in-memory pipes, so that time can be paused.

use futures_util::FutureExt as _;
use oncekey_tower::internal::Pace;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use tokio::time::{advance, timeout};

use super::*;
use crate::server::connection::{Client, Protocol, Server};
use crate::server::socket::Transport;

impl Transport for DuplexStream {
    fn reset_on_close(&self) {}
}

const UPLOAD: &str = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 100000\r\n\r\n";
const HTTP2_START: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
/// The HEADERS frame of `POST http://a/` on stream 1, without the end of the stream.
const HTTP2_UPLOAD: &[u8] = b"\0\0\x06\x01\x04\0\0\0\x01\x83\x86\x84\x01\x01a";

/// Returns a server that reads each body, and then responds unless the path is `/slow`.
fn server(max_connections: usize) -> Server {
    let service = Tower(tower::service_fn(|request: Request<ClientBody>| async move {
        if request.uri().path() == "/slow" {
            std::future::pending::<()>().await;
        }
        request.into_body().collect().await?;
        Ok::<_, BodyError>(Response::new(ResponseBody::whole(Bytes::new())))
    }));
    let handler: Arc<HttpHandler> = Arc::new(HttpHandler { service, errors: ErrorResponses::default() });
    Server::new(Arc::new(move || Arc::clone(&handler)), ServerOptions { max_connections, ..options() }, Drain::new())
}

/// Opens a connection, sends `bytes` and lets the server read them.
async fn connect(server: &Server, bytes: &[u8]) -> DuplexStream {
    let (mut client, stream) = duplex(1024 * 1024);
    let permit = server.limiter.acquire().await;
    let peer = ([127, 0, 0, 1], 1).into();
    let connection = Client { stream, peer, protocol: Protocol::Detect, extensions: http::Extensions::new() };
    server.drain.spawn(server.clone().serve(connection).map(|()| drop(permit)));
    client.write_all(bytes).await.unwrap();
    run_until_idle().await;
    client
}

/// Paused time advances only once no task can run.
async fn run_until_idle() {
    tokio::time::sleep(Duration::from_millis(1)).await;
}

async fn is_admitted(server: &Server) -> bool {
    timeout(2 * Pace::STALL_TIMEOUT, server.limiter.acquire()).await.is_ok()
}

#[tokio::test(start_paused = true)]
async fn stalled_client_makes_room() {
    let cases = [
        Vec::new(),
        b"PRI * HT".to_vec(),
        b"GET / HTTP/1.1\r\nHost: ".to_vec(),
        format!("{GET}GET / HT").into_bytes(),
        format!("{UPLOAD}{{").into_bytes(),
        HTTP2_START.to_vec(),
        [HTTP2_START, HTTP2_UPLOAD].concat(),
    ];
    for sent in cases {
        let server = server(1);
        let _client = connect(&server, &sent).await;
        assert!(is_admitted(&server).await, "{}", sent.escape_ascii());
    }
}

#[tokio::test(start_paused = true)]
async fn upload_keeps_its_connection_unless_it_trickles() {
    for (chunk, is_evicted) in [(1, true), (1024, false)] {
        let server = server(1);
        let mut client = connect(&server, UPLOAD.as_bytes()).await;
        let mut newcomer = std::pin::pin!(server.limiter.acquire());
        assert!(newcomer.as_mut().now_or_never().is_none());
        for _ in 0..10 {
            advance(Duration::from_millis(100)).await;
            let _ = client.write_all(&vec![b'x'; chunk]).await;
            run_until_idle().await;
        }
        assert_eq!(newcomer.now_or_never().is_some(), is_evicted, "{chunk}");
    }
}

#[tokio::test(start_paused = true)]
async fn new_client_that_sends_in_time_passes_its_eviction_on() {
    for first in ["", "GET /slow"] {
        let server = server(2);
        let mut prompt = connect(&server, first.as_bytes()).await;
        let _stalled = connect(&server, b"GET / HT").await;
        let finish_head = async {
            run_until_idle().await;
            let request = "GET /slow HTTP/1.1\r\nHost: a\r\n\r\n";
            prompt.write_all(&request.as_bytes()[first.len()..]).await.unwrap();
        };
        assert!(tokio::join!(is_admitted(&server), finish_head).0, "{first:?}");
        assert!(prompt.read_u8().now_or_never().is_none(), "the running request should keep its connection");
    }
}
