//! Response bodies for the counting upstream. Large bodies are generated one chunk at a time.
//!
//! The serial is the request's number in order of arrival.

use std::sync::LazyLock;

use bytes::Bytes;

use super::script::BodyKind;
use super::state::RecordedRequest;

const CHUNK_SIZE: u64 = 16 * 1024;

/// A response body.
#[derive(Clone, Debug)]
pub(super) enum Content {
    Buffered { chunks: Vec<Bytes>, media_type: Option<&'static str> },
    Payload { serial: u32, length: u64 },
}

impl Content {
    /// Builds the body for an execution. `request` is the request body to echo.
    pub(super) fn new(kind: BodyKind, recorded: &RecordedRequest, request: Bytes) -> Self {
        let serial = recorded.serial;
        match kind {
            BodyKind::Payload(length) => Self::Payload { serial, length },
            BodyKind::Empty => Self::Buffered { chunks: Vec::new(), media_type: None },
            BodyKind::Echo => Self::Buffered { chunks: vec![request], media_type: Some("application/octet-stream") },
            BodyKind::Events => {
                let event = |number| Bytes::from(format!("id: {serial}-{number}\ndata: event {number}\n\n"));
                Self::Buffered { chunks: (1..=3).map(event).collect(), media_type: Some("text/event-stream") }
            }
            BodyKind::Json => {
                let RecordedRequest { execution, scope, key, .. } = recorded;
                let json = serde_json::json!({ "serial": serial, "execution": execution, "scope": scope, "key": key });
                let mut tail = Bytes::from(json.to_string());
                // Use two chunks so that a gate or cut can fall mid-body.
                let head = tail.split_to(tail.len() / 2);
                Self::Buffered { chunks: vec![head, tail], media_type: Some("application/json") }
            }
        }
    }

    pub(super) fn media_type(&self) -> Option<&'static str> {
        match self {
            Self::Buffered { media_type, .. } => *media_type,
            Self::Payload { .. } => Some("application/octet-stream"),
        }
    }

    pub(super) fn length(&self) -> u64 {
        match self {
            Self::Buffered { chunks, .. } => chunks.iter().map(|chunk| chunk.len() as u64).sum(),
            Self::Payload { length, .. } => *length,
        }
    }

    /// Returns the chunk at `index`, or `None` past the end.
    pub(super) fn chunk(&self, index: usize) -> Option<Bytes> {
        match self {
            Self::Buffered { chunks, .. } => chunks.get(index).cloned(),
            Self::Payload { serial, length } => {
                let start = index as u64 * CHUNK_SIZE;
                let end = (start + CHUNK_SIZE).min(*length);
                (start < end).then(|| payload_range(*serial, start, end))
            }
        }
    }
}

/// Returns the body that `X-Test-Body-Bytes` produces for a serial number.
///
/// It starts with the serial as four big-endian bytes. The rest cycles through all byte values and
/// shifts every 256 bytes, which reveals lost, duplicated or reordered data.
pub fn payload(serial: u32, length: u64) -> Bytes {
    payload_range(serial, 0, length)
}

/// Returns part of a [`payload`]. `start` must be a multiple of 256.
///
/// Copies whole runs, because generating megabytes one byte at a time is slow in a debug build.
#[expect(clippy::cast_possible_truncation, reason = "only the low byte is needed, and a run is at most 256 bytes")]
fn payload_range(serial: u32, start: u64, end: u64) -> Bytes {
    static TWO_CYCLES: LazyLock<Vec<u8>> = LazyLock::new(|| (0..=255).chain(0..=255).collect());
    let mut bytes = Vec::new();
    for offset in (start..end).step_by(256) {
        let shift = ((offset >> 8) + (offset >> 16)) as u8;
        let run_start = usize::from(shift);
        let run_length = (end - offset).min(256) as usize;
        bytes.extend_from_slice(&TWO_CYCLES[run_start..run_start + run_length]);
    }
    if start == 0 {
        let length = bytes.len().min(4);
        bytes[..length].copy_from_slice(&serial.to_be_bytes()[..length]);
    }
    bytes.into()
}
