//! `oncekey explain`: shows how the gateway would interpret a request, or how two requests differ.
//!
//! The command sends nothing and opens no store.
//!
//! A request's *canonical form* is the normalized content that its fingerprint hashes. The *recipe* is
//! the encoding version and the route's fingerprint settings, such as ignored fields.

pub(crate) mod file;
mod report;
#[cfg(test)]
mod tests;

use std::path::PathBuf;

use bytes::Bytes;
use http::request;
use oncekey_core::fingerprint::{Body, CanonicalRequest, Difference, Host, RequestParts};
use oncekey_core::problem::{Code, Problem, ProblemFormat};
use oncekey_core::{Identity, Namespace, Recipe};
use oncekey_tower::Route;
use oncekey_tower::internal::{Inspection, Routes};

use crate::cli::console::Console;
use crate::config::Config;
use crate::error::Error;
use crate::scopes;
use file::ParsedRequest;

/// Explains one request or compares two. Fails with status 1 if the gateway would reject a request
/// or if the second is not a retry of the first.
pub(crate) async fn run(files: &[PathBuf], config: &Config, console: &mut Console<'_>) -> Result<(), Error> {
    let routes = scopes::unverified_routes(config)?;
    let mut requests = Vec::new();
    for path in files {
        let request = file::read(path).await?;
        for note in &request.notes {
            console.note(&format!("{}: {note}", path.display()));
        }
        let explanation = Explanation::new(request, &routes, &config.settings.namespace);
        if explanation.needs_verified_scope() {
            console.note(&format!(
                "{}: `auth:`, JWT and client certificate scopes cannot be verified from a file",
                path.display()
            ));
        }
        requests.push(explanation);
    }
    explain(&requests, console)
}

/// Prints the report. Like the gateway, it fingerprints the second request with the recipe of the first.
fn explain(requests: &[Explanation<'_>], console: &mut Console<'_>) -> Result<(), Error> {
    let bodies: Vec<_> = requests.iter().map(Explanation::body).collect();
    let recipe = requests.first().map_or_default(Explanation::recipe);
    let canonical_forms: Vec<_> =
        requests.iter().zip(&bodies).map(|(request, body)| request.canonical(body.as_ref(), &recipe)).collect();
    let differences = match (requests, canonical_forms.as_slice()) {
        ([first, second], [Some(first_form), Some(second_form)]) => {
            let mut differences = first.identity_differences(second);
            differences.extend(Difference::between(first_form, second_form));
            Some(differences)
        }
        _ => None,
    };
    let result = check_outcome(requests, differences.as_deref());
    let report = report::Report::new(requests, &canonical_forms, differences);
    if console.json {
        console.print_json(&report)?
    } else {
        console.print(&report.to_text())?
    };
    result.map_err(Error::failed)
}

/// Returns the reason why the command fails, if any. `differences` is `None` unless two requests were
/// compared.
fn check_outcome(requests: &[Explanation<'_>], differences: Option<&[Difference]>) -> Result<(), &'static str> {
    if requests.iter().any(|request| request.problem.is_some()) {
        return Err(if requests.len() == 1 {
            "the gateway would reject the request"
        } else {
            "the gateway would reject at least one request"
        });
    }
    match differences {
        None => Ok(()),
        Some([]) if requests.iter().all(Explanation::has_record) => Ok(()),
        Some([]) => Err("the requests are unprotected, so both would be executed"),
        Some(_) => Err("the requests are different operations"),
    }
}

/// A request and how the gateway would handle it.
struct Explanation<'a> {
    head: request::Parts,
    /// `None` if the body is incomplete.
    body: Option<Bytes>,
    route: Option<&'a Route>,
    identity: Option<Identity>,
    /// The raw key of a request that was rejected before its identity was known.
    sent_key: Option<String>,
    /// Why the key of a webhook that passes through cannot be read.
    key_error: Option<String>,
    /// The problem that the gateway would reject the request with.
    problem: Option<Problem>,
}

impl<'a> Explanation<'a> {
    fn new(request: ParsedRequest, routes: &'a Routes, namespace: &Namespace) -> Self {
        let ParsedRequest { head, body, rejection, .. } = request;
        let mut explanation =
            Self { head, body, route: None, identity: None, sent_key: None, key_error: None, problem: None };
        match routes.inspect(&explanation.head, explanation.body.as_deref().unwrap_or_default(), namespace) {
            Inspection::Unprotected => {}
            Inspection::NoKey(route) => explanation.route = Some(route),
            Inspection::UnreadableKey(route, problem) => {
                explanation.route = Some(route);
                explanation.key_error = Some(problem.detail);
            }
            Inspection::Rejected(route, problem, key) => {
                explanation.route = Some(route);
                explanation.problem = Some(problem);
                explanation.sent_key = key.map(|key| String::from_utf8_lossy(key.as_bytes()).into_owned());
            }
            Inspection::Keyed(route, identity) => {
                explanation.route = Some(route);
                explanation.problem = explanation.body_problem(route.get_max_request_size());
                explanation.identity = Some(identity);
            }
        }
        // The gateway rejects invalid HTTP before it looks at routes or keys, so that rejection
        // replaces any problem found above.
        if let Some(message) = rejection {
            explanation.problem = Some(Problem::with_detail(Code::RequestInvalid, message));
        }
        explanation
    }

    fn body_problem(&self, max: u64) -> Option<Problem> {
        let Some(body) = &self.body else {
            return Some(Problem::body_incomplete("the body is truncated or incorrectly framed"));
        };
        if body.len() as u64 > max {
            return Some(Problem::body_too_large(max));
        }
        Body::decode(&self.head.headers, body, max).is_err().then(|| Problem::decoded_too_large(max))
    }

    /// Returns whether the request would have a record. Retries are only detected if it does.
    const fn has_record(&self) -> bool {
        self.identity.is_some()
    }

    /// Returns whether the scope is missing but could come from a source that only
    /// a running gateway can verify.
    fn needs_verified_scope(&self) -> bool {
        let verified =
            |source: &str| source.starts_with("auth:") || source.starts_with("jwt:") || source == "client-cert";
        self.problem.as_ref().is_some_and(|problem| problem.code == Code::ScopeMissing)
            && self.route.is_some_and(|route| route.get_scope().sources().any(verified))
    }

    fn recipe(&self) -> Recipe {
        self.route.map_or_default(|route| route.get_fingerprint().clone()).with_host(&self.host())
    }

    fn host(&self) -> Host {
        self.route.filter(|_| self.has_record()).map_or_default(|route| route.host_of(&self.head))
    }

    fn key(&self) -> Option<String> {
        self.identity.as_ref().map(|identity| identity.key().as_str().to_owned()).or_else(|| self.sent_key.clone())
    }

    fn scope(&self) -> Option<String> {
        let scope = self.identity.as_ref()?.scope();
        Some(format!("{} ({})", scope.value(), scope.source()))
    }

    fn problem_format(&self) -> ProblemFormat {
        self.route.map_or_default(|route| route.get_response_options().format().clone())
    }

    /// Returns the decoded body, or `None` if it is incomplete or too large.
    fn body(&self) -> Option<Body<'_>> {
        let max = self.route.unwrap_or(&Route::all()).get_max_request_size();
        Body::decode(&self.head.headers, self.body.as_ref()?, max).ok()
    }

    fn canonical<'b>(&'b self, body: Option<&'b Body<'b>>, recipe: &'b Recipe) -> Option<CanonicalRequest<'b>> {
        let operation = RequestParts {
            method: &self.head.method,
            path: self.head.uri.path(),
            query: self.head.uri.query(),
            headers: &self.head.headers,
            body: body?,
        };
        Some(CanonicalRequest::new(&operation, recipe))
    }

    /// Compares key, scope and host. If any differs, the second request is no retry even with an equal
    /// fingerprint.
    fn identity_differences(&self, other: &Self) -> Vec<Difference> {
        let mut differences = Vec::new();
        for (part, first, second) in [("key", self.key(), other.key()), ("scope", self.scope(), other.scope())] {
            if first != second {
                differences.push(Difference { part, name: String::new(), values: [first, second] });
            }
        }
        if !self.recipe().accepts(&other.host()) {
            let values = [self, other].map(|request| request.host().names());
            differences.push(Difference { part: "host", name: String::new(), values });
        }
        differences
    }
}
