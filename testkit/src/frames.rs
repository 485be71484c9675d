//! A raw HTTP/2 client that can send arbitrary frames, including invalid ones.

use std::io;
use std::net::SocketAddr;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::loopback;
use crate::wait::with_timeout;

/// Frame types (RFC 9113, section 6).
#[expect(missing_docs, reason = "named as in RFC 9113")]
pub mod kind {
    pub const DATA: u8 = 0;
    pub const HEADERS: u8 = 1;
    pub const RST_STREAM: u8 = 3;
    pub const SETTINGS: u8 = 4;
    pub const PING: u8 = 6;
    pub const GOAWAY: u8 = 7;
    pub const WINDOW_UPDATE: u8 = 8;
    pub const CONTINUATION: u8 = 9;
}

/// Frame flags.
#[expect(missing_docs, reason = "named as in RFC 9113")]
pub mod flag {
    pub const END_STREAM: u8 = 1;
    pub const ACK: u8 = 1;
    pub const END_HEADERS: u8 = 4;
}

/// Error codes (RFC 9113, section 7).
#[expect(missing_docs, reason = "named as in RFC 9113")]
pub mod error_code {
    pub const NO_ERROR: u32 = 0;
    pub const PROTOCOL_ERROR: u32 = 1;
    pub const INTERNAL_ERROR: u32 = 2;
    pub const REFUSED_STREAM: u32 = 7;
    pub const CANCEL: u32 = 8;
}

/// The bytes that a client sends first.
pub const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// A received frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    /// See [`kind`].
    pub kind: u8,
    /// See [`flag`].
    pub flags: u8,
    /// The stream ID, or 0 for the connection.
    pub stream: u32,
    /// The frame payload.
    pub payload: Vec<u8>,
}

impl Frame {
    /// Returns whether the `END_STREAM` flag is set.
    pub fn is_end_stream(&self) -> bool {
        [kind::DATA, kind::HEADERS].contains(&self.kind) && self.flags & flag::END_STREAM != 0
    }

    /// Returns the error code of a reset or GOAWAY frame, or `u32::MAX` if the frame is too short.
    pub fn error_code(&self) -> u32 {
        // In a GOAWAY frame, the code follows a four-byte stream ID.
        let offset = if self.kind == kind::GOAWAY { 4 } else { 0 };
        let code = self.payload.get(offset..).and_then(|rest| rest.first_chunk());
        code.map_or(u32::MAX, |code| u32::from_be_bytes(*code))
    }
}

/// Whether a frame is the last one of its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EndStream {
    /// The request is complete.
    Yes,
    /// More frames may follow.
    No,
}

impl EndStream {
    fn flag(self) -> u8 {
        match self {
            Self::Yes => flag::END_STREAM,
            Self::No => 0,
        }
    }
}

/// How a stream ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StreamOutcome {
    /// The server sent a complete response with this status.
    Response(u16),
    /// The server reset the stream with this error code.
    Reset(u32),
    /// The connection closed. Holds the GOAWAY error code, if any.
    Closed(Option<u32>),
}

/// A raw HTTP/2 connection. Operations fail with `TimedOut` after [`TEST_TIMEOUT`](crate::TEST_TIMEOUT).
#[derive(Debug)]
pub struct FrameClient {
    stream: TcpStream,
    goaway: Option<u32>,
}

/// Encodes a header as an unindexed, uncompressed HPACK literal. Any bytes are allowed.
pub fn encode_header(name: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Vec<u8> {
    let mut block = vec![0];
    for text in [name.as_ref(), value.as_ref()] {
        encode_length(&mut block, text.len());
        block.extend_from_slice(text);
    }
    block
}

/// Encodes an HPACK integer with a 7-bit prefix (RFC 7541, section 5.1).
fn encode_length(block: &mut Vec<u8>, mut length: usize) {
    let byte = |value: usize| u8::try_from(value).expect("value fits in a byte");
    if length < 127 {
        block.push(byte(length));
        return;
    }
    block.push(127);
    length -= 127;
    while length >= 128 {
        block.push(byte(length % 128 + 128));
        length /= 128;
    }
    block.push(byte(length));
}

/// Encodes a header block.
pub fn encode_headers(headers: &[(&str, &str)]) -> Vec<u8> {
    headers.iter().flat_map(|(name, value)| encode_header(name, value)).collect()
}

impl FrameClient {
    /// Connects and sends the preface, disabling the dynamic table and server push.
    pub async fn connect(address: SocketAddr) -> io::Result<Self> {
        Self::handshake(loopback::connect(address).await?).await
    }

    /// Like [`Self::connect`], on an existing connection.
    pub async fn handshake(stream: TcpStream) -> io::Result<Self> {
        let mut client = Self { stream, goaway: None };
        client.write(PREFACE).await?;
        // Each setting is a two-byte ID and a four-byte value: `HEADER_TABLE_SIZE` (1) and
        // `ENABLE_PUSH` (2).
        client.send(kind::SETTINGS, 0, 0, [0, 1, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0]).await?;
        Ok(client)
    }

    /// Sends raw bytes.
    pub async fn write(&mut self, bytes: impl AsRef<[u8]>) -> io::Result<()> {
        with_timeout(self.stream.write_all(bytes.as_ref())).await
    }

    /// Sends a frame.
    pub async fn send(&mut self, kind: u8, flags: u8, stream: u32, payload: impl AsRef<[u8]>) -> io::Result<()> {
        self.write(encode_frame(kind, flags, stream, payload.as_ref())).await
    }

    /// Sends a complete header block in one HEADERS frame.
    pub async fn head(&mut self, stream: u32, block: impl AsRef<[u8]>, end_stream: EndStream) -> io::Result<()> {
        self.send(kind::HEADERS, flag::END_HEADERS | end_stream.flag(), stream, block).await
    }

    /// Sends a DATA frame.
    pub async fn data(&mut self, stream: u32, data: impl AsRef<[u8]>, end_stream: EndStream) -> io::Result<()> {
        self.send(kind::DATA, end_stream.flag(), stream, data).await
    }

    /// Resets a stream with CANCEL.
    pub async fn reset(&mut self, stream: u32) -> io::Result<()> {
        self.send(kind::RST_STREAM, 0, stream, error_code::CANCEL.to_be_bytes()).await
    }

    /// Reads the next frame, acknowledging SETTINGS and PING. Returns `None` on EOF or reset.
    pub async fn read(&mut self) -> io::Result<Option<Frame>> {
        let mut head = [0; 9];
        match with_timeout(self.stream.read_exact(&mut head)).await {
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::TimedOut => return Err(error),
            Err(_) => return Ok(None),
        }
        // A frame header is a three-byte length, the type, the flags and a four-byte stream ID.
        let [len_high, len_middle, len_low, kind, flags, stream @ ..] = head;
        let mut payload = vec![0; u32::from_be_bytes([0, len_high, len_middle, len_low]) as usize];
        if with_timeout(self.stream.read_exact(&mut payload)).await.is_err() {
            return Ok(None);
        }
        let frame = Frame { kind, flags, stream: u32::from_be_bytes(stream), payload };
        if [kind::SETTINGS, kind::PING].contains(&kind) && flags & flag::ACK == 0 {
            let echo = if kind == kind::PING { &frame.payload[..] } else { &[] };
            // If the server has disconnected, the next read reports it.
            let _ = self.send(kind, flag::ACK, 0, echo).await;
        }
        if kind == kind::GOAWAY {
            self.goaway = Some(frame.error_code());
        }
        Ok(Some(frame))
    }

    /// Sends a PING and waits for its acknowledgement, which shows that the server has read all
    /// earlier frames.
    ///
    /// # Panics
    /// If the PING is not acknowledged.
    pub async fn ping(&mut self) {
        const PAYLOAD: [u8; 8] = [7; 8];
        self.send(kind::PING, 0, 0, PAYLOAD).await.expect("write should succeed");
        loop {
            let frame = self.read().await.expect("read should succeed").expect("connection should stay open");
            if frame.kind == kind::PING && frame.flags & flag::ACK != 0 && frame.payload == PAYLOAD {
                return;
            }
        }
    }

    /// Reads until `stream` ends or the connection closes. Discards frames of other streams.
    pub async fn outcome(&mut self, stream: u32) -> io::Result<StreamOutcome> {
        let mut status = None;
        while let Some(frame) = self.read().await? {
            if frame.stream != stream {
                continue;
            }
            match frame.kind {
                kind::HEADERS if status.is_none() => status = Some(decode_status(&frame.payload)?),
                kind::RST_STREAM => return Ok(StreamOutcome::Reset(frame.error_code())),
                _ => {}
            }
            if let Some(status) = status
                && frame.is_end_stream()
            {
                return Ok(StreamOutcome::Response(status));
            }
        }
        Ok(StreamOutcome::Closed(self.goaway))
    }

    /// Reads until `stream` is reset and returns the error code, or `None` if the connection closes first.
    pub async fn reset_code(&mut self, stream: u32) -> io::Result<Option<u32>> {
        while let Some(frame) = self.read().await? {
            if frame.kind == kind::RST_STREAM && frame.stream == stream {
                return Ok(Some(frame.error_code()));
            }
        }
        Ok(None)
    }
}

/// Encodes a frame.
///
/// # Panics
/// If the payload length does not fit in 24 bits.
pub fn encode_frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    assert!(payload.len() < 1 << 24, "the payload is too large for a frame");
    let [.., high, middle, low] = payload.len().to_be_bytes();
    let mut frame = vec![high, middle, low, kind, flags];
    frame.extend(stream.to_be_bytes());
    frame.extend(payload);
    frame
}

/// Decodes `:status`, the first header of a response. It is a static table index or a literal,
/// optionally Huffman-coded.
fn decode_status(block: &[u8]) -> io::Result<u16> {
    const HIGH_BIT: u8 = 0b1000_0000;
    let invalid = || io::Error::new(io::ErrorKind::InvalidData, format!("no status in {block:02x?}"));
    let is_table_size_update = |byte: u8| byte >> 5 == 0b001;
    let start = block.iter().position(|byte| !is_table_size_update(*byte)).ok_or_else(invalid)?;
    match &block[start..] {
        // The high bit marks an index. These statuses are entries 8 to 14 of HPACK's static table.
        [first, ..] if first & HIGH_BIT != 0 => {
            let static_table = [200, 204, 206, 304, 400, 404, 500];
            let index = usize::from(first & !HIGH_BIT).checked_sub(8).ok_or_else(invalid)?;
            static_table.get(index).copied().ok_or_else(invalid)
        }
        // The second byte of a literal holds the Huffman flag in its high bit and the length in the rest.
        [_name, prefix, rest @ ..] => {
            let value = rest.get(..usize::from(prefix & !HIGH_BIT)).ok_or_else(invalid)?;
            let digits = if prefix & HIGH_BIT == 0 { value.to_vec() } else { huffman_digits(value) };
            String::from_utf8(digits).ok().and_then(|digits| digits.parse().ok()).ok_or_else(invalid)
        }
        _ => Err(invalid()),
    }
}

/// Decodes up to three Huffman-coded digits (RFC 7541, appendix B).
///
/// The digits 0 to 2 have the five-bit codes 0 to 2. The others have consecutive six-bit codes.
fn huffman_digits(bytes: &[u8]) -> Vec<u8> {
    const CODE_OF_THREE: u8 = 0b01_1001;
    let bits: Vec<u8> = bytes.iter().flat_map(|byte| (0..8).rev().map(move |shift| (byte >> shift) & 1)).collect();
    let to_number = |bits: &[u8]| bits.iter().fold(0, |number, bit| (number << 1) | bit);
    let mut rest = &bits[..];
    let mut digits = Vec::new();
    while rest.len() >= 5 && digits.len() < 3 {
        let short_code = to_number(&rest[..5]);
        if short_code <= 2 {
            digits.push(b'0' + short_code);
            rest = &rest[5..];
        } else if rest.len() >= 6 {
            let long_code = to_number(&rest[..6]);
            digits.push(b'3'.wrapping_add(long_code.wrapping_sub(CODE_OF_THREE)));
            rest = &rest[6..];
        } else {
            break;
        }
    }
    digits
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_every_status_encoding() {
        assert_eq!(decode_status(&[0x88]).unwrap(), 200, "index");
        assert_eq!(decode_status(&[0x20, 0x8c]).unwrap(), 400, "index after a table size update");
        assert_eq!(decode_status(&[0x48, 3, b'4', b'3', b'1']).unwrap(), 431, "plain literal");
        assert_eq!(decode_status(&[0x48, 0x82, 0x64, 0x02]).unwrap(), 302, "Huffman literal from RFC 7541, C.6.1");
        assert!(decode_status(&[0x41, 0]).is_err(), "empty literal");
    }

    #[test]
    fn encodes_multibyte_lengths() {
        // RFC 7541, C.1.2 encodes 1337 with a prefix of 31. Adjusting for a prefix of 127 gives the
        // same tail.
        assert_eq!(encode_header("a", vec![b'x'; 1337 + 127 - 31])[3..6], [127, 0x9a, 0x0a]);
    }
}
