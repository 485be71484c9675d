//! Waits that give up after [`TEST_TIMEOUT`].

use std::fmt::Display;
use std::io;
use std::time::Duration;

use tokio::sync::watch;

use crate::TEST_TIMEOUT;

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Polls `check` until it returns a value. Returns `None` after [`TEST_TIMEOUT`].
pub async fn try_wait_until<T, F: Future<Output = Option<T>>>(mut check: impl FnMut() -> F) -> Option<T> {
    let poll = async {
        loop {
            if let Some(value) = check().await {
                return value;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, poll).await.ok()
}

/// Polls `check` until it returns a value.
///
/// # Panics
/// After [`TEST_TIMEOUT`], with `description` in the message.
pub async fn wait_until<T, F: Future<Output = Option<T>>>(description: &str, check: impl FnMut() -> F) -> T {
    try_wait_until(check).await.unwrap_or_else(|| panic!("waited {TEST_TIMEOUT:?} for {description}"))
}

/// Blocks until `condition` is true. Fails with `TimedOut` after [`TEST_TIMEOUT`].
pub fn block_until(description: &str, mut condition: impl FnMut() -> bool) -> io::Result<()> {
    for _ in 0..TEST_TIMEOUT.as_millis() / POLL_INTERVAL.as_millis() {
        if condition() {
            return Ok(());
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Err(io::Error::new(io::ErrorKind::TimedOut, format!("waited {TEST_TIMEOUT:?} for {description}")))
}

/// Fails with `TimedOut` if `future` takes longer than [`TEST_TIMEOUT`].
pub(crate) async fn with_timeout<T>(future: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    tokio::time::timeout(TEST_TIMEOUT, future).await?
}

/// Waits for `counter` to reach `target`. Panics after [`TEST_TIMEOUT`].
pub(crate) async fn wait_for_count<N: PartialOrd + Display>(counter: &watch::Sender<N>, target: N, unit: &str) {
    let mut receiver = counter.subscribe();
    let reached = tokio::time::timeout(TEST_TIMEOUT, receiver.wait_for(|count| *count >= target)).await.is_ok();
    assert!(reached, "waited {TEST_TIMEOUT:?} for {target} {unit}, saw {}", *counter.borrow());
}
