//! Checks that a key cannot be reused for a different request.

use bytes::Bytes;
use oncekey_core::problem::Code;

use super::{Outcome, unexpected};
use crate::evidence::ExecutionMatch;
use crate::fields::{self, Field, quote};
use crate::report::Verdict;
use crate::session::Session;
use crate::template::Request;

/// The names of numbers that may be changed. They come first, because no server should ignore them.
const AMOUNT_WORDS: [&str; 4] = ["amount", "qty", "quantity", "total"];

/// The names of free text that may be extended.
const TEXT_WORDS: [&str; 7] = ["comment", "description", "memo", "message", "note", "notes", "text"];

pub(super) async fn check(session: &mut Session<'_>) -> Outcome {
    let template = session.template;
    let changed = template.content_type().and_then(|media| change_body(media, &template.body));
    let has_changed_value = changed.is_some();
    let (subject, body) = match changed {
        Some((position, body)) => (format!("The same key with a different {}", quote(&position)), body),
        None => ("The same key with an extra member".to_owned(), add_member(&template.body).ok_or_else(no_safe_value)?),
    };
    let (request, original) = session.execute().await?;
    let reused = session.send(&Request { body: body.clone(), ..request }).await?;
    let response = &reused.response;
    if session.is_result(response) {
        let (effect, risk) = match session.evidence.compare(&original, &reused) {
            // A server may rightly ignore a member that it does not know.
            ExecutionMatch::Same | ExecutionMatch::Unknown if !has_changed_value => return Err(no_safe_value()),
            ExecutionMatch::Same => (
                "got the first request's response",
                "A client that reuses a key by mistake is told that its second operation succeeded, although it \
                 never ran.",
            ),
            ExecutionMatch::Different => {
                ("was executed", "A retry that differs slightly from the original request repeats the operation.")
            }
            ExecutionMatch::Unknown => {
                ("was accepted", "A changed request is either lost or executed as a duplicate, without any error.")
            }
        };
        return Err(Verdict::fail(
            format!("{subject} {effect} ({response})."),
            risk,
            "Store a hash of the method, path and body with the key, and respond with 409 or 422 if it differs.",
        ));
    }
    if !Session::is_refusal(response) {
        return Err(unexpected(&subject, response));
    }
    // The rejection proves nothing if the changed request is invalid in itself.
    if response.problem() != Some("key-reused") {
        let control = session.send(&Request { body, ..template.request() }).await?;
        if !control.response.is_success() {
            return Err(Verdict::inconclusive(
                format!("{subject} got {response}, but that request also got {} with a new key.", control.response),
                "Pass a request that stays valid when that value changes with --request FILE.",
            ));
        }
    }
    if let Some(profile) = template.profile
        && let expected = Code::KeyReused.status(profile)
        && response.status != expected
    {
        return Err(Verdict::fail(
            format!("{subject} got {response}, but the {} profile requires {}.", profile.name(), expected.as_u16()),
            "Clients that follow this convention may mistake the rejection for a transient error and keep retrying.",
            "Respond with the profile's status, or omit --profile to accept any rejection. With oncekey, set \
             `profile` on the route.",
        ));
    }
    Ok(format!("{subject} was rejected with {response}."))
}

fn no_safe_value() -> Verdict {
    Verdict::inconclusive(
        "The request has no value that verify can change safely.",
        "Pass a request with an `amount`, `quantity`, `description` or `note` in a JSON or form body with --request FILE.",
    )
}

/// Adds a member that means nothing to a JSON object.
fn add_member(body: &[u8]) -> Option<Bytes> {
    let text = str::from_utf8(body).ok().filter(|text| fields::json(text).is_some())?;
    let members = text.trim_start().strip_prefix('{')?;
    let separator = if members.trim() == "}" { "" } else { "," };
    Some(format!(r#"{{"oncekey_verify":true{separator}{members}"#).into())
}

/// Changes the last digit of an amount, or adds a period to a free text. Returns the value's position and
/// the new body. Any other value could name a recipient, an account or a resource, to which the changed
/// request would then write.
fn change_body(content_type: &str, body: &[u8]) -> Option<(String, Bytes)> {
    let text = str::from_utf8(body).ok()?;
    let fields = match fields::json(text) {
        Some(fields) => fields,
        None if content_type.starts_with("application/x-www-form-urlencoded") => fields::form(text),
        None => return None,
    };
    let field = fields.iter().find(|field| is_amount(field)).or_else(|| fields.iter().find(|field| is_text(field)))?;
    // The value is a slice of `text`, so its address gives its offset.
    let last = field.value.as_ptr().addr() - text.as_ptr().addr() + field.value.len() - 1;
    let mut changed = body.to_vec();
    match body[last] {
        b'9' => changed[last] = b'8',
        b'0'..=b'8' => changed[last] += 1,
        _ => changed.insert(last + 1, b'.'),
    }
    Some((field.position.clone(), changed.into()))
}

fn is_amount(field: &Field<'_>) -> bool {
    let is_number = field.value.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.' | b'-'))
        && field.value.ends_with(|last: char| last.is_ascii_digit());
    let words = field.words();
    let name = words.iter().rfind(|word| !matches!(word.as_str(), "value" | "cents"));
    // A whole number named `price` may be the ID of a price.
    is_number
        && name.is_some_and(|name| AMOUNT_WORDS.contains(&&**name) || (name == "price" && field.value.contains('.')))
}

fn is_text(field: &Field<'_>) -> bool {
    field.words().last().is_some_and(|name| TEXT_WORDS.contains(&name.as_str()))
        && !matches!(field.value, "" | "true" | "false" | "null")
        && !field.value.ends_with(|last: char| last.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_is_added_only_to_a_json_object() {
        for (body, expected) in [
            (r#" {"item": "book"}"#, Some(r#"{"oncekey_verify":true,"item": "book"}"#)),
            ("{ }", Some(r#"{"oncekey_verify":true }"#)),
            (r#"["book"]"#, None),
            ("{book", None),
        ] {
            assert_eq!(add_member(body.as_bytes()).as_deref(), expected.map(str::as_bytes), "{body}");
        }
    }

    #[test]
    fn one_harmless_value_is_changed() {
        let (json, form) = ("application/json", "application/x-www-form-urlencoded");
        let cases = [
            (json, r#"{"a":"x", "amount": 12.50}"#, Some(r#"{"a":"x", "amount": 12.51}"#)),
            (json, r#"{"amount":{"value":"9.99"}}"#, Some(r#"{"amount":{"value":"9.98"}}"#)),
            (
                json,
                r#"{"amount":{"currency":"RUB","value":"5"}}"#,
                Some(r#"{"amount":{"currency":"RUB","value":"6"}}"#),
            ),
            (json, r#"{"price":"price_1Mow","price_id":7}"#, None),
            (json, r#"{"customer":"cus_7","note":"tea"}"#, Some(r#"{"customer":"cus_7","note":"tea."}"#)),
            (json, r#"{"user_id":"ann","to":42,"paid":true,"sent_at":"noon"}"#, None),
            (form, "currency=eur&amount=100", Some("currency=eur&amount=101")),
            (json, r#"{"to":"alice"}"#, None),
            (json, r#"{"amount":{"account":7},"total_to":7,"price":7,"comment":7,"message":{"to":"ann"}}"#, None),
            (json, r#"{"channel":"ops","text":"hi @ann"}"#, Some(r#"{"channel":"ops","text":"hi @ann."}"#)),
            (json, r#"["alice"]"#, None),
            (form, "to=alice", None),
            ("text/plain", "alice", None),
            ("multipart/form-data; boundary=a", "--a--", None),
            (json, "", None),
        ];
        for (content_type, body, expected) in cases {
            let changed = change_body(content_type, body.as_bytes()).map(|(_, body)| body);
            assert_eq!(changed.as_deref(), expected.map(str::as_bytes), "{body}");
        }
    }
}
