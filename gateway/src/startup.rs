//! Answers clients while the gateway still waits for its store or its JWT keys (protocol rule D1).

mod unopened;

use std::sync::Arc;
use std::time::Duration;

use http::Request;
use oncekey_proxy::Drain;
use oncekey_proxy::server::{self, ClientBody, HandlerSource, HttpHandler, HttpService, ServiceFuture, SharedHandler};
use oncekey_proxy::tls::Tls;
use oncekey_store::SystemClock;
use oncekey_tower::internal::{Engine, ShutdownSignal};
use tokio::net::TcpListener;
use tokio::time::{Instant, timeout_at};

use self::unopened::UnopenedStore;
use crate::config::Settings;
use crate::error::Error;
use crate::options::{engine_settings, server_options};
use crate::traces::Traced;

/// Starts an engine that treats the store as unavailable.
pub(crate) async fn engine_without_store(settings: &Settings) -> Result<Engine, Error> {
    let mut options = engine_settings(settings);
    options.sweeps = false;
    Ok(Engine::start(UnopenedStore::new(settings), Arc::new(SystemClock), options).await?)
}

/// The proxy's listener during startup.
pub(crate) struct Startup {
    /// `None` once it accepts connections.
    listener: Option<TcpListener>,
    handler: Option<SharedHandler<Traced>>,
    /// The engine that the handler uses.
    engine: Option<Engine>,
    pub(crate) drain: Drain,
    /// Cancelled once the store has opened or failed. Until then it may just be slow, so writes wait for it, for up
    /// to `store_timeout`. They would otherwise be refused, or fail open, while the store is healthy.
    pub(crate) store_answered: ShutdownSignal,
}

impl Startup {
    pub(crate) fn new(listener: TcpListener) -> Self {
        let store_answered = ShutdownSignal::default();
        Self { listener: Some(listener), handler: None, engine: None, drain: Drain::new(), store_answered }
    }

    /// Serves new requests with `handler`, which uses `engine`.
    pub(crate) fn serve(
        &mut self,
        handler: HttpHandler<Traced>,
        engine: &Engine,
        settings: &Settings,
        tls: &Tls,
    ) -> SharedHandler<Traced> {
        self.engine = Some(engine.clone());
        let current = match &self.handler {
            Some(current) => {
                current.replace(handler);
                current.clone()
            }
            None => self.handler.insert(SharedHandler::new(handler)).clone(),
        };
        if let Some(listener) = self.listener.take() {
            let deadline = Instant::now() + settings.store_timeout.value;
            let gate = WriteGate { current: current.clone(), open: self.store_answered.clone(), deadline };
            server::serve(listener, tls.listener.clone(), gate.into_source(), &server_options(settings), &self.drain);
        }
        current
    }

    /// Waits up to `time_limit` for the requests that a failed or interrupted startup has accepted.
    pub(crate) async fn abandon(self, time_limit: Duration) {
        let Some(engine) = self.engine else { return };
        let deadline = Instant::now() + time_limit;
        self.drain.begin(Duration::ZERO).await;
        self.drain.wait_for_connections(time_limit).await;
        engine.shutdown(deadline.saturating_duration_since(Instant::now())).await;
    }
}

/// Delays writes until it is open or its deadline has passed.
#[derive(Clone)]
struct WriteGate {
    current: SharedHandler<Traced>,
    open: ShutdownSignal,
    deadline: Instant,
}

impl WriteGate {
    /// Returns a source of handlers that bypasses the gate once it is open.
    fn into_source(self) -> HandlerSource {
        Arc::new(move || -> Arc<HttpHandler> {
            let is_open = self.open.is_cancelled();
            let current = self.current.get();
            if is_open {
                current
            } else {
                Arc::new(HttpHandler { errors: current.errors.clone(), service: self.clone() })
            }
        })
    }
}

impl HttpService for WriteGate {
    fn call(&self, request: Request<ClientBody>) -> ServiceFuture {
        let Self { current, open, deadline } = self.clone();
        Box::pin(async move {
            if !request.method().is_safe() {
                let _ = timeout_at(deadline, open.cancelled()).await;
            }
            let response = current.get().service.call(request);
            response.await
        })
    }
}
