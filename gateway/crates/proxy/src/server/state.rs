//! Per-connection state: the unread request body and how to close the socket.
//!
//! A service may respond without reading the whole request body. The rest is saved here so that the
//! dispatcher can drain (read and discard) it and reach the next request. If that is not possible, a
//! flag tells the socket to linger: to discard input for a while before closing. Closing with unread
//! input would reset the connection, and the client could lose the response.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use hyper::body::Incoming;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use oncekey_tower::internal::DisconnectSignal;
use parking_lot::Mutex;
use tokio::io::AsyncWriteExt;

use super::activity::{ActivityTracker, StallGuard};

/// State shared by a connection's socket, requests and request bodies.
#[derive(Debug)]
pub(super) struct ConnectionState {
    activity: Arc<ActivityTracker>,
    /// Tells a duplicate request that is waiting in the engine that its client has disconnected.
    pub(super) disconnect: Arc<DisconnectSignal>,
    body: Mutex<BodyState>,
    /// An upgrade that the client requested but did not get.
    unused_upgrade: Mutex<Option<OnUpgrade>>,
    /// The client may still send data that must be discarded before closing.
    linger: AtomicBool,
    /// A 101 response has switched the connection to another protocol.
    tunnel: AtomicBool,
    /// The response ends when the connection closes, so only a reset can signal truncation.
    close_delimited: AtomicBool,
    /// The request body was truncated or incorrectly framed.
    body_failed: AtomicBool,
}

/// Determines what happens to a request body that the service drops.
#[derive(Debug, Default)]
pub(super) enum BodyState {
    /// There is no response yet. A dropped body is saved for draining.
    #[default]
    InUse,
    /// Like `InUse`, but the upload has stalled.
    Stalled { _guard: StallGuard },
    /// The service dropped the body before responding.
    Returned(UnreadBody),
    /// The response has started. A dropped body is not drained.
    Responded,
}

#[derive(Debug)]
pub(super) struct UnreadBody {
    pub(super) body: Incoming,
    /// Whether the body was polled. If not, the client may still be waiting for `100 Continue`.
    pub(super) started: bool,
}

impl ConnectionState {
    pub(super) fn new(activity: &Arc<ActivityTracker>) -> Self {
        Self {
            activity: Arc::clone(activity),
            disconnect: Arc::default(),
            body: Mutex::default(),
            unused_upgrade: Mutex::default(),
            linger: AtomicBool::default(),
            tunnel: AtomicBool::default(),
            close_delimited: AtomicBool::default(),
            body_failed: AtomicBool::default(),
        }
    }

    /// Reports whether the upload has stalled. This has no effect once the response has started, so that
    /// bidirectional streams may stay idle.
    pub(super) fn set_stalled(&self, is_stalled: bool) {
        let mut body = self.body.lock();
        if let BodyState::InUse | BodyState::Stalled { .. } = *body {
            *body = BodyState::InUse;
            if is_stalled {
                *body = BodyState::Stalled { _guard: self.activity.stall_request() };
            }
        }
    }

    pub(super) fn begin_body(&self) {
        *self.body.lock() = BodyState::InUse;
        self.body_failed.store(false, Ordering::Relaxed);
    }

    /// Receives a body that was dropped before its end.
    pub(super) fn return_body(&self, unread: UnreadBody) {
        let mut body = self.body.lock();
        if let BodyState::InUse | BodyState::Stalled { .. } = *body {
            *body = BodyState::Returned(unread);
        } else {
            // It is too late to drain the body, so hyper will close the connection. The client may
            // still be uploading, so the socket must linger to avoid a reset.
            self.set_linger();
        }
    }

    /// Marks the response as started and returns the unread body, if any.
    pub(super) fn take_unread_body(&self) -> Option<UnreadBody> {
        match std::mem::replace(&mut *self.body.lock(), BodyState::Responded) {
            BodyState::Returned(unread) => Some(unread),
            BodyState::InUse | BodyState::Stalled { .. } | BodyState::Responded => None,
        }
    }

    pub(super) fn has_responded(&self) -> bool {
        matches!(*self.body.lock(), BodyState::Responded)
    }

    pub(super) fn set_unused_upgrade(&self, upgrade: OnUpgrade) {
        *self.unused_upgrade.lock() = Some(upgrade);
    }

    /// Closes the socket after a declined upgrade. Once an upgrade is requested, hyper hands over
    /// the socket at the end instead of closing it gracefully. Call this only after dropping the
    /// hyper connection.
    pub(super) async fn close_unused_upgrade(&self) {
        let upgrade = self.unused_upgrade.lock().take();
        if let Some(upgrade) = upgrade
            && let Ok(socket) = upgrade.await
        {
            // This fails only if the client has already disconnected.
            let _ = TokioIo::new(socket).shutdown().await;
        }
    }

    pub(super) fn set_linger(&self) {
        self.linger.store(true, Ordering::Relaxed);
    }

    pub(super) fn should_linger(&self) -> bool {
        self.linger.load(Ordering::Relaxed)
    }

    pub(super) fn set_tunnel(&self) {
        self.tunnel.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_tunnel(&self) -> bool {
        self.tunnel.load(Ordering::Relaxed)
    }

    pub(super) fn set_close_delimited(&self) {
        self.close_delimited.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_close_delimited(&self) -> bool {
        self.close_delimited.load(Ordering::Relaxed)
    }

    pub(super) fn set_body_failed(&self) {
        self.body_failed.store(true, Ordering::Relaxed);
    }

    pub(super) fn has_body_failed(&self) -> bool {
        self.body_failed.load(Ordering::Relaxed)
    }
}
