//! Header filtering and the storage format of recorded responses.
//!
//! The head is everything except the body. It is stored as the line `VERSION STATUS BODY`, then
//! `name:value` lines and an empty line. `BODY` is `stored`, `not-stored` or `sealed` (encrypted).
//! `src/response/head.rs` describes each version.

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use oncekey_core::policy::RecordingPolicy;
use oncekey_core::response::{
    DecodeError, RecordedBody, decode_replay, end_to_end_trailers, strip_hop_by_hop, strip_reserved,
};
use oncekey_core::{InvalidTraceContext, RecordedResponse, TraceContext};
use proptest::prelude::*;

use crate::headers;

fn forwarded(lines: &[(&str, &str)]) -> HeaderMap {
    let mut headers = headers(lines);
    strip_hop_by_hop(&mut headers);
    headers
}

fn recorded(lines: &[(&str, &str)], recording: &RecordingPolicy) -> HeaderMap {
    RecordedResponse::new(StatusCode::OK, &headers(lines), RecordedBody::NotStored, recording).headers
}

#[test]
fn filtering_preserves_header_order() {
    let lines =
        [("Date", "d"), ("B", "1"), ("Keep-Alive", "k"), ("Oncekey-Problem", "p"), ("A", "2"), ("B", "3"), ("C", "4")];
    let mut first = forwarded(&lines);
    strip_reserved(&mut first, &HeaderName::from_static("idempotency-key"));
    let replayed = recorded(&lines, &RecordingPolicy::default());
    let names = |headers: &HeaderMap| headers.iter().map(|(name, _)| name.as_str().to_owned()).collect::<Vec<_>>();
    assert_eq!(names(&first), ["date", "b", "b", "a", "c"]);
    assert_eq!(names(&replayed), ["b", "b", "oncekey-problem", "a", "c"]);
}

#[test]
fn per_response_headers_are_not_recorded() {
    let dropped = [
        "Connection",
        "Keep-Alive",
        "Proxy-Connection",
        "TE",
        "Trailer",
        "Transfer-Encoding",
        "Upgrade",
        "Content-Length",
        "Date",
        "Age",
        "Alt-Svc",
        "WWW-Authenticate",
        "Authentication-Info",
        "Proxy-Authenticate",
        "Proxy-Authentication-Info",
        "Proxy-Status",
        "Set-Cookie",
    ];
    for name in dropped {
        assert_eq!(
            recorded(&[(name, "1"), ("X-Kept", "1"), (name, "2")], &RecordingPolicy::default()),
            headers(&[("X-Kept", "1")]),
            "{name}"
        );
    }
    let retained = [
        "Content-Type",
        "Content-Encoding",
        "Location",
        "ETag",
        "Retry-After",
        "Via",
        "Warning",
        "X-Proxy-Status",
        "Set-Cookie2",
    ];
    for name in retained {
        assert_eq!(recorded(&[(name, "1")], &RecordingPolicy::default()), headers(&[(name, "1")]), "{name}");
    }
}

#[test]
fn honors_store_set_cookie_and_drop_headers() {
    let recording = with!(
        RecordingPolicy::default(),
        store_set_cookie = true,
        drop_headers = vec![HeaderName::from_static("x-trace"), HeaderName::from_static("etag")]
    );
    let lines = [("Set-Cookie", "a=1"), ("X-Trace", "t"), ("Set-Cookie", "b=2"), ("ETag", "e")];
    assert_eq!(recorded(&lines, &recording), headers(&[("Set-Cookie", "a=1"), ("Set-Cookie", "b=2")]));
    let recording = with!(recording, drop_headers = vec![http::header::SET_COOKIE]);
    assert_eq!(recorded(&[("Set-Cookie", "a=1")], &recording), HeaderMap::new());
}

#[test]
fn repeated_header_values_keep_order() {
    let lines = [("Link", "b"), ("X-A", "1"), ("Link", "a"), ("Date", "now"), ("Link", "b"), ("Link", "")];
    let retained: Vec<_> = recorded(&lines, &RecordingPolicy::default()).get_all("link").iter().cloned().collect();
    assert_eq!(retained, ["b", "a", "b", ""]);
}

#[test]
fn strips_headers_listed_in_connection() {
    let lines = [
        ("Connection", "close, X-One ,, not a name"),
        ("Connection", "x-two"),
        ("X-One", "1"),
        ("X-Two", "2"),
        ("X-Three", "3"),
        ("Close", "1"),
    ];
    assert_eq!(forwarded(&lines), headers(&[("X-Three", "3")]));
    assert_eq!(recorded(&lines, &RecordingPolicy::default()), headers(&[("X-Three", "3")]));
}

#[test]
fn first_response_keeps_end_to_end_headers() {
    let lines = [
        ("Date", "now"),
        ("Set-Cookie", "a=1"),
        ("WWW-Authenticate", "Basic"),
        ("Alt-Svc", "h2"),
        ("Age", "1"),
        ("Content-Length", "3"),
        ("Trailer", "X-Sum"),
        ("Proxy-Authenticate", "Basic"),
    ];
    assert_eq!(forwarded(&lines), headers(&lines));
    let hop_by_hop = [
        ("Keep-Alive", "5"),
        ("TE", "trailers"),
        ("Transfer-Encoding", "chunked"),
        ("Upgrade", "h2c"),
        ("Proxy-Connection", "x"),
    ];
    assert_eq!(forwarded(&hop_by_hop), HeaderMap::new());
}

#[test]
fn strips_reserved_headers() {
    let mut upstream_headers = headers(&[
        ("Idempotent-Replayed", "true"),
        ("Oncekey-Problem", "key-reused"),
        ("Oncekey-Problem-Json", "{}"),
        ("Oncekey-Operation-Id", "x"),
        ("Oncekey-Outcome", "completed"),
        ("X-Key", "echo"),
        ("X-Key", "again"),
        ("Idempotency-Key", "unrelated"),
    ]);
    strip_reserved(&mut upstream_headers, &HeaderName::from_static("x-key"));
    assert_eq!(upstream_headers, headers(&[("Idempotency-Key", "unrelated")]));
}

/// Heads are stored, so the format of each version must not change.
#[test]
fn head_v1_is_stable() {
    let mut response = RecordedResponse {
        status: StatusCode::CREATED,
        headers: headers(&[("Location", "/a:b"), ("Link", "1"), ("Link", " ")]),
        body: RecordedBody::Stored(Bytes::from_static(b"x")),
        trailers: HeaderMap::new(),
        trace: None,
    };
    assert_eq!(response.encode_head(), b"1 201 stored\nlocation:/a:b\nlink:1\nlink: \n\n");
    response.headers.clear();
    response.body = RecordedBody::NotStored;
    assert_eq!(response.encode_head(), b"1 201 not-stored\n\n");
}

#[test]
fn head_v2_adds_trailers() {
    let mut response = RecordedResponse {
        status: StatusCode::OK,
        headers: headers(&[("A", "1")]),
        body: RecordedBody::Stored(Bytes::from_static(b"x")),
        trailers: headers(&[("Grpc-Status", "0"), ("B", "2"), ("B", "1")]),
        trace: None,
    };
    assert_eq!(response.encode_head(), b"2 200 stored\na:1\n\ngrpc-status:0\nb:2\nb:1\n\n");
    response.headers.clear();
    assert_eq!(response.encode_head(), b"2 200 stored\n\ngrpc-status:0\nb:2\nb:1\n\n");
    response.trailers.clear();
    assert_eq!(response.encode_head(), b"1 200 stored\n\n", "uses v1 without trailers");
}

#[test]
fn head_v3_adds_trace_context() {
    let trace = "0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331".parse().ok();
    assert!(trace.is_some());
    let trailers = headers(&[("B", "2")]);
    let body = RecordedBody::Stored(Bytes::from_static(b"x"));
    let mut response =
        RecordedResponse { status: StatusCode::OK, headers: headers(&[("A", "1")]), body, trailers, trace };
    let line = b"3 200 stored 0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331\n";
    assert_eq!(response.encode_head(), [&line[..], b"a:1\n\nb:2\n\n"].concat());
    response.trailers.clear();
    assert_eq!(response.encode_head(), [&line[..], b"a:1\n\n\n"].concat());
    assert_eq!(response.without_body().trace, trace);
    response.trace = None;
    assert_eq!(response.encode_head(), b"1 200 stored\na:1\n\n", "uses v1 without a trace");
}

#[test]
fn head_v4_exposes_only_status() {
    let encrypted = RecordedResponse::encrypted(StatusCode::CREATED, Bytes::from_static(b"x"));
    assert_eq!(encrypted.encode_head(), b"4 201 sealed\n\n");
    assert_eq!(RecordedResponse::decode(b"4 201 sealed\n\n", Some(Bytes::from_static(b"x"))), Ok(encrypted));
}

#[test]
fn rejects_invalid_trace_context() {
    for invalid in [
        "",
        "0af7651916cd43dd8448eb211c80319c",
        "0af7651916cd43dd8448eb211c80319c-",
        "0AF7651916CD43DD8448EB211C80319C-b7ad6b7169203331",
        "0af7651916cd43dd8448eb211c80319c-b7ad6b716920333",
        "+af7651916cd43dd8448eb211c80319c-b7ad6b7169203331",
        "00000000000000000000000000000000-b7ad6b7169203331",
        "0af7651916cd43dd8448eb211c80319c-0000000000000000",
        "0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
    ] {
        assert_eq!(invalid.parse::<TraceContext>(), Err(InvalidTraceContext), "{invalid}");
    }
    assert_eq!(TraceContext::new([0; 16], [1; 8]), None);
}

#[test]
fn drops_forbidden_trailers() {
    let forbidden = [
        "Authorization",
        "Connection",
        "Content-Encoding",
        "Content-Length",
        "Content-Range",
        "Content-Type",
        "Cookie",
        "Host",
        "Keep-Alive",
        "Proxy-Authenticate",
        "Proxy-Authorization",
        "Set-Cookie",
        "TE",
        "Trailer",
        "Transfer-Encoding",
        "Upgrade",
        "WWW-Authenticate",
    ];
    let retained = [("Grpc-Status", "0"), ("X-Sum", "1"), ("X-Sum", "2"), ("Server-Timing", "a")];
    let all: Vec<_> = forbidden.map(|name| (name, "1")).into_iter().chain(retained).collect();
    let filtered = end_to_end_trailers(&headers(&all));
    assert_eq!(filtered, headers(&retained));
    let response = RecordedResponse::new(
        StatusCode::OK,
        &HeaderMap::new(),
        RecordedBody::Stored(Bytes::new()),
        &with!(RecordingPolicy::default(), store_set_cookie = true),
    );
    assert_eq!(response.with_trailers(&headers(&all), &RecordingPolicy::default()).trailers, headers(&retained));
}

#[test]
fn trailers_are_filtered_like_headers() {
    let recording = with!(RecordingPolicy::default(), drop_headers = vec![HeaderName::from_static("x-trace")]);
    let lines = [("Date", "d"), ("Age", "1"), ("Authentication-Info", "a"), ("X-Trace", "t"), ("X-Sum", "1")];
    let response =
        RecordedResponse::new(StatusCode::OK, &HeaderMap::new(), RecordedBody::Stored(Bytes::new()), &recording);
    let response = response.with_trailers(&headers(&lines), &recording);
    assert_eq!(response.trailers, headers(&[("X-Sum", "1")]));
    assert!(response.without_body().trailers.is_empty());
}

#[test]
fn replay_is_decoded_only_from_a_plain_head_with_its_body() {
    let (status, headers, body) = decode_replay("1 201 stored\na:é\na:€\n\n\n\nbody".into()).unwrap();
    let values: Vec<_> = headers.get_all("a").iter().map(HeaderValue::as_bytes).collect();
    assert_eq!((status.as_u16(), &values[..], &body[..]), (201, &[&b"\xe9"[..], b"%E2%82%AC"][..], &b"\n\nbody"[..]));
    for other in [
        "",
        "1 201 not-stored\n\n",
        "1 202 stored\noncekey-value:1\n\nbody",
        "2 201 stored\n\ntrailer:1\n\nbody",
        "4 201 sealed\n\nbody",
    ] {
        assert_eq!(decode_replay(other.into()), None, "{other:?}");
    }
}

#[test]
fn rejects_malformed_head() {
    for (head, error) in [
        (&b""[..], DecodeError::Version),
        (b"1", DecodeError::Version),
        (b"5 200 stored\n\n", DecodeError::Version),
        (b"4 200 stored\n\n", DecodeError::Status),
        (b"4 20 sealed\n\n", DecodeError::Status),
        (b"4 200 sealed\na:b\n\n", DecodeError::Status),
        (b"4 200 sealed\n", DecodeError::Length),
        (b"1 200 sealed\n\n", DecodeError::Status),
        (b"21 200 stored\n\n", DecodeError::Version),
        (b"12 200 stored\n\n", DecodeError::Version),
        (b"1 200 stored", DecodeError::Length),
        (b"1 200 stored\n", DecodeError::Length),
        (b"1 200 stored\na:b\n", DecodeError::Length),
        (b"1 200 stored\na:b\n\n\n", DecodeError::Length),
        (b"1 200 stored\n\na:b\n\n", DecodeError::Length),
        (b"1 \n\n", DecodeError::Status),
        (b"1 200\n\n", DecodeError::Status),
        (b"1 20 stored\n\n", DecodeError::Status),
        (b"1 099 stored\n\n", DecodeError::Status),
        (b"1 +20 stored\n\n", DecodeError::Status),
        (b"1 200 kept\n\n", DecodeError::Status),
        (b"1 200 stored \n\n", DecodeError::Status),
        (b"1 200 stored\na\n\n", DecodeError::Header),
        (b"1 200 stored\n:b\n\n", DecodeError::Header),
        (b"1 200 stored\nA:b\n\n", DecodeError::Header),
        (b"1 200 stored\na b:c\n\n", DecodeError::Header),
        (b"1 200 stored\na:b\r\n\n", DecodeError::Header),
        (b"1 200 stored\na:\0\n\n", DecodeError::Header),
        (b"1 200 not-stored\n\n", DecodeError::Body),
        (b"2 200 stored\n\n", DecodeError::Length),
        (b"2 200 stored\na:b\n\n", DecodeError::Length),
        (b"2 200 stored\na:b\n\n\n", DecodeError::Length),
        (b"2 200 stored\na:b\n\n\n\n", DecodeError::Length),
        (b"2 200 stored\na:b\n\nc:d\n", DecodeError::Length),
        (b"2 200 stored\na:b\n\nc:d\n\ne:f\n\n", DecodeError::Length),
        (b"2 200 stored\n\nC:d\n\n", DecodeError::Header),
        (b"2 200 stored\n\nc\n\n", DecodeError::Header),
        (b"3 200 stored\n\n\n", DecodeError::Status),
        (b"3 200 stored \n\n\n", DecodeError::Status),
        (b"3 200 stored 0af7651916cd43dd8448eb211c80319c-0000000000000000\n\n\n", DecodeError::Status),
        (b"3 200 0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331\n\n\n", DecodeError::Status),
        (b"3 200 stored 0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331\n\n", DecodeError::Length),
        (b"1 200 stored 0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331\n\n", DecodeError::Status),
    ] {
        assert_eq!(RecordedResponse::decode(head, Some(Bytes::new())), Err(error), "{}", head.escape_ascii());
    }
    for head in [&b"1 200 stored\n\n"[..], b"4 200 sealed\n\n"] {
        assert_eq!(RecordedResponse::decode(head, None), Err(DecodeError::Body));
    }
}

#[test]
fn rejects_too_many_headers() {
    let lines: Vec<_> = (0..40_000).map(|number| format!("x-{number}:")).collect();
    let head = format!("1 200 not-stored\n{}\n\n", lines.join("\n"));
    assert_eq!(RecordedResponse::decode(head.as_bytes(), None), Err(DecodeError::Header));
}

#[test]
fn debug_omits_body() {
    assert_eq!(format!("{:?}", RecordedBody::Stored(Bytes::from_static(b"secret"))), "Stored(6 bytes)");
    assert_eq!(format!("{:?}", RecordedBody::Encrypted(Bytes::from_static(b"secret"))), "Encrypted(6 bytes)");
}

fn response() -> impl Strategy<Value = RecordedResponse> {
    let name = prop_oneof!["[a-c]", "[a-z0-9!#$%&'*+.^_`|~-]{1,12}"];
    let value = prop::collection::vec(prop_oneof![Just(b'\t'), 0x20..0x7fu8, 0x80..=0xffu8], 0..12);
    let body = prop::option::of(prop::collection::vec(any::<u8>(), 0..12));
    let lines = prop::collection::vec((name, value), 0..8);
    let lines = lines.prop_map(|lines| {
        let mut headers = HeaderMap::new();
        for (name, value) in lines {
            headers.append(name.parse::<HeaderName>().unwrap(), HeaderValue::from_bytes(&value).unwrap());
        }
        headers
    });
    let trace = prop::option::of(any::<([u8; 16], [u8; 8])>());
    (100..1000u16, lines.clone(), body, lines, trace).prop_map(|(status, headers, body, trailers, trace)| {
        let body = body.map_or(RecordedBody::NotStored, |bytes| RecordedBody::Stored(bytes.into()));
        let trace = trace.and_then(|(trace, span)| TraceContext::new(trace, span));
        RecordedResponse { status: StatusCode::from_u16(status).unwrap(), headers, body, trailers, trace }
    })
}

fn body_of(response: &RecordedResponse) -> Option<Bytes> {
    response.body.stored_bytes().cloned()
}

proptest! {
    #[test]
    fn responses_round_trip(response in response()) {
        let head = response.encode_head();
        let decoded = RecordedResponse::decode(&head, body_of(&response)).unwrap();
        prop_assert_eq!(decoded.encode_head(), head, "header order is preserved");
        prop_assert_eq!(decoded, response);
    }

    #[test]
    fn rejects_truncated_head(response in response(), cut in any::<prop::sample::Index>()) {
        let head = response.encode_head();
        let head = &head[..cut.index(head.len())];
        prop_assert!(RecordedResponse::decode(head, body_of(&response)).is_err());
    }

    #[test]
    fn decodable_bytes_round_trip(
        // Random bytes alone almost never decode, so they get a plausible start and end.
        start in "([123] [0-9]{3} (not-)?stored( 0{31}1-0{15}1)?\n(a:b\n\n)?|[123] |)",
        rest in prop::collection::vec(any::<u8>(), 0..40),
        end in "(\n\n|)",
    ) {
        let head = [start.as_bytes(), &rest, end.as_bytes()].concat();
        for body in [None, Some(Bytes::new())] {
            if let Ok(response) = RecordedResponse::decode(&head, body) {
                prop_assert_eq!(RecordedResponse::decode(&response.encode_head(), body_of(&response)), Ok(response));
            }
        }
    }
}
