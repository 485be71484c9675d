//! HTTP/1 smuggling cases and their expected results.
//!
//! The parent module sends each case with `GET /poison` right behind it on the same connection, and
//! checks which of the two requests reach the upstream. A *coding* is a `Transfer-Encoding` value.

/// The expected handling of the request that follows a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NextRequest {
    /// Served as a separate request.
    Served,
    /// Never run, because the connection closes first.
    Dropped,
}

/// A request that parsers might disagree about.
pub(super) struct Case {
    pub(super) label: &'static str,
    /// The request, with `KEY` as a placeholder for the key.
    bytes: Vec<u8>,
    /// Body length that the upstream should receive, or `None` if the request is rejected.
    pub(super) forwarded_len: Option<usize>,
    pub(super) next: NextRequest,
    /// The gateway sends no response.
    pub(super) no_response: bool,
    /// The case is skipped at the start of a connection, where it is valid HTTP/2.
    pub(super) is_http2_preface: bool,
}

impl Case {
    /// Creates a case that the gateway must reject before it closes the connection.
    fn new(label: &'static str, bytes: impl Into<Vec<u8>>) -> Self {
        Self {
            label,
            bytes: bytes.into(),
            forwarded_len: None,
            next: NextRequest::Dropped,
            no_response: false,
            is_http2_preface: false,
        }
    }

    pub(super) fn request(&self, key: &str) -> Vec<u8> {
        let mut request = Vec::new();
        let mut rest = &self.bytes[..];
        while let Some(index) = rest.windows(3).position(|window| window == b"KEY") {
            request.extend_from_slice(&rest[..index]);
            request.extend_from_slice(key.as_bytes());
            rest = &rest[index + 3..];
        }
        request.extend_from_slice(rest);
        request
    }
}

const REQUEST_LINE: &str = "POST /orders HTTP/1.1\r\n";
const HEADERS: &str = "X-Account-Id: acc-1\r\nIdempotency-Key: KEY\r\n";

/// Builds a rejected order from extra header lines and a body.
fn rejected(label: &'static str, lines: impl AsRef<[u8]>, body: &str) -> Case {
    let head = format!("{REQUEST_LINE}Host: a\r\n{HEADERS}");
    Case::new(label, [head.as_bytes(), lines.as_ref(), b"\r\n", body.as_bytes()].concat())
}

/// Builds an order that is forwarded with a body of `length` bytes.
fn executed(label: &'static str, lines: impl AsRef<[u8]>, body: &str, length: usize) -> Case {
    Case { forwarded_len: Some(length), next: NextRequest::Served, ..rejected(label, lines, body) }
}

/// Builds a rejected, bodiless order with a custom request line and `Host` header.
fn rejected_head(label: &'static str, first_lines: &str) -> Case {
    Case::new(label, format!("{first_lines}{HEADERS}Content-Length: 0\r\n\r\n"))
}

pub(super) fn cases() -> Vec<Case> {
    [
        plain(),
        content_lengths(),
        transfer_encodings(),
        conflicting_framing(),
        chunks(),
        header_lines(),
        hosts(),
        request_lines(),
        connection_options(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Unambiguous requests, which show that the checker accepts correct behavior.
fn plain() -> Vec<Case> {
    vec![
        executed("a plain order", "Content-Length: 2\r\n", "{}", 2),
        executed(
            "an order in chunks",
            "Transfer-Encoding: chunked\r\n",
            "1\r\n{\r\n1;a=\"b\"\r\n}\r\n0\r\nX-T: 1\r\n\r\n",
            2,
        ),
        executed("an order without a body", "", "", 0),
        rejected("a body that ends early", "Content-Length: 500\r\n", "{}"),
        Case {
            next: NextRequest::Served,
            ..rejected("an invalid key", "Idempotency-Key: 2\r\nContent-Length: 2\r\n", "{}")
        },
    ]
}

fn content_lengths() -> Vec<Case> {
    let mut cases: Vec<Case> = [
        "+2",
        "-2",
        "0x2",
        "2.0",
        "2e0",
        "2 2",
        "2,3",
        "2, 2",
        "2;",
        "\"2\"",
        "",
        "\u{ff12}",
        "\u{b}2",
        "2\u{c}",
        "2\0",
        "2_0",
        "18446744073709551616",
        "18446744073709551618",
        "99999999999999999999999999",
    ]
    .iter()
    .map(|length| rejected("an invalid length", format!("Content-Length: {length}\r\n"), "{}"))
    .collect();
    cases.extend([
        rejected("two lengths", "Content-Length: 2\r\nContent-Length: 3\r\n", "{}"),
        rejected("two lengths, one of them 0", "Content-Length: 0\r\nContent-Length: 2\r\n", "{}"),
        executed("a length with spaces around it", "Content-Length: \t 2 \t\r\n", "{}", 2),
        executed("a length with leading zeros", "Content-Length: 0002\r\n", "{}", 2),
        executed("the same length twice", "Content-Length: 2\r\nContent-Length: 2\r\n", "{}", 2),
        executed("Content_Length with an underscore", "Content_Length: 40\r\nContent-Length: 2\r\n", "{}", 2),
        executed("a prefixed length header", "X-Content-Length: 40\r\nContent-Length: 2\r\n", "{}", 2),
    ]);
    cases
}

fn transfer_encodings() -> Vec<Case> {
    const EMPTY: &str = "0\r\n\r\n";
    let mut cases: Vec<Case> = [
        "gzip",
        "gzip, chunked",
        "chunked, gzip",
        "chunked, chunked",
        "chunked,chunked",
        "xchunked",
        "chunkedx",
        "chunked;q=1",
        "\"chunked\"",
        "identity",
        "chunked, identity",
        "identity, chunked",
        "",
        ",",
        "chunked,",
        ", chunked",
        "chun ked",
        "\u{b}chunked",
        "chunked\u{b}",
        "chunked\0",
        "chunked\u{a0}",
        "cow",
        "chunke\u{212a}d",
    ]
    .iter()
    .map(|coding| rejected("an unsupported coding", format!("Transfer-Encoding: {coding}\r\n"), EMPTY))
    .collect();
    let twice = "Transfer-Encoding: chunked\r\nTransfer-Encoding: ";
    cases.extend([
        rejected("chunked on two lines", format!("{twice}chunked\r\n"), EMPTY),
        rejected("chunked, then another line", format!("{twice}identity\r\n"), EMPTY),
        rejected("chunked, then an empty line", format!("{twice}\r\n"), EMPTY),
        Case::new(
            "chunks on 1.0",
            format!("POST /orders HTTP/1.0\r\nHost: a\r\n{HEADERS}Transfer-Encoding: chunked\r\n\r\n{EMPTY}"),
        ),
        executed("a coding in upper case", "Transfer-Encoding: CHUNKED\r\n", EMPTY, 0),
        executed("a coding with spaces around it", "Transfer-Encoding: \t chunked \t\r\n", EMPTY, 0),
        executed(
            "Transfer_Encoding with an underscore",
            "Transfer_Encoding: chunked\r\nContent-Length: 5\r\n",
            EMPTY,
            5,
        ),
        rejected("a space before the coding's colon", "Transfer-Encoding : chunked\r\n", EMPTY),
        rejected("a tab before the coding's colon", "Transfer-Encoding\t: chunked\r\n", EMPTY),
        rejected("a folded coding", "Transfer-Encoding:\r\n chunked\r\n", EMPTY),
        rejected("a coding after a fold", "X-A: b\r\n\tTransfer-Encoding: chunked\r\n", EMPTY),
        rejected("a coding after a bare CR", "X-A: b\rTransfer-Encoding: chunked\r\n", EMPTY),
    ]);
    cases
}

/// With both `Content-Length` and `Transfer-Encoding`, the connection closes after the response.
fn conflicting_framing() -> Vec<Case> {
    let closes = |case: Case| Case { next: NextRequest::Dropped, ..case };
    let (long, short) = ("Content-Length: 50\r\n", "Content-Length: 1\r\n");
    let (coding, body) = ("Transfer-Encoding: chunked\r\n", "2\r\n{}\r\n0\r\n\r\n");
    vec![
        closes(executed("both framings, the length first and long", format!("{long}{coding}"), body, 2)),
        closes(executed("both framings, the length first and short", format!("{short}{coding}"), body, 2)),
        closes(executed("both framings, the coding first", format!("{coding}{long}"), body, 2)),
        rejected("both framings, unsupported coding", format!("{long}Transfer-Encoding: xchunked\r\n"), body),
        rejected("both framings, invalid length", format!("Content-Length: x\r\n{coding}"), body),
    ]
}

fn chunks() -> Vec<Case> {
    let chunked = |label, body: &str| rejected(label, "Transfer-Encoding: chunked\r\n", body);
    let mut cases: Vec<Case> = [
        "zz",
        "",
        "-2",
        "+2",
        "0x2",
        "2 2",
        "2x",
        "\u{ff12}",
        "2\0",
        "10000000000000000",
        "fffffffffffffffff",
        "ffffffffffffffff2",
    ]
    .iter()
    .map(|size| chunked("an invalid chunk size", &format!("{size}\r\n{{}}\r\n0\r\n\r\n")))
    .collect();
    cases.extend([
        chunked("a chunk longer than its size", "2\r\n{}X\r\n0\r\n\r\n"),
        chunked("a chunk ended by a bare LF", "2\r\n{}\n0\r\n\r\n"),
        chunked("a chunk's size ended by a bare LF", "2\n{}\r\n0\r\n\r\n"),
        chunked("a chunk's size ended by a bare CR", "2\r{}\r\n0\r\n\r\n"),
        chunked("an extension ended by a bare LF", "2;a\n{}\r\n0\r\n\r\n"),
        chunked("an extension with a bare CR in it", "2;a\rb\r\n{}\r\n0\r\n\r\n"),
        chunked("an oversized extension", &format!("2;{}\r\n{{}}\r\n0\r\n\r\n", "x".repeat(20_000))),
        chunked("an unterminated last chunk", "2\r\n{}\r\n0\r\nX\r\n\r\n"),
        chunked("a last chunk ended by a bare LF", "2\r\n{}\r\n0\r\n\n"),
        chunked("a request in the trailers", "2\r\n{}\r\n0\r\nGET /poison HTTP/1.1\r\nHost: a\r\n\r\n"),
        chunked("oversized trailers", &format!("0\r\n{}\r\n", "X-T: 1\r\n".repeat(5000))),
        chunked("no last chunk", "2\r\n{}\r\n"),
        executed("a size with leading zeros", "Transfer-Encoding: chunked\r\n", "00000002\r\n{}\r\n000\r\n\r\n", 2),
        executed(
            "a length among the trailers",
            "Transfer-Encoding: chunked\r\n",
            "2\r\n{}\r\n0\r\nContent-Length: 90\r\nTransfer-Encoding: chunked\r\nHost: b\r\nIdempotency-Key: b\r\n\r\n",
            2,
        ),
    ]);
    cases
}

fn header_lines() -> Vec<Case> {
    let mut cases: Vec<Case> = [
        "X-A: b\0c",
        "X-A: b\u{1}c",
        "X-A: b\u{7f}c",
        "X-A: b\u{8}",
        "X-A: b\rc",
        "X-A: b\r",
        "X-A\0: b",
        "X A: b",
        "X-A : b",
        ": b",
        "X-A",
        "X-A\r\n: b",
        "(X-A): b",
        "X-\u{e9}: b",
        " X-A: b",
        "\tX-A: b",
        "X-A: b\r\n c",
        "X-A: b\r\n\tc",
        "X-A: b\r\n ",
    ]
    .iter()
    .map(|line| rejected("an invalid header line", format!("{line}\r\nContent-Length: 0\r\n"), ""))
    .collect();
    cases.extend([
        executed("a non-UTF-8 value", b"X-A: \xff\xfe\r\nContent-Length: 0\r\n", "", 0),
        executed("a line ended by a bare LF", "X-A: b\nContent-Length: 2\r\n", "{}", 2),
        executed(
            "key and scope headers with underscores",
            "Idempotency_Key: z\r\nX_Account_Id: z\r\nContent-Length: 0\r\n",
            "",
            0,
        ),
    ]);
    cases
}

fn hosts() -> Vec<Case> {
    let mut cases: Vec<Case> = [
        "",
        "Host: a\r\nHost: a\r\n",
        "Host: a\r\nHost: b\r\n",
        "Host: u@a\r\n",
        "Host: u:p@a\r\n",
        "Host: a/b\r\n",
        "Host: a, b\r\n",
        "Host: a b\r\n",
        "Host: http://a\r\n",
        "Host: a?b\r\n",
        "Host: a#b\r\n",
        "Host: a\\b\r\n",
        "Host: \u{e9}\r\n",
    ]
    .iter()
    .map(|hosts| {
        rejected_head(
            if hosts.matches("Host").count() > 1 { "two hosts" } else { "an invalid host" },
            &format!("{REQUEST_LINE}{hosts}"),
        )
    })
    .collect();
    let with_target = |target: &str| format!("POST {target} HTTP/1.1\r\nHost: a\r\n");
    cases.extend([
        rejected_head("a target with a user", &with_target("http://u:p@a/orders")),
        rejected_head("a target without a scheme", &with_target("a/orders")),
        rejected_head("a target that is an authority", &with_target("a:80")),
        rejected_head("a target that is a query", &with_target("?a")),
        rejected_head("an asterisk target", &with_target("*")),
        rejected_head("two hosts and an absolute target", &format!("{}Host: b\r\n", with_target("http://a/orders"))),
        Case {
            forwarded_len: Some(0),
            next: NextRequest::Served,
            ..rejected_head("an absolute target for another host", &with_target("http://b/orders"))
        },
    ]);
    cases
}

fn request_lines() -> Vec<Case> {
    let mut cases: Vec<Case> = [
        "POST /orders HTTP/1.2",
        "POST /orders HTTP/2.0",
        "POST /orders HTTP/1.1x",
        "POST /orders http/1.1",
        "POST /orders HTTP/1",
        "POST /orders HTTP/01.1",
        "POST /orders HTTP/1.1 ",
        "POST /orders",
        "POST  /orders HTTP/1.1",
        "POST /orders  HTTP/1.1",
        "POST\t/orders HTTP/1.1",
        "POST /orders\tHTTP/1.1",
        "POST /ord ers HTTP/1.1",
        "POST /ord\0ers HTTP/1.1",
        "POST /ord\u{b}ers HTTP/1.1",
        "PO ST /orders HTTP/1.1",
        "PO(ST /orders HTTP/1.1",
        " POST /orders HTTP/1.1",
        "CONNECT a:80 HTTP/1.1",
        "CONNECT /orders HTTP/1.1",
        "POST /orders HTTP/1.1\r\n Host: a",
    ]
    .iter()
    .map(|line| rejected_head("an invalid request line", &format!("{line}\r\nHost: a\r\n")))
    .collect();
    cases.extend([
        Case::new("HTTP/0.9", "GET /poison-of-0.9\r\n"),
        Case {
            is_http2_preface: true,
            no_response: true,
            ..Case::new("an HTTP/2 preface mid-connection", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0")
        },
        Case {
            forwarded_len: Some(0),
            next: NextRequest::Served,
            ..rejected_head("leading empty lines", "\r\n\r\nPOST /orders HTTP/1.1\r\nHost: a\r\n")
        },
    ]);
    cases
}

/// `Connection` options, which must not strip required headers.
fn connection_options() -> Vec<Case> {
    let named = "idempotency-key, x-account-id, host, content-length, content-type, transfer-encoding, oncekey-attempt";
    let upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nContent-Length: 2\r\n";
    let h2c = "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAEAAEAAAAIAAAAA\r\nContent-Length: 2\r\n";
    vec![
        executed(
            "required headers listed in Connection",
            format!("Connection: {named}\r\nContent-Length: 2\r\n"),
            "{}",
            2,
        ),
        Case { next: NextRequest::Served, ..rejected("an upgrade", upgrade, "{}") },
        executed("an h2c upgrade offer", h2c, "{}", 2),
        Case {
            next: NextRequest::Dropped,
            ..executed("Connection: close", "Connection: close\r\nContent-Length: 2\r\n", "{}", 2)
        },
    ]
}
