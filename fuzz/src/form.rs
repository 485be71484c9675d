//! URL-encoded forms, whose parser also reads queries. The input is a body.

use http::HeaderValue;
use oncekey_core::{KeyError, Recipe};
use percent_encoding::percent_decode;

use crate::sample::{Sample, key_for, neighbor};

type Pair = (Vec<u8>, Vec<u8>);

fn sample(body: &[u8]) -> Sample<'_> {
    Sample::new(HeaderValue::from_static("application/x-www-form-urlencoded"), body)
}

pub(crate) fn check(input: &[u8]) {
    let request = sample(input);
    let recipe = Recipe::default();
    let pairs = sorted_pairs(input);
    assert!(request.matches(&sample(&encode(&pairs)), &recipe), "another spelling of the form does not match");

    let other = neighbor(input);
    assert_eq!(request.matches(&sample(&other), &recipe), pairs == sorted_pairs(&other), "{}", other.escape_ascii());

    let ignoring = Recipe::default().with_ignored(vec!["form:k".parse().expect("a valid field")]);
    let remaining: Vec<_> = pairs.iter().filter(|(name, _)| name != b"k").cloned().collect();
    assert_eq!(request.fingerprint(&ignoring).digest(), sample(&encode(&remaining)).fingerprint(&recipe).digest());

    let values: Vec<_> = pairs.iter().filter(|(name, _)| name == b"k").collect();
    assert_eq!(values.len(), form_urlencoded::parse(input).filter(|(name, _)| name == "k").count());
    let expected = match values.as_slice() {
        [] => Ok(None),
        [(_, value)] => key_for(value).map(Some),
        _ => Err(KeyError::Repeated),
    };
    assert_eq!(request.key("form:k"), expected);
}

/// Decodes and sorts a form according to protocol rule F2. `form_urlencoded::parse` is unsuitable
/// here, because it replaces invalid UTF-8.
fn sorted_pairs(form: &[u8]) -> Vec<Pair> {
    let form: Vec<u8> = form.iter().map(|byte| if *byte == b'+' { b' ' } else { *byte }).collect();
    let decode = |text: Option<&[u8]>| percent_decode(text.unwrap_or_default()).collect();
    let mut pairs: Vec<Pair> = Vec::new();
    for pair in form.split(|byte| *byte == b'&').filter(|pair| !pair.is_empty()) {
        let mut halves = pair.splitn(2, |byte| *byte == b'=');
        pairs.push((decode(halves.next()), decode(halves.next())));
    }
    pairs.sort_by_cached_key(|(name, _)| {
        let end = (0..name.len()).find(|end| name[..*end].ends_with(b"[]"));
        name[..end.unwrap_or(name.len())].to_vec()
    });
    pairs
}

fn encode(pairs: &[Pair]) -> Vec<u8> {
    let escape = |bytes| form_urlencoded::byte_serialize(bytes).collect::<String>();
    let pairs: Vec<_> = pairs.iter().map(|(name, value)| format!("{}={}", escape(name), escape(value))).collect();
    pairs.join("&").into_bytes()
}
