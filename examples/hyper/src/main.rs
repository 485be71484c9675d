//! A hyper server that places each order once. See the README for usage.

use std::sync::atomic::{AtomicU32, Ordering};

use bytes::Bytes;
use http::{Request, Response};
use http_body_util::Full;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use hyper_util::service::TowerToHyperService;
use oncekey_tower::{MemoryStore, Oncekey, RequestBody, ScopeExtractor};
use tokio_util::task::TaskTracker;

static ORDERS: AtomicU32 = AtomicU32::new(0);

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let address = std::env::args().nth(1).unwrap_or_else(|| "127.0.0.1:3000".to_owned());
    // `MemoryStore` loses its records on exit. Use `oncekey_tower::sqlite::open` to keep them.
    let store = MemoryStore::default();
    // A real API would take the account from its authentication middleware.
    let scope = ScopeExtractor::trusted_header("X-Account-Id");
    let oncekey = Oncekey::builder(store, scope).build().await?;
    let service = tower::ServiceBuilder::new().layer(oncekey.layer()).service_fn(place);
    let service = TowerToHyperService::new(service);

    let listener = tokio::net::TcpListener::bind(address).await?;
    eprintln!("listening on http://{}", listener.local_addr()?);
    let connections = TaskTracker::new();
    loop {
        let (socket, _) = tokio::select! {
            accepted = listener.accept() => accepted?,
            _ = tokio::signal::ctrl_c() => break,
        };
        let server = auto::Builder::new(TokioExecutor::new());
        let service = service.clone();
        connections.spawn(async move { server.serve_connection(TokioIo::new(socket), service).await });
    }
    oncekey.shutdown().await;
    Ok(())
}

async fn place(_: Request<RequestBody>) -> Result<Response<Full<Bytes>>, std::convert::Infallible> {
    let order = ORDERS.fetch_add(1, Ordering::Relaxed) + 1;
    Ok(Response::new(Full::from(format!("order {order} placed\n"))))
}
