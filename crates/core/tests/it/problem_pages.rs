//! Checks that the pages in `docs/problems` match the code.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use http::{HeaderName, StatusCode};
use oncekey_core::problem::{Code, Problem, ProblemFormat, Profile};
use oncekey_core::{KeyError, RecordId, ScopeError};
use serde_json::Value;

fn docs_dir() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../docs/problems")
}

fn page(name: &str) -> String {
    let path = docs_dir().join(name).with_extension("md");
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

#[test]
fn pages_match_codes() {
    let files = fs::read_dir(docs_dir()).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    let pages: BTreeSet<String> = files.filter(|name| name != "README.md").collect();
    let expected: BTreeSet<String> = Code::ALL.iter().map(|code| format!("{}.md", code.as_str())).collect();
    assert_eq!(pages, expected);
}

#[test]
fn pages_list_statuses_and_retry_advice() {
    for code in Code::ALL {
        let page = page(code.as_str());
        let default = code.status(Profile::Default).as_u16();
        let others: Vec<_> = Profile::ALL
            .into_iter()
            .filter(|profile| code.status(*profile) != default)
            .map(|profile| format!("`{}` profile: {}", profile.name(), code.status(profile).as_u16()))
            .collect();
        let status = if others.is_empty() { default.to_string() } else { format!("{default} ({})", others.join(", ")) };
        let summary = format!("- Status: {status}\n- Retry: `{}`\n", code.retry().as_str());
        assert!(page.contains(&summary), "docs/problems/{}.md must contain:\n{summary}", code.as_str());
        let title = format!("# `{}`: {}", code.as_str(), code.title());
        let first = page.lines().next().unwrap();
        assert!(first.eq_ignore_ascii_case(&title), "{first}");
        for heading in ["For clients", "For operators", "Example"] {
            let (_, section) = page.split_once(&format!("\n## {heading}\n\n")).expect(heading);
            let has_content = section.lines().next().is_some_and(|line| line.len() > 5);
            assert!(has_content, "the section `{heading}` of `{}` is empty", code.as_str());
        }
    }
}

/// Builds the problem that the page for `code` uses as its example.
fn example_problem(code: Code) -> Problem {
    match code {
        Code::KeyMissing => Problem::key_missing(&HeaderName::from_static("idempotency-key")),
        Code::KeyInvalid => Problem::key_invalid(KeyError::TooLong),
        Code::ScopeMissing => Problem::scope_missing(["header:X-Account-Id"]),
        Code::ScopeInvalid => Problem::scope_invalid("header:X-Account-Id", ScopeError::TooLong),
        Code::RequestInvalid => Problem::body_incomplete("the body did not arrive in time"),
        Code::BodyTooLarge => Problem::body_too_large(1024 * 1024),
        Code::ResponseNotStored => Problem::response_not_stored(StatusCode::CREATED),
        _ => Problem::new(code),
    }
}

#[test]
fn examples_match_generated_problems() {
    for code in Code::ALL {
        let page = page(code.as_str());
        let (_, example) = page.split_once("```http\n").expect("page has an example");
        let (example, _) = example.split_once("```").expect("example has a closing fence");
        let (head, body) = example.split_once("\n\n").expect("example has headers and a body");
        assert!(head.contains(&format!("\nOncekey-Problem: {}", code.as_str())), "{head}");
        let documented: Value = serde_json::from_str(body).unwrap_or_else(|error| panic!("{}: {error}", code.as_str()));

        // The default 202 is not a problem document, so the page shows the 409 used by other profiles.
        let format = match code {
            Code::InProgress => ProblemFormat { in_progress: StatusCode::CONFLICT, ..ProblemFormat::default() },
            _ => ProblemFormat::default(),
        };
        assert!(head.starts_with(&format!("HTTP/1.1 {} ", format.status(code).as_u16())), "{head}");
        let mut problem = example_problem(code);
        assert_eq!(head.contains("\nRetry-After: "), problem.is_transient, "{head}");
        problem.operation_id = documented
            .get("operation_id")
            .map(|id| id.as_str().and_then(|id| id.parse::<RecordId>().ok()).expect("valid operation ID"));
        let actual: Value = serde_json::from_slice(&problem.body(&format, None)).unwrap();
        assert_eq!(documented, actual);
    }
}

#[test]
fn index_lists_every_code() {
    let index = page("README");
    for code in Code::ALL {
        let (name, retry) = (code.as_str(), code.retry().as_str());
        let statuses = Profile::ALL.map(|profile| code.status(profile).as_u16().to_string()).join(" | ");
        let row = format!("| [`{name}`]({name}.md) | {statuses} | `{retry}` | {} |", code.title());
        assert!(index.contains(&row), "docs/problems/README.md must contain:\n{row}");
    }
    assert_eq!(index.matches(".md) |").count(), Code::ALL.len());
}
