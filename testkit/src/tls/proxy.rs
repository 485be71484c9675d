//! A TLS-terminating proxy.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use parking_lot::Mutex;
use rustls::{HandshakeKind, ServerConfig};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;

use crate::loopback::Server;

/// Terminates TLS on loopback and forwards plaintext to a target. Dropping it closes all its connections.
///
/// EOF from the target becomes close_notify and FIN, and a reset stays a reset. If either side
/// stops reading, both directions stall.
#[derive(Debug)]
pub struct TlsProxy {
    shared: Arc<Shared>,
    server: Server,
}

#[derive(Debug)]
struct Shared {
    target: SocketAddr,
    config: Arc<ServerConfig>,
    handshakes: AtomicU32,
    resumed: AtomicU32,
    last_alpn: Mutex<Option<Vec<u8>>>,
    skip_close_notify: AtomicBool,
}

impl TlsProxy {
    /// Starts a proxy to `target` on a free port.
    ///
    /// # Panics
    /// If binding a loopback port fails.
    pub async fn start(target: SocketAddr, config: ServerConfig) -> Self {
        let shared = Arc::new(Shared {
            target,
            config: Arc::new(config),
            handshakes: AtomicU32::new(0),
            resumed: AtomicU32::new(0),
            last_alpn: Mutex::default(),
            skip_close_notify: AtomicBool::new(false),
        });
        // Tests observe errors on the client side.
        let server = Server::start(&shared, |stream, shared| async move { drop(serve(stream, &shared).await) });
        Self { server: server.await.expect("a loopback port should be free"), shared }
    }

    /// Returns the listening address.
    pub fn address(&self) -> SocketAddr {
        self.server.address
    }

    /// Returns `https://ADDRESS`, for use with `--upstream`.
    pub fn url(&self) -> String {
        format!("https://{}", self.server.address)
    }

    /// Returns `https://localhost:PORT`.
    pub fn local_url(&self) -> String {
        format!("https://localhost:{}", self.server.address.port())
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

async fn serve(stream: TcpStream, shared: &Shared) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut client = TlsAcceptor::from(Arc::clone(&shared.config)).accept(stream).await?;
    let (_, tls) = client.get_ref();
    if tls.handshake_kind() == Some(HandshakeKind::Resumed) {
        shared.resumed.fetch_add(1, Ordering::Relaxed);
    }
    *shared.last_alpn.lock() = tls.alpn_protocol().map(<[u8]>::to_vec);
    shared.handshakes.fetch_add(1, Ordering::Relaxed);
    let mut target = TcpStream::connect(shared.target).await?;
    target.set_nodelay(true)?;
    let (mut from_client, mut from_target) = (vec![0; 16 * 1024], vec![0; 16 * 1024]);
    let mut client_open = true;
    loop {
        tokio::select! {
            read = client.read(&mut from_client), if client_open => match read? {
                0 => {
                    client_open = false;
                    target.shutdown().await?;
                }
                read => target.write_all(&from_client[..read]).await?,
            },
            read = target.read(&mut from_target) => match read {
                Ok(0) if shared.skip_close_notify.load(Ordering::Relaxed) => return client.get_mut().0.shutdown().await,
                Ok(0) => return client.shutdown().await,
                Ok(read) => {
                    client.write_all(&from_target[..read]).await?;
                    client.flush().await?;
                }
                Err(_) => return client.get_mut().0.set_zero_linger(),
            },
        }
    }
}
