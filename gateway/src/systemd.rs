//! Status notifications for a systemd unit with `Type=notify` (see `sd_notify(3)`).
//!
//! They do nothing unless systemd has set `NOTIFY_SOCKET`.

use std::time::Duration;

use sd_notify::NotifyState;

/// Time that shutdown may take after draining, for example to export the remaining traces.
const EXIT_MARGIN: Duration = Duration::from_secs(30);

/// Reports that the gateway accepts requests, so that dependent units can start.
pub(crate) fn notify_ready() {
    notify(&[NotifyState::Ready, NotifyState::Status("Serving requests")]);
}

/// Shows the result of a reload in `systemctl status`.
pub(crate) fn notify_reloaded(succeeded: bool) {
    notify(&[NotifyState::Status(if succeeded {
        "Serving requests"
    } else {
        "Serving requests with the previous configuration, because the last reload failed"
    })]);
}

/// Reports that the gateway is stopping, and asks systemd not to kill it within `drain_time`.
///
/// A kill would leave the outcomes of running operations unknown.
pub(crate) fn notify_stopping(drain_time: Duration) {
    let extension = format!("EXTEND_TIMEOUT_USEC={}", drain_time.saturating_add(EXIT_MARGIN).as_micros());
    // `NotifyState::ExtendTimeoutUsec` holds only 32 bits, which is 71 minutes.
    notify(&[NotifyState::Stopping, NotifyState::Status("Draining requests"), NotifyState::Custom(&extension)]);
}

fn notify(states: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(states) {
        tracing::warn!(%error, "cannot notify systemd");
    }
}
