//! A gRPC service that places each order once. See the README for usage.

use example_tonic::Orders;
use oncekey_tower::{MemoryStore, Oncekey, Route, ScopeExtractor};
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let address = std::env::args().nth(1).unwrap_or_else(|| "127.0.0.1:50051".to_owned());
    // `MemoryStore` loses its records on exit. Use `oncekey_tower::sqlite::open` to keep them.
    let store = MemoryStore::default();
    // A real API would take the account from its authentication middleware.
    let scope = ScopeExtractor::trusted_header("X-Account-Id");
    let oncekey = Oncekey::builder(store, scope).route(Route::post("/shop.Orders/Place")).build().await?;

    let incoming = TcpIncoming::bind(address.parse()?)?;
    eprintln!("listening on http://{}", incoming.local_addr()?);
    let server = Server::builder().layer(oncekey.layer()).add_service(Orders::default());
    server.serve_with_incoming_shutdown(incoming, shutdown_signal()).await?;
    oncekey.shutdown().await;
    Ok(())
}

async fn shutdown_signal() {
    let _ = tokio::signal::ctrl_c().await;
}
