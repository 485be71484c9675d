//! A proxy between a client and an API that gives each request a scripted fate.
//!
//! It is also the API's CORS middleware, and exposes only the headers that the client guide lists.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use http::{HeaderValue, Method, Request, Response};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use oncekey_testkit::{Client, TestRequest, wait_until};
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::docs::example;

pub(super) type Headers = &'static [(&'static str, &'static str)];

/// What happens to one request. Those after the script are forwarded.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Fate {
    /// The API responds, and the client's connection closes without that response.
    Lost,
    /// The API responds, and the client's connection closes in the middle of the body.
    Truncated,
    /// The API responds, and the client waits for ever.
    Held,
    /// The proxy responds itself, with the status as the order's ID.
    Answered(u16, Headers),
}

/// A request with this key gets a success from the proxy, and does not count. It opens a connection for the next one.
pub(super) const WARM_UP: &str = "warm-up";

pub(super) struct Ingress {
    pub(super) url: String,
    state: Arc<State>,
    _task: JoinSet<()>,
}

struct State {
    api: SocketAddr,
    script: Vec<Fate>,
    exposed: HeaderValue,
    /// The key and the body of each request.
    requests: Mutex<Vec<(String, Bytes)>>,
    responses: Mutex<usize>,
}

impl Ingress {
    pub(super) async fn start(api: SocketAddr, script: &[Fate]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("bind");
        let url = format!("http://{}", listener.local_addr().expect("local address"));
        let exposed =
            example("clients/write-a-client", "Browsers and CORS", "text").trim().parse().expect("header value");
        let (requests, responses) = Default::default();
        let state = Arc::new(State { api, script: script.to_vec(), exposed, requests, responses });
        Self { url, _task: JoinSet::from_iter([accept(listener, Arc::clone(&state))]), state }
    }

    /// Returns the key and the body of each request so far.
    pub(super) fn requests(&self) -> Vec<(String, Bytes)> {
        self.state.requests.lock().clone()
    }

    /// Waits until the API has responded `count` times.
    pub(super) async fn wait_for_responses(&self, count: usize) {
        wait_until("the API's responses", async || (*self.state.responses.lock() >= count).then_some(())).await;
    }
}

async fn accept(listener: TcpListener, state: Arc<State>) {
    let mut connections = JoinSet::new();
    loop {
        let (stream, _) = listener.accept().await.expect("accept");
        let state = Arc::clone(&state);
        let service = service_fn(move |request| Arc::clone(&state).handle(request));
        connections.spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
    }
}

impl State {
    /// An error closes the connection.
    async fn handle(self: Arc<Self>, request: Request<Incoming>) -> io::Result<Response<Body>> {
        let mut response = if request.method() == Method::OPTIONS {
            let allowed = ("access-control-allow-headers", "Authorization, Content-Type, Idempotency-Key");
            answer(200, &[allowed, ("access-control-max-age", "600")])
        } else {
            self.respond(request).await?
        };
        response.headers_mut().insert("access-control-allow-origin", HeaderValue::from_static("*"));
        response.headers_mut().insert("access-control-expose-headers", self.exposed.clone());
        Ok(response)
    }

    async fn respond(&self, request: Request<Incoming>) -> io::Result<Response<Body>> {
        let (head, body) = request.into_parts();
        let body = body.collect().await.map_err(io::Error::other)?.to_bytes();
        let header = |name| head.headers.get(name).map_or("", |value| value.to_str().expect("ASCII"));
        let key = header("idempotency-key");
        if key == WARM_UP {
            return Ok(answer(201, &[("oncekey-operation-id", "1")]));
        }
        let fate = {
            let mut requests = self.requests.lock();
            requests.push((key.to_owned(), body.clone()));
            self.script.get(requests.len() - 1).copied()
        };
        if let Some(Fate::Answered(status, headers)) = fate {
            return Ok(answer(status, headers));
        }

        let request = TestRequest::post(head.uri.path()).key(key).header("authorization", header("authorization"));
        let request = request.header("x-account", header("x-account"));
        let received = Client::new(self.api).call(&request.json(body)).await?;
        *self.responses.lock() += 1;
        let body = match fate {
            Some(Fate::Lost) => return Err(io::Error::other("lost")),
            Some(Fate::Held) => std::future::pending().await,
            Some(Fate::Truncated) => {
                // Yielding makes the server send the first piece before it closes the connection.
                let pieces = stream::iter([Ok(received.body.slice(..1)), Err(io::Error::other("cut"))]);
                Body::from_stream(pieces.then(|piece| async {
                    tokio::task::yield_now().await;
                    piece
                }))
            }
            _ => received.body.into(),
        };
        let mut response = Response::new(body);
        *response.status_mut() = received.status;
        *response.headers_mut() = received.headers;
        Ok(response)
    }
}

/// Errors have an ID too, so that a client that takes one for a success is caught.
fn answer(status: u16, headers: &[(&str, &str)]) -> Response<Body> {
    let head = headers.iter().fold(Response::builder(), |head, (name, value)| head.header(*name, *value));
    head.status(status).body(format!(r#"{{"id":"{status}"}}"#).into()).expect("valid response")
}
