//! TCP and TLS streams. The crypto provider is passed explicitly instead of using the process default.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use rustls_platform_verifier::Verifier;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::error::Error;
use crate::options::{Address, Encryption};

pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin + 'static> Stream for S {}

#[derive(Clone)]
pub(crate) struct Connector(Option<TlsConnector>);

impl Connector {
    /// Loads the root certificate file, if one is configured.
    pub(crate) fn new(encryption: &Encryption) -> Result<Self, Error> {
        match encryption {
            Encryption::None => Ok(Self(None)),
            Encryption::Tls(roots) => Ok(Self(Some(tls_connector(roots.as_deref())?))),
        }
    }

    /// Connects to a server. With TLS, its certificate must match the host.
    pub(crate) async fn connect(&self, address: &Address) -> io::Result<Box<dyn Stream>> {
        let stream = TcpStream::connect((address.host.as_str(), address.port)).await?;
        stream.set_nodelay(true)?;
        let Some(tls) = &self.0 else { return Ok(Box::new(CoalescingStream::new(stream))) };
        let name = ServerName::try_from(address.host.clone()).map_err(io::Error::other)?;
        Ok(Box::new(CoalescingStream::new(tls.connect(name, stream).await?)))
    }
}

/// Yields to other runnable tasks before each write, so that their commands share the write. Under
/// load this saves system calls on both sides, at negligible cost to a single request.
struct CoalescingStream<S> {
    stream: S,
    /// Whether the task has yielded since the last write.
    yielded: bool,
}

impl<S> CoalescingStream<S> {
    fn new(stream: S) -> Self {
        Self { stream, yielded: false }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for CoalescingStream<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for CoalescingStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &[u8]) -> Poll<io::Result<usize>> {
        if !self.yielded {
            self.yielded = true;
            // A task that wakes itself moves to the back of the run queue.
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let written = ready!(Pin::new(&mut self.stream).poll_write(cx, buffer));
        self.yielded = false;
        Poll::Ready(written)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

fn tls_connector(roots: Option<&std::path::Path>) -> Result<TlsConnector, Error> {
    let provider = Arc::new(aws_lc_rs::default_provider());
    let verifier: Arc<dyn ServerCertVerifier> = match roots {
        None => Arc::new(Verifier::new(provider.clone()).map_err(Error::tls)?),
        Some(path) => {
            let unreadable = |reason: String| Error::RootCertificates { path: path.to_owned(), reason };
            let mut store = RootCertStore::empty();
            for certificate in CertificateDer::pem_file_iter(path).map_err(|error| unreadable(error.to_string()))? {
                let certificate = certificate.map_err(|error| unreadable(error.to_string()))?;
                store.add(certificate).map_err(|error| unreadable(error.to_string()))?;
            }
            if store.is_empty() {
                return Err(unreadable("the file contains no certificates".to_owned()));
            }
            let built = WebPkiServerVerifier::builder_with_provider(Arc::new(store), provider.clone()).build();
            built.map_err(Error::tls)?
        }
    };
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(Error::tls)?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_no_client_auth();
    Ok(TlsConnector::from(Arc::new(config)))
}
