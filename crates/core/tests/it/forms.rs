//! Fingerprints of URL-encoded forms.

use oncekey_core::Fingerprint;

use crate::fingerprint::hash_body;

const FORM: (&str, &str) = ("content-type", "application/x-www-form-urlencoded");

fn hash_form(body: &str) -> Fingerprint {
    hash_body(&[FORM], body)
}

#[test]
fn forms_are_normalized_like_queries() {
    assert_eq!(hash_form("b=2&a=1"), hash_form("a=1&&b=2&"));
    assert_eq!(hash_form("a"), hash_form("a="));
    assert_eq!(hash_form("a=+%2b"), hash_form("%61=%20%2B"));
    assert_eq!(hash_form(""), hash_form("&"));
    assert_ne!(hash_form("a=1&a=2"), hash_form("a=2&a=1"));
    assert_ne!(hash_form("a=%FF"), hash_form("a=%FE"));
    assert_ne!(hash_form("a=1"), hash_form("A=1"));
    assert_eq!(
        hash_body(&[("content-type", "Application/X-WWW-Form-URLencoded; charset=x")], "a=%31"),
        hash_form("a=1")
    );
}

/// Rails and similar frameworks use pair order to distinguish `[{sku: A, qty: 1}, {sku: B}]` from
/// `[{sku: A}, {sku: B, qty: 1}]`.
#[test]
fn pair_order_matters_within_lists() {
    assert_ne!(hash_form("i[][sku]=A&i[][qty]=1&i[][sku]=B"), hash_form("i[][sku]=A&i[][sku]=B&i[][qty]=1"));
    assert_ne!(hash_form("i%5B%5d%5bsku%5d=A&i[][qty]=1"), hash_form("i[][qty]=1&i[][sku]=A"));
    assert_ne!(hash_form("items[][b]=1&items[][a]=2"), hash_form("items[][a]=2&items[][b]=1"));
    assert_ne!(hash_form("o[][i][][a]=1&o[][b]=2"), hash_form("o[][b]=2&o[][i][][a]=1"));
    assert_eq!(hash_form("b=2&i[][sku]=A&a=1&i[][qty]=1"), hash_form("i[][sku]=A&i[][qty]=1&a=1&b=2"));
    assert_eq!(hash_form("m[b]=2&m[a]=1&l[]=1"), hash_form("l[]=1&m[a]=1&m[b]=2"));
    assert_eq!(hash_form("i[1][a]=2&i[0][a]=1"), hash_form("i[0][a]=1&i[1][a]=2"));
}

#[test]
fn parsed_form_differs_from_raw_bytes() {
    assert_ne!(hash_form("a=1"), hash_body(&[("content-type", "text/plain")], "a=1"));
    assert_ne!(hash_form("a=1"), hash_body(&[FORM, FORM], "a=1"), "a repeated content type disables parsing");
}

/// Tiny pairs expose any high per-pair cost.
#[test]
fn handles_many_pairs() {
    let names: Vec<_> = (0..250_000).map(|number| format!("{number:06x}")).collect();
    let forwards = names.join("&");
    let backwards = names.into_iter().rev().collect::<Vec<_>>().join("&");
    assert_eq!(hash_form(&backwards), hash_form(&forwards));
    assert_eq!(hash_form(&"a&".repeat(1 << 19)), hash_form(&"a=&".repeat(1 << 19)));
}
