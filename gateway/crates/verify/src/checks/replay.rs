//! Checks that a retry gets the original result, and learns how to recognize an execution.

use super::{Outcome, second_execution_fix, unexpected};
use crate::evidence::{Evidence, LOCATION_HEADER, Observation};
use crate::fields::{Kind, quote};
use crate::report::Verdict;
use crate::session::Session;
use crate::template::Request;

const NO_RESULT_RISK: &str = "A client that lost the first response cannot learn the result, and may repeat the \
                              operation with a new key.";
const NO_RESULT_FIX: &str = "Store the status and body of the first response, and send them to every retry.";

pub(super) async fn check(session: &mut Session<'_>, controls: &[(Request, Observation); 2]) -> Outcome {
    let [(first_request, first), (second_request, second)] = controls;
    // With the reverse order, a value that merely alternates or follows a clock cannot match both times.
    let second_retry = retry(session, second_request).await?;
    let first_retry = retry(session, first_request).await?;
    let pairs = [(first, &first_retry), (second, &second_retry)];
    // The result of a queued operation is always delivered as a replay, so the header proves nothing.
    let marks_replays = !session.is_async && pairs.iter().all(|(_, retry)| retry.response.has_replay_header());

    let mut candidates: Vec<_> = first.differences(second).collect();
    let had_candidates = !candidates.is_empty();
    candidates.retain(|(_, position)| pairs.iter().all(|(_, retry)| retry.value(position).is_some()));
    if had_candidates && candidates.is_empty() && !session.template.is_webhook() {
        let detail = format!("A retry got {} without the content of the original response.", first_retry.response);
        return Err(Verdict::fail(detail, NO_RESULT_RISK, NO_RESULT_FIX));
    }
    let counter = candidates
        .iter()
        .map(|(_, position)| *position)
        .filter(|position| pairs.iter().all(|(original, retry)| original.value(position) == retry.value(position)))
        .filter(|position| first.number(position).is_some_and(|n| n.checked_add(1) == second.number(position)))
        .min_by_key(|position| *position == LOCATION_HEADER)
        .map(str::to_owned);
    let best_kind = candidates.iter().map(|(kind, _)| *kind).min();
    let mut identifiers: Vec<_> =
        candidates.iter().filter(|(kind, _)| Some(*kind) == best_kind).map(|(_, p)| (*p).to_owned()).collect();
    identifiers.sort_by_key(|position| position == LOCATION_HEADER);

    let is_repeated = |(original, retry): &(&Observation, &Observation), position: &str| {
        original.value(position) == retry.value(position)
    };
    let executed_again = !identifiers.is_empty()
        && pairs.iter().any(|pair| identifiers.iter().all(|position| !is_repeated(pair, position)));
    // A new ID outweighs a replay header. A change in a value of unknown meaning does not.
    if executed_again && !(marks_replays && best_kind == Some(Kind::Other)) {
        session.evidence = Evidence { identifiers, ..Evidence::default() };
        return Err(Verdict::fail(
            format!("A retry with the same key was executed again, with {}.", session.evidence.describe_difference()),
            "Every retry after a timeout or a lost response repeats the operation, such as a charge or an order.",
            second_execution_fix(
                session,
                "If the API reads its key from another header, name that header with --key-header. Otherwise, store \
                 the response under the key, in a store that all instances share, and send it to retries. With \
                 oncekey, check that the URL is the gateway's, and that a route matches it and is not in shadow mode. \
                 The handler of a webhook must also respond with `Oncekey-Outcome: completed`.",
            ),
        ));
    }
    let (identifiers, changed): (Vec<_>, Vec<_>) =
        identifiers.into_iter().partition(|position| pairs.iter().all(|pair| is_repeated(pair, position)));
    if let (Some(repeated), Some(changed), false) = (identifiers.first(), changed.first(), marks_replays) {
        return Err(Verdict::inconclusive(
            format!("A retry repeated the original {} but had a different {}.", quote(repeated), quote(changed)),
            "Send a request twice with one key, and count the effects in the API's database.",
        ));
    }
    session.evidence = Evidence { identifiers, counter, marks_replays };
    describe(session, first, &first_retry)
}

/// Retries a completed request and requires a successful response.
async fn retry(session: &mut Session<'_>, request: &Request) -> Result<Observation, Verdict> {
    let retry = session.retry(request).await?;
    let response = &retry.response;
    if session.is_result(response) {
        Ok(retry)
    } else if Session::is_refusal(response) || session.is_in_progress(response) {
        let detail = format!("A retry of a completed request got {response} instead of the original response.");
        Err(Verdict::fail(detail, NO_RESULT_RISK, NO_RESULT_FIX))
    } else {
        Err(unexpected("A retry", response))
    }
}

fn describe(session: &Session<'_>, original: &Observation, retry: &Observation) -> Outcome {
    let evidence = &session.evidence;
    let mut sentences = vec![match evidence.identifiers.first() {
        Some(position) => format!("Retries got the original {}, and a new key got a new one.", quote(position)),
        None if evidence.marks_replays => "Retries were marked as replays, and requests with new keys were not.".into(),
        None => {
            return Err(Verdict::inconclusive(
                "Two executions have the same response apart from times and request IDs, and retries are not marked \
                 as replays. A replay therefore looks like a second execution.",
                second_execution_fix(
                    session,
                    "Use an endpoint that returns a new ID for each execution, or add `Idempotent-Replayed: true` to \
                     replays.",
                ),
            ));
        }
    }];
    if original.response.status != retry.response.status {
        sentences.push(format!("The status changed from {} to {}.", original.response, retry.response));
    }
    if original.value(LOCATION_HEADER).is_some() && retry.value(LOCATION_HEADER).is_none() {
        sentences.push("The replay has no Location header.".to_owned());
    }
    Ok(sentences.join(" "))
}
