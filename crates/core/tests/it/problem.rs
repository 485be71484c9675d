//! Problem statuses and bodies.

use std::time::Duration;

use http::{HeaderName, StatusCode};
use oncekey_core::problem::{Code, Problem, ProblemFormat, Profile};
use oncekey_core::{KeyError, OperationId, ScopeError};
use serde_json::{Value, json};

fn body(problem: &Problem) -> Value {
    body_with(problem, &ProblemFormat::default())
}

fn body_with(problem: &Problem, format: &ProblemFormat) -> Value {
    serde_json::from_slice(&problem.body(format, Some(Duration::from_secs(2)))).unwrap()
}

/// The problem table in `docs/reference/problems.md`. Statuses are for the `default`,
/// `ietf` and `stripe` profiles.
#[test]
fn statuses_and_retry_advice_match_protocol() {
    let table = [
        ("key-missing", [400, 400, 400], "fix-request"),
        ("key-invalid", [400, 400, 400], "fix-request"),
        ("scope-missing", [400, 400, 400], "fix-request"),
        ("scope-invalid", [400, 400, 400], "fix-request"),
        ("request-invalid", [400, 400, 400], "fix-request"),
        ("key-reused", [409, 422, 400], "never"),
        ("in-progress", [503, 409, 409], "same-key"),
        ("body-too-large", [413, 413, 413], "fix-request"),
        ("response-not-stored", [409, 409, 409], "never"),
        ("upstream-unreachable", [502, 502, 502], "same-key"),
        ("not-committed", [503, 503, 503], "same-key"),
        ("outcome-unknown", [504, 504, 504], "same-key"),
        ("store-unavailable", [503, 503, 503], "same-key"),
        ("auth-unavailable", [503, 503, 503], "same-key"),
        ("overloaded", [503, 503, 503], "same-key"),
        ("record-unreadable", [500, 500, 500], "never"),
    ];
    let statuses =
        |code: Code| [Profile::Default, Profile::Ietf, Profile::Stripe].map(|profile| code.status(profile).as_u16());
    let codes = Code::ALL.map(|code| (code.as_str(), statuses(code), code.retry().as_str()));
    assert_eq!(codes, table);
}

#[test]
fn body_status_follows_profile() {
    for profile in Profile::ALL {
        let format = ProblemFormat::new(profile);
        for code in Code::ALL {
            assert_eq!(format.status(code), code.status(profile), "{code:?}");
            if format.status(code) != StatusCode::ACCEPTED && !matches!(profile, Profile::YooKassa | Profile::JsonRpc) {
                let status = body_with(&Problem::new(code), &format)["status"].as_u64();
                assert_eq!(status, Some(u64::from(code.status(profile).as_u16())), "{code:?}");
            }
        }
    }
}

#[test]
fn serializes_all_members() {
    let id = OperationId::from_bytes([0xab; 16]);
    let problem = Problem::response_not_stored(StatusCode::CREATED).with_operation_id(id);
    assert_eq!(problem.media_type(&ProblemFormat::default()), "application/problem+json");
    assert_eq!(
        body(&problem),
        json!({
            "type": "urn:oncekey:problem:response-not-stored",
            "title": "Response not stored",
            "status": 409,
            "detail": problem.detail,
            "code": "response-not-stored",
            "retry": "never",
            "operation_id": "abababab-abab-abab-abab-abababababab",
            "original_status": 201,
        })
    );
}

#[test]
fn omits_unset_members() {
    let members = body(&Problem::new(Code::KeyReused));
    assert!(members.get("operation_id").is_none() && members.get("original_status").is_none());
}

#[test]
fn type_base_is_configurable() {
    let format = with!(ProblemFormat::default(), type_base = "https://e.example/p/".to_owned());
    assert_eq!(body_with(&Problem::new(Code::Overloaded), &format)["type"], "https://e.example/p/overloaded");
}

#[test]
fn detail_is_escaped() {
    let detail: String = ('\0'..='\u{ff}').chain(['"', '\\', '\u{2028}', '😀']).collect();
    assert_eq!(body(&Problem::with_detail(Code::RequestInvalid, detail.clone()))["detail"], detail);
}

#[test]
fn in_progress_is_plain_json_only_for_202() {
    let id = OperationId::from_bytes([0; 16]);
    let problem = Problem::new(Code::InProgress).with_operation_id(id);
    let expected = json!({"detail": "Processing", "status": "processing", "operation_id": id.to_string()});
    let render = |in_progress: u16| {
        let format = with!(ProblemFormat::default(), in_progress = StatusCode::from_u16(in_progress).ok());
        (format.status(Code::InProgress).as_u16(), problem.media_type(&format), body_with(&problem, &format))
    };
    assert_eq!(render(202), (202, "application/json", expected));
    for other in [409, 423, 425] {
        let (status, media_type, body) = render(other);
        assert_eq!((status, media_type), (other, "application/problem+json"));
        assert_eq!((&body["status"], &body["code"]), (&json!(other), &json!("in-progress")));
    }
}

#[test]
fn details_name_the_header_setting_or_limit() {
    let detail = Problem::scope_missing(["header:X-Account-Id", "authorization"]).detail;
    assert!(detail.contains("header:X-Account-Id, then authorization") && detail.contains("`scope`"), "{detail}");
    let detail = Problem::key_missing(&HeaderName::from_static("idempotency-key")).detail;
    assert!(detail.contains("Idempotency-Key"), "{detail}");
    let detail = Problem::key_invalid(KeyError::TooLong).detail;
    assert!(detail.contains("longer than 255 characters"), "{detail}");
    let detail = Problem::scope_invalid("header:X-Account-Id", ScopeError::TooLong).detail;
    assert!(detail.contains("X-Account-Id") && detail.contains("longer than 255 characters"), "{detail}");
    assert!(Problem::body_too_large(1_048_576).detail.contains("1048576"));
    assert!(Problem::new(Code::OutcomeUnknown).detail.contains("do not repeat it under a new key"));
}

#[test]
fn details_and_titles_are_unique() {
    let mut messages: Vec<_> =
        Code::ALL.iter().flat_map(|code| [Problem::new(*code).detail, code.title().to_owned()]).collect();
    assert!(messages.iter().all(|text| !text.is_empty()));
    messages.sort();
    messages.dedup();
    assert_eq!(messages.len(), 2 * Code::ALL.len());
}

#[test]
fn unknown_outcome_refers_to_operator_or_forbids_retry() {
    let held = Problem::new(Code::OutcomeUnknown);
    assert!(held.detail.contains("service operator") && !held.detail.contains("status"), "{}", held.detail);
    // Without a record, a retry with the same key would execute again.
    assert_eq!(body(&Problem::unrecorded_unknown("the response was lost"))["retry"], "never");
}

#[test]
fn only_problems_that_clear_by_themselves_are_retryable() {
    assert!(Problem::recoverable_unknown().is_retryable());
    assert!(Problem::body_incomplete("the body is truncated").is_retryable());
    assert!(!Problem::new(Code::OutcomeUnknown).is_retryable());
    assert!(!Problem::new(Code::ScopeInvalid).retry_with_same_key().is_retryable());
}

#[test]
fn stripe_profile_adds_an_error_object() {
    let problem = Problem::new(Code::KeyReused);
    let body = body_with(&problem, &ProblemFormat::new(Profile::Stripe));
    assert_eq!(body["code"], "key-reused");
    assert_eq!(body["error"], json!({"type": "idempotency_error", "code": "key-reused", "message": problem.detail}));
}

#[test]
fn yookassa_profile_uses_its_own_format() {
    let format = ProblemFormat::new(Profile::YooKassa);
    let running = Problem::new(Code::InProgress);
    let expected = json!({"type": "processing", "description": running.detail, "retry_after": 2000});
    assert_eq!(body_with(&running, &format), expected);

    let missing = Problem::new(Code::KeyMissing);
    let expected = json!({
        "type": "error",
        "id": "key-missing",
        "code": "invalid_request",
        "description": missing.detail,
        "parameter": "Idempotence-Key",
    });
    assert_eq!((missing.media_type(&format), body_with(&missing, &format)), ("application/json", expected));
}

#[test]
fn page_has_no_script_and_omits_the_detail() {
    let id = OperationId::from_bytes([7; 16]);
    for code in Code::ALL {
        let page = Problem::with_detail(code, "<script>from the request").with_operation_id(id).page();
        assert!(!page.contains("<script") && !page.contains("from the request"), "{page}");
        assert!(page.contains(code.as_str()) && page.contains(&id.to_string()), "{page}");
    }
}

/// A reload repeats the key, and a new form does not. Advising the wrong one loses or repeats an operation.
#[test]
fn page_advises_a_reload_exactly_if_a_retry_may_succeed() {
    let others =
        [Problem::recoverable_unknown(), Problem::unrecorded_unknown("it was lost"), Problem::body_incomplete("cut")];
    for problem in Code::ALL.map(Problem::new).into_iter().chain(others) {
        let page = problem.page();
        assert_eq!(page.contains("reload this page"), problem.is_retryable(), "{page}");
        let was_refused = problem.retry.as_str() == "fix-request" || problem.code == Code::KeyReused;
        assert_eq!(page.contains("fill in the form again"), was_refused, "{page}");
    }
}

#[test]
fn format_shows_only_a_status_that_it_sends() {
    assert_eq!(ProblemFormat::default().in_progress, None);
    for format in Profile::ALL.map(ProblemFormat::new) {
        assert!(format.in_progress.is_none_or(|status| status == format.status(Code::InProgress)), "{format:?}");
    }
}
