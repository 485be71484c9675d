//! The results of a run, as text, JSON and JUnit XML.

use std::fmt;

use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use serde::ser::SerializeStruct as _;
use serde::{Serialize, Serializer};
use textwrap::Options;
use textwrap::WordSplitter::NoHyphenation;

/// Text output is wrapped at this column.
const LINE_WIDTH: usize = 100;
/// The width of the status column in text output.
const STATUS_WIDTH: usize = 14;

/// A property that the verifier checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// A retry gets the original result.
    Replay,
    /// Duplicates that arrive together are executed once.
    Concurrent,
    /// A key cannot be reused for a different request.
    KeyReused,
    /// Two callers can use the same key independently.
    ScopeIsolation,
    /// A client can retry after it disconnected during the execution.
    Disconnect,
    /// Another spelling of the path does not execute the operation again.
    PathSpellings,
    /// A stored response is not sent to a client without credentials.
    Credentials,
}

impl Check {
    /// All checks, in the order in which they run.
    pub const ALL: [Self; 7] = [
        Self::Replay,
        Self::Concurrent,
        Self::KeyReused,
        Self::ScopeIsolation,
        Self::Disconnect,
        Self::PathSpellings,
        Self::Credentials,
    ];

    /// Returns the name used in all output formats.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Replay => "replay",
            Self::Concurrent => "concurrent-duplicates",
            Self::KeyReused => "key-reused",
            Self::ScopeIsolation => "scope-isolation",
            Self::Disconnect => "client-disconnect",
            Self::PathSpellings => "path-spellings",
            Self::Credentials => "replay-without-credentials",
        }
    }
}

impl Serialize for Check {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

/// The result of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Status {
    /// The responses show the correct behavior.
    Pass,
    /// The responses show a fault.
    Fail,
    /// The responses show neither.
    Inconclusive,
    /// The check does not apply to the profile.
    Skipped,
}

/// A check's conclusion, with the explanation that each status requires.
#[derive(Clone)]
pub(crate) enum Verdict {
    Pass(String),
    Fail { detail: String, risk: &'static str, fix: &'static str },
    Inconclusive { detail: String, advice: Option<&'static str> },
    Skipped(String),
}

impl Verdict {
    pub(crate) const fn fail(detail: String, risk: &'static str, fix: &'static str) -> Self {
        Self::Fail { detail, risk, fix }
    }

    pub(crate) fn inconclusive(detail: impl Into<String>, advice: &'static str) -> Self {
        Self::Inconclusive { detail: detail.into(), advice: Some(advice) }
    }

    /// The verdict for a check that depends on another, whose finding has the advice.
    pub(crate) fn not_run(reason: &str) -> Self {
        Self::Inconclusive { detail: format!("This check did not run, because {reason}."), advice: None }
    }
}

/// What one check found. It contains no header values and no values from a body.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Finding {
    /// The check.
    #[serde(rename = "name")]
    pub check: Check,
    /// Its result.
    pub status: Status,
    /// The observation that led to the status.
    pub detail: String,
    /// For a failure, what can go wrong in production.
    pub risk: Option<&'static str>,
    /// How to fix a failure, or how to make an inconclusive check conclusive.
    pub fix: Option<&'static str>,
}

impl Finding {
    pub(crate) fn new(check: Check, verdict: Verdict) -> Self {
        let (status, detail, risk, fix) = match verdict {
            Verdict::Pass(detail) => (Status::Pass, detail, None, None),
            Verdict::Fail { detail, risk, fix } => (Status::Fail, detail, Some(risk), Some(fix)),
            Verdict::Inconclusive { detail, advice } => (Status::Inconclusive, detail, None, advice),
            Verdict::Skipped(detail) => (Status::Skipped, detail, None, None),
        };
        Self { check, status, detail, risk, fix }
    }

    fn paragraphs(&self) -> Vec<String> {
        let label = if self.status == Status::Fail { "Fix" } else { "Next" };
        let risk = self.risk.map(|risk| format!("Risk: {risk}"));
        let fix = self.fix.map(|fix| format!("{label}: {fix}"));
        [Some(self.detail.clone()), risk, fix].into_iter().flatten().collect()
    }
}

/// The results of a run. `Display` renders them as text, and `Serialize` as the `--json` document.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Report {
    /// The method and the URL without its query.
    pub endpoint: String,
    /// One finding for each check, in the order of [`Check::ALL`].
    pub checks: Vec<Finding>,
    /// The number of requests sent.
    pub requests: usize,
    /// Why the server was unreachable, either from the start or later in the run.
    pub error: Option<String>,
}

impl Report {
    /// Returns the number of checks with the given status.
    pub fn count(&self, status: Status) -> usize {
        self.checks.iter().filter(|finding| finding.status == status).count()
    }

    /// Renders the report as JUnit XML. An inconclusive check is a skipped test, or an error if the
    /// server was unreachable.
    #[expect(clippy::missing_panics_doc, reason = "writing to memory cannot fail")]
    pub fn to_junit(&self) -> String {
        let mut suite = TestSuite::new(&self.endpoint);
        for finding in &self.checks {
            let (detail, text) = (finding.detail.clone(), finding.paragraphs().join("\n"));
            let mut case = TestCase::new(finding.check.name(), TestCaseStatus::skipped());
            match (finding.status, &self.error) {
                (Status::Pass, _) => case.set_system_out(text).status = TestCaseStatus::success(),
                (Status::Fail, _) => {
                    case.status = TestCaseStatus::non_success(NonSuccessKind::Failure);
                    case.status.set_message(detail).set_description(text);
                }
                (Status::Inconclusive, Some(error)) => {
                    case.status = TestCaseStatus::non_success(NonSuccessKind::Error);
                    case.status.set_message(error);
                }
                (Status::Inconclusive, None) => {
                    case.status.set_message(format!("Inconclusive: {detail}")).set_description(text);
                }
                (Status::Skipped, _) => _ = case.status.set_message(detail),
            }
            case.set_classname("oncekey.verify");
            suite.add_test_case(case);
        }
        quick_junit::Report::new("oncekey verify").add_test_suite(suite).to_string().expect("XML fits in memory")
    }
}

impl Serialize for Report {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut report = serializer.serialize_struct("Report", 8)?;
        report.serialize_field("endpoint", &self.endpoint)?;
        report.serialize_field("passed", &self.count(Status::Pass))?;
        report.serialize_field("failed", &self.count(Status::Fail))?;
        report.serialize_field("inconclusive", &self.count(Status::Inconclusive))?;
        report.serialize_field("skipped", &self.count(Status::Skipped))?;
        report.serialize_field("requests", &self.requests)?;
        report.serialize_field("error", &self.error)?;
        report.serialize_field("checks", &self.checks)?;
        report.end()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Break lines only at spaces, so that a URL or an option stays whole.
        let wrapping = Options::new(LINE_WIDTH - STATUS_WIDTH).break_words(false).word_splitter(NoHyphenation);
        for finding in &self.checks {
            let status = match finding.status {
                Status::Pass => "PASS",
                Status::Fail => "FAIL",
                Status::Inconclusive => "INCONCLUSIVE",
                Status::Skipped => "SKIPPED",
            };
            writeln!(f, "{status:STATUS_WIDTH$}{}", finding.check.name())?;
            for line in textwrap::wrap(&finding.paragraphs().join("\n"), &wrapping) {
                writeln!(f, "{:STATUS_WIDTH$}{line}", "")?;
            }
        }
        let labels = [
            (Status::Pass, "passed"),
            (Status::Fail, "failed"),
            (Status::Inconclusive, "inconclusive"),
            (Status::Skipped, "skipped"),
        ];
        let counts = labels.into_iter().filter(|(status, _)| self.count(*status) > 0);
        let counts: Vec<_> = counts.map(|(status, label)| format!("{} {label}", self.count(status))).collect();
        writeln!(f, "\n{}. Requests sent: {}.", counts.join(", "), self.requests)?;
        if self.checks.first().is_some_and(|replay| replay.status == Status::Inconclusive) {
            writeln!(f, "This run does not show that the API is protected.")?;
        }
        Ok(())
    }
}
