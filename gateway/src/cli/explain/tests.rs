//! Tests for parsing request files.

use super::file::{ParsedRequest, parse};

async fn read(text: &str) -> Result<ParsedRequest, String> {
    parse(text.as_bytes()).await
}

#[track_caller]
fn body(request: &ParsedRequest) -> Option<&str> {
    request.body.as_ref().map(|body| std::str::from_utf8(body).expect("UTF-8"))
}

#[tokio::test]
async fn crlf_host_and_length_are_optional() {
    let full = "POST /a?b HTTP/1.1\r\nHost: x\r\nX-A: 1\r\nContent-Length: 4\r\n\r\nx\r\ny";
    let handwritten = "POST /a?b HTTP/1.1\nX-A: 1\n\nx\r\ny\n";
    for (text, notes) in [(full, 0), (handwritten, 1)] {
        let request = read(text).await.expect("valid request");
        assert_eq!((request.head.uri.path(), request.head.uri.query()), ("/a", Some("b")));
        assert_eq!(request.head.headers["x-a"], "1");
        assert_eq!(body(&request), Some("x\r\ny"));
        assert_eq!((request.rejection, request.notes.len()), (None, notes), "{:?}", request.notes);
    }
}

#[tokio::test]
async fn unframed_body_drops_one_trailing_newline() {
    for (sent, expected) in [("", ""), ("x", "x"), ("x\n", "x"), ("x\r\n", "x"), ("x\n\n", "x\n"), ("\n", "")] {
        let request = read(&format!("POST / HTTP/1.1\nHost: x\n\n{sent}")).await.expect("valid request");
        assert_eq!(body(&request), Some(expected), "{sent:?}");
    }
    for head in ["POST / HTTP/1.1", "POST / HTTP/1.1\n", "POST / HTTP/1.1\nHost: x\n"] {
        assert_eq!(body(&read(head).await.expect("valid request")), Some(""));
    }
}

#[tokio::test]
async fn explicit_framing_is_respected() {
    let chunked = "POST / HTTP/1.1\nHost: x\nTransfer-Encoding: chunked\n\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n";
    assert_eq!(body(&read(chunked).await.expect("valid request")), Some("abc"));
    let longer = read("POST / HTTP/1.1\nHost: x\nContent-Length: 2\n\nabc\n").await.expect("valid request");
    assert_eq!((body(&longer), longer.notes.len()), (Some("ab"), 1));
    for truncated in [
        "POST / HTTP/1.1\nHost: x\nContent-Length: 5\n\nabc\n",
        "POST / HTTP/1.1\nHost: x\nTransfer-Encoding: chunked\n\n2\nab\n0\n\n",
    ] {
        let request = read(truncated).await.expect("valid request");
        assert_eq!((body(&request), request.notes.len()), (None, 1), "{truncated:?}");
    }
}

#[tokio::test]
async fn invalid_requests_are_rejected() {
    let two_hosts = read("POST / HTTP/1.1\nHost: x\nHost: y\n\n").await.expect("valid request");
    assert_eq!(two_hosts.rejection, Some("the request has more than one Host header"));
    let absolute = read("POST http://h/a?b HTTP/1.1\nHost: x\n\n").await.expect("valid request");
    assert_eq!((absolute.rejection, absolute.head.uri.to_string().as_str()), (None, "/a?b"));
    for text in ["", "\n", "{}", "POST /", "POST / HTTP/1.1\nno field\n\n", "POST / HTTP/3.0\n\n"] {
        assert!(read(text).await.is_err(), "{text:?}");
    }
}
