//! A shutdown signal that is cheap to poll from many tasks.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Poll, Waker};

use tokio::sync::Notify;

/// Tells tasks to stop. Clones share their state.
///
/// It works like `tokio_util`'s `CancellationToken`, which locks a shared mutex twice on every poll.
/// Every request waits for a shutdown signal, so this type locks only when a wait starts or ends.
#[derive(Clone, Debug, Default)]
pub struct ShutdownSignal(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    is_cancelled: AtomicBool,
    waiters: Notify,
}

impl ShutdownSignal {
    /// Completes all current and future waits.
    pub fn cancel(&self) {
        self.0.is_cancelled.store(true, Ordering::SeqCst);
        self.0.waiters.notify_waiters();
    }

    /// Returns whether [`cancel`](Self::cancel) has been called.
    #[inline]
    pub fn is_cancelled(&self) -> bool {
        self.0.is_cancelled.load(Ordering::SeqCst)
    }

    /// Waits until [`cancel`](Self::cancel) has been called. Cancel safe.
    pub async fn cancelled(&self) {
        // `notified` sees every notification from now on, so none is lost after the check below.
        let mut notified = pin!(self.0.waiters.notified());
        let mut registered: Option<Waker> = None;
        poll_fn(|cx| {
            if self.is_cancelled() {
                return Poll::Ready(());
            }
            if registered.as_ref().is_some_and(|waker| waker.will_wake(cx.waker())) {
                return Poll::Pending;
            }
            registered = Some(cx.waker().clone());
            notified.as_mut().poll(cx)
        })
        .await;
    }

    /// Runs `future` until it completes. Returns `None` if the signal is cancelled first.
    pub async fn run_until_cancelled<F: Future>(&self, future: F) -> Option<F::Output> {
        if self.is_cancelled() {
            return None;
        }
        tokio::select! {
            biased;
            output = future => Some(output),
            () = self.cancelled() => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::FutureExt as _;
    use tokio::time::{Instant, sleep, timeout};
    use tokio_util::task::TaskTracker;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn wakes_the_task_that_polled_last() {
        let signal = ShutdownSignal::default();
        let mut wait = pin!(signal.cancelled());
        assert!(wait.as_mut().now_or_never().is_none(), "this poll registers a different waker");
        let started = Instant::now();
        let canceller = signal.clone();
        TaskTracker::new().spawn(async move {
            sleep(Duration::from_secs(1)).await;
            canceller.cancel();
        });
        timeout(Duration::from_mins(1), wait).await.unwrap();
        assert_eq!(started.elapsed(), Duration::from_secs(1));
    }

    #[tokio::test]
    async fn cancelled_signal_runs_nothing() {
        let signal = ShutdownSignal::default();
        assert_eq!(signal.run_until_cancelled(async { 1 }).await, Some(1));
        signal.cancel();
        assert_eq!(signal.run_until_cancelled(async { 1 }).await, None);
    }
}
