//! The HTTP client for forward authentication. The layer decides when to call it and interprets the response.
//!
//! With forward authentication, the gateway sends a request's credentials to the service at `auth.url`
//! before it executes or replays anything. See `docs/gateway/scopes.md`.

use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use http::{HeaderMap, Response, StatusCode};
use oncekey_tower::{BodyError, ForwardAuth};
use reqwest::{Client, Url};
use tokio::sync::Semaphore;

use crate::config::Settings;
use crate::error::Error;
use crate::{http_client, traces};

/// The size limit for the authentication service's response body. A larger body is dropped. The
/// status and headers still apply.
const MAX_BODY_BYTES: usize = 64 * 1024;
/// The limit on concurrent calls to the service. Further requests wait for a permit, within
/// `auth.timeout`.
const MAX_CONCURRENT_CALLS: usize = 512;
/// How long an idle connection is kept. This is shorter than the keep-alive timeouts of common
/// application servers, so that a call rarely uses a connection that the server is closing.
const IDLE_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the layer's hook for calling the service at `url`.
pub(crate) fn forward_auth(url: &Url, settings: &Settings) -> Result<ForwardAuth, Error> {
    let client = Arc::new(AuthClient::new(url).map_err(|error| Error::failed(format!("auth.url: {error}")))?);
    let auth = ForwardAuth::new(move |headers| {
        let client = Arc::clone(&client);
        async move { client.send(headers).await }
    });
    Ok(auth.headers(settings.auth_headers.clone()).timeout(settings.auth_timeout.value))
}

/// Returns the status that the service gives to a request without credentials.
pub(crate) async fn check(url: &Url, timeout: Duration) -> Result<StatusCode, BodyError> {
    let response = tokio::time::timeout(timeout, AuthClient::new(url)?.send(HeaderMap::new())).await??;
    Ok(response.status())
}

struct AuthClient {
    client: Client,
    url: Url,
    permits: Semaphore,
}

impl AuthClient {
    fn new(url: &Url) -> Result<Self, String> {
        let secure = url.scheme() == "https";
        let client =
            http_client::build(secure, |client| client.http1_only().no_proxy().pool_idle_timeout(IDLE_TIMEOUT))?;
        Ok(Self { client, url: url.clone(), permits: Semaphore::new(MAX_CONCURRENT_CALLS) })
    }

    async fn send(&self, mut headers: HeaderMap) -> Result<Response<Bytes>, BodyError> {
        let _permit = self.permits.acquire().await?;
        traces::inject(&mut headers);
        // Retry once, because the service may have just closed the pooled connection, which should not
        // fail the client's request. This GET is safe to repeat.
        match self.get(headers.clone()).await {
            Ok(response) => Ok(response),
            Err(_) => Ok(self.get(headers).await.map_err(http_client::describe)?),
        }
    }

    async fn get(&self, headers: HeaderMap) -> reqwest::Result<Response<Bytes>> {
        let mut received = self.client.get(self.url.clone()).headers(headers).send().await?;
        let mut response = Response::new(Bytes::new());
        *response.status_mut() = received.status();
        *response.headers_mut() = std::mem::take(received.headers_mut());
        let mut body = BytesMut::new();
        while let Some(chunk) = received.chunk().await? {
            if body.len() + chunk.len() > MAX_BODY_BYTES {
                response.headers_mut().remove(CONTENT_TYPE);
                response.headers_mut().remove(CONTENT_ENCODING);
                return Ok(response);
            }
            body.extend_from_slice(&chunk);
        }
        Ok(response.map(|_| body.freeze()))
    }
}
