//! Text and JSON output of `explain`.

use std::fmt::Write as _;

use oncekey_core::fingerprint::{CanonicalRequest, Difference};
use serde::Serialize;
use serde_json::value::RawValue;

use super::Explanation;
use crate::cli::console::{escape, escape_lines};

/// Differing values are truncated to this many characters in text output.
const MAX_VALUE_CHARS: usize = 200;

/// The output of `explain`.
#[derive(Debug, Serialize)]
pub(super) struct Report {
    requests: Vec<RequestView>,
    /// Whether the second request is a retry of the first. Null unless there are two readable requests.
    same: Option<bool>,
    differences: Option<Vec<DifferenceView>>,
}

#[derive(Debug, Serialize)]
struct RequestView {
    /// The matching route pattern, if any.
    route: Option<String>,
    key: Option<String>,
    /// Why the key of a webhook that passes through cannot be read.
    #[serde(skip_serializing_if = "Option::is_none")]
    key_error: Option<String>,
    scope: Option<String>,
    scope_source: Option<String>,
    operation_id: Option<String>,
    /// The fingerprint recipe. Null if there is no fingerprint. A recipe is the encoding version and
    /// the settings used to compute the fingerprint.
    recipe: Option<String>,
    fingerprint: Option<String>,
    /// The format that the body is parsed as.
    read_as: Option<&'static str>,
    /// The normalized request that the fingerprint covers.
    canonical: Option<String>,
    /// The problem response, or null if the gateway would accept the request.
    problem: Option<ProblemView>,
    /// Whether the request would pass through because it has no matching route or no key.
    passes: bool,
}

#[derive(Debug, Serialize)]
struct ProblemView {
    status: u16,
    code: &'static str,
    detail: String,
    body: Box<RawValue>,
}

/// A part in which the two requests differ, with its value in each. `None` means absent.
#[derive(Debug, Serialize)]
struct DifferenceView {
    part: &'static str,
    name: String,
    values: [Option<String>; 2],
}

impl Report {
    pub(super) fn new(
        requests: &[Explanation<'_>],
        forms: &[Option<CanonicalRequest<'_>>],
        differences: Option<Vec<Difference>>,
    ) -> Self {
        let to_view = |Difference { part, name, values }| DifferenceView { part, name, values };
        Self {
            requests: requests
                .iter()
                .zip(forms)
                .map(|(request, form)| RequestView::new(request, form.as_ref()))
                .collect(),
            same: differences.as_ref().map(|found| found.is_empty() && requests.iter().all(Explanation::has_record)),
            differences: differences.map(|differences| differences.into_iter().map(to_view).collect()),
        }
    }

    /// Renders the report as text.
    pub(super) fn to_text(&self) -> String {
        let mut text = String::new();
        for (index, request) in self.requests.iter().enumerate() {
            if self.requests.len() > 1 {
                let separator = if index > 0 { "\n" } else { "" };
                let _ = writeln!(text, "{separator}# request {}", index + 1);
            }
            request.write(&mut text);
        }
        match &self.differences {
            None => {}
            Some(_) if self.same == Some(true) => text.push_str("\nthe second is a retry of the first\n"),
            Some(differences) if differences.is_empty() => text.push_str(
                "\nthe requests are identical, but retries are only detected with a protected route, a key and a \
                 scope\n",
            ),
            Some(differences) => {
                text.push_str("\nthe second is not a retry of the first:\n");
                for difference in differences {
                    difference.write(&mut text);
                }
            }
        }
        text
    }
}

impl RequestView {
    fn new(request: &Explanation<'_>, form: Option<&CanonicalRequest<'_>>) -> Self {
        let identity = request.identity.as_ref();
        let fingerprint = form.map(CanonicalRequest::fingerprint);
        Self {
            route: request.route.map(|route| route.name().to_owned()),
            key: request.key(),
            key_error: request.key_error.clone(),
            scope: identity.map(|identity| identity.scope().value().to_owned()),
            scope_source: identity.map(|identity| identity.scope().source().to_owned()),
            operation_id: identity.map(|identity| identity.id().to_string()),
            recipe: fingerprint.as_ref().map(|fingerprint| fingerprint.recipe().to_string()),
            fingerprint: fingerprint.as_ref().map(ToString::to_string),
            read_as: form.map(CanonicalRequest::kind),
            canonical: form.map(ToString::to_string),
            problem: request.problem.as_ref().map(|problem| {
                let format = request.problem_format();
                let body = String::from_utf8(problem.body(&format, None)).expect("a problem is JSON");
                ProblemView {
                    status: format.status(problem.code).as_u16(),
                    code: problem.code.as_str(),
                    detail: problem.detail.clone(),
                    body: RawValue::from_string(body).expect("a problem is JSON"),
                }
            }),
            passes: identity.is_none() && request.problem.is_none(),
        }
    }

    fn write(&self, text: &mut String) {
        let mut line = |name: &str, value: &str| {
            let _ = writeln!(text, "{name:<11}  {}", escape(value));
        };
        line("route", self.route.as_deref().unwrap_or("none (passed through)"));
        if let Some(ProblemView { status, code, detail, .. }) = &self.problem {
            line("rejected", &format!("{status} {code}: {detail}"));
        }
        match &self.key {
            Some(key) => line("key", key),
            None if self.passes && self.route.is_some() => line("key", "none (passed through)"),
            None => {}
        }
        if let (Some(scope), Some(source)) = (&self.scope, &self.scope_source) {
            line("scope", &format!("{scope} ({source})"));
        }
        for (name, value) in [
            ("unreadable", &self.key_error),
            ("operation", &self.operation_id),
            ("recipe", &self.recipe),
            ("fingerprint", &self.fingerprint),
        ] {
            if let Some(value) = value {
                line(name, value);
            }
        }
        if let Some(canonical) = &self.canonical {
            let _ = write!(text, "\n{}", escape_lines(canonical));
        }
    }
}

impl DifferenceView {
    fn write(&self, text: &mut String) {
        let part = if self.part == "json" { "JSON".to_owned() } else { self.part.replace('_', " ") };
        let name = if self.name.is_empty() { String::new() } else { format!(" {}", escape(&self.name)) };
        let _ = writeln!(text, "  {part}{name}");
        for (sign, value) in ["-", "+"].into_iter().zip(&self.values) {
            let _ = match value {
                Some(value) => writeln!(text, "    {sign} {}", escape(&truncate(value))),
                None => writeln!(text, "    {sign} (absent)"),
            };
        }
    }
}

fn truncate(value: &str) -> String {
    match value.char_indices().nth(MAX_VALUE_CHARS) {
        Some((end, _)) => format!("{}…", &value[..end]),
        None => value.to_owned(),
    }
}
