//! Checks that `docs/reference/problems.md` matches the code.

use std::collections::BTreeSet;

use http::HeaderName;
use oncekey_core::problem::{Code, Problem, ProblemFormat, Profile};
use serde_json::Value;

fn page() -> String {
    std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/problems.md")).unwrap()
}

#[test]
fn every_code_has_a_row_and_a_section() {
    let page = page();
    for code in Code::ALL {
        let (name, retry) = (code.as_str(), code.retry().as_str());
        let statuses = Profile::ALL.map(|profile| code.status(profile).as_u16().to_string()).join(" | ");
        let row = format!("| [`{name}`](#{name}) | {statuses} | `{retry}` |");
        assert!(page.contains(&row), "docs/reference/problems.md must contain:\n{row}");
    }
    let sections: BTreeSet<_> = page.lines().filter_map(|line| line.strip_prefix("## ")).collect();
    assert_eq!(sections, Code::ALL.iter().map(|code| code.as_str()).collect());
}

#[test]
fn example_matches_the_generated_problem() {
    let page = page();
    let (_, body) = page.split("```").nth(1).and_then(|example| example.split_once("\n\n")).unwrap();
    let problem = Problem::key_missing(&HeaderName::from_static("idempotency-key"));
    let expected: Value = serde_json::from_slice(&problem.body(&ProblemFormat::default(), None)).unwrap();
    assert_eq!(serde_json::from_str::<Value>(body).unwrap(), expected);
}
