//! Virtual time for tests.

use std::time::Duration;

/// Advances Tokio's paused clock and fires timers in order along the way. `tokio::time::advance`
/// would fire them all at the end.
///
/// # Panics
///
/// If the clock is not paused, since a real sleep would make the test depend on machine load.
pub async fn advance_time(duration: Duration) {
    // Panics unless the clock is paused.
    tokio::time::advance(Duration::ZERO).await;
    tokio::time::sleep(duration).await;
}
