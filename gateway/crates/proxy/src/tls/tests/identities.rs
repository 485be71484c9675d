//! Identities of client certificates.

use oncekey_testkit::tls::rcgen::{CertificateParams, DnType, DnValue, SanType};

use super::*;
use crate::tls::{IdentityError, identity};

fn issue_identity(
    authority: &TestCa,
    configure: impl FnOnce(&mut CertificateParams),
) -> Result<Option<String>, IdentityError> {
    identity(&authority.issue_with(&[], configure).chain()[0])
}

fn uri(text: &str) -> SanType {
    SanType::URI(text.try_into().unwrap())
}

fn dns(text: &str) -> SanType {
    SanType::DnsName(text.try_into().unwrap())
}

fn identity_of(names: &[SanType], common_name: Option<&str>) -> Option<String> {
    let identity = issue_identity(&TestCa::new("root"), |params| {
        params.subject_alt_names = names.to_vec();
        if let Some(name) = common_name {
            params.distinguished_name.push(DnType::CommonName, name);
        }
    });
    identity.unwrap()
}

#[test]
fn lists_names_regardless_of_their_order() {
    let expected = "dns:a.shop.example uri:spiffe://shop/A dn:CN=alice";
    for names in [[dns("A.Shop.Example"), uri("spiffe://shop/A")], [uri("spiffe://shop/A"), dns("a.shop.example")]] {
        assert_eq!(identity_of(&names, Some("alice")).as_deref(), Some(expected));
    }
    assert_eq!(identity_of(&[], None), None);
}

#[test]
fn any_further_name_makes_another_identity() {
    let mail = |text: &str| SanType::Rfc822Name(text.try_into().unwrap());
    let ip = |text: &str| SanType::IpAddress(text.parse().unwrap());
    let other = |text: &str| SanType::OtherName((vec![1, 2, 3], text.into()));
    let further =
        [uri("b"), uri("c"), dns("b"), mail("b@x"), mail("c@x"), ip("::1"), ip("::2"), other("b"), other("c")];
    let mut identities = Vec::from(further.map(|name| identity_of(&[uri("a"), name], None)));
    identities.extend([None, Some("b"), Some("c")].map(|subject| identity_of(&[uri("a")], subject)));
    identities.extend(["a uri:b", "a dn:CN=b"].map(|imitation| identity_of(&[uri(imitation)], None)));
    let distinct: std::collections::BTreeSet<_> = identities.iter().flatten().collect();
    assert_eq!(distinct.len(), identities.len(), "{identities:?}");
}

#[test]
fn subject_format_is_unambiguous() {
    let authority = TestCa::new("root");
    let identity_of = |parts: &[(DnType, &str)]| {
        let parts = parts.to_vec();
        issue_identity(&authority, move |params| {
            for (kind, value) in parts {
                params.distinguished_name.push(kind, value);
            }
        })
        .unwrap()
        .unwrap()
    };
    let (org, common) = (DnType::OrganizationName, DnType::CommonName);
    assert_eq!(identity_of(&[(org.clone(), "Shop, Inc."), (common.clone(), "a")]), "dn:CN=a,O=Shop\\, Inc.");
    assert_eq!(identity_of(&[(common.clone(), "a,O=Shop")]), "dn:CN=a\\,O=Shop");
    assert_ne!(identity_of(&[(org, "Shop"), (common.clone(), "a")]), identity_of(&[(common, "a,O=Shop")]));
    // An attribute without a standard name appears as its OID and its DER value in hex (RFC 4514).
    assert_eq!(identity_of(&[(DnType::CustomDnType(vec![1, 2, 3]), "x")]), "dn:1.2.3=#0c0178");
}

#[test]
fn ignores_subject_string_encoding() {
    let authority = TestCa::new("root");
    let identity_of =
        |value: DnValue| issue_identity(&authority, |params| params.distinguished_name.push(DnType::CommonName, value));
    let utf8 = identity_of(DnValue::Utf8String("alice".to_owned()));
    assert_eq!(utf8, Ok(Some("dn:CN=alice".to_owned())));
    assert_eq!(identity_of(DnValue::PrintableString("alice".try_into().unwrap())), utf8);
    assert_eq!(identity_of(DnValue::BmpString("alice".try_into().unwrap())), utf8);
}

#[test]
fn ignores_key_serial_number_and_validity() {
    let authority = TestCa::new("root");
    let issued = |year| {
        issue_identity(&authority, |params| {
            params.distinguished_name.push(DnType::CommonName, "alice");
            params.not_after = oncekey_testkit::tls::rcgen::date_time_ymd(year, 1, 1);
        })
    };
    assert_eq!(issued(2100), issued(2101));
}

#[test]
fn rejects_malformed_certificate() {
    assert_eq!(identity(&vec![1, 2, 3].into()), Err(IdentityError));
}
