//! Key and identity tests that supplement the cases in `tests/vectors/keys.json`.
//!
//! Forwarded keys and derived keys are idempotency keys that oncekey makes for calls to a third party,
//! such as a payment provider. An operation has one forwarded key, and one derived key for each name.

use oncekey_core::{Identity, Key, KeyError, KeyFormat, Namespace, OperationId, Scope};
use proptest::prelude::*;

fn parse(input: &str, format: KeyFormat) -> Result<String, KeyError> {
    Key::parse(input.as_bytes(), format).map(|key| key.as_str().to_owned())
}

const UUID_V4: &str = "2c9a1e9b-4b9e-4d6e-9e67-6e3b2e7c1e32";
const UUID_V7: &str = "01890a5d-ac96-774b-bcce-b302099a8057";

#[test]
fn invalid_keys_report_specific_errors() {
    for (input, error) in [
        ("", KeyError::Empty),
        (" \t", KeyError::Empty),
        ("\"\"", KeyError::Empty),
        ("a\tb", KeyError::InvalidCharacter),
        ("\u{7f}", KeyError::InvalidCharacter),
        ("a,b", KeyError::InvalidCharacter),
        (",", KeyError::InvalidCharacter),
        ("\"", KeyError::InvalidQuoting),
        ("\"a", KeyError::InvalidQuoting),
        ("\"a\", \"b\"", KeyError::InvalidQuoting),
        ("\"a\";", KeyError::InvalidQuoting),
        ("\"a\" ;v=1", KeyError::InvalidQuoting),
        ("\"a\";V=1", KeyError::InvalidQuoting),
        ("\"é\"", KeyError::InvalidQuoting),
        ("é", KeyError::InvalidCharacter),
    ] {
        assert_eq!(parse(input, KeyFormat::Any), Err(error), "{input:?}");
    }
    assert_eq!(Key::parse(b"a\xff", KeyFormat::Any), Err(KeyError::InvalidCharacter));
    assert_eq!(parse(&"k".repeat(256), KeyFormat::Any), Err(KeyError::TooLong));
    assert_eq!(Key::from_decoded(&"é".repeat(255)), Err(KeyError::InvalidCharacter));
}

#[test]
fn quoted_key_ignores_parameters_and_whitespace() {
    for input in ["\"a\"", "\t \"a\" \t", "\"a\";v", "\"a\"; v=\"x,y\";w=?1"] {
        assert_eq!(parse(input, KeyFormat::Any).as_deref(), Ok("a"), "{input:?}");
    }
}

#[test]
fn length_limit_applies_after_decoding() {
    let escaped = format!("\"{}\"", "\\\"".repeat(255));
    assert_eq!(parse(&escaped, KeyFormat::Any), Ok("\"".repeat(255)));
}

#[test]
fn uuid_format_normalizes_hyphenated_uuids() {
    for format in [KeyFormat::Uuid, KeyFormat::Uuid4] {
        for input in [UUID_V4.to_owned(), UUID_V4.to_uppercase(), format!("\"{}\"", UUID_V4.to_uppercase())] {
            assert_eq!(parse(&input, format).as_deref(), Ok(UUID_V4), "{input}");
        }
        let (braced, urn, bare) = (format!("{{{UUID_V4}}}"), format!("urn:uuid:{UUID_V4}"), UUID_V4.replace('-', ""));
        let misplaced_hyphen = "2c9a1e9b4-b9e-4d6e-9e67-6e3b2e7c1e32";
        for input in [&braced, &urn, &bare, &UUID_V4.replace('c', "g"), misplaced_hyphen, &UUID_V4[1..], "x"] {
            assert_eq!(parse(input, format), Err(KeyError::NotUuid), "{input}");
        }
    }
    assert_eq!(
        parse(&UUID_V4.to_uppercase(), KeyFormat::Any),
        Ok(UUID_V4.to_uppercase()),
        "other keys are case-sensitive"
    );
}

#[test]
fn uuid4_format_checks_version_and_variant() {
    assert_eq!(parse(UUID_V7, KeyFormat::Uuid).as_deref(), Ok(UUID_V7));
    assert_eq!(parse(UUID_V7, KeyFormat::Uuid4), Err(KeyError::NotUuid));
    let other_variant = UUID_V4.replace("-9e67-", "-ce67-");
    assert_eq!(parse(&other_variant, KeyFormat::Uuid), Ok(other_variant.clone()));
    assert_eq!(parse(&other_variant, KeyFormat::Uuid4), Err(KeyError::NotUuid));
}

#[test]
fn debug_omits_key() {
    let key = Key::parse(b"secret", KeyFormat::Any).unwrap();
    assert_eq!(format!("{key:?}"), "Key(6 characters)");
}

fn identity(namespace: &str, source: &str, scope: &str, key: &str) -> Identity {
    Identity::new(namespace.parse().unwrap(), Scope::new(source, scope).unwrap(), Key::from_decoded(key).unwrap())
}

#[test]
fn distinct_identities_have_distinct_ids() {
    let identities = [
        identity("n", "header:X-A", "a:b", "c"),
        identity("n", "header:X-A", "a", "b:c"),
        identity("n", "header:X-A", "a:b", "C"),
        identity("m", "header:X-A", "a:b", "c"),
        identity("n", "header:X-B", "a:b", "c"),
        identity("n", "header:X-Aa", ":b", "c"),
    ];
    assert_eq!(identities[0].with_namespace(identities[3].namespace().clone()), identities[3]);
    for (index, one) in identities.iter().enumerate() {
        assert_eq!(one.id(), identities[index].clone().id());
        for other in &identities[..index] {
            assert_ne!(one.id(), other.id());
            assert_ne!(one.forwarded_key(), other.forwarded_key());
        }
    }
}

/// Records are stored by ID, so this value must not change. It was computed independently of this crate.
#[test]
fn operation_id_is_stable_uuid_v8() {
    let id = identity("default", "header:X-Account-Id", "acc-1", "abc").id();
    assert_eq!(id.to_string(), "dae8d47c-b97f-8bc8-bb1a-699e0c5388ee");
    assert_eq!(id.to_string().parse::<OperationId>(), Ok(id));
    assert_eq!(id.to_string().to_uppercase().parse::<OperationId>(), Ok(id));
    for text in [
        "",
        "x",
        "2c9a1e9b4b9e4d6e9e676e3b2e7c1e32",
        "2c9a1e9b-4b9e-4d6e-9e67-6e3b2e7c1e3g",
        "2c9a1e9b-4b9e-4d6e-9e67-6e3b2e7c1e3é",
    ] {
        assert!(text.parse::<OperationId>().is_err(), "{text}");
    }
}

/// Providers store forwarded keys, so this value must not change. It was computed independently of
/// this crate.
#[test]
fn forwarded_key_is_stable_uuid_v4() {
    let identity = identity("default", "header:X-Account-Id", "acc-1", "abc");
    assert_eq!(identity.forwarded_key(), "0461b51f-6dcf-4c20-a31d-d3b5d0381b4e");
}

#[test]
fn identity_debug_omits_scope_and_key() {
    let identity = identity("n", "header:X-A", "acc-77", "secret");
    let debug = format!("{identity:?} {:?}", identity.scope());
    assert!(!debug.contains("acc-77") && !debug.contains("secret"), "{debug}");
}

#[test]
fn validates_namespace_length_and_characters() {
    assert_eq!(Namespace::default().as_str(), "default");
    for text in ["a", "prod.eu_1-b", &"n".repeat(64)] {
        assert_eq!(text.parse::<Namespace>().unwrap().as_str(), text);
    }
    for text in ["", " ", "a b", "a:b", "a/b", "é", &"n".repeat(65)] {
        assert!(text.parse::<Namespace>().is_err(), "{text}");
    }
}

proptest! {
    #[test]
    fn quoted_and_bare_keys_are_equal(key in "[!-~]{1,255}") {
        let quoted = format!("\"{}\"", key.replace('\\', "\\\\").replace('"', "\\\""));
        prop_assert_eq!(parse(&quoted, KeyFormat::Any), Ok(key.clone()));
        if !key.contains(',') && !key.starts_with('"') {
            prop_assert_eq!(parse(&key, KeyFormat::Any), Ok(key));
        }
    }

    #[test]
    fn parsed_keys_are_valid(input in prop::collection::vec(any::<u8>(), 0..300)) {
        if let Ok(key) = Key::parse(&input, KeyFormat::Any) {
            prop_assert!((1..=255).contains(&key.as_str().len()));
            prop_assert!(key.as_str().bytes().all(|byte| (0x21..=0x7e).contains(&byte)));
            prop_assert_eq!(Key::from_decoded(key.as_str()), Ok(key));
        }
    }

    #[test]
    fn record_id_round_trips(bytes in any::<[u8; 16]>(), text in ".{0,40}") {
        let id = OperationId::from_bytes(bytes);
        prop_assert_eq!(id.to_string().parse::<OperationId>(), Ok(id));
        prop_assert_eq!(OperationId::from_bytes(*id.as_bytes()), id);
        if let Ok(id) = text.parse::<OperationId>() {
            prop_assert_eq!(id.to_string(), text.to_lowercase());
        }
    }
}

/// Providers store derived keys, so changing one could cause a second charge.
#[test]
fn derived_keys_are_stable_and_distinct() {
    let id: OperationId = "0f0e0d0c-0b0a-8908-8706-050403020100".parse().unwrap();
    assert_eq!(id.derive_key("acc-1", "charge"), "4b765761-1b72-4a8e-a60b-6d02e2a10534");
    assert_eq!(id.derive_key("acc-1", "refund"), "47a68006-e796-4180-8e5a-6c1c22d04eb6");
}
