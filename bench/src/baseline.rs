//! The baseline: a proxy that does close to the least work that an idempotency gateway can do.
//!
//! It hashes the key and the request, writes a claim, forwards the request, and stores the response if
//! the claim is unchanged. It has no replays, waiting, leases, listing, limits or recovery from errors.
//! It needs an empty store, and every request needs a JSON body, an account and a new key.
//!
//! Results are expressed as a share of the baseline, so changing its cost invalidates the goals.

#![expect(clippy::disallowed_methods, reason = "the baseline is killed, so no shutdown waits for its tasks")]

mod store;

use std::net::SocketAddr;
use std::sync::Mutex;

use bytes::Bytes;
use http::request::Parts;
use http::{Request, Response};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use sha2::{Digest, Sha256};
use tokio::net::TcpStream;

use self::store::{Record, Store};
use crate::Result;
use crate::upstream::serve;

/// Takes the space that a real claim needs for a 16-byte owner and five timestamps.
const OWNER_AND_TIMESTAMPS: [u8; 56] = [1; 56];

struct Proxy {
    store: Option<Store>,
    upstream: SocketAddr,
    idle_connections: Mutex<Vec<SendRequest<Full<Bytes>>>>,
}

/// Runs the baseline until it is killed. Without a store, it only forwards requests.
pub(crate) async fn run(upstream: SocketAddr, store_url: Option<&str>) -> Result {
    let store = match store_url {
        Some(url) => Some(Store::open(url).await?),
        None => None,
    };
    let proxy: &Proxy = Box::leak(Box::new(Proxy { store, upstream, idle_connections: Mutex::default() }));
    serve(move |request| proxy.handle(request)).await
}

impl Proxy {
    async fn handle(&'static self, request: Request<Incoming>) -> Result<Response<Full<Bytes>>> {
        let (head, body) = request.into_parts();
        let body = body.collect().await?.to_bytes();
        let response = match &self.store {
            // The operation has its own task, so that a client disconnect cannot cancel it.
            Some(store) => tokio::spawn(self.execute(store, head, body)).await??,
            None => self.forward(head, body).await?,
        };
        Ok(response.map(Full::new))
    }

    async fn execute(&self, store: &Store, head: Parts, body: Bytes) -> Result<Response<Bytes>> {
        let header = |name| head.headers.get(name).ok_or_else(|| format!("the request has no {name} header"));
        let identity = [header("x-account-id")?.as_bytes(), b"\0", header("idempotency-key")?.as_bytes()].concat();
        let id = Sha256::digest(&identity)[..16].try_into()?;
        let canonical_body = serde_json::to_vec(&serde_json::from_slice::<serde_json::Value>(&body)?)?;
        let fingerprint = Sha256::digest(canonical_body);
        let token = fastrand::u128(..).to_be_bytes();
        let claim = [&token[..], &fingerprint, &OWNER_AND_TIMESTAMPS, &identity, head.uri.path().as_bytes()].concat();
        store.write(Record { id, claim: claim.clone(), response: None }).await?;

        let response = self.forward(head, body).await?;

        let mut stored = response.body().to_vec();
        for (name, value) in response.headers() {
            stored.extend([name.as_ref(), value.as_bytes()].concat());
        }
        store.write(Record { id, claim, response: Some(stored) }).await?;
        Ok(response)
    }

    async fn forward(&self, head: Parts, body: Bytes) -> Result<Response<Bytes>> {
        let idle = self.idle_connections.lock().expect("no thread panics with the lock").pop();
        let mut sender = match idle {
            Some(sender) => sender,
            None => self.connect().await?,
        };
        sender.ready().await?;
        let (head, body) = sender.send_request(Request::from_parts(head, Full::new(body))).await?.into_parts();
        let body = body.collect().await?.to_bytes();
        self.idle_connections.lock().expect("no thread panics with the lock").push(sender);
        Ok(Response::from_parts(head, body))
    }

    async fn connect(&self) -> Result<SendRequest<Full<Bytes>>> {
        let stream = TcpStream::connect(self.upstream).await?;
        stream.set_nodelay(true)?;
        let (sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection);
        Ok(sender)
    }
}
