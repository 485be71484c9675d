//! Comparing and displaying canonical requests.

use http::{HeaderName, Method};
use oncekey_core::Recipe;
use oncekey_core::fingerprint::{Body, CanonicalRequest, Difference, RequestParts};
use proptest::prelude::*;

use crate::fingerprint::{JSON, MAX_BODY};
use crate::headers;

/// The path with its query, the headers and the body of a POST request.
type Request<'a> = (&'a str, &'a [(&'static str, &'a str)], &'a [u8]);

/// Fingerprint settings that include the `x-region` header and ignore the JSON member `at`.
fn recipe() -> Recipe {
    Recipe::new(&[HeaderName::from_static("x-region")]).unwrap().with_ignored(vec!["/at".parse().unwrap()])
}

fn with_canonical<T>(
    (target, lines, body): Request<'_>,
    recipe: &Recipe,
    callback: impl FnOnce(&CanonicalRequest<'_>) -> T,
) -> T {
    let headers = headers(lines);
    let body = Body::decode(&headers, body, MAX_BODY).unwrap();
    let (path, query) = target.split_once('?').map_or((target, None), |(path, query)| (path, Some(query)));
    callback(&CanonicalRequest::new(
        &RequestParts { method: &Method::POST, path, query, headers: &headers, body: &body },
        recipe,
    ))
}

fn display(request: Request<'_>) -> String {
    with_canonical(request, &recipe(), |form| form.to_string())
}

/// Returns the differences, and whether the fingerprints differ. Each difference is written as `PART
/// NAME: LEFT | RIGHT`, with `-` for an absent value. `NAME` is empty if the whole part differs.
fn diff(left: Request<'_>, right: Request<'_>) -> (Vec<String>, bool) {
    let recipe = recipe();
    with_canonical(left, &recipe, |left| {
        with_canonical(right, &recipe, |right| {
            let text = |difference: Difference| {
                let [left, right] = difference.values.map(|value| value.unwrap_or("-".to_owned()));
                format!("{} {}: {left} | {right}", difference.part, difference.name)
            };
            let differences = Difference::between(left, right).into_iter().map(text).collect();
            (differences, left.fingerprint() != right.fingerprint())
        })
    })
}

#[track_caller]
fn assert_diff(left: Request<'_>, right: Request<'_>, expected: &[&str]) {
    assert_eq!(diff(left, right), (expected.iter().map(|&text| text.to_owned()).collect(), true));
}

#[test]
fn reports_differences_in_target_and_headers() {
    assert_diff(("/a?x=1", &[], b""), ("/b?x=2&x=1", &[], b""), &["path : /a | /b", "query x: 1 | [\"2\",\"1\"]"]);
    assert_diff(
        ("/?x=%FF", &[], b""),
        ("/", &[JSON], b""),
        &["query x: \\xff | -", "media_type : - | application/json"],
    );
    assert_diff(
        ("/", &[("x-region", "eu")], b""),
        ("/", &[("x-region", "eu"), ("x-region", "")], b""),
        &["header x-region: eu | [\"eu\",\"\"]"],
    );
}

#[test]
fn reports_different_values_that_are_displayed_alike() {
    let check = |left: &[_], right: &[_], expected| assert_diff(("/", left, b""), ("/", right, b""), &[expected]);
    check(&[("x-region", "a\tb")], &[("x-region", r"a\tb")], r"header x-region: a\tb | a\tb");
    check(
        &[("x-region", "a"), ("x-region", "b")],
        &[("x-region", r#"["a","b"]"#)],
        r#"header x-region: ["a","b"] | ["a","b"]"#,
    );
    check(&[("content-encoding", "a\tb")], &[("content-encoding", r"a\tb")], r"header content-encoding: a\tb | a\tb");

    let form = [("content-type", "multipart/form-data; boundary=b")];
    let body = |name: &[u8]| [b"--b\r\nContent-Disposition: form-data; name=\"", name, b"\"\r\n\r\n\r\n--b--"].concat();
    assert_diff(("/", &form, &body(b"\xff")), ("/", &form, &body(br"\xff")), &[r"multipart part 1 name: \xff | \xff"]);
}

#[test]
fn reports_json_differences_by_pointer() {
    assert_diff(
        ("/", &[JSON], br#"{"a":[1,{"b":2}],"c/d":1,"at":1}"#),
        ("/", &[JSON], br#"{"a":[1.0,{"b":"2"},3],"e":{"f":null},"at":2}"#),
        &["json /a/1/b: 2 | \"2\"", "json /a/2: - | 3", "json /c~1d: 1 | -", "json /e: - | {\"f\":null}"],
    );
    assert_diff(
        ("/", &[JSON], br#"{"\"\u000a\\":[[],{}],"b":{"":"]"}}"#),
        ("/", &[JSON], br#"{"b":{"":"}"},"\"\n\\":[[],{},[]]}"#),
        &["json /\"\n\\/2: - | []", "json /b/: \"]\" | \"}\""],
    );
    assert_diff(("/", &[JSON], b"1"), ("/", &[JSON], b"[]"), &["json : 1 | []"]);
}

#[test]
fn reports_raw_body_differences_by_offset() {
    assert_diff(("/", &[JSON], b"{}"), ("/", &[JSON], b"{"), &["body : JSON | raw bytes"]);
    assert_diff(("/", &[], b"same, one"), ("/", &[], b"same, other"), &["body byte 7: ne | ther"]);
    assert_diff(("/", &[], b"same"), ("/", &[], b"same\xff"), &["body byte 4:  | \\xff"]);
}

#[test]
fn reports_form_differences_by_field() {
    let form = &[("content-type", "application/x-www-form-urlencoded")];
    assert_diff(("/", form, b"a=1&b=2"), ("/", form, b"b=2&a=3"), &["form a: 1 | 3"]);
    assert_diff(
        ("/", form, b"a[][b]=1&a[][c]=2&d=1"),
        ("/", form, b"d=1&a[][c]=2&a[][b]=1"),
        &["form a[]: [\"[b]=1\",\"[c]=2\"] | [\"[c]=2\",\"[b]=1\"]"],
    );
}

#[test]
fn reports_headers_that_affect_raw_body() {
    assert_diff(
        ("/", &[("content-encoding", "gzip")], b"same"),
        ("/", &[("content-encoding", "br")], b"same"),
        &["header content-encoding: gzip | br"],
    );
    assert_diff(
        ("/", &[("content-type", "multipart/form-data; boundary=b")], b"same"),
        ("/", &[("content-type", "multipart/form-data; boundary=c")], b"same"),
        &["header content-type: multipart/form-data; boundary=b | multipart/form-data; boundary=c"],
    );
}

#[test]
fn multipart_parts_are_numbered() {
    let lines = &[("content-type", "multipart/form-data; boundary=b")];
    let left = b"--b\r\nContent-Disposition: form-data; name=a\r\n\r\nhello\r\n--b--";
    let right =
        b"--b\r\nContent-Disposition: form-data; name=a; filename=f\r\nContent-Type: A/b\r\n\r\nhelp\r\n--b\r\n\
                  Content-Disposition: form-data; name=c\r\n\r\n\r\n--b--";
    assert_diff(
        ("/", lines, left),
        ("/", lines, right),
        &[
            "multipart part 1 filename: - | f",
            "multipart part 1 media type: - | a/b",
            "multipart part 1 content from byte 3: lo | p",
            "multipart part 2: - | c",
        ],
    );
    assert_eq!(
        display(("/", lines, right)),
        "POST /\nmedia type multipart/form-data\nno header x-region\nbody, read as multipart form:\n\
         part a, filename f, media type a/b:\nhelp\npart c:\n\n"
    );
}

#[test]
fn displays_all_fingerprinted_parts() {
    assert_eq!(
        display((
            "/a%20b?b=%FF&a=1",
            &[JSON, ("x-region", "eu"), ("x-other", "1")],
            b"{\"at\":1,\"b\":1.0,\"a\":\"\\u0041\"}"
        )),
        "POST /a%20b\nquery a = 1\nquery b = \\xff\nmedia type application/json\nheader x-region = eu\n\
         body, read as JSON:\n{\"a\":\"A\",\"b\":1}\n"
    );
    assert!(display(("/?a=%0Abody", &[], b"a\nb")).starts_with("POST /\nquery a = \\nbody\nno media type\n"));
    let binary = [0xff; 300];
    assert!(display(("/", &[], &binary)).ends_with(&format!("{}… (300 bytes)\n", "\\xff".repeat(256))));
}

/// The parts of a generated request.
#[derive(Debug)]
struct Sample {
    target: String,
    content_type: &'static str,
    coding: &'static str,
    region: String,
    body: String,
}

impl Sample {
    fn headers(&self) -> [(&'static str, &str); 3] {
        [("content-type", self.content_type), ("content-encoding", self.coding), ("x-region", &self.region)]
    }
}

/// Up to three pairs, such as `a=1&b[]c=2`.
const PAIRS_REGEX: &str = "([ab](\\[\\]c?)?=?[12]?&?){0,3}";
/// A small array or object, which is often malformed.
const JSON_REGEX: &str = "[\\[{]{0,1}\"[ab]\"[:,][12][,]?(\"[ab]\":[12])?[\\]}]{0,1}";
/// A form with one part and the boundary `b`.
const MULTIPART_REGEX: &str =
    "--b\r\nContent-Disposition: form-data; name=[ab](; filename=[ab])?\r\n\r\n[ab]?\r\n--b--";

prop_compose! {
    /// Generates a request from few possible values, so that two requests often have equal parts.
    fn sample()(
        target in prop::string::string_regex(&format!("/[ab]?(\\?{PAIRS_REGEX})?")).unwrap(),
        content_type in prop::sample::select(vec![
            "application/json",
            "application/x-www-form-urlencoded",
            "text/plain",
            "multipart/form-data; boundary=b",
            "multipart/form-data; boundary=c",
        ]),
        coding in prop::sample::select(vec!["", "identity", "br", "unheard-of"]),
        region in "[ab]?",
        body in prop_oneof![JSON_REGEX, PAIRS_REGEX, MULTIPART_REGEX],
    ) -> Sample {
        Sample { target, content_type, coding, region, body }
    }
}

proptest! {
    #[test]
    fn differences_exist_iff_fingerprints_differ(left in sample(), right in sample()) {
        let (differences, fingerprints_differ) = diff(
            (&left.target, &left.headers(), left.body.as_bytes()),
            (&right.target, &right.headers(), right.body.as_bytes()),
        );
        prop_assert_eq!(!differences.is_empty(), fingerprints_differ, "{:?}", differences);
    }
}
