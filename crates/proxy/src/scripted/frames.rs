//! A raw HTTP/2 peer that gives tests control over every frame.

use oncekey_testkit::frames::flag::{ACK, END_HEADERS, END_STREAM};
use oncekey_testkit::frames::kind::{CONTINUATION, PING, SETTINGS};
pub(crate) use oncekey_testkit::frames::kind::{DATA, GOAWAY, HEADERS, RST_STREAM, WINDOW_UPDATE};
use oncekey_testkit::frames::{Frame, PREFACE, encode_frame, encode_headers};

use super::Peer;

/// `SETTINGS_MAX_CONCURRENT_STREAMS`.
pub(crate) const MAX_STREAMS: u16 = 3;
/// `SETTINGS_INITIAL_WINDOW_SIZE`.
pub(crate) const WINDOW: u16 = 4;

/// The client or server end of an HTTP/2 connection.
pub(crate) struct Http2Peer {
    peer: Peer,
    /// Number of PING frames received.
    pub(crate) pings: usize,
}

impl Http2Peer {
    /// Reads the client preface and sends `settings`.
    pub(crate) async fn accept(mut peer: Peer, settings: &[(u16, u32)]) -> Self {
        assert_eq!(peer.bytes(PREFACE.len()).await, PREFACE);
        let mut frames = Self { peer, pings: 0 };
        let payload =
            settings.iter().flat_map(|(name, value)| [&name.to_be_bytes()[..], &value.to_be_bytes()].concat());
        frames.send(SETTINGS, 0, 0, &payload.collect::<Vec<_>>()).await;
        frames
    }

    /// Sends the client preface.
    pub(crate) async fn connect(mut peer: Peer) -> Self {
        peer.send(PREFACE).await;
        let mut frames = Self { peer, pings: 0 };
        frames.send(SETTINGS, 0, 0, &[]).await;
        frames
    }

    /// Returns the underlying connection.
    pub(crate) fn into_peer(self) -> Peer {
        self.peer
    }

    /// Returns the next DATA, HEADERS, RST_STREAM or GOAWAY frame, or `None` at EOF.
    pub(crate) async fn next(&mut self) -> Option<Frame> {
        loop {
            let frame = self.next_any().await?;
            if [DATA, HEADERS, RST_STREAM, GOAWAY].contains(&frame.kind) {
                return Some(frame);
            }
        }
    }

    /// Returns the next frame of any type, acknowledging it if necessary.
    pub(crate) async fn next_any(&mut self) -> Option<Frame> {
        let header = self.peer.try_bytes(9).await?;
        let length = u32::from_be_bytes([0, header[0], header[1], header[2]]) as usize;
        let stream = u32::from_be_bytes(header[5..9].try_into().unwrap());
        let payload = self.peer.try_bytes(length).await?;
        let frame = Frame { kind: header[3], flags: header[4], stream, payload };
        match frame.kind {
            SETTINGS if frame.flags & ACK == 0 => self.send(SETTINGS, ACK, 0, &[]).await,
            PING if frame.flags & ACK == 0 => {
                self.pings += 1;
                self.send(PING, ACK, 0, &frame.payload).await;
            }
            _ => {}
        }
        Some(frame)
    }

    /// Reads a complete request and returns its stream ID and body, or `None` at EOF. Does not
    /// support interleaved requests.
    pub(crate) async fn try_request(&mut self) -> Option<(u32, Vec<u8>)> {
        let mut frame = self.next().await?;
        while frame.kind != HEADERS {
            frame = self.next().await?;
        }
        let stream = frame.stream;
        let mut body = Vec::new();
        while !frame.is_end_stream() {
            frame = self.next().await?;
            if frame.kind == DATA && frame.stream == stream {
                body.extend_from_slice(&frame.payload);
            }
        }
        Some((stream, body))
    }

    pub(crate) async fn request(&mut self) -> (u32, Vec<u8>) {
        self.try_request().await.expect("peer should send a request")
    }

    pub(crate) async fn send(&mut self, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
        // If the client has disconnected, the next read reports it.
        self.peer.try_send(encode_frame(kind, flags, stream, payload)).await;
    }

    /// Sends a response head as HPACK literals, with CONTINUATION frames if needed.
    pub(crate) async fn head(&mut self, stream: u32, headers: &[(&str, &str)], end: bool) {
        let block = encode_headers(headers);
        let mut chunks = block.chunks(16_000).peekable();
        let mut kind = HEADERS;
        while let Some(chunk) = chunks.next() {
            let mut flags = if chunks.peek().is_none() { END_HEADERS } else { 0 };
            if kind == HEADERS && end {
                flags |= END_STREAM;
            }
            self.send(kind, flags, stream, chunk).await;
            kind = CONTINUATION;
        }
    }

    pub(crate) async fn data(&mut self, stream: u32, data: &[u8], end: bool) {
        self.send(DATA, if end { END_STREAM } else { 0 }, stream, data).await;
    }

    /// Sends a 200 response with the body `ok`.
    pub(crate) async fn ok(&mut self, stream: u32) {
        self.head(stream, &[(":status", "200"), ("content-length", "2")], false).await;
        self.data(stream, b"ok", true).await;
    }

    pub(crate) async fn reset(&mut self, stream: u32, code: h2::Reason) {
        self.send(RST_STREAM, 0, stream, &u32::from(code).to_be_bytes()).await;
    }

    pub(crate) async fn go_away(&mut self, last: u32, code: h2::Reason) {
        let payload = [last.to_be_bytes(), u32::from(code).to_be_bytes()].concat();
        self.send(GOAWAY, 0, 0, &payload).await;
    }
}
