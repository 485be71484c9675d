//! Tells a slow upload from one that has stalled.

use std::time::Duration;

/// How far a client has fallen behind a minimal upload rate of 8 kB/s.
///
/// A client that is too far behind has *stalled*, and loses its memory or its connection if another client needs
/// it. A timeout between chunks would not do, because sending one byte at a time avoids it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Pace {
    behind: Duration,
}

impl Pace {
    /// How long a client may send nothing before it has stalled. It allows for a retransmission.
    pub const STALL_TIMEOUT: Duration = Duration::from_millis(500);

    const TIME_PER_BYTE: Duration = Duration::from_micros(125);

    /// Returns how much longer the client may keep the server waiting.
    pub const fn until_stalled(self) -> Duration {
        Self::STALL_TIMEOUT.saturating_sub(self.behind)
    }

    /// Notes that the server has waited for the client.
    pub fn wait(&mut self, waited: Duration) {
        self.behind = Self::STALL_TIMEOUT.min(self.behind.saturating_add(waited));
    }

    /// Notes that the client has sent data.
    pub fn receive(&mut self, bytes: usize) {
        if !self.behind.is_zero() {
            self.behind = self.behind.saturating_sub(Self::TIME_PER_BYTE * u32::try_from(bytes).unwrap_or(u32::MAX));
        }
    }
}
