//! Checks that a key cannot be reused for a different request.

use bytes::Bytes;
use oncekey_core::problem::Code;

use super::{Outcome, unexpected};
use crate::evidence::Execution;
use crate::fields::{self, Field, Kind, quote};
use crate::report::Verdict;
use crate::session::Session;
use crate::template::Request;

/// Values with these names are changed first, because no server should ignore them.
const AMOUNT_WORDS: [&str; 5] = ["amount", "price", "qty", "quantity", "total"];

pub(super) async fn check(session: &mut Session<'_>) -> Outcome {
    let template = session.template;
    let Some((position, body)) = template.content_type().and_then(|media| change_body(media, &template.body)) else {
        return Err(Verdict::inconclusive(
            "The request has no value that verify can change safely.",
            "Pass a request with an amount or a description in a JSON, form or text body with --request FILE.",
        ));
    };
    let subject = format!("The same key with a different {}", quote(&position));
    let (request, original) = session.execute().await?;
    let reused = session.send(&Request { body: body.clone(), ..request }).await?;
    let response = &reused.response;
    if session.is_result(response) {
        let (effect, risk) = match session.evidence.compare(&original, &reused) {
            Execution::Same => (
                "got the first request's response",
                "A client that reuses a key by mistake is told that its second operation succeeded, although it \
                 never ran.",
            ),
            Execution::Different => {
                ("was executed", "A retry that differs slightly from the original request repeats the operation.")
            }
            Execution::Unknown => {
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
            "Clients that follow this convention may take the rejection for a temporary error and keep retrying.",
            "Respond with the profile's status, or omit --profile to accept any rejection. With oncekey, set \
             `profile` on the route.",
        ));
    }
    Ok(format!("{subject} was rejected with {response}."))
}

/// Changes one character of one value, so that the request probably stays valid. Returns the value's
/// position and the new body. IDs are never changed, because the write could then affect another resource.
fn change_body(content_type: &str, body: &[u8]) -> Option<(String, Bytes)> {
    let text = str::from_utf8(body).ok()?;
    let fields = match fields::json(text) {
        Some(fields) => fields,
        None if content_type.starts_with("application/x-www-form-urlencoded") => fields::form(text),
        None if content_type.is_empty() || content_type.starts_with("text/plain") => fields::words(text),
        None => return None,
    };
    let is_changeable = |field: &&Field<'_>| {
        field.kind() == Kind::Other
            && !matches!(field.value, "true" | "false" | "null")
            && !field.value.contains(['\\', '%'])
            && field.value.ends_with(|last: char| last.is_ascii_alphanumeric())
            && (is_amount(field) || !field.value.contains(|character: char| character.is_ascii_digit()))
    };
    let field = fields.iter().filter(is_changeable).min_by_key(|field| !is_amount(field))?;
    // The value is a slice of `text`, so its address gives its offset.
    let last = field.value.as_ptr().addr() - text.as_ptr().addr() + field.value.len() - 1;
    let mut changed = body.to_vec();
    changed[last] = if matches!(body[last], b'9' | b'z' | b'Z') { body[last] - 1 } else { body[last] + 1 };
    Some((field.position.clone(), changed.into()))
}

fn is_amount(field: &Field<'_>) -> bool {
    field.value.parse::<f64>().is_ok() && field.words().iter().any(|word| AMOUNT_WORDS.contains(&word.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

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
            (json, r#"{"customer":"cus_7","note":"tea"}"#, Some(r#"{"customer":"cus_7","note":"teb"}"#)),
            (json, r#"{"user_id":"ann","to":42,"paid":true,"sent_at":"noon"}"#, None),
            (form, "currency=eur&amount=100", Some("currency=eur&amount=101")),
            ("text/plain", "tea", Some("teb")),
            ("multipart/form-data; boundary=a", "--a--", None),
            (json, "", None),
        ];
        for (content_type, body, expected) in cases {
            let changed = change_body(content_type, body.as_bytes()).map(|(_, body)| body);
            assert_eq!(changed.as_deref(), expected.map(str::as_bytes), "{body}");
        }
    }
}
