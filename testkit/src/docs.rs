//! Reads what the tests check in the README and the book: the code samples, and the table of retries.

use http::HeaderMap;
use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag, TagEnd};

/// A fenced code block or a span of inline code.
#[derive(Debug)]
pub struct Sample {
    /// The page's path in the repository.
    pub page: String,
    /// The nearest heading above the sample.
    pub heading: String,
    /// The fence's language, or `inline`.
    pub language: String,
    /// The text of the sample.
    pub code: String,
}

impl Sample {
    /// Whether the sample is in the README or a guide, as opposed to a tutorial, a reference page or a design note.
    #[must_use]
    pub fn is_in_guide(&self) -> bool {
        let others = ["README.md", "how-it-works.md", "protocol.md", "internals/", "reference/", "sql/"];
        let is_other = |page: &str| page.ends_with("tutorial.md") || others.iter().any(|other| page.starts_with(other));
        !self.page.strip_prefix("docs/").is_some_and(is_other)
    }
}

/// Reads a file by its path in the repository.
///
/// # Panics
///
/// Panics if the file cannot be read.
#[must_use]
pub fn read(path: &str) -> String {
    std::fs::read_to_string(format!("{}/../{path}", env!("CARGO_MANIFEST_DIR"))).expect(path)
}

/// Returns the samples of the README and then those of the book, in reading order.
#[must_use]
pub fn samples() -> Vec<Sample> {
    let mut pages = vec!["README.md".to_owned()];
    for event in Parser::new(&read("docs/SUMMARY.md")) {
        if let Event::Start(Tag::Link { dest_url, .. }) = event {
            pages.push(format!("docs/{dest_url}"));
        }
    }
    let mut samples = Vec::new();
    for page in pages {
        let (mut heading, mut language, mut text) = (String::new(), String::new(), String::new());
        for event in Parser::new(&read(&page)) {
            let mut add = |language: &str, code: &str| {
                let (page, heading) = (page.clone(), heading.clone());
                samples.push(Sample { page, heading, language: language.to_owned(), code: code.to_owned() });
            };
            match event {
                Event::Start(Tag::Heading { .. }) => text.clear(),
                Event::End(TagEnd::Heading(_)) => heading.clone_from(&text),
                Event::Start(Tag::CodeBlock(kind)) => {
                    language = if let CodeBlockKind::Fenced(name) = kind { name.into_string() } else { String::new() };
                    text.clear();
                }
                Event::End(TagEnd::CodeBlock) => add(&language, &text),
                Event::Code(code) => add("inline", &code),
                Event::Text(part) => text.push_str(&part),
                _ => {}
            }
        }
    }
    samples
}

/// What a retry gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// It gets the recorded response.
    Replay,
    /// The handler runs again.
    Runs,
    /// It gets `outcome-unknown`.
    Blocked,
}

impl Retry {
    /// Classifies a retry by whether its handler ran, and by its response's headers. Returns `None` if nothing fits.
    #[must_use]
    pub fn observe(has_run: bool, headers: &HeaderMap) -> Option<Self> {
        let is_replay = headers.contains_key("idempotent-replayed");
        let is_unknown = headers.get("oncekey-problem").is_some_and(|code| code == "outcome-unknown");
        match (has_run, is_replay, is_unknown) {
            (false, true, false) => Some(Self::Replay),
            (true, false, false) => Some(Self::Runs),
            (false, false, true) => Some(Self::Blocked),
            _ => None,
        }
    }

    fn from_cell(cell: &str) -> Self {
        match cell {
            "Replay" => Self::Replay,
            "Runs" => Self::Runs,
            "Blocked" => Self::Blocked,
            _ => panic!("the table of retries has the unknown result {cell:?}"),
        }
    }
}

/// One way for a handler to end, and what the table of retries promises after it.
#[derive(Clone, Copy, Debug)]
pub struct RetryCase {
    /// The response's status, or `None` for a crash.
    pub status: Option<u16>,
    /// Whether the response has `Retry-After`.
    pub has_retry_after: bool,
    /// The result on an at-most-once route.
    pub at_most_once: Retry,
    /// The result on a transactional or resumable route.
    pub safe_to_repeat: Retry,
}

/// Returns the cases of the table that opens `docs/reference/retries.md`. A class such as 2xx gives several cases.
///
/// # Panics
///
/// Panics if the table is missing, or has a row that this function does not understand.
#[must_use]
pub fn retry_cases() -> Vec<RetryCase> {
    let page = read("docs/reference/retries.md");
    let table = page.lines().skip_while(|line| !line.starts_with('|')).take_while(|line| line.starts_with('|'));
    let mut cases = Vec::new();
    // Skip the header and the line under it.
    for row in table.skip(2) {
        let cells: Vec<&str> = row.trim_matches('|').split('|').map(str::trim).collect();
        let (at_most_once, safe_to_repeat) = (Retry::from_cell(cells[1]), Retry::from_cell(cells[2]));
        for phrase in cells[0].split(", ") {
            let has_retry_after = phrase.contains("Retry-After");
            for status in statuses_of(phrase.trim_start_matches("or ")) {
                cases.push(RetryCase { status, has_retry_after, at_most_once, safe_to_repeat });
            }
        }
    }
    assert!(!cases.is_empty(), "docs/reference/retries.md has no table");
    cases
}

/// Returns the statuses that stand for a phrase in the table of retries. `None` is a crash.
fn statuses_of(phrase: &str) -> Vec<Option<u16>> {
    match phrase {
        "2xx" => vec![Some(200), Some(201)],
        "3xx" => vec![Some(302), Some(303), Some(307)],
        "most 4xx" => vec![Some(400), Some(404), Some(409), Some(422)],
        "503 with `Retry-After`" | "another 503" => vec![Some(503)],
        // A framework answers an exception with 500, and a note says that other 5xx statuses count as 500.
        "an unhandled exception" => vec![Some(500), Some(501)],
        "a crash" => vec![None],
        status => vec![Some(status.parse().expect("a status, or a phrase that is listed here"))],
    }
}
