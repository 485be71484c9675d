//! The `fingerprint.ignore` setting.
//!
//! It lists values that may differ between a request and its retry, as JSON pointers, `form:NAME` or
//! `query:NAME`. JSON that has no canonical form is hashed as bytes. Some tests detect that by checking
//! that a change in whitespace changes the fingerprint.

use std::collections::BTreeSet;

use oncekey_core::Recipe;
use oncekey_core::fingerprint::Field;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::fingerprint::{JSON, hash_query_with, hash_request};

fn recipe(pointers: &[&str]) -> Recipe {
    Recipe::default().with_ignored(pointers.iter().map(|pointer| pointer.parse().unwrap()).collect())
}

/// Returns whether two JSON bodies have the same fingerprint when `pointers` are ignored.
fn match_ignoring(pointers: &[&str], one: &str, other: &str) -> bool {
    let recipe = recipe(pointers);
    hash_request(&[JSON], one.as_bytes(), &recipe) == hash_request(&[JSON], other.as_bytes(), &recipe)
}

#[test]
fn ignores_members_and_array_items() {
    assert!(match_ignoring(&["/a"], r#"{"a":1,"b":2}"#, r#"{"b":2,"a":[3]}"#));
    assert!(match_ignoring(&["/a"], r#"{"a":1,"b":2}"#, r#"{"b":2}"#));
    assert!(!match_ignoring(&["/a"], r#"{"a":1,"b":2}"#, r#"{"b":3}"#));
    assert!(match_ignoring(&["/a"], r#"{"\u0061":1}"#, "{}"));
    assert!(match_ignoring(&["/a/b"], r#"{"a":{"b":1}}"#, r#"{"a":{}}"#));
    assert!(!match_ignoring(&["/a/b"], r#"{"a":{"b":1}}"#, "{}"));
    assert!(match_ignoring(&["/a~1b/m~0n"], r#"{"a/b":{"m~n":1}}"#, r#"{"a/b":{"m~n":2}}"#));
    assert!(match_ignoring(&["/"], r#"{"":1,"a":1}"#, r#"{"a":1}"#));
    assert!(match_ignoring(&["/1"], "[1,2,3]", "[1,9,3]"));
    assert!(match_ignoring(&["/0", "/1"], "[1,2,3]", "[8,9,3]"));
    assert!(!match_ignoring(&["/0", "/1"], "[1,2,3]", "[8,9,4]"));
    assert!(match_ignoring(&["/items/0/at"], r#"{"items":[{"at":1},{"at":2}]}"#, r#"{"items":[{"at":9},{"at":2}]}"#));
    assert!(!match_ignoring(&["/items/0/at"], r#"{"items":[{"at":1},{"at":2}]}"#, r#"{"items":[{"at":1},{"at":9}]}"#));
    assert!(match_ignoring(&["/0"], r#"{"0":1}"#, r#"{"0":2}"#));
}

#[test]
fn unmatched_pointer_has_no_effect() {
    for pointer in ["/x", "/a/x", "/a/0/0", "/b/00", "/b/+1", "/b/-", "/b/5", "/b/01", "/a/b/c"] {
        assert!(match_ignoring(&[pointer], r#"{"a":"s","b":[1,2]}"#, r#"{"b":[1,2],"a":"s"}"#), "{pointer}");
        assert!(!match_ignoring(&[pointer], r#"{"a":"s","b":[1,2]}"#, r#"{"b":[1,3],"a":"s"}"#), "{pointer}");
        assert!(!match_ignoring(&[pointer], r#"{"a":"s","b":[1,2]}"#, r#"{"b":[1,2],"a":"t"}"#), "{pointer}");
        assert!(!match_ignoring(&[pointer], "1", "2"), "{pointer}");
    }
}

#[test]
fn nested_pointer_is_redundant() {
    assert!(match_ignoring(&["/a", "/a/b"], r#"{"a":{"b":1,"c":2}}"#, r#"{"a":0}"#));
}

/// Each of these values is valid JSON but has no canonical form.
#[test]
fn ignored_values_are_only_syntax_checked() {
    for unusual in [
        "1e99999999999999999999",
        "10e9223372036854775807",
        r#"{"x":1,"x":2}"#,
        r#""\ud800""#,
        r#"["\udc00\ud800",{"\ud800":[1e-99999999999999999999]}]"#,
    ] {
        let body = |value: &str| format!(r#"{{"t": {value}, "a": 1}}"#);
        assert!(match_ignoring(&["/t"], &body(unusual), r#"{"a":1}"#), "{unusual}");
        assert!(!match_ignoring(&["/t"], &body(unusual), r#"{"a":2}"#), "{unusual}");
        assert!(!match_ignoring(&["/other"], &body(unusual), &body(unusual).replace(' ', "")), "{unusual}");
        let inside = format!(r#"{{"a":1,"t":[0,{unusual}]}}"#);
        assert!(match_ignoring(&["/t/1"], &inside, r#"{"a":1,"t":[0]}"#), "{unusual}");
        // The same value is still rejected outside the ignored member.
        let sibling = format!(r#"{{"t": 1, "b": {unusual}}}"#);
        assert!(!match_ignoring(&["/t"], &sibling, &sibling.replace(' ', "")), "{unusual}");
    }
}

#[test]
fn duplicate_member_is_allowed_only_if_ignored() {
    assert!(match_ignoring(&["/t"], r#"{"t":1,"t":2,"a":1}"#, r#"{"a":1}"#));
    assert!(!match_ignoring(&["/t/x"], r#"{"t":1, "t":2}"#, r#"{"t":1,"t":2}"#));
}

#[test]
fn syntax_error_in_ignored_value_makes_body_raw() {
    for broken in ["01", "nul", "[1,]", "{\"a\"}", "\"\\x\"", "\"\\u00g0\"", &"[".repeat(200), "\u{1}"] {
        let body = |space: &str| format!(r#"{{"t":{broken},{space}"a":1}}"#);
        assert!(!match_ignoring(&["/t"], &body(""), &body(" ")), "{broken}");
    }
}

#[test]
fn depth_limit_applies_to_ignored_values() {
    let body = |depth: usize| format!(r#"{{"t":{}{}}}"#, "[".repeat(depth), "]".repeat(depth));
    assert!(match_ignoring(&["/t"], &body(127), "{}"));
    assert!(!match_ignoring(&["/t"], &body(128), "{}"));
}

#[test]
fn pointers_apply_only_to_json() {
    let form = [("content-type", "application/x-www-form-urlencoded")];
    let recipe = recipe(&["/a"]);
    assert_ne!(hash_request(&form, b"a=1", &recipe), hash_request(&form, b"a=2", &recipe));
}

/// Generates JSON values. Some member names look like array indexes or need escaping in a pointer.
fn value() -> impl Strategy<Value = Value> {
    let scalar = prop_oneof![Just(json!(null)), (0..3).prop_map(|number| json!(number)), Just(json!("a"))];
    scalar.prop_recursive(3, 16, 3, |inner| {
        let name = prop::sample::select(vec!["a", "0", "1", "", "~/"]).prop_map(str::to_owned);
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::Array),
            prop::collection::btree_map(name, inner, 0..4).prop_map(|members| json!(members)),
        ]
    })
}

fn pointers() -> impl Strategy<Value = Vec<String>> {
    let token = prop::sample::select(vec!["/a", "/0", "/1", "/", "/~0~1", "/2"]);
    let pointer = prop::collection::vec(token, 1..4).prop_map(|tokens| tokens.concat());
    prop::collection::vec(pointer, 0..4)
}

/// Removes the values at `pointers`. Resolves all pointers first and removes in reverse so that
/// array indexes stay valid.
fn without(value: &Value, pointers: &[String]) -> Value {
    let mut value = value.clone();
    let targets: BTreeSet<String> =
        pointers.iter().filter(|pointer| value.pointer(pointer).is_some()).cloned().collect();
    for target in targets.iter().rev() {
        let (parent, name) = target.rsplit_once('/').unwrap();
        let name = name.replace("~1", "/").replace("~0", "~");
        match value.pointer_mut(parent) {
            Some(Value::Array(items)) => drop(items.remove(name.parse().unwrap())),
            Some(Value::Object(members)) => drop(members.remove(&name)),
            _ => {}
        }
    }
    value
}

proptest! {
    #[test]
    fn bodies_match_iff_remaining_values_match(one in value(), other in value(), pointers in pointers()) {
        let parsed: Vec<Field> = pointers.iter().map(|pointer| pointer.parse().unwrap()).collect();
        let recipe = Recipe::default().with_ignored(parsed);
        let fingerprint = |value: &Value| hash_request(&[JSON], value.to_string().as_bytes(), &recipe);
        let remaining = [&one, &other].map(|value| without(value, &pointers));
        prop_assert_eq!(fingerprint(&one) == fingerprint(&other), remaining[0] == remaining[1]);
        let plain = |value: &Value| hash_request(&[JSON], value.to_string().as_bytes(), &Recipe::default());
        prop_assert_eq!(fingerprint(&one).to_string(), plain(&remaining[0]).to_string());
    }
}

#[test]
fn ignores_form_fields_and_query_parameters() {
    let recipe = recipe(&["form:csrf", "query:at"]);
    let form =
        |body: &str| hash_request(&[("content-type", "application/x-www-form-urlencoded")], body.as_bytes(), &recipe);
    assert_eq!(form("csrf=1&a=1"), form("a=1&%63srf=2&csrf=3"));
    assert_ne!(form("at=1"), form("at=2"));

    let query = |query| hash_query_with(Some(query), &recipe);
    assert_eq!(query("at=1&a=1"), query("a=1"));
    assert_ne!(query("csrf=1"), query("csrf=2"));
    assert_eq!(recipe.retained_query("b=%32&%61t=1&a=1"), "b=%32&a=1");
    assert!(recipe.is_same_query("at=1&a=1", "a=%31") && !recipe.is_same_query("a=1", "a=2"));

    let multipart = |name: &str, value: &str| {
        let body = format!("--b\r\nContent-Disposition: form-data; name={name}\r\n\r\n{value}\r\n--b--");
        hash_request(&[("content-type", "multipart/form-data; boundary=b")], body.as_bytes(), &recipe)
    };
    assert_eq!(multipart("csrf", "1"), multipart("csrf", "2"));
    assert_ne!(multipart("a", "1"), multipart("a", "2"));
}
