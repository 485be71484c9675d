//! The baseline processes: a minimal hyper reverse proxy and a minimal upstream.

use std::net::{Ipv4Addr, SocketAddr};

use bytes::Bytes;
use http::header::{CONNECTION, CONTENT_TYPE, HeaderValue};
use http::uri::{Authority, Scheme, Uri};
use http::{Request, Response, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::body::{Body, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::{Error, Result};

/// The prefix of the readiness line, which ends with the address.
pub(crate) const READY: &str = "listening on ";

/// The upstream's response body: a realistic order of about 200 bytes.
pub(crate) const ORDER: &[u8] = br#"{"order_id":"9f1c2d3e-4b5a-6978-8796-a5b4c3d2e1f0","account_id":"bench","amount":1200,"currency":"EUR","items":[{"sku":"tea-green-100","qty":2},{"sku":"cup-white","qty":1}],"status":"created"}"#;

pub(crate) type Pool<B> = Client<HttpConnector, B>;

/// Runs the upstream until it is killed.
pub(crate) fn upstream() -> Result {
    super::runtime()?.block_on(serve(create_order))
}

/// Runs the proxy until it is killed: everything goes to one upstream, bodies stream, connections are pooled.
pub(crate) fn proxy(upstream: SocketAddr) -> Result {
    let authority: Authority = upstream.to_string().parse()?;
    super::runtime()?.block_on(async {
        let pool = pool();
        serve(move |request| forward(pool.clone(), authority.clone(), request)).await
    })
}

/// Pooled connections to an upstream.
pub(crate) fn pool<B: Body<Data: Send> + Send>() -> Pool<B> {
    let mut connector = HttpConnector::new();
    connector.set_nodelay(true);
    Client::builder(TokioExecutor::new()).build(connector)
}

async fn create_order(request: Request<Incoming>) -> Result<Response<Full<Bytes>>> {
    // The body is read, as any application would.
    request.into_body().collect().await?;
    let mut response = Response::new(Full::new(Bytes::from_static(ORDER)));
    *response.status_mut() = StatusCode::CREATED;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Ok(response)
}

pub(crate) async fn forward<B>(
    pool: Pool<B>,
    authority: Authority,
    mut request: Request<B>,
) -> Result<Response<Incoming>>
where
    B: Body<Data: Send, Error: Into<Error>> + Send + Unpin + 'static,
{
    let mut target = std::mem::take(request.uri_mut()).into_parts();
    (target.scheme, target.authority) = (Some(Scheme::HTTP), Some(authority));
    *request.uri_mut() = Uri::from_parts(target)?;
    request.headers_mut().remove(CONNECTION);
    let mut response = pool.request(request).await?;
    response.headers_mut().remove(CONNECTION);
    Ok(response)
}

/// Serves HTTP/1.1 on a free loopback port until killed. Prints the address to stdout.
pub(crate) async fn serve<A, F, B>(handler: A) -> Result
where
    A: Fn(Request<Incoming>) -> F + Clone + Send + 'static,
    F: Future<Output = Result<Response<B>>> + Send + 'static,
    B: Body<Data = Bytes, Error: Into<Error>> + Send + 'static,
{
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    println!("{READY}{}", listener.local_addr()?);
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                let (stream, _) = accepted?;
                stream.set_nodelay(true)?;
                connections.spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service_fn(handler.clone())));
            }
            Some(_) = connections.join_next() => {}
        }
    }
}
