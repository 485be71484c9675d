//! Scope extraction (protocol rules S1 and S2).

use std::fmt;
use std::sync::Arc;

use http::header::{AUTHORIZATION, COOKIE};
use http::{HeaderMap, HeaderName, HeaderValue, request};
use oncekey_core::problem::{Code, Problem};
use oncekey_core::{Scope, ScopeError, ScopeSource};

/// Extracts the scope from request headers, or from extensions set by earlier middleware, such as a
/// verified token, client certificate or session.
///
/// The source name is part of the record's identity. Extractors with the same name share scopes,
/// and equal values from different sources are different scopes.
///
/// An extractor runs for every keyed request before the body is read, and must not block.
#[derive(Clone)]
pub struct ScopeExtractor {
    source: Arc<str>,
    extract: Arc<ExtractFn>,
}

type ExtractFn = dyn Fn(&request::Parts) -> Result<Option<String>, InvalidScope> + Send + Sync;

/// An error from a [`ScopeExtractor`], returned to the client as 400 `scope-invalid`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{detail}")]
pub struct InvalidScope {
    detail: String,
    is_credential: bool,
}

impl InvalidScope {
    /// Creates an error. `detail` is sent to the client, so it should explain the fix and must not
    /// contain credentials.
    pub fn new(detail: impl Into<String>) -> Self {
        Self { detail: detail.into(), is_credential: false }
    }

    /// Creates an error for a rejected credential, such as an expired token.
    ///
    /// The client is told to keep its key (`retry` is `same-key`). The request is valid with a
    /// fresh credential and may be a retry of one that already executed.
    pub fn credential(detail: impl Into<String>) -> Self {
        Self { detail: detail.into(), is_credential: true }
    }

    fn into_problem(self) -> Problem {
        let problem = Problem::with_detail(Code::ScopeInvalid, self.detail);
        if self.is_credential { problem.retry_with_same_key() } else { problem }
    }
}

impl ScopeExtractor {
    /// Creates a custom extractor.
    ///
    /// If `extract` returns `None` or an empty string, the next extractor is tried. The request is
    /// rejected if it returns an error, more than 255 characters, or a control character.
    pub fn new<F>(source: &str, extract: F) -> Self
    where
        F: Fn(&request::Parts) -> Result<Option<String>, InvalidScope> + Send + Sync + 'static,
    {
        Self { source: source.into(), extract: Arc::new(extract) }
    }

    /// Returns the source name used in record identities.
    pub fn source(&self) -> &str {
        &self.source
    }

    fn scope(&self, head: &request::Parts) -> Result<Option<Scope>, Problem> {
        let value = (self.extract)(head).map_err(InvalidScope::into_problem)?;
        match value.map(|value| Scope::new(&self.source, &value)) {
            None | Some(Err(ScopeError::Empty)) => Ok(None),
            Some(Ok(scope)) => Ok(Some(scope)),
            Some(Err(error)) => Err(Problem::scope_invalid(&self.source, error)),
        }
    }
}

impl fmt::Debug for ScopeExtractor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ScopeExtractor({})", self.source)
    }
}

impl From<ScopeSource> for ScopeExtractor {
    fn from(source: ScopeSource) -> Self {
        let name = source.to_string();
        Self::new(&name, move |head| match &source {
            ScopeSource::Header(header_name) => header(head, header_name, &source),
            ScopeSource::Cookie(name) => Ok(cookie(&head.headers, name)?.map(Scope::digest)),
            ScopeSource::Authorization => authorization(head),
            ScopeSource::Static(value) => Ok(Some(value.to_string())),
        })
    }
}

/// Returns the scope from the first extractor that finds one.
pub(crate) fn extract_scope(head: &request::Parts, extractors: &[ScopeExtractor]) -> Result<Scope, Problem> {
    for extractor in extractors {
        if let Some(scope) = extractor.scope(head)? {
            return Ok(scope);
        }
    }
    Err(Problem::scope_missing(extractors.iter().map(ScopeExtractor::source)))
}

fn header(
    head: &request::Parts,
    header_name: &HeaderName,
    source: &ScopeSource,
) -> Result<Option<String>, InvalidScope> {
    let Some(value) = single_header(head, header_name)? else { return Ok(None) };
    let text = std::str::from_utf8(value.as_bytes()).map_err(|_| {
        InvalidScope::new(Problem::scope_invalid(&source.to_string(), ScopeError::InvalidCharacter).detail)
    })?;
    Ok(Some(text.trim_matches([' ', '\t']).to_owned()))
}

fn authorization(head: &request::Parts) -> Result<Option<String>, InvalidScope> {
    let credential = single_header(head, &AUTHORIZATION)?.map(|value| value.as_bytes().trim_ascii());
    Ok(credential.filter(|credential| !credential.is_empty()).map(Scope::digest))
}

/// Rejects a repeated header, even if the values are equal.
fn single_header<'a>(
    head: &'a request::Parts,
    header_name: &HeaderName,
) -> Result<Option<&'a HeaderValue>, InvalidScope> {
    let mut values = head.headers.get_all(header_name).iter();
    match (values.next(), values.next()) {
        (_, Some(_)) => {
            Err(InvalidScope::new(format!("The request has multiple `{header_name}` headers; send only one.")))
        }
        (value, None) => Ok(value),
    }
}

/// Returns the raw value of a cookie, or `None` if it is missing or empty.
///
/// Parsing (RFC 6265) is as lenient as in common servers, so that oncekey and the upstream cannot
/// see different values for the same name.
///
/// HTTP/2 may split cookies across several headers. A repeated name is always rejected, because
/// servers disagree on which value to use.
fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Result<Option<&'a [u8]>, InvalidScope> {
    let pairs = headers.get_all(COOKIE).into_iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let mut values =
        pairs.filter_map(split_cookie).filter(|(found, _)| *found == name.as_bytes()).map(|(_, value)| value);
    match (values.next(), values.next()) {
        (_, Some(_)) => Err(InvalidScope::new(format!(
            "The request has multiple `{name}` cookies, possibly for different paths; send only one."
        ))),
        (value, None) => Ok(value.filter(|value| !value.is_empty())),
    }
}

/// Splits a cookie into its trimmed name and value. Returns `None` if there is no `=`.
fn split_cookie(pair: &[u8]) -> Option<(&[u8], &[u8])> {
    let equals = pair.iter().position(|byte| *byte == b'=')?;
    Some((pair[..equals].trim_ascii(), pair[equals + 1..].trim_ascii()))
}
