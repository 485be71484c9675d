//! The encodings of stored records. Each input is given to every decoder.
//!
//! A decoder may reject its input. If it accepts it, encoding the result must not lose anything.

use bytes::Bytes;
use oncekey_core::{Identity, Key, Namespace, Recipe, RecordedResponse, Scope};
use oncekey_store::Cause;

use crate::sample::neighbor;

// This encoding is private, and its crate depends on an async runtime and a TLS library. Compiling
// only the one file keeps the instrumented build small.
#[allow(dead_code, reason = "only the encoding is used")]
#[path = "../../gateway/crates/redis/src/schema/record.rs"]
mod redis;

/// A replacement for the item that the included file imports from its crate.
pub(crate) mod stand_ins {
    pub(crate) mod error {
        #[derive(Debug, PartialEq)]
        pub(crate) enum Error {
            Corrupt { id: oncekey_core::OperationId, reason: &'static str },
        }
    }
}

pub(crate) fn check(input: &[u8]) {
    check_response_head(input, None);
    check_response_head(input, Some(&Bytes::from_static(b"body")));
    check_redis_value(input);
    if let Ok(text) = std::str::from_utf8(input) {
        if let Ok(recipe) = text.parse::<Recipe>() {
            assert_eq!(recipe.to_string(), text);
        }
        let cause = Cause::from_stored(text);
        assert_eq!(Cause::from_stored(&cause.to_string()), cause);
    }
}

fn check_response_head(head: &[u8], body: Option<&Bytes>) {
    let decode = |head: &[u8]| RecordedResponse::decode(head, body.cloned());
    let Ok(response) = decode(head) else { return };
    let encoded = response.encode_head();
    assert_eq!(decode(&encoded).as_ref(), Ok(&response));
    // Encoding groups the lines of a repeated header, and changes nothing else.
    assert_eq!(sorted_lines(&encoded), sorted_lines(head));
    assert_ne!(decode(&neighbor(head)).as_ref(), Ok(&response), "a corrupt byte was overlooked");
    assert!(decode(&head[..head.len() - 1]).is_err(), "a truncated head was accepted");
}

fn sorted_lines(text: &[u8]) -> Vec<&[u8]> {
    let mut lines: Vec<_> = text.split(|byte| *byte == b'\n').collect();
    lines.sort_unstable();
    lines
}

fn check_redis_value(input: &[u8]) {
    const REDIS_HEADER_LEN: usize = 80;
    // A value is valid only under the ID of its own namespace, scope and key.
    let placeholder = oncekey_core::OperationId::from_bytes([0; 16]);
    let identity = || {
        let [namespace, source, scope, key] = postcard::from_bytes::<[&str; 4]>(input.get(REDIS_HEADER_LEN..)?).ok()?;
        let namespace = namespace.parse::<Namespace>().ok()?;
        Some(Identity::new(namespace, Scope::new(source, scope).ok()?, Key::from_decoded(key).ok()?))
    };
    let id = identity().map_or(placeholder, |identity| identity.id());
    let read = |bytes: &[u8]| redis::RecordValue::new(id, bytes.to_vec());
    assert!(redis::RecordValue::new(placeholder, input.to_vec()).decode().is_err(), "a misplaced value was accepted");

    let value = read(input);
    let response = value.response();
    let Ok(record) = value.decode() else { return };
    let encoded = redis::encode(&record);
    let mut again = read(&encoded).decode().expect("an encoded record can be decoded");

    // Durations of more than 250 years are clamped.
    let is_exact = |duration: std::time::Duration| u128::from(redis::micros(duration)) == duration.as_micros();
    let (lifetimes, times) = (record.lifetimes, record.times);
    if ![lifetimes.run, lifetimes.ttl, lifetimes.unknown_ttl].into_iter().all(is_exact) {
        again.lifetimes = lifetimes;
    }
    if times.expires.zip(times.ended).is_some_and(|(expires, ended)| !is_exact(expires.since(ended))) {
        again.times.expires = times.expires;
    }
    assert_eq!(again, record);

    if let Ok(Some(response)) = response {
        assert_eq!(Some(response.status.as_u16()), record.response_status);
        assert_eq!(read(&[encoded, redis::encode_response(&response)].concat()).response(), Ok(Some(response)));
    }
    assert!(input.starts_with(value.metadata()));
}
