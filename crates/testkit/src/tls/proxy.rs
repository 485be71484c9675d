//! A TLS-terminating proxy.

use std::convert::Infallible;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use parking_lot::Mutex;
use rustls::{HandshakeKind, ServerConfig};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

/// Terminates TLS on loopback and forwards plaintext to a target. Dropping it closes all its connections.
///
/// EOF from the target becomes close_notify and FIN, and a reset stays a reset. If either side
/// stops reading, both directions stall.
#[derive(Debug)]
pub struct TlsProxy {
    address: SocketAddr,
    shared: Arc<Shared>,
    _server: JoinSet<Infallible>,
}

#[derive(Debug)]
struct Shared {
    target: SocketAddr,
    acceptor: Acceptor,
    handshakes: AtomicU32,
    resumed: AtomicU32,
    last_alpn: Mutex<Option<Vec<u8>>>,
    skip_close_notify: AtomicBool,
}

struct Acceptor(TlsAcceptor);

impl std::fmt::Debug for Acceptor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Acceptor")
    }
}

impl TlsProxy {
    /// Starts a proxy to `target` on a free port.
    ///
    /// # Panics
    /// If binding a loopback port fails.
    pub async fn start(target: SocketAddr, config: ServerConfig) -> Self {
        let listener =
            TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("binding a loopback port should succeed");
        let address = listener.local_addr().expect("a bound socket has an address");
        let shared = Arc::new(Shared {
            target,
            acceptor: Acceptor(TlsAcceptor::from(Arc::new(config))),
            handshakes: AtomicU32::new(0),
            resumed: AtomicU32::new(0),
            last_alpn: Mutex::default(),
            skip_close_notify: AtomicBool::new(false),
        });
        let mut server = JoinSet::new();
        server.spawn(accept(listener, Arc::clone(&shared)));
        Self { address, shared, _server: server }
    }

    /// Returns the listening address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns `https://ADDRESS`, for use with `--upstream`.
    pub fn url(&self) -> String {
        format!("https://{}", self.address)
    }

    /// Returns `https://localhost:PORT`.
    pub fn local_url(&self) -> String {
        format!("https://localhost:{}", self.address.port())
    }

    /// Returns the number of handshakes that succeeded on the server side.
    pub fn handshakes(&self) -> u32 {
        self.shared.handshakes.load(Ordering::Relaxed)
    }

    /// Returns the number of handshakes that resumed a session.
    pub fn resumed(&self) -> u32 {
        self.shared.resumed.load(Ordering::Relaxed)
    }

    /// Returns the ALPN protocol of the latest handshake.
    pub fn last_alpn(&self) -> Option<Vec<u8>> {
        self.shared.last_alpn.lock().clone()
    }

    /// Makes connections close without close_notify, which clients see as truncation.
    pub fn skip_close_notify(&self) {
        self.shared.skip_close_notify.store(true, Ordering::Relaxed);
    }
}

async fn accept(listener: TcpListener, shared: Arc<Shared>) -> Infallible {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            Ok((stream, _)) = listener.accept() => {
                let shared = Arc::clone(&shared);
                // Tests observe errors on the client side.
                connections.spawn(async move { drop(serve(stream, &shared).await) });
            }
            Some(_) = connections.join_next() => {}
        }
    }
}

async fn serve(stream: TcpStream, shared: &Shared) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut client = shared.acceptor.0.accept(stream).await?;
    let tls = client.get_ref().1;
    if tls.handshake_kind() == Some(HandshakeKind::Resumed) {
        shared.resumed.fetch_add(1, Ordering::Relaxed);
    }
    *shared.last_alpn.lock() = tls.alpn_protocol().map(<[u8]>::to_vec);
    shared.handshakes.fetch_add(1, Ordering::Relaxed);
    let mut target = TcpStream::connect(shared.target).await?;
    target.set_nodelay(true)?;
    let (mut up, mut down) = (vec![0; 16 * 1024], vec![0; 16 * 1024]);
    let mut client_open = true;
    loop {
        tokio::select! {
            read = client.read(&mut up), if client_open => match read? {
                0 => {
                    client_open = false;
                    target.shutdown().await?;
                }
                read => target.write_all(&up[..read]).await?,
            },
            read = target.read(&mut down) => match read {
                Ok(0) if shared.skip_close_notify.load(Ordering::Relaxed) => return client.get_mut().0.shutdown().await,
                Ok(0) => return client.shutdown().await,
                Ok(read) => {
                    client.write_all(&down[..read]).await?;
                    client.flush().await?;
                }
                Err(_) => return client.get_mut().0.set_zero_linger(),
            },
        }
    }
}
