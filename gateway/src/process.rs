//! Process-wide state: background tasks, signal handlers and the file descriptor limit.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};
use tokio_util::task::TaskTracker;

use crate::error::Error;

/// Tasks that run until the gateway has drained. Clones share the same tasks.
#[derive(Clone, Default)]
pub(crate) struct Background {
    tasks: TaskTracker,
    stop: CancellationToken,
}

impl Background {
    /// Spawns a task that is cancelled at shutdown.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(self.stop.clone().run_until_cancelled_owned(task));
    }

    /// Spawns a task that finishes by itself after the future passed to it resolves.
    pub(crate) fn spawn_graceful<F>(&self, task: impl FnOnce(WaitForCancellationFutureOwned) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        self.tasks.spawn(task(self.stop.clone().cancelled_owned()));
    }

    /// Stops the tasks and waits for them.
    pub(crate) async fn shutdown(&self) {
        self.stop.cancel();
        self.tasks.close();
        self.tasks.wait().await;
    }
}

/// Handlers for SIGTERM, SIGINT and SIGHUP.
pub(crate) struct Signals {
    terminate: Signal,
    interrupt: Signal,
    hangup: Option<Signal>,
}

/// The action that a signal requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SignalAction {
    /// Shut down gracefully.
    Shutdown,
    /// Reload the configuration. Signals received during a reload are coalesced.
    Reload,
}

impl Signals {
    /// Installs the handlers for the shutdown signals.
    pub(crate) fn listen() -> Result<Self, Error> {
        let listen = |kind| signal(kind).map_err(Error::failed);
        Ok(Self {
            terminate: listen(SignalKind::terminate())?,
            interrupt: listen(SignalKind::interrupt())?,
            hangup: None,
        })
    }

    /// Also installs the SIGHUP handler.
    pub(crate) fn with_reload(self) -> Result<Self, Error> {
        Ok(Self { hangup: Some(signal(SignalKind::hangup()).map_err(Error::failed)?), ..self })
    }

    /// Waits for the next signal. Shutdown takes priority over reload.
    pub(crate) async fn next(&mut self) -> SignalAction {
        let Self { terminate, interrupt, hangup } = self;
        let reload = async {
            match hangup {
                Some(hangup) => hangup.recv().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            _ = terminate.recv() => SignalAction::Shutdown,
            _ = interrupt.recv() => SignalAction::Shutdown,
            _ = reload => SignalAction::Reload,
        }
    }

    /// Waits for a shutdown signal. Reload signals stay pending.
    pub(crate) async fn wait_for_shutdown(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }

    /// Runs `work`, or cancels it and returns `None` on a shutdown signal. Used during startup.
    pub(crate) async fn run_until_shutdown<T>(&mut self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = self.wait_for_shutdown() => {
                tracing::info!("received a shutdown signal during startup");
                None
            }
            done = work => Some(done),
        }
    }

    /// Makes the next shutdown signal exit the process immediately. Claims without a recorded
    /// outcome then expire, as after `kill -9`.
    pub(crate) fn exit_on_next_signal(mut self) {
        #[expect(clippy::disallowed_methods, reason = "the task runs until the process exits")]
        tokio::spawn(async move {
            self.wait_for_shutdown().await;
            tracing::warn!("received a second signal; exiting immediately");
            std::process::exit(1);
        });
    }
}

/// Raises the soft limit on open files to the hard limit. Each connection uses one or two descriptors.
pub(crate) fn raise_descriptor_limit() {
    let limit = getrlimit(Resource::Nofile);
    // A container may forbid the change. The gateway then runs with the lower limit.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn raises_soft_limit_to_hard_limit() {
        raise_descriptor_limit();
        let limit = getrlimit(Resource::Nofile);
        assert_eq!(limit.current, limit.maximum);
    }
}
