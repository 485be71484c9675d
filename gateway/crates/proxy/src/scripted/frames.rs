//! A raw HTTP/2 peer that gives tests control over every frame.

use oncekey_testkit::frames::flag::{ACK, END_HEADERS, END_STREAM};
use oncekey_testkit::frames::kind::{CONTINUATION, PING, SETTINGS};
pub(crate) use oncekey_testkit::frames::kind::{DATA, GOAWAY, HEADERS, RST_STREAM, WINDOW_UPDATE};
use oncekey_testkit::frames::{Frame, PREFACE, encode_frame, encode_headers};

use super::Peer;

// The identifiers of settings (RFC 9113, section 6.5.2).
pub(crate) const MAX_CONCURRENT_STREAMS: u16 = 3;
pub(crate) const INITIAL_WINDOW_SIZE: u16 = 4;

/// The stream ID of frames that apply to the whole connection.
const CONNECTION: u32 = 0;
const NO_FLAGS: u8 = 0;
const FRAME_HEADER_LEN: usize = 9;
/// Header blocks are split at this size, which is below the default frame size limit.
const MAX_FRAGMENT_LEN: usize = 16_000;

/// The client or server end of an HTTP/2 connection.
pub(crate) struct Http2Peer {
    peer: Peer,
    /// Number of PING frames received.
    pub(crate) pings: usize,
}

impl Http2Peer {
    /// Reads the client preface and sends `settings`.
    pub(crate) async fn accept(mut peer: Peer, settings: &[(u16, u32)]) -> Self {
        assert_eq!(peer.read_bytes(PREFACE.len()).await, PREFACE);
        let mut payload = Vec::new();
        for (identifier, value) in settings {
            payload.extend(identifier.to_be_bytes());
            payload.extend(value.to_be_bytes());
        }
        let mut server = Self { peer, pings: 0 };
        server.send(SETTINGS, NO_FLAGS, CONNECTION, &payload).await;
        server
    }

    /// Sends the client preface.
    pub(crate) async fn connect(mut peer: Peer) -> Self {
        peer.send(PREFACE).await;
        let mut client = Self { peer, pings: 0 };
        client.send(SETTINGS, NO_FLAGS, CONNECTION, &[]).await;
        client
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
        // A frame starts with its length (3 bytes), type (1), flags (1) and stream ID (4).
        let header = self.peer.try_read_bytes(FRAME_HEADER_LEN).await?;
        let length = u32::from_be_bytes([0, header[0], header[1], header[2]]) as usize;
        let stream = u32::from_be_bytes(header[5..9].try_into().unwrap());
        let payload = self.peer.try_read_bytes(length).await?;
        let frame = Frame { kind: header[3], flags: header[4], stream, payload };
        match frame.kind {
            SETTINGS if frame.flags & ACK == 0 => self.send(SETTINGS, ACK, CONNECTION, &[]).await,
            PING if frame.flags & ACK == 0 => {
                self.pings += 1;
                self.send(PING, ACK, CONNECTION, &frame.payload).await;
            }
            _ => {}
        }
        Some(frame)
    }

    /// Reads a complete request and returns its stream ID and body, or `None` at EOF. Does not
    /// support interleaved requests.
    pub(crate) async fn try_read_request(&mut self) -> Option<(u32, Vec<u8>)> {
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

    pub(crate) async fn read_request(&mut self) -> (u32, Vec<u8>) {
        self.try_read_request().await.expect("peer should send a request")
    }

    pub(crate) async fn send(&mut self, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
        // If the client has disconnected, the next read reports it.
        self.peer.try_send(encode_frame(kind, flags, stream, payload)).await;
    }

    /// Sends headers and leaves the stream open.
    pub(crate) async fn send_headers(&mut self, stream: u32, headers: &[(&str, &str)]) {
        self.send_header_block(stream, headers, NO_FLAGS).await;
    }

    /// Sends headers or trailers with `END_STREAM`.
    pub(crate) async fn send_final_headers(&mut self, stream: u32, headers: &[(&str, &str)]) {
        self.send_header_block(stream, headers, END_STREAM).await;
    }

    /// Sends HPACK literals in a HEADERS frame with `flags`, followed by CONTINUATION frames if needed.
    async fn send_header_block(&mut self, stream: u32, headers: &[(&str, &str)], mut flags: u8) {
        let block = encode_headers(headers);
        let mut fragments = block.chunks(MAX_FRAGMENT_LEN).peekable();
        let mut kind = HEADERS;
        while let Some(fragment) = fragments.next() {
            if fragments.peek().is_none() {
                flags |= END_HEADERS;
            }
            self.send(kind, flags, stream, fragment).await;
            kind = CONTINUATION;
            flags = NO_FLAGS;
        }
    }

    /// Sends data and leaves the stream open.
    pub(crate) async fn send_data(&mut self, stream: u32, data: &[u8]) {
        self.send(DATA, NO_FLAGS, stream, data).await;
    }

    /// Sends data with `END_STREAM`.
    pub(crate) async fn send_final_data(&mut self, stream: u32, data: &[u8]) {
        self.send(DATA, END_STREAM, stream, data).await;
    }

    /// Sends a 200 response with the body `ok`.
    pub(crate) async fn send_ok(&mut self, stream: u32) {
        self.send_headers(stream, &[(":status", "200"), ("content-length", "2")]).await;
        self.send_final_data(stream, b"ok").await;
    }

    pub(crate) async fn send_reset(&mut self, stream: u32, code: h2::Reason) {
        self.send(RST_STREAM, NO_FLAGS, stream, &u32::from(code).to_be_bytes()).await;
    }

    /// Announces that no stream after `last_stream` was or will be processed.
    pub(crate) async fn send_goaway(&mut self, last_stream: u32, code: h2::Reason) {
        let payload = [last_stream.to_be_bytes(), u32::from(code).to_be_bytes()].concat();
        self.send(GOAWAY, NO_FLAGS, CONNECTION, &payload).await;
    }
}
