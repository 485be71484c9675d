//! Fingerprints of multipart forms.
//!
//! A well-formed body is parsed and its parts are hashed, so a retry may use a different boundary. Any
//! other body is "raw": its bytes are hashed as sent, together with the boundary.

use oncekey_core::{Fingerprint, Recipe};
use proptest::prelude::*;

use crate::assert_all_distinct;
use crate::fingerprint::hash_request;

fn hash_body(content_type: &str, body: &[u8]) -> Fingerprint {
    hash_request(&[("content-type", content_type)], body, &Recipe::default())
}

/// Detects parsing by checking whether replacing the boundary `b` preserves the fingerprint.
#[track_caller]
fn is_parsed(body: &str) -> bool {
    let replaced = body.replace("--b", "--other-b");
    assert_ne!(body, replaced);
    hash_body("multipart/form-data; boundary=b", body.as_bytes())
        == hash_body("multipart/form-data; boundary=other-b", replaced.as_bytes())
}

fn part_with_headers(head: &str) -> String {
    format!("--b\r\n{head}\r\n\r\nx\r\n--b--\r\n")
}

#[test]
fn parses_valid_multipart() {
    for body in [
        "--b--\r\n",
        "--b--",
        &part_with_headers("Content-Disposition: form-data; name=a"),
        &part_with_headers("content-disposition:FORM-DATA;name=\"\""),
        &part_with_headers("Content-Disposition:\tform-data; name=\"\\\\\""),
        &part_with_headers("Content-Disposition: form-data; name=\"a\\\"b\" ; filename=c;"),
        &part_with_headers("Content-Type: text/plain\r\nContent-Length: 1\r\nContent-Disposition: form-data; name=a"),
        &part_with_headers(
            "Content-Transfer-Encoding: Binary\r\nContent-Disposition: form-data; name=a; filename*=utf-8''c",
        ),
        "--b\r\nContent-Disposition: form-data; name=a\r\n\r\n\r\n--b\r\nContent-Disposition: form-data; name=a\r\n\r\n--c\r\n-\r\n\r\n--b--",
    ] {
        assert!(is_parsed(body), "{body:?}");
    }
}

#[test]
fn nonconforming_multipart_is_raw() {
    let head = "Content-Disposition: form-data; name=a";
    for body in [
        "--b",
        "--b\r\n",
        "--b\r\n--b--\r\n",
        "--b\r\n\r\n--b--\r\n",
        "--b\r\n\r\nx\r\n--b--\r\n",
        &format!("preamble\r\n{}", part_with_headers(head)),
        &format!("\r\n{}", part_with_headers(head)),
        &format!("{}epilogue", part_with_headers(head)),
        &part_with_headers(head).replace("\r\n", "\n"),
        &part_with_headers(head).replacen("--b\r\n", "--b \r\n", 1),
        &part_with_headers(head).replace("--b--", "--b-"),
        &part_with_headers(head).replace("--b--", "--b"),
        &part_with_headers(head).replace("x\r\n--b--", "x\r\n--bb--"),
        &part_with_headers("Content-Type: text/plain"),
        &part_with_headers("Content-Disposition: form-data"),
        &part_with_headers("Content-Disposition: form-data; filename=a"),
        &part_with_headers("Content-Disposition: attachment; name=a"),
        &part_with_headers("Content-Disposition: form-data; name=\"a"),
        &part_with_headers("Content-Disposition: form-data; name="),
        &part_with_headers("Content-Disposition: form-data; name=a b"),
        &part_with_headers("Content-Disposition: form-data; name=a; name=b"),
        &part_with_headers("Content-Disposition: form-data; name=a; b c=d"),
        &part_with_headers("Content-Disposition: form-data, name=a"),
        &part_with_headers("Content-Disposition: form-data; name=a; name*=''b"),
        &part_with_headers("Content-Disposition: form-data; name*0=b; name=a"),
        &part_with_headers("Content-Disposition: form-data; name=a; filename*0=b"),
        &part_with_headers(&format!("{head}\r\n{head}")),
        &part_with_headers(&format!("{head}\r\n folded")),
        &part_with_headers(&format!("{head}\r\nno field")),
        &part_with_headers(&format!("{head}\r\n: no name")),
        &part_with_headers(&format!("{head}\r\nContent-Type: a/b\r\nContent-Type: a/b")),
        &part_with_headers(&format!("{head}\r\nContent-Transfer-Encoding: base64")),
        &part_with_headers(&format!("{head}\r\nContent-Encoding: gzip")),
        &part_with_headers(&format!("{head}\r\nContent-Length: 2")),
        &part_with_headers(&format!("{head}\r\nContent-Type: multipart/mixed; boundary=c")),
        &part_with_headers(&format!("{head}\n")),
        &part_with_headers(&format!("{head}\n\r\nX: y")),
        &part_with_headers(&format!("{head}\r\nX:\ny")),
        &part_with_headers(&format!("{head}\r\nX: y\0")),
        &part_with_headers(&format!("{head}\r\nX: --b")),
        &part_with_headers(head).replace('x', "x\n--b\r\n"),
        &part_with_headers(head).replace('x', "x\r--b--"),
        &part_with_headers(head).replace('x', "x--b"),
    ] {
        assert!(!is_parsed(body), "{body:?}");
    }
}

#[test]
fn boundary_must_conform_to_rfc() {
    // A body that is parsed has the same fingerprint as the reference body with the boundary `b`.
    let is_accepted = |content_type: &str, boundary: &str| {
        let body = part_with_headers("Content-Disposition: form-data; name=a");
        let sent = body.replace("--b", &format!("--{boundary}"));
        hash_body(content_type, sent.as_bytes()) == hash_body("multipart/form-data; boundary=b", body.as_bytes())
    };
    for (parameters, boundary) in [
        ("boundary=B", "B"),
        ("Boundary=B", "B"),
        ("charset=utf-8;boundary=B", "B"),
        ("boundary=\"B c:/?\"; x=y;", "B c:/?"),
        (&*format!("boundary={}", "x".repeat(70)), &*"x".repeat(70)),
    ] {
        assert!(is_accepted(&format!("multipart/form-data; {parameters}"), boundary), "{parameters}");
    }
    for (parameters, boundary) in [
        ("", ""),
        ("boundary=", ""),
        ("boundary=\"\"", ""),
        ("boundary=\"B \"", "B "),
        ("boundary=\"B", "B"),
        ("boundary=B; boundary=B", "B"),
        ("boundary=B; boundary*=''C", "B"),
        ("boundary*0=B; boundary=B", "B"),
        ("boundary=B C", "B"),
        ("boundary=\"a@b\"", "a@b"),
        (&*format!("boundary={}", "x".repeat(71)), &*"x".repeat(71)),
    ] {
        assert!(!is_accepted(&format!("multipart/form-data; {parameters}"), boundary), "{parameters}");
    }
    assert!(!is_accepted("multipart/mixed; boundary=b", "b"));
}

#[test]
fn all_part_parameters_are_hashed() {
    let hash = |parameters: &str| {
        let body = part_with_headers(&format!("Content-Disposition: form-data; {parameters}"));
        assert!(is_parsed(&body), "{body}");
        hash_body("multipart/form-data; boundary=b", body.as_bytes())
    };
    let all = [
        "name=a",
        "name=a; size=1",
        "name=a; filename=c",
        "name=a; filename*=c",
        "name=a; filename=c; filename*=c",
        "name=a; filename*=c; filename=c",
        "name=\"a; filename=c\"",
        "name=a; filename=\"\"",
    ]
    .map(hash);
    assert_all_distinct(&all);
    assert_eq!(hash("filename=c ;name=\"a\""), hash("name=a;filename=c"));
}

/// A lenient parser would split the same bytes differently for each boundary.
#[test]
fn boundary_affects_fingerprint_of_raw_body() {
    let part = |boundary: &str, amount: &str| {
        format!("--{boundary}\r\nContent-Disposition: form-data; name=amount\r\n\r\n{amount}\r\n")
    };
    let body = format!("preamble\r\n{}{}--c--\r\n--b--\r\n", part("b", "1"), part("c", "1000"));
    for media_type in ["multipart/form-data", "multipart/mixed"] {
        let hash = |boundary: &str| hash_body(&format!("{media_type}; boundary={boundary}"), body.as_bytes());
        assert_ne!(hash("b"), hash("c"), "{media_type}");
        assert_eq!(hash("b"), hash("b"), "{media_type}");
    }
}

/// Every line starts like the boundary without matching it.
#[test]
fn handles_many_near_boundaries() {
    let content = format!("\r\n--{}", "x".repeat(69)).repeat(10_000) + &"\r\n".repeat(150_000);
    let body = |boundary: &str| {
        format!("--{boundary}\r\nContent-Disposition: form-data; name=a\r\n\r\n{content}\r\n--{boundary}--")
    };
    let [left, right] = ["x".repeat(69) + "y", "z".to_owned()];
    assert_eq!(
        hash_body(&format!("multipart/form-data; boundary={left}"), body(&left).as_bytes()),
        hash_body(&format!("multipart/form-data; boundary={right}"), body(&right).as_bytes())
    );
}

#[derive(Clone, Debug, PartialEq)]
struct Part {
    name: String,
    filename: Option<String>,
    media_type: Option<String>,
    content: Vec<u8>,
}

fn parts() -> impl Strategy<Value = Vec<Part>> {
    let name = "[ab\"é ;]{0,2}";
    let content = prop::collection::vec(prop::sample::select(b"ab-\r\n\0\xff".to_vec()), 0..6);
    let part = (name, prop::option::of(name), prop::option::of("[ab]/[cd]"), content)
        .prop_map(|(name, filename, media_type, content)| Part { name, filename, media_type, content });
    prop::collection::vec(part, 0..4)
}

/// Renders `parts`. `style` is a random number that varies the insignificant formatting.
fn render(parts: &[Part], boundary: &str, style: u8) -> Vec<u8> {
    let [disposition_header, type_header] = match style % 3 {
        0 => ["Content-Disposition: ", "Content-Type: "],
        1 => ["content-disposition:", "content-type:"],
        _ => ["CONTENT-DISPOSITION:  ", "CONTENT-TYPE:  "],
    };
    let disposition_first = style.is_multiple_of(2);
    let final_line_break = if style.is_multiple_of(2) { "\r\n" } else { "" };
    let quoted = |text: &str| format!("\"{}\"", text.replace('"', "\\\""));

    let mut body = Vec::new();
    for part in parts {
        let filename = part.filename.as_ref().map_or(String::new(), |name| format!("; filename={}", quoted(name)));
        let mut headers = vec![format!("{disposition_header}form-data; name={}{filename}\r\n", quoted(&part.name))];
        if let Some(media_type) = &part.media_type {
            headers.push(format!("{type_header}{media_type}; charset={style}\r\n"));
        }
        if !disposition_first {
            headers.reverse();
        }
        body.extend_from_slice(format!("--{boundary}\r\n{}\r\n", headers.concat()).as_bytes());
        body.extend_from_slice(&part.content);
        body.extend_from_slice(b"\r\n");
    }
    body.extend_from_slice(format!("--{boundary}--{final_line_break}").as_bytes());
    body
}

proptest! {
    #[test]
    fn bodies_match_iff_parts_match(
        left in parts(),
        right in parts(),
        styles in any::<[u8; 2]>(),
        boundaries in prop::array::uniform2("[x-z]{3}( z)?"),
    ) {
        let hash = |parts: &[Part], boundary: &str, style: u8| {
            hash_body(&format!("multipart/form-data; boundary=\"{boundary}\""), &render(parts, boundary, style))
        };
        let left_hash = hash(&left, &boundaries[0], styles[0]);
        let right_hash = hash(&right, &boundaries[1], styles[1]);
        prop_assert_eq!(left_hash == right_hash, left == right);
    }

    #[test]
    fn formatting_is_ignored(parts in parts(), styles in any::<[u8; 2]>()) {
        prop_assert_eq!(
            hash_body("multipart/form-data; boundary=x0", &render(&parts, "x0", styles[0])),
            hash_body("multipart/form-data; boundary=x1", &render(&parts, "x1", styles[1]))
        );
    }

    #[test]
    fn arbitrary_bytes_never_panic(body in "(--b|\r\n|--|Content-Disposition: form-data; name=|[a\":;= -]){0,20}") {
        let _ = hash_body("multipart/form-data; boundary=b", body.as_bytes());
    }
}
