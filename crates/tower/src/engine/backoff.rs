//! Retry delays with jitter.

use std::time::Duration;

use http::header::RETRY_AFTER;
use oncekey_core::RecordedResponse;

use super::random;

const INITIAL_CONTENTION_DELAY: Duration = Duration::from_millis(10);
const MAX_CONTENTION_DELAY: Duration = Duration::from_millis(200);
const UNREACHABLE_DELAY: Duration = Duration::from_secs(2);
const INITIAL_ATTEMPT_DELAY: Duration = Duration::from_secs(1);
const MAX_ATTEMPT_DELAY: Duration = Duration::from_mins(5);
const MAX_RETRY_AFTER: Duration = Duration::from_hours(1);

/// Keeps the multiplier from overflowing. Every delay reaches its maximum with fewer doublings.
const MAX_DOUBLINGS: u32 = 16;

/// Returns the delay before the next look for a commit, after `tries` looks have found none.
pub(super) fn contention(tries: u32) -> Duration {
    exponential(INITIAL_CONTENTION_DELAY, tries, MAX_CONTENTION_DELAY)
}

/// Returns the delay for a queued operation whose attempt never reached the upstream.
pub(super) fn after_unreachable() -> Duration {
    jitter(UNREACHABLE_DELAY)
}

/// Returns the delay for a queued operation after a failed `attempt`, counted from 1. It is extended to
/// the `Retry-After` of the attempt's response, if that is given in seconds.
pub(super) fn after_attempt(attempt: u32, response: Option<&RecordedResponse>) -> Duration {
    let requested = response.and_then(retry_after).unwrap_or_default().min(MAX_RETRY_AFTER);
    exponential(INITIAL_ATTEMPT_DELAY, attempt.saturating_sub(1), MAX_ATTEMPT_DELAY).max(requested)
}

fn retry_after(response: &RecordedResponse) -> Option<Duration> {
    let value = response.headers.get(RETRY_AFTER)?.to_str().ok()?;
    value.trim().parse().ok().map(Duration::from_secs)
}

fn exponential(initial: Duration, doublings: u32, max: Duration) -> Duration {
    let delay = initial.saturating_mul(2_u32.pow(doublings.min(MAX_DOUBLINGS)));
    jitter(delay.min(max))
}

/// Returns 50–100% of `max`.
pub(super) fn jitter(max: Duration) -> Duration {
    let [random_byte, ..] = random::bits();
    let half = max / 2;
    half + half * u32::from(random_byte) / u32::from(u8::MAX)
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, HeaderValue, StatusCode};
    use oncekey_core::policy::RecordingPolicy;
    use oncekey_core::response::RecordedBody;

    use super::*;

    #[test]
    fn retry_delay_honors_retry_after() {
        // Each case is a `Retry-After` value and the range of the resulting delay in seconds.
        let cases = [("30", 30..=30), ("0", 0..=1), ("Wed, 21 Oct 2026 07:28:00 GMT", 0..=1), ("90000", 3600..=3600)];
        for (retry_after, seconds) in cases {
            let headers = HeaderMap::from_iter([(RETRY_AFTER, HeaderValue::from_static(retry_after))]);
            let status = StatusCode::TOO_MANY_REQUESTS;
            let response =
                RecordedResponse::new(status, &headers, RecordedBody::NotStored, &RecordingPolicy::default());
            assert!(seconds.contains(&after_attempt(1, Some(&response)).as_secs()), "{retry_after}");
        }
    }
}
