//! Finds the safeguards in the functions of a script, and the edit that removes each.
//!
//! This is no SQL parser. It relies on the functions' conventions, such as upper-case keywords.

use std::collections::HashMap;
use std::ops::Range;

use regex_lite::{Captures, Regex};

/// A script without one safeguard.
pub(crate) struct Mutant {
    /// Such as `sweep: deadline <= started -> true`. It has no line number, so that other changes do not affect it. A
    /// name that recurs gets ` #2` and so on.
    pub(crate) name: String,
    pub(crate) function: String,
    /// The line of the safeguard in the script.
    pub(crate) line: usize,
    pub(crate) script: String,
}

/// A part of a function, and its replacement.
type Edit = (Range<usize>, &'static str);

/// Returns all mutants of a script, in the order of their lines.
pub(crate) fn find(script: &str) -> Vec<Mutant> {
    let code = without_comments_and_strings(script);
    let (mut mutants, mut occurrences) = (Vec::new(), HashMap::new());
    for (function, body) in functions(&code) {
        let source = &code[body.clone()];
        let mut edits = [filters(source), branches(source), calls_and_locks(source)].concat();
        edits.sort_by_key(|(range, _)| range.start);
        for (range, replacement) in edits {
            let (start, end) = (body.start + range.start, body.start + range.end);
            let shown = if replacement.is_empty() { "nothing" } else { replacement };
            let name = format!("{function}: {} -> {shown}", on_one_line(&script[start..end]));
            let count = *occurrences.entry(name.clone()).and_modify(|count| *count += 1).or_insert(1);
            mutants.push(Mutant {
                name: if count == 1 { name } else { format!("{name} #{count}") },
                function: function.to_owned(),
                line: script[..=start].lines().count(),
                script: [&script[..start], replacement, &script[end..]].concat(),
            });
        }
    }
    mutants
}

/// Returns a script in which each PL/pgSQL function raises a notice with its name when it is called.
pub(crate) fn traced(script: &str) -> String {
    let mut traced = script.to_owned();
    for (function, body) in functions(&without_comments_and_strings(script)).into_iter().rev() {
        let begin = format!("\nBEGIN RAISE NOTICE '{function}';\n");
        traced.replace_range(body.clone(), &script[body].replacen("\nBEGIN\n", &begin, 1));
    }
    traced
}

/// Returns the name and the body of each function whose body is a string. The others are single expressions.
fn functions(code: &str) -> Vec<(&str, Range<usize>)> {
    regex(r"(?s)REPLACE FUNCTION oncekey\.(\w+)[^;$]*\$\$(.*?)\$\$")
        .captures_iter(code)
        .map(|found| (&code[group(&found, 1)], group(&found, 2)))
        .collect()
}

/// Makes each condition of a `WHERE` clause true.
fn filters(code: &str) -> Vec<Edit> {
    regex(r"\bWHERE\b")
        .find_iter(code)
        .flat_map(|keyword| operands(code, keyword.end()))
        .map(|(range, _)| (range, "true"))
        .collect()
}

/// Skips each branch of an `IF`, and drops each operand of its condition. Leaves out the checks of arguments, for which
/// the tests have tables.
fn branches(code: &str) -> Vec<Edit> {
    let argument_check = regex(r"problem IS|_invalid_claim_argument|claim ~|_reject\($");
    let mut edits = Vec::new();
    for branch in regex(r"(?s)\b(?:ELS)?IF (.*?)\s+THEN(?:\s+PERFORM oncekey\._reject\()?").captures_iter(code) {
        // `resolve` also rejects an argument because of what the record holds, and that is a safeguard.
        if argument_check.is_match(&branch[0]) && !branch[1].starts_with("is_committed") {
            continue;
        }
        edits.push((group(&branch, 1), "false"));
        for (range, neutral) in operands(code, group(&branch, 1).start) {
            edits.extend(neutral.map(|neutral| (range, neutral)));
        }
    }
    edits
}

/// Removes each call that makes a commit durable or limits its idle time, each row lock, and each `SKIP LOCKED`.
fn calls_and_locks(code: &str) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (pattern, replacement) in [
        (r"oncekey\.(_commit_durably|confirm|_limit_idle_time)\(.*\)", "true"),
        ("FOR UPDATE( SKIP LOCKED)?", ""),
        ("SKIP LOCKED", ""),
    ] {
        edits.extend(regex(pattern).find_iter(code).map(|found| (found.range(), replacement)));
    }
    edits
}

/// Returns the operands of the condition at `start`, and those of the groups inside it. Each comes with the value that
/// has no effect on its operator, unless it is the only one.
fn operands(code: &str, start: usize) -> Vec<(Range<usize>, Option<&'static str>)> {
    let tokens = regex(r"[();]|\b(CASE|END|AND|OR|THEN|ELSE|ORDER|LIMIT|FOR|RETURNING|GROUP)\b");
    let group_opening = regex(r"(?s)^((oncekey\._without_index)?\(|CASE.*ELSE)");
    let (mut found, mut depth, mut from, mut previous) = (Vec::new(), 0, start, "");
    for token in tokens.find_iter(&code[start..]) {
        match token.as_str() {
            "(" | "CASE" => depth += 1,
            ")" | "END" if depth > 0 => depth -= 1,
            _ if depth > 0 => {}
            next => {
                let range = trim(code, from..start + token.start());
                let text = &code[range.clone()];
                let opening = group_opening.find(text).filter(|_| text.contains(" AND "));
                if let Some(opening) = opening {
                    found.extend(operands(code, range.start + opening.end()));
                }
                // `_without_index` around several conditions is no further condition.
                if opening.is_none() || !text.starts_with("oncekey._without_index") {
                    let neutral = match (previous, next) {
                        ("AND", _) | (_, "AND") => Some("true"),
                        ("OR", _) | (_, "OR") => Some("false"),
                        _ => None,
                    };
                    found.push((range, neutral));
                }
                if !matches!(next, "AND" | "OR") {
                    break;
                }
                (from, previous) = (start + token.end(), next);
            }
        }
    }
    found
}

/// Overwrites comments and strings, so that their words are not taken for keywords. Every offset stays the same.
fn without_comments_and_strings(script: &str) -> String {
    let blank = |found: &Captures| if found[0].starts_with('-') { " " } else { "'" }.repeat(found[0].len());
    regex("--.*|'[^']*'").replace_all(script, blank).into_owned()
}

fn on_one_line(sql: &str) -> String {
    regex(r"(\s|--.*)+").replace_all(sql, " ").into_owned()
}

fn trim(code: &str, range: Range<usize>) -> Range<usize> {
    let text = &code[range.clone()];
    range.end - text.trim_start().len()..range.start + text.trim_end().len()
}

fn group(found: &Captures, index: usize) -> Range<usize> {
    found.get(index).expect("the group is not optional").range()
}

fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is valid")
}

#[test]
fn each_safeguard_has_a_mutant_that_removes_only_it() {
    let script = "CREATE OR REPLACE FUNCTION oncekey.f() AS $$ BEGIN
        IF id IS NULL THEN PERFORM oncekey._reject('id', 'an ID');
        ELSIF a OR b THEN PERFORM oncekey.confirm();
        END IF; -- WHERE this is a comment
        PERFORM FROM t WHERE c = 'x AND y' AND (d AND d) FOR UPDATE SKIP LOCKED;
    END $$";
    let mutants = find(script);
    let expected = [
        "f: a OR b -> false",
        "f: a -> false",
        "f: b -> false",
        "f: oncekey.confirm() -> true",
        "f: c = 'x AND y' -> true",
        "f: (d AND d) -> true",
        "f: d -> true",
        "f: d -> true #2",
        "f: FOR UPDATE SKIP LOCKED -> nothing",
        "f: SKIP LOCKED -> nothing",
    ];
    assert_eq!(mutants.iter().map(|mutant| &mutant.name).collect::<Vec<_>>(), expected);
    assert_eq!((mutants[2].line, &mutants[2].script), (3, &script.replace("OR b", "OR false")));
}
