//! The bodies that the counting upstream answers with, piece by piece, so that a large one is never in memory whole.

use std::sync::LazyLock;

use bytes::Bytes;

use super::book::Arrival;
use super::script::Kind;

/// The largest piece of a payload.
const PIECE: u64 = 16 * 1024;

/// The body of one answer.
#[derive(Clone, Debug)]
pub(super) enum Content {
    Whole { pieces: Vec<Bytes>, media_type: Option<&'static str> },
    Payload { serial: u32, length: u64 },
}

impl Content {
    /// The body of the given kind for an execution; `request` is the request's body, for an echo.
    pub(super) fn new(kind: Kind, arrival: &Arrival, request: Bytes) -> Self {
        let serial = arrival.serial;
        match kind {
            Kind::Payload(length) => Self::Payload { serial, length },
            Kind::Nothing => Self::Whole { pieces: Vec::new(), media_type: None },
            Kind::Echo => Self::Whole { pieces: vec![request], media_type: Some("application/octet-stream") },
            Kind::Events => {
                let event = |number| Bytes::from(format!("id: {serial}-{number}\ndata: event {number}\n\n"));
                Self::Whole { pieces: (1..=3).map(event).collect(), media_type: Some("text/event-stream") }
            }
            Kind::Json => {
                let Arrival { execution, scope, key, .. } = arrival;
                let json = serde_json::json!({ "serial": serial, "execution": execution, "scope": scope, "key": key });
                let mut tail = Bytes::from(json.to_string());
                // Two pieces, so that a gate or a cut in the middle of the body has a middle.
                let head = tail.split_to(tail.len() / 2);
                Self::Whole { pieces: vec![head, tail], media_type: Some("application/json") }
            }
        }
    }

    pub(super) fn media_type(&self) -> Option<&'static str> {
        match self {
            Self::Whole { media_type, .. } => *media_type,
            Self::Payload { .. } => Some("application/octet-stream"),
        }
    }

    pub(super) fn length(&self) -> u64 {
        match self {
            Self::Whole { pieces, .. } => pieces.iter().map(|piece| piece.len() as u64).sum(),
            Self::Payload { length, .. } => *length,
        }
    }

    /// The piece of this number, from 0; `None` past the end.
    pub(super) fn piece(&self, number: usize) -> Option<Bytes> {
        match self {
            Self::Whole { pieces, .. } => pieces.get(number).cloned(),
            Self::Payload { serial, length } => {
                let start = number as u64 * PIECE;
                let end = (start + PIECE).min(*length);
                (start < end).then(|| payload_range(*serial, start, end))
            }
        }
    }
}

/// The body of `X-Test-Body-Bytes: N` in the answer with this serial number: the number in four bytes, big endian, then
/// bytes that run through 00–FF and shift with every 256, so that a lost, doubled or moved stretch shows.
pub fn payload(serial: u32, length: u64) -> Bytes {
    payload_range(serial, 0, length)
}

/// Returns part of a [`payload`]. `start` must be a multiple of 256.
///
/// Copies whole runs, because generating megabytes one byte at a time is slow in a debug build.
#[expect(clippy::cast_possible_truncation, reason = "only the low byte is needed, and a run is at most 256 bytes")]
fn payload_range(serial: u32, start: u64, end: u64) -> Bytes {
    static CYCLE: LazyLock<Vec<u8>> = LazyLock::new(|| (0..=255).chain(0..=255).collect());
    let mut bytes = Vec::new();
    for offset in (start..end).step_by(256) {
        let shift = ((offset >> 8) + (offset >> 16)) as u8;
        bytes.extend_from_slice(&CYCLE[usize::from(shift)..][..(end - offset).min(256) as usize]);
    }
    if start == 0 {
        let length = bytes.len().min(4);
        bytes[..length].copy_from_slice(&serial.to_be_bytes()[..length]);
    }
    bytes.into()
}
