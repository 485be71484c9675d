//! Polling helpers for conditions that have no notification.

use std::io;
use std::time::Duration;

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
