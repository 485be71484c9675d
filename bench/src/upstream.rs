//! The upstream, which sends the same response to every request, and the HTTP server that it shares
//! with the minimal gateway in `baseline.rs`.

use std::net::Ipv4Addr;

use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{Request, Response, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::Result;

/// The prefix of the readiness line, which ends with the address.
pub(crate) const READY: &str = "listening on ";

/// The response body, which has 136 bytes.
pub(crate) const ORDER: &str = r#"{"order_id":"3f2a9c0d1e4b5a67","account_id":"acc-1","amount":1200,"currency":"EUR","items":[{"sku":"SKU-1","qty":2}],"status":"created"}"#;

/// Runs the upstream until it is killed.
pub(crate) async fn run() -> Result {
    serve(|request| async move {
        // Read the request body, as any application would.
        request.into_body().collect().await?;
        let response = Response::builder().status(StatusCode::CREATED).header(CONTENT_TYPE, "application/json");
        Ok(response.body(Full::from(ORDER))?)
    })
    .await
}

/// Serves HTTP/1.1 on a free loopback port until the process is killed. Prints the address to stdout.
pub(crate) async fn serve<H, F>(handler: H) -> Result
where
    H: Fn(Request<Incoming>) -> F + Copy + Send + 'static,
    F: Future<Output = Result<Response<Full<Bytes>>>> + Send + 'static,
{
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    println!("{READY}{}", listener.local_addr()?);
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                let (stream, _) = accepted?;
                stream.set_nodelay(true)?;
                connections.spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service_fn(handler)));
            }
            Some(_) = connections.join_next() => {}
        }
    }
}
