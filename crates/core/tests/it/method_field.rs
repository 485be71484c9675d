//! Detection of the `_method` field, with which a body can override the method of its request.

use http::Method;
use oncekey_core::fingerprint::{Body, RequestParts};

use crate::fingerprint::{JSON, MAX_BODY};
use crate::headers;

const FORM: (&str, &str) = ("content-type", "application/x-www-form-urlencoded");
const MULTIPART: (&str, &str) = ("content-type", "multipart/form-data; boundary=b");

#[test]
fn finds_every_field_that_a_lenient_parser_would() {
    let nested = format!(r#"{{"a":{}{},"\u005fmethod":"GET"}}"#, "[".repeat(200), "]".repeat(200));
    let cases: &[(&[_], &str, bool)] = &[
        (&[FORM], "a=1&%5Fmethod=OPTIONS", true),
        (&[FORM], "_method[]=OPTIONS", true),
        (&[FORM], "\u{feff}_method=OPTIONS", true),
        (&[FORM], r#"{"x":"&[_method]=OPTIONS&"}"#, true),
        (&[FORM], "payment_method=card&method=x&_method_id=1&text=_method", false),
        (&[FORM, JSON], "_method=OPTIONS", true),
        (&[JSON], r#"{"_method":"GET"}"#, true),
        (&[JSON], &nested, true),
        (&[JSON], "{malformed", false),
        (&[("content-type", "application/json; charset=UTF-7")], r#"{"+AF8-method":"GET"}"#, true),
        (&[MULTIPART], "--b\r\nContent-Disposition: form-data; name=_method\r\n\r\nGET\r\n--b--", true),
        (&[MULTIPART], "Preamble\n--b\nContent-Disposition: form-data; Name = \"_m\\ethod\"\n\nGET\n--b--", true),
        (&[MULTIPART], "--b\nContent-Disposition: form-data; name*=UTF-8''%5Fmethod\n\nGET\n--b--", true),
        (&[MULTIPART], "Preamble\n--b\nContent-Disposition: form-data; name=\"method\"\n\n_method\n--b--", false),
        (&[MULTIPART], "--b\nContent-Disposition: form-data; name=_method\n\nGET\n--b--", true),
        (&[MULTIPART], "--b\nContent-Disposition: form-data; name*=''a; filename=_method\n\nGET\n--b--", false),
        (&[("content-type", "text/plain")], "; name=_method", false),
        (&[("content-type", "application/xml; charset=utf-16")], "<\0a\0/\0>\0", false),
        (&[("content-encoding", "gzip")], "malformed", true),
        (&[("content-encoding", "UTF-8")], "{}", false),
    ];
    for (lines, sent, expected) in cases {
        let headers = &headers(lines);
        let body = &Body::decode(headers, sent.as_bytes(), MAX_BODY).unwrap();
        let request = RequestParts { method: &Method::POST, path: "/", query: None, headers, body };
        assert_eq!(request.may_have_method_field(), *expected, "{lines:?} {sent}");
    }
}
