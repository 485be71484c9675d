//! Checks that two callers can use the same key without affecting each other.

use super::{Outcome, list_names, unexpected};
use crate::evidence::ExecutionMatch;
use crate::report::Verdict;
use crate::session::Session;
use crate::template::{Request, Template};

const SECOND_CALLER_ADVICE: &str = "Give the header that identifies a caller twice, with valid values for two \
                                    callers: --header 'Authorization: Bearer A' --header 'Authorization: Bearer B'.";

pub(super) async fn check(session: &mut Session<'_>) -> Outcome {
    let template = session.template;
    if template.second_caller.is_empty() {
        return Err(Verdict::inconclusive("The credentials of only one caller were given.", SECOND_CALLER_ADVICE));
    }
    let subject = format!("A caller with another {}", list_names(template.second_caller.keys()));
    let (request, original) = session.execute().await?;
    let other = session.send(&as_second_caller(template, &request)).await?;
    let response = &other.response;

    if Session::is_refusal(response) {
        let control = session.send(&as_second_caller(template, &template.request())).await?;
        if !control.response.is_success() {
            let detail = format!("{subject} got {} even with a new key.", control.response);
            return Err(Verdict::inconclusive(detail, SECOND_CALLER_ADVICE));
        }
        let detail = format!("{subject} got {response} for a key that only the first caller had used.");
        return Err(shared_keys(template, detail, "One caller can block another's operations by using the same keys."));
    }
    if !session.is_result(response) {
        return Err(unexpected(&subject, response));
    }
    match session.evidence.compare(&original, &other) {
        ExecutionMatch::Unknown => return Err(unexpected(&subject, response)),
        ExecutionMatch::Same
            if !session.evidence.is_marked(&other) && original.differences(&other).next().is_some() =>
        {
            return Err(Verdict::inconclusive(
                format!("{subject} used the same key and got the same ID in an otherwise different response."),
                "The ID may be derived from the key or numbered per caller. Check that both operations exist.",
            ));
        }
        ExecutionMatch::Same if session.evidence.is_marked(&other) || confirm_leak(session).await? => {
            return Err(shared_keys(
                template,
                format!("{subject} used the same key and got the first caller's response."),
                "A caller who guesses or reuses a key reads another caller's data, and its own operation never runs.",
            ));
        }
        ExecutionMatch::Same | ExecutionMatch::Different => {}
    }
    let retry = session.retry(&request).await?;
    if !session.is_result(&retry.response) {
        return Err(unexpected("The first caller's retry", &retry.response));
    }
    if session.evidence.compare(&original, &retry) == ExecutionMatch::Different {
        let detail = format!("{subject} used the same key, and the first caller's retry then got a different result.");
        return Err(shared_keys(template, detail, "One caller can replace the stored response of another."));
    }
    Ok(format!("{subject} used the same key and got its own result."))
}

/// Rules out that two callers got equal IDs because each has its own sequence. The second caller uses two
/// keys in reverse order, so a sequence cannot match both times.
async fn confirm_leak(session: &mut Session<'_>) -> Result<bool, Verdict> {
    let operations = [session.execute().await?, session.execute().await?];
    for (request, original) in operations.iter().rev() {
        let other = session.send(&as_second_caller(session.template, request)).await?;
        match session.evidence.compare(original, &other) {
            ExecutionMatch::Same => {}
            ExecutionMatch::Different => return Ok(false),
            ExecutionMatch::Unknown => return Err(unexpected("The second caller", &other.response)),
        }
    }
    Ok(true)
}

fn as_second_caller(template: &Template, request: &Request) -> Request {
    let mut request = request.clone();
    request.headers.extend(template.second_caller.clone());
    request
}

/// Returns a failure, unless both callers may have been the same caller to the API.
fn shared_keys(template: &Template, detail: String, risk: &'static str) -> Verdict {
    if !template.has_distinct_callers() {
        let detail = format!("{detail} Another header or the query, which both shared, may identify the caller.");
        return Verdict::inconclusive(detail, SECOND_CALLER_ADVICE);
    }
    Verdict::fail(
        detail,
        risk,
        "Store each key together with the authenticated caller. With oncekey, set `scope`. If the API identifies \
         callers by another header, give that header twice with --header.",
    )
}
