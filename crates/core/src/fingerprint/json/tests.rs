//! Example-based and property tests for canonical JSON.
//!
//! The property tests use `tests/model.rs`: `model` generates a JSON value, and `render` writes it with
//! random formatting.

mod model;

use proptest::prelude::*;

use super::Document;
use model::{Rng, model, render};

fn canonical(body: &[u8]) -> Option<Vec<u8>> {
    Document::parse(body, &[]).map(|document| document.as_str().as_bytes().to_vec())
}

fn canonical_str(body: &str) -> Option<String> {
    canonical(body.as_bytes()).map(|form| String::from_utf8(form).unwrap())
}

#[track_caller]
fn assert_canonical(body: &str, expected: &str) {
    assert_eq!(canonical_str(body).as_deref(), Some(expected), "{body}");
}

/// Asserts that `body` has no canonical form, so that it would be fingerprinted as raw bytes.
#[track_caller]
fn assert_raw(body: &str) {
    assert_eq!(canonical_str(body), None, "{body}");
}

#[test]
fn normalizes_whitespace_member_order_and_escapes() {
    assert_canonical(" {\t\"b\" : [ 1 , true ] ,\r\n\"a\":null, \"\":{ } } ", r#"{"":{},"a":null,"b":[1,true]}"#);
    assert_canonical(r#""\u0041\/\b\f\n\r\t\"\\\u00e9\ud83d\ude00""#, r#""A/\u0008\u000c\u000a\u000d\u0009\"\\é😀""#);
    assert_canonical("\"\u{7f}\u{2028}\"", "\"\u{7f}\u{2028}\"");
    assert_canonical("false", "false");
}

#[test]
fn sorts_members_by_unescaped_name() {
    assert_canonical(r#"{"b":1,"\u0061":2,"\"":3,"B":4,"aa":5,"é":6}"#, r#"{"\"":3,"B":4,"a":2,"aa":5,"b":1,"é":6}"#);
}

#[test]
fn numbers_are_exact_decimals() {
    for (body, expected) in [
        ("0", "0"),
        ("-0", "0"),
        ("0e5", "0"),
        ("-0.00e-7", "0"),
        ("7", "7"),
        ("-7", "-7"),
        ("1200", "12e2"),
        ("1200.0", "12e2"),
        ("1.2e3", "12e2"),
        ("12E+2", "12e2"),
        ("0.0012e0006", "12e2"),
        ("-0.10", "-1e-1"),
        ("10.01", "1001e-2"),
        ("9007199254740993", "9007199254740993"),
        ("1e999999999", "1e999999999"),
    ] {
        assert_canonical(body, expected);
    }
}

#[test]
fn written_and_normalized_exponents_must_fit_64_bits() {
    assert_canonical("1e9223372036854775807", "1e9223372036854775807");
    assert_canonical("1e-9223372036854775808", "1e-9223372036854775808");
    assert_canonical("1.0e9223372036854775807", "1e9223372036854775807");
    assert_canonical("1.0e-9223372036854775808", "1e-9223372036854775808");
    assert_canonical("1e+000000000000000000000000000000003", "1e3");
    assert_raw("1e9223372036854775808");
    assert_raw("1e-9223372036854775809");
    assert_raw("10e9223372036854775807");
    assert_raw("0.1e-9223372036854775808");
    assert_raw("0e9223372036854775808");
}

#[test]
fn rejects_invalid_json() {
    for body in [
        "",
        " ",
        "{",
        "}",
        "[",
        "]",
        "[1",
        "[1,",
        "[1,]",
        "[,1]",
        "[1 2]",
        "{\"a\"",
        "{\"a\":",
        "{\"a\":1",
        "{\"a\":1,}",
        "{,}",
        "{a:1}",
        "{1:1}",
        "{\"a\" 1}",
        "nul",
        "nulls",
        "True",
        "NaN",
        "Infinity",
        "-",
        "+1",
        "01",
        "-01",
        ".5",
        "1.",
        "1.e2",
        "1e",
        "1e+",
        "1e+-1",
        "0x10",
        "1_000",
        "'a'",
        "\"",
        "\"a",
        "\"\\\"",
        "\"\\x41\"",
        "\"\\u004\"",
        "\"\\u00g1\"",
        "\"\\u+041\"",
        "\"\\é\"",
        "\"a\nb\"",
        "\"\u{1f}\"",
        "1 2",
        "{}{}",
        "// a\n1",
        "\u{feff}1",
        "1\u{a0}",
        "\u{b}1",
    ] {
        assert_raw(body);
    }
    assert_eq!(canonical(b"\"\xff\""), None);
    assert_eq!(canonical(b"\"\xed\xa0\x80\""), None, "a surrogate in UTF-8");
}

#[test]
fn rejects_duplicate_member_names() {
    assert_raw(r#"{"a":1,"a":1}"#);
    assert_raw(r#"{"a":1,"b":2,"\u0061":1}"#);
    assert_raw(r#"[{"x":{"":1,"":2}}]"#);
    assert_canonical(r#"{"a":{"a":1},"b":{"a":1}}"#, r#"{"a":{"a":1},"b":{"a":1}}"#);
}

#[test]
fn rejects_lone_surrogates() {
    for text in [
        r"\ud83d",
        r"\ude00",
        r"\ude00\ud83d",
        r"\ud83d\ud83d",
        r"\ud83dx",
        r"\ud83d\n",
        r"\ud83d\u0041",
        r"\ud83d\ude0",
    ] {
        assert_raw(&format!("\"{text}\""));
    }
}

#[test]
fn depth_limit_counts_arrays_and_objects() {
    let nested = |depth: usize| {
        let (open, close): (String, String) =
            (0..depth).map(|level| if level % 2 == 0 { ("[", "]") } else { ("{\"a\":", "}") }).unzip();
        let close: String = close.chars().rev().collect();
        format!("{open}1{close}")
    };
    assert_canonical(&nested(128), &nested(128));
    assert_raw(&nested(129));
    assert_raw(&format!("[{}]", nested(128)));
}

/// These inputs would overflow the stack without a depth limit, or take minutes with a quadratic parser.
#[test]
fn handles_large_adversarial_input() {
    const MEBIBYTE: usize = 1 << 20;
    assert_raw(&"[".repeat(MEBIBYTE));
    assert_raw(&"{\"a\":".repeat(MEBIBYTE / 5));
    assert_raw(&"-".repeat(MEBIBYTE));
    assert_raw(&format!("\"{}", "\\\\".repeat(MEBIBYTE / 2)));

    let digits = "7".repeat(MEBIBYTE);
    assert_canonical(&digits, &digits);
    assert_canonical(&format!("1{}", "0".repeat(MEBIBYTE)), "1e1048576");

    let names: Vec<_> = (0..80_000).map(|number| format!("\"{number:06}\":0")).collect();
    let backwards: Vec<_> = names.iter().rev().cloned().collect();
    let [names, backwards] = [names, backwards].map(|names| format!("{{{}}}", names.join(",")));
    assert_canonical(&backwards, &names);
    let (open, close) = ("{\"b\":".repeat(127), ",\"a\":0}".repeat(127));
    let deep = canonical_str(&format!("{open}{backwards}{close}")).unwrap();
    assert_eq!(deep.len(), names.len() + open.len() + close.len());
    assert!(deep.starts_with("{\"a\":0,\"b\":{\"a\":0,\"b\":"));
}

proptest! {
    #[test]
    fn rendering_does_not_affect_canonical_form(value in model(), seed in any::<u64>()) {
        let mut rng = Rng::new(seed);
        let first = canonical_str(&render(&value, &mut rng));
        prop_assert!(first.is_some());
        prop_assert_eq!(first, canonical_str(&render(&value, &mut rng)));
    }

    #[test]
    fn forms_match_iff_values_match(left in model(), right in model(), seed in any::<u64>()) {
        let mut rng = Rng::new(seed);
        let forms = [&left, &right].map(|value| canonical_str(&render(value, &mut rng)));
        prop_assert_eq!(forms[0] == forms[1], left == right);
    }

    #[test]
    fn mutation_changes_canonical_form(value in model(), seed in any::<u64>()) {
        let mut rng = Rng::new(seed);
        let changed = model::mutate(&value, &mut rng);
        prop_assert_ne!(&value, &changed);
        prop_assert_ne!(canonical_str(&render(&value, &mut rng)), canonical_str(&render(&changed, &mut rng)));
    }

    #[test]
    fn canonical_form_is_valid_json_and_idempotent(value in model(), seed in any::<u64>()) {
        let first = canonical_str(&render(&value, &mut Rng::new(seed))).unwrap();
        prop_assert!(serde_json::from_str::<serde::de::IgnoredAny>(&first).is_ok());
        prop_assert_eq!(canonical_str(&first), Some(first));
    }

    #[test]
    fn serde_json_accepts_all_accepted_input(body in "[\\[\\]{}\",:\\\\u0-9eE+\\-. dDtrflsn]{0,12}") {
        if canonical_str(&body).is_some() {
            prop_assert!(serde_json::from_str::<serde::de::IgnoredAny>(&body).is_ok());
        }
    }

    #[test]
    fn arbitrary_bytes_never_panic(body in proptest::collection::vec(any::<u8>(), 0..64)) {
        if let Some(form) = canonical(&body) {
            prop_assert_eq!(canonical(&form), Some(form));
        }
    }

    #[test]
    fn corrupt_json_never_panics(value in model(), seed in any::<u64>(), byte in any::<u8>()) {
        let mut body = render(&value, &mut Rng::new(seed)).into_bytes();
        let index = usize::try_from(seed).unwrap() % body.len();
        body[index] = byte;
        if let Some(form) = canonical(&body) {
            prop_assert_eq!(canonical(&form), Some(form));
        }
    }
}
