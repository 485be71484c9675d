//! The delays between reads of a record, while the engine waits for the application to commit.

use std::time::Duration;

use super::random;

const INITIAL_DELAY: Duration = Duration::from_millis(10);
const MAX_DELAY: Duration = Duration::from_millis(200);

/// Keeps the multiplier from overflowing. The delay reaches its maximum with fewer doublings.
const MAX_DOUBLINGS: u32 = 16;

/// Returns the delay before the next read, after `tries` reads have found no commit. The delay is a random 50–100% of a
/// limit that doubles with each read, up to [`MAX_DELAY`].
pub(super) fn contention(tries: u32) -> Duration {
    let max = INITIAL_DELAY.saturating_mul(2_u32.pow(tries.min(MAX_DOUBLINGS))).min(MAX_DELAY);

    let [random_byte, ..] = random::bits();
    let half = max / 2;
    half + half * u32::from(random_byte) / u32::from(u8::MAX)
}
