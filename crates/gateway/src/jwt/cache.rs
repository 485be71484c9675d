//! Reuses the JWT verifier across reloads that leave its settings unchanged.

use std::sync::Arc;
use std::time::Duration;

use oncekey_store::Clock;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::{JwtConfig, JwtVerifier, start};
use crate::error::GatewayError;

/// Creates verifiers, spawns their refresh tasks and remembers the current one.
pub(crate) struct VerifierCache {
    clock: Arc<dyn Clock>,
    tasks: TaskTracker,
    stop: CancellationToken,
    current: Option<(JwtConfig, Arc<JwtVerifier>)>,
}

impl VerifierCache {
    /// Creates an empty cache. Refresh tasks run on `tasks` until `stop` is cancelled.
    pub(crate) fn new(clock: Arc<dyn Clock>, tasks: TaskTracker, stop: CancellationToken) -> Self {
        Self { clock, tasks, stop, current: None }
    }

    /// Returns a verifier for `config`.
    ///
    /// If `config` is unchanged, the current verifier is reused and refreshed in the background, so
    /// an unavailable issuer does not block a reload. Cancel safe: nothing changes until
    /// [`Self::commit`] is called.
    pub(crate) async fn prepare(
        &self,
        config: Option<&JwtConfig>,
        timeout: Duration,
    ) -> Result<Option<Arc<JwtVerifier>>, GatewayError> {
        let Some(config) = config else { return Ok(None) };
        if let Some((_, verifier)) = self.current.as_ref().filter(|(current, _)| current == config) {
            verifier.request_refresh();
            return Ok(Some(Arc::clone(verifier)));
        }
        let (verifier, refresher) = start(config, Arc::clone(&self.clock), timeout).await?;
        // The task exits when the last route using this verifier is dropped.
        self.tasks.spawn(self.stop.clone().run_until_cancelled_owned(refresher.run()));
        Ok(Some(verifier))
    }

    /// Makes a prepared verifier the current one.
    pub(crate) fn commit(&mut self, config: Option<&JwtConfig>, verifier: Option<&Arc<JwtVerifier>>) {
        self.current = config.cloned().zip(verifier.map(Arc::clone));
    }
}
