//! TLS and HTTP version negotiation with the upstream.
//!
//! Every failure here occurs before the request is sent. `connect` enforces the deadline.

use std::sync::Arc;

use http::uri::Scheme;
use oncekey_tower::NotExecuted;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};

use super::options::HttpVersion;
use crate::tls::{self, UpstreamTls};

/// A plaintext or TLS stream.
pub(super) trait IoStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> IoStream for T {}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NegotiatedVersion {
    Http1,
    Http2,
}

/// Performs the TLS handshake, if configured, and determines the HTTP version.
pub(super) struct Negotiator {
    tls: Option<Arc<UpstreamTls>>,
    /// The last handshake error, cleared on success. Avoids logging the same error for every request.
    last_error: Mutex<Option<String>>,
}

impl Negotiator {
    pub(super) fn new(tls: Option<Arc<UpstreamTls>>) -> Self {
        Self { tls, last_error: Mutex::default() }
    }

    pub(super) fn scheme(&self) -> Scheme {
        if self.tls.is_some() { Scheme::HTTPS } else { Scheme::HTTP }
    }

    /// Prepares a socket for one of the `allowed_versions` (`Auto` allows both). `host` has no
    /// IPv6 brackets.
    pub(super) async fn negotiate(
        &self,
        stream: Box<dyn IoStream>,
        host: &str,
        allowed_versions: HttpVersion,
    ) -> Result<(Box<dyn IoStream>, NegotiatedVersion), NotExecuted> {
        let Some(tls) = &self.tls else {
            let version = if allowed_versions == HttpVersion::Http2 {
                NegotiatedVersion::Http2
            } else {
                NegotiatedVersion::Http1
            };
            return Ok((stream, version));
        };
        // Box the handshake future so that it does not enlarge the futures of plaintext requests.
        match Box::pin(tls.connect(stream, host, allowed_versions.alpn_protocols())).await {
            Ok(stream) => {
                self.last_error.lock().take();
                let alpn = stream.get_ref().1.alpn_protocol();
                let version = allowed_versions.select(alpn)?;
                Ok((Box::new(stream), version))
            }
            Err(error) => {
                let reason = tls::describe_error(&error);
                self.log_failure(host, &reason);
                Err(NotExecuted::because(format!("upstream TLS handshake failed: {reason}")))
            }
        }
    }

    fn log_failure(&self, host: &str, reason: &str) {
        let mut last_error = self.last_error.lock();
        if last_error.as_deref() != Some(reason) {
            tracing::error!(host, why = reason, "upstream TLS handshake failed");
            *last_error = Some(reason.to_owned());
        }
    }
}

impl HttpVersion {
    fn alpn_protocols(self) -> &'static [&'static [u8]] {
        match self {
            Self::Http1 => &[b"http/1.1"],
            Self::Http2 => &[b"h2"],
            Self::Auto => &[b"h2", b"http/1.1"],
        }
    }

    /// Maps the ALPN result to a version. A server without ALPN uses HTTP/1.1.
    fn select(self, alpn: Option<&[u8]>) -> Result<NegotiatedVersion, NotExecuted> {
        match alpn {
            Some(b"h2") => Ok(NegotiatedVersion::Http2),
            _ if self == Self::Http2 => Err(NotExecuted::because("the upstream does not support HTTP/2")),
            _ => Ok(NegotiatedVersion::Http1),
        }
    }
}
