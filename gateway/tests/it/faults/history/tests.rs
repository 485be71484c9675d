//! Tests of the history checker.

use http::{HeaderMap, StatusCode};
use oncekey_testkit::TestResponse;

use super::{Counts, Observation, RecordRow, Stats, check_key};

fn original(body: &'static str) -> TestResponse {
    TestResponse {
        status: StatusCode::CREATED,
        headers: HeaderMap::new(),
        body: body.into(),
        trailers: HeaderMap::new(),
    }
}

fn replayed(body: &'static str) -> TestResponse {
    let mut response = original(body);
    response.headers.insert("idempotent-replayed", "true".parse().expect("header value"));
    response
}

fn problem(code: &str) -> TestResponse {
    let mut response = TestResponse { status: StatusCode::GATEWAY_TIMEOUT, ..original("") };
    response.headers.insert("oncekey-problem", code.parse().expect("header value"));
    response
}

/// Checks a key that may execute once, given the responses that its clients saw (`None` for no
/// response), the upstream's execution count and the record's final state.
fn check(observations: &[Observation], executions: u32, state: &str) -> Result<(), String> {
    let response_status = (state == "completed").then_some(201);
    let record = RecordRow { state: state.to_owned(), response_status, ..RecordRow::default() };
    let counts = Counts { executions, effects: executions.min(1), max_executions: 1 };
    check_key(observations, counts, &record, &mut Stats::default())
}

#[test]
fn distinguishes_effects_from_executions() {
    let observations = [Some(original("1")), Some(replayed("1"))];
    let record = RecordRow { state: "completed".to_owned(), response_status: Some(201), ..RecordRow::default() };
    let check = |executions, effects| {
        check_key(&observations, Counts { executions, effects, max_executions: 3 }, &record, &mut Stats::default())
    };
    assert_eq!(check(3, 1), Ok(()));
    assert!(check(4, 1).is_err_and(|error| error.contains("executed 4 times")));
    assert!(check(2, 2).is_err_and(|error| error.contains("took effect 2 times")));
}

#[test]
fn accepts_valid_histories() {
    let (first, replay) = (Some(original("1")), Some(replayed("1")));
    let unknown = Some(problem("outcome-unknown"));
    for (observations, executions, state) in [
        (vec![first.clone(), replay.clone()], 1, "completed"),
        (vec![None, replay.clone()], 1, "completed"),
        (vec![unknown.clone(), first, replay], 1, "completed"),
        (vec![None, unknown.clone()], 1, "unknown"),
        (vec![unknown], 0, "unknown"),
    ] {
        assert_eq!(check(&observations, executions, state), Ok(()), "{observations:?}");
    }
}

#[test]
fn rejects_invalid_histories() {
    let (first, replay) = (Some(original("1")), Some(replayed("1")));
    let unknown = Some(problem("outcome-unknown"));
    for (observations, executions, state, expected) in [
        (vec![first.clone(), replay.clone()], 2, "completed", "executed 2 times"),
        (vec![first.clone(), Some(replayed("2"))], 1, "completed", "response changed"),
        (vec![first.clone(), first.clone(), replay.clone()], 1, "completed", "not marked as replays"),
        (vec![first.clone(), unknown.clone()], 1, "unknown", "unknown after a response was sent"),
        (vec![first.clone(), None, replay.clone()], 1, "unknown", "after 1 executions"),
        (vec![first, replay.clone()], 0, "completed", "after 0 executions"),
        (vec![replay.clone()], 1, "processing", "after 1 executions"),
        (vec![unknown.clone()], 1, "completed", "after 1 executions"),
        (vec![replay, None], 1, "completed", "got no response"),
        (vec![Some(problem("overloaded")), unknown], 1, "unknown", "unexpected problem"),
    ] {
        let error = check(&observations, executions, state).expect_err(expected);
        assert!(error.contains(expected), "{error} instead of {expected}");
    }
}
