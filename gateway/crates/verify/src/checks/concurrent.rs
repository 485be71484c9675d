//! Checks that duplicates which arrive together are executed once.

use futures_util::future::join_all;

use super::{Outcome, second_execution_fix, unexpected};
use crate::client::Exchange;
use crate::evidence::{ExecutionMatch, Observation};
use crate::report::Verdict;
use crate::session::Session;
use crate::template::Request;

/// A race can be missed by chance, so the check has several rounds.
const ROUNDS: usize = 3;
const DUPLICATES: usize = 5;

/// `replays` says whether the replay check passed.
pub(super) async fn check(session: &mut Session<'_>, replays: bool) -> Outcome {
    let mut overlapping_rounds = 0;
    for _ in 0..ROUNDS {
        overlapping_rounds += usize::from(round(session, replays).await?);
    }
    if overlapping_rounds == 0 {
        return Err(Verdict::inconclusive(
            "The server responded to the first request before the second was sent, so the requests did not overlap.",
            "Use a request that takes longer, or add a delay to the handler.",
        ));
    }
    Ok(format!(
        "{DUPLICATES} simultaneous duplicates had one result in each of {ROUNDS} rounds ({overlapping_rounds} overlapped)."
    ))
}

/// Returns whether the requests overlapped.
async fn round(session: &mut Session<'_>, replays: bool) -> Result<bool, Verdict> {
    let request = session.template.request();
    let (mut overlapped, responses) = send_together(session, &request).await?;
    let mut results = Vec::new();
    // A second execution is reported even if another duplicate had an unclear response.
    let mut doubt = None;
    for observation in responses {
        match observation {
            Ok(observation) if session.is_result(&observation.response) => results.push(observation),
            Ok(observation) if session.is_in_progress(&observation.response) => overlapped = true,
            Ok(observation) if Session::is_refusal(&observation.response) => {}
            Ok(observation) => doubt = Some(unexpected("A concurrent duplicate", &observation.response)),
            Err(verdict) => doubt = Some(verdict),
        }
    }
    if results.is_empty() {
        return Err(doubt.unwrap_or_else(|| {
            Verdict::inconclusive(
                "None of the duplicates got a result, so there was nothing to compare.",
                "Use a request that the API executes before it responds.",
            )
        }));
    }
    compare(session, &mut results)?;
    if let Some(verdict) = doubt {
        return Err(verdict);
    }
    // The duplicates that were told to wait must get the same result when they retry.
    if replays && results.len() < DUPLICATES {
        let retry = session.retry(&request).await?;
        if !session.is_result(&retry.response) {
            return Err(unexpected("A retry after the duplicates", &retry.response));
        }
        results.push(retry);
        compare(session, &mut results)?;
    }
    Ok(overlapped)
}

/// Returns the responses, and whether the second request was sent before the first had a response.
async fn send_together(
    session: &mut Session<'_>,
    request: &Request,
) -> Result<(bool, Vec<Result<Observation, Verdict>>), Verdict> {
    // Connect first, so that handshakes do not spread the requests out.
    let mut connections = Vec::new();
    for _ in 0..DUPLICATES {
        connections.push(session.connect().await?);
    }
    let mut exchanges = Vec::new();
    let mut overlapped = false;
    for connection in connections {
        exchanges.push(session.start(connection, request));
        if let [first, _] = exchanges.as_mut_slice() {
            overlapped = !first.has_responded().await;
        }
    }
    let results = join_all(exchanges.into_iter().map(Exchange::finish)).await;
    Ok((overlapped, results.into_iter().map(|result| session.observe(request, result)).collect()))
}

/// Requires that all results come from one execution.
fn compare(session: &Session<'_>, results: &mut [Observation]) -> Result<(), Verdict> {
    let evidence = &session.evidence;
    results.sort_by_key(|result| evidence.is_marked(result));
    let Some((original, others)) = results.split_first() else { return Ok(()) };
    let find = |execution| others.iter().find(|other| evidence.compare(original, other) == execution);
    if find(ExecutionMatch::Different).is_some() {
        // Some servers pass the original response to waiting duplicates without marking it.
        if evidence.identifiers.is_empty() {
            return Err(Verdict::inconclusive(
                "Several simultaneous duplicates got a response without a replay header, and may have been executed.",
                "Use an endpoint that returns a new ID for each execution.",
            ));
        }
        return Err(Verdict::fail(
            format!(
                "Simultaneous requests with one key were executed more than once, each with {}.",
                evidence.describe_difference()
            ),
            "A double click, or a retry that arrives while the first request is running, repeats the operation.",
            second_execution_fix(
                session,
                "Claim the key atomically before the handler runs, for example with a unique index or Redis SET NX. \
                 Make duplicates wait, or respond with 409.",
            ),
        ));
    }
    find(ExecutionMatch::Unknown).map_or(Ok(()), |other| Err(unexpected("A concurrent duplicate", &other.response)))
}
