//! The admin server's accept loop.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use futures_util::FutureExt;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};
use tower::ServiceExt;

use crate::admin::access::Peer;

/// The limit on open connections. At the limit, a new connection replaces an old one, so that nobody
/// can keep health checks out by holding connections open.
const MAX_CONNECTIONS: usize = 256;
/// Time limit for receiving request headers, including idle time.
const HEADER_READ_TIMEOUT: Duration = Duration::from_secs(30);
/// How long active connections may continue after shutdown begins.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// Serves each request on `listener` with the current value of `routes`.
///
/// When `shutdown` completes, active requests get up to five seconds to finish. Dropping the future
/// closes the listener and all connections immediately.
pub async fn serve(listener: TcpListener, routes: watch::Receiver<Router>, shutdown: impl Future<Output = ()>) {
    let (stop, stopping) = watch::channel(());
    let mut connections = JoinSet::new();
    let mut open = VecDeque::new();
    let mut shutdown = std::pin::pin!(shutdown);
    loop {
        tokio::select! {
            () = &mut shutdown => break,
            accepted = listener.accept() => match accepted {
                Ok((stream, peer)) => {
                    make_room(&mut open);
                    let is_busy = Arc::default();
                    let connection =
                        serve_connection(stream, Peer(peer.ip()), routes.clone(), Arc::clone(&is_busy), stopping.clone());
                    open.push_back(Connection { task: connections.spawn(connection), is_busy });
                }
                Err(error) => back_off(&error).await,
            },
            Some(_) = connections.join_next() => {}
        }
    }
    drop(listener);
    stop.send_replace(());
    let drain = async { while connections.join_next().await.is_some() {} };
    // Dropping `connections` aborts any that remain.
    let _ = timeout(SHUTDOWN_TIMEOUT, drain).await;
}

struct Connection {
    task: AbortHandle,
    /// Whether a handler is running. Reading a request head and writing a response do not count.
    is_busy: Arc<AtomicBool>,
}

/// At the limit, closes the oldest connection that is not busy, or else the oldest one.
fn make_room(open: &mut VecDeque<Connection>) {
    open.retain(|connection| !connection.task.is_finished());
    if open.len() >= MAX_CONNECTIONS {
        // Spare the newer half, whose requests may not have been read yet.
        let idle = open.iter().take(MAX_CONNECTIONS / 2).position(|old| !old.is_busy.load(Ordering::Relaxed));
        if let Some(connection) = open.remove(idle.unwrap_or(0)) {
            connection.task.abort();
        }
    }
}

async fn serve_connection(
    stream: TcpStream,
    peer: Peer,
    routes: watch::Receiver<Router>,
    is_busy: Arc<AtomicBool>,
    mut stopping: watch::Receiver<()>,
) {
    let service = service_fn(move |mut request: hyper::Request<hyper::body::Incoming>| {
        request.extensions_mut().insert(peer);
        let current = routes.borrow().clone();
        let is_busy = Arc::clone(&is_busy);
        is_busy.store(true, Ordering::Relaxed);
        current.oneshot(request.map(Body::new)).inspect(move |_| is_busy.store(false, Ordering::Relaxed))
    });
    let mut http = hyper::server::conn::http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(HEADER_READ_TIMEOUT);
    let mut connection = std::pin::pin!(http.serve_connection(TokioIo::new(stream), service));
    let result = tokio::select! {
        result = connection.as_mut() => result,
        // The channel changes only when shutdown begins.
        _ = stopping.changed() => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = result {
        tracing::debug!(%error, "admin connection failed");
    }
}

/// Sleeps after errors such as file descriptor exhaustion so that the loop does not spin.
/// Per-connection errors need no delay.
async fn back_off(error: &io::Error) {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset};
    if !matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset) {
        tracing::warn!(%error, "cannot accept admin connection");
        sleep(Duration::from_millis(100)).await;
    }
}
