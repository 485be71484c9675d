//! Splits bodies into named values, and guesses from a name and a value what they mean.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

/// Deeper JSON values are treated as one value.
const MAX_DEPTH: usize = 16;
/// Values beyond this number are ignored.
const MAX_FIELDS: usize = 10_000;
/// Longer JSON member names are truncated, because each nested value repeats them.
const MAX_NAME_CHARS: usize = 64;

/// Words in the names of values that describe one HTTP request or the server that handled it.
const PER_REQUEST_WORDS: [&str; 17] = [
    "correlation",
    "csrf",
    "host",
    "hostname",
    "instance",
    "node",
    "nonce",
    "pid",
    "pod",
    "req",
    "request",
    "requestid",
    "server",
    "span",
    "trace",
    "traceparent",
    "worker",
];

/// Words that end the names of times and durations.
const TIME_WORDS: [&str; 13] = [
    "at",
    "date",
    "duration",
    "elapsed",
    "expires",
    "latency",
    "ms",
    "now",
    "time",
    "timestamp",
    "took",
    "ts",
    "uptime",
];

/// A value in a body.
pub(crate) struct Field<'a> {
    /// Where the value is: a path such as `items.0.id` in JSON, or `word 3` in text.
    pub(crate) position: String,
    /// The value's path in JSON, or the word that precedes it in text.
    pub(crate) name: String,
    /// A slice of the body, without the quotes of a JSON string.
    pub(crate) value: &'a str,
}

/// The likely meaning of a value. Earlier variants are better evidence of an execution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// A value named `id`.
    PrimaryId,
    /// The `Location` header, or a value with a name such as `order_id`.
    OtherId,
    Other,
    /// A time, a request ID or a similar value, which may change even in a replay.
    Volatile,
}

impl Field<'_> {
    pub(crate) fn kind(&self) -> Kind {
        let words = self.words();
        let last = words.last().map_or("", String::as_str);
        if words.iter().any(|word| PER_REQUEST_WORDS.contains(&word.as_str())) {
            Kind::Volatile
        } else if self.name.rsplit('.').next().is_some_and(|name| name.eq_ignore_ascii_case("id")) {
            Kind::PrimaryId
        } else if matches!(last, "id" | "uuid" | "guid") {
            Kind::OtherId
        } else if TIME_WORDS.contains(&last) || is_time(self.value) {
            Kind::Volatile
        } else {
            Kind::Other
        }
    }

    /// Splits the name into lowercase words at punctuation and at camel case boundaries.
    pub(crate) fn words(&self) -> Vec<String> {
        let mut spaced = String::new();
        let mut follows_lowercase = false;
        for character in self.name.chars() {
            if follows_lowercase && character.is_uppercase() {
                spaced.push(' ');
            }
            follows_lowercase = character.is_lowercase();
            spaced.push(if character.is_alphanumeric() { character.to_ascii_lowercase() } else { ' ' });
        }
        spaced.split_whitespace().map(str::to_owned).collect()
    }
}

/// Recognizes a time of day, and a Unix time in seconds, milliseconds, microseconds or nanoseconds.
fn is_time(value: &str) -> bool {
    let has_clock = value
        .as_bytes()
        .windows(6)
        .any(|window| matches!(window, [b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9', b':', b'0'..=b'5']));
    let whole = value.split('.').next().unwrap_or_default();
    let is_unix_time =
        matches!(whole.len(), 10 | 13 | 16 | 19) && whole.starts_with(['1', '2']) && whole.parse::<u64>().is_ok();
    has_clock || is_unix_time
}

/// Returns the scalar values of a JSON document, or `None` if the text is not JSON.
pub(crate) fn json(text: &str) -> Option<Vec<Field<'_>>> {
    let mut fields = Vec::new();
    collect_json(serde_json::from_str(text).ok()?, "", 0, &mut fields);
    Some(fields)
}

fn collect_json<'a>(value: &'a RawValue, path: &str, depth: usize, fields: &mut Vec<Field<'a>>) {
    if fields.len() == MAX_FIELDS {
        return;
    }
    let text = value.get();
    let child = |name: &str| {
        let separator = if path.is_empty() { "" } else { "." };
        format!("{path}{separator}{name:.MAX_NAME_CHARS$}")
    };
    if depth < MAX_DEPTH
        && let Ok(members) = serde_json::from_str::<BTreeMap<String, &RawValue>>(text)
    {
        for (name, member) in members {
            collect_json(member, &child(&name), depth + 1, fields);
        }
    } else if depth < MAX_DEPTH
        && let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(text)
    {
        for (index, item) in items.into_iter().enumerate() {
            collect_json(item, &child(&index.to_string()), depth + 1, fields);
        }
    } else {
        let position = if path.is_empty() { "body" } else { path }.to_owned();
        fields.push(Field { position, name: path.to_owned(), value: text.trim_matches('"') });
    }
}

/// Returns the values of a URL-encoded form, without decoding them.
pub(crate) fn form(text: &str) -> Vec<Field<'_>> {
    let pairs = text.split('&').filter_map(|pair| pair.split_once('=')).take(MAX_FIELDS);
    pairs.map(|(name, value)| Field { position: name.to_owned(), name: name.to_owned(), value }).collect()
}

/// Returns the words of any other text.
pub(crate) fn words(text: &str) -> Vec<Field<'_>> {
    let is_separator = |character: char| !character.is_alphanumeric() && !"-_.:".contains(character);
    let words = text.split(is_separator).map(|word| word.trim_matches(['.', ':'])).filter(|word| !word.is_empty());
    let mut previous = "";
    let to_field = |(index, value)| {
        let name = std::mem::replace(&mut previous, value).to_owned();
        Field { position: format!("word {}", index + 1), name, value }
    };
    words.take(MAX_FIELDS).enumerate().map(to_field).collect()
}

/// Quotes a position for a report. An unusual one is not shown, since it is untrusted input.
pub(crate) fn quote(position: &str) -> String {
    let is_plain =
        position.len() <= 40 && position.bytes().all(|b| b.is_ascii_alphanumeric() || b" _-.[]".contains(&b));
    if is_plain { format!("`{position}`") } else { "value".to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_classified_by_name_and_form() {
        let cases = [
            (r#"{"data":{"id":1766697549}}"#, Kind::PrimaryId),
            (r#"{"orderId":"a"}"#, Kind::OtherId),
            (r#"{"count":7}"#, Kind::Other),
            (r#"{"meta":{"requestId":"a"}}"#, Kind::Volatile),
            (r#"{"request":{"id":"a"}}"#, Kind::Volatile),
            (r#"{"served_at":7}"#, Kind::Volatile),
            (r#"{"created":1766697549.25}"#, Kind::Volatile),
            (r#"["2026-12-25T21:19:09Z"]"#, Kind::Volatile),
        ];
        for (body, kind) in cases {
            assert_eq!(json(body).unwrap()[0].kind(), kind, "{body}");
        }
        assert_eq!(words("<RequestId>a</RequestId>")[1].kind(), Kind::Volatile);
        assert_eq!(words("order 7 placed")[1].kind(), Kind::Other);
    }

    #[test]
    fn deep_and_wide_documents_are_bounded() {
        let deep = format!("{}{}", "[".repeat(1000), "]".repeat(1000));
        assert_eq!(json(&deep).unwrap().len(), 1);
        assert_eq!(json(&format!("[{}0]", "0,".repeat(MAX_FIELDS))).unwrap().len(), MAX_FIELDS);
    }
}
