//! Scope extraction (protocol rules S1 and S2).

use std::borrow::Cow;
use std::fmt;
use std::sync::{Arc, Once};

use futures_util::future::BoxFuture;
use http::header::{AUTHORIZATION, COOKIE};
use http::{HeaderMap, HeaderName, request};
use oncekey_core::problem::{Code, Problem};
use oncekey_core::{Scope, ScopeError, ScopeSource, normalize_path};

use crate::route::original_uri;

/// Determines the scope of a request: the account or user that its key belongs to.
///
/// Callers with the same scope can receive each other's responses, so derive it from an
/// authenticated identity. A keyed request without a scope gets `scope-missing`.
/// Its status is 401 if a source is named `authorization` or `jwt:CLAIM`, and 400 otherwise.
///
/// Each extractor has a source name, which is part of the record's identity. Changing the name, or
/// switching to another kind of extractor, lets retries of earlier requests execute again.
///
/// ```
/// # use oncekey_tower::ScopeExtractor;
/// /// Inserted into the request extensions by the authentication middleware.
/// #[derive(Clone)]
/// struct User {
///     account_id: u64,
/// }
///
/// let scope = ScopeExtractor::extension("account", |user: &User| user.account_id.to_string())
///     .or(ScopeExtractor::authorization());
/// assert!(scope.sources().eq(["account", "authorization"]));
/// ```
#[derive(Clone)]
pub struct ScopeExtractor {
    sources: Vec<Source>,
}

#[derive(Clone)]
struct Source {
    name: Arc<str>,
    extract: Arc<ExtractFn>,
    /// The header of an `auth:` source.
    auth_header: Option<HeaderName>,
    refresh: Option<Arc<RefreshFn>>,
    /// Whether the value is the same whoever sends the request, as with `static:` and `path`.
    is_public: bool,
}

/// A request extension with the headers of the authentication service's 2xx response.
#[derive(Clone)]
pub(crate) struct AuthHeaders(pub(crate) HeaderMap);

type ExtractFn = dyn Fn(&request::Parts) -> Result<Option<String>, InvalidScope> + Send + Sync;

type RefreshFn = dyn Fn(&request::Parts) -> Option<BoxFuture<'static, ()>> + Send + Sync;

/// An error from a [`ScopeExtractor`], which is returned to the client.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", .0.detail)]
pub struct InvalidScope(Problem);

impl InvalidScope {
    /// Creates a 400 `scope-invalid`. `detail` is sent to the client, so it should explain the fix and must
    /// not contain credentials.
    pub fn new(detail: impl Into<String>) -> Self {
        Self(Problem::with_detail(Code::ScopeInvalid, detail))
    }

    /// Creates a 401 `scope-invalid` for a rejected credential, such as an expired token.
    ///
    /// The client should reuse its key (`retry` is `same-key`). The request is valid with a
    /// fresh credential and may be a retry of one that already executed.
    pub fn credential(detail: impl Into<String>) -> Self {
        Self(Self::new(detail).0.unauthorized())
    }

    /// Creates a 503 `auth-unavailable` for a credential that cannot be checked at the moment.
    pub fn unavailable() -> Self {
        Self(Problem::new(Code::AuthUnavailable))
    }
}

impl ScopeExtractor {
    /// The extractor of a route that has not been given one. It never finds a scope.
    pub(crate) const UNSET: Self = Self { sources: Vec::new() };

    /// Reads the scope from a request extension of type `T`, which earlier middleware must insert.
    pub fn extension<T, F>(source: &str, value: F) -> Self
    where
        T: Send + Sync + 'static,
        F: Fn(&T) -> String + Send + Sync + 'static,
    {
        Self::new(source, move |head| Ok(head.extensions.get().map(&value)))
    }

    /// Reads the scope from a header without authenticating it. Use this only behind a proxy that
    /// sets the header and discards any value sent by the client.
    ///
    /// ```
    /// # use oncekey_tower::ScopeExtractor;
    /// let scope = ScopeExtractor::trusted_header("x-account-id");
    /// assert!(scope.sources().eq(["header:X-Account-Id"]));
    /// ```
    ///
    /// # Panics
    ///
    /// Panics if `name` is not a valid header name.
    pub fn trusted_header(name: &str) -> Self {
        ScopeSource::Header(header_name(name)).into()
    }

    /// Uses the SHA-256 of a header that holds a long-lived credential, such as `X-Api-Key`.
    ///
    /// # Panics
    ///
    /// Panics if `name` is not a valid header name.
    pub fn secret_header(name: &str) -> Self {
        ScopeSource::SecretHeader(header_name(name)).into()
    }

    /// Reads the scope from a header of the [`ForwardAuth`](crate::ForwardAuth) response. If the
    /// header is missing, the request is rejected without trying any fallback.
    ///
    /// The layer removes the client's copy of this header from every request, on every path. The inner
    /// service receives the verified value with keyed requests.
    ///
    /// # Panics
    ///
    /// Panics if `name` is not a valid header name.
    pub fn auth_header(name: &str) -> Self {
        ScopeSource::Auth(header_name(name)).into()
    }

    /// Uses the SHA-256 of the `Authorization` header. The scheme's case and the spaces after it are ignored.
    ///
    /// This suits long-lived API keys. A retry with a refreshed token has a different scope and
    /// executes again. A credential that is signed anew for each request, as with AWS SigV4, is rejected.
    pub fn authorization() -> Self {
        ScopeSource::Authorization.into()
    }

    /// Like [`authorization`](Self::authorization), with a separate scope for each connected account
    /// that the caller names in `Stripe-Account` or `Stripe-Context`.
    pub fn stripe() -> Self {
        Self::from(ScopeSource::StripeAccount).or(Self::authorization())
    }

    /// Gives every request the same scope. Use this only if all clients trust each other.
    ///
    /// # Panics
    ///
    /// Panics if `value` is empty, exceeds 255 characters or contains a control character.
    pub fn fixed(value: &str) -> Self {
        if let Err(error) = Scope::new("static", value) {
            panic!("invalid fixed scope {value:?}: {error}");
        }
        ScopeSource::Static(value.into()).into()
    }

    /// Creates a custom extractor. It runs for every keyed request before the body is read, and
    /// must not block.
    ///
    /// `extract` returns `None` or an empty string if it finds no scope. The request is rejected if
    /// it returns an error, more than 255 characters, or a control character.
    ///
    /// ```
    /// # use oncekey_tower::{InvalidScope, ScopeExtractor};
    /// # struct Session { user_id: String, expired: bool }
    /// let scope = ScopeExtractor::new("session", |head| match head.extensions.get::<Session>() {
    ///     Some(session) if session.expired => Err(InvalidScope::credential("Sign in again.")),
    ///     session => Ok(session.map(|session| session.user_id.clone())),
    /// });
    /// ```
    pub fn new<F>(source: &str, extract: F) -> Self
    where
        F: Fn(&request::Parts) -> Result<Option<String>, InvalidScope> + Send + Sync + 'static,
    {
        let (name, extract) = (source.into(), Arc::new(extract));
        Self { sources: vec![Source { name, extract, auth_header: None, refresh: None, is_public: false }] }
    }

    /// Lets this extractor load what it needs to check a credential, such as a new signing key.
    ///
    /// `refresh` is called if a keyed request has no valid scope. If it returns a future, the request
    /// waits for it, and its scope is extracted once more. The future must limit its own duration.
    #[must_use]
    #[doc(hidden)]
    pub fn with_refresh<F>(mut self, refresh: F) -> Self
    where
        F: Fn(&request::Parts) -> Option<BoxFuture<'static, ()>> + Send + Sync + 'static,
    {
        if let Some(source) = self.sources.last_mut() {
            source.refresh = Some(Arc::new(refresh));
        }
        self
    }

    pub(crate) fn refresh(&self, head: &request::Parts) -> Option<BoxFuture<'static, ()>> {
        self.sources.iter().find_map(|source| source.refresh.as_ref()?(head))
    }

    /// Tries `fallback` if this extractor finds no scope. Equal values from different sources are
    /// different scopes.
    #[must_use]
    pub fn or(mut self, fallback: Self) -> Self {
        self.sources.extend(fallback.sources);
        self
    }

    /// Returns the source names, in the order they are tried.
    #[doc(hidden)]
    pub fn sources(&self) -> impl Iterator<Item = &str> {
        self.sources.iter().map(|source| &*source.name)
    }

    pub(crate) fn auth_headers(&self) -> impl Iterator<Item = &HeaderName> {
        self.sources.iter().filter_map(|source| source.auth_header.as_ref())
    }

    /// Returns whether every source tells callers apart.
    pub(crate) fn identifies_caller(&self) -> bool {
        !self.sources.iter().any(|source| source.is_public)
    }

    pub(crate) fn is_unset(&self) -> bool {
        self.sources.is_empty()
    }

    /// Returns the scope from the first source that has one.
    pub(crate) fn extract(&self, head: &request::Parts) -> Result<Scope, Problem> {
        for Source { name, extract, auth_header, .. } in &self.sources {
            let value = extract(head).map_err(|InvalidScope(problem)| problem)?;
            match value.map(|value| Scope::new(name, &value)) {
                // Do not fall back from an `auth:` source. The caller would get a different scope,
                // possibly from a header that it controls.
                None | Some(Err(ScopeError::Empty)) if auth_header.is_some() => {
                    return Err(Problem::scope_missing([&**name]).retry_with_same_key());
                }
                None | Some(Err(ScopeError::Empty)) => {}
                Some(Ok(scope)) => return Ok(scope),
                Some(Err(error)) => return Err(Problem::scope_invalid(name, error)),
            }
        }
        let missing = Problem::scope_missing(self.sources());
        let expects_token = self.sources().any(|source| source == "authorization" || source.starts_with("jwt:"));
        Err(if expects_token { missing.unauthorized() } else { missing })
    }
}

/// Chains extractors with [`or`](Self::or).
impl FromIterator<Self> for ScopeExtractor {
    fn from_iter<I: IntoIterator<Item = Self>>(extractors: I) -> Self {
        extractors.into_iter().fold(Self::UNSET, Self::or)
    }
}

impl fmt::Debug for ScopeExtractor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.sources()).finish()
    }
}

#[doc(hidden)]
impl From<ScopeSource> for ScopeExtractor {
    fn from(source: ScopeSource) -> Self {
        let name = source.to_string().into();
        let auth_header = if let ScopeSource::Auth(name) = &source { Some(name.clone()) } else { None };
        let is_public = matches!(source, ScopeSource::Static(_) | ScopeSource::Path);
        let extract = Arc::new(move |head: &request::Parts| match &source {
            ScopeSource::Header(name) => header(&head.headers, name, &source),
            ScopeSource::SecretHeader(name) => credential(&head.headers, name),
            ScopeSource::Auth(name) => {
                head.extensions.get().map_or(Ok(None), |AuthHeaders(headers)| header(headers, name, &source))
            }
            ScopeSource::Cookie(name) => Ok(cookie(&head.headers, name)?.map(Scope::digest)),
            ScopeSource::Authorization => credential(&head.headers, &AUTHORIZATION),
            ScopeSource::Static(value) => Ok(Some(value.to_string())),
            ScopeSource::Path => Ok(Some(path(head))),
            ScopeSource::StripeAccount => stripe_account(head),
        });
        Self { sources: vec![Source { name, extract, auth_header, refresh: None, is_public }] }
    }
}

fn header_name(name: &str) -> HeaderName {
    name.parse().unwrap_or_else(|_| panic!("invalid header name {name:?}"))
}

fn header(headers: &HeaderMap, header_name: &HeaderName, source: &ScopeSource) -> Result<Option<String>, InvalidScope> {
    let Some(value) = single_header(headers, header_name)? else { return Ok(None) };
    let text = std::str::from_utf8(&value).map_err(|_| {
        InvalidScope::new(Problem::scope_invalid(&source.to_string(), ScopeError::InvalidCharacter).detail)
    })?;
    Ok(Some(text.to_owned()))
}

fn credential(headers: &HeaderMap, name: &HeaderName) -> Result<Option<String>, InvalidScope> {
    Ok(single_header(headers, name)?.filter(|value| !value.is_empty()).map(|value| Scope::digest(&value)))
}

/// Respells a credential as `Scheme parameters`. Servers ignore the scheme's case and the spaces after it
/// (RFC 9110, section 11), so a retry that differs in them comes from the same caller.
fn canonical_credential(value: &[u8]) -> Cow<'_, [u8]> {
    // A value without a space is an API key, whose case matters.
    let Some(end) = value.iter().position(u8::is_ascii_whitespace) else { return value.into() };
    let mut canonical = [&value[..end], b" ", value[end..].trim_ascii_start()].concat();
    canonical[..end].make_ascii_lowercase();
    canonical[0].make_ascii_uppercase();
    canonical.into()
}

/// Returns whether an `Authorization` value differs in every request: it has a signature or a nonce among
/// its parameters, or belongs to a scheme that is known to sign requests.
fn is_signed_per_request(credential: &[u8]) -> bool {
    const SIGNING_SCHEMES: [&str; 8] =
        ["acs", "aws", "digest", "negotiate", "ntlm", "oss", "sharedkey", "sharedkeylite"];
    let credential = String::from_utf8_lossy(credential).to_ascii_lowercase();
    let Some((scheme, parameters)) = credential.trim().split_once(' ') else { return false };
    let mut names =
        parameters.split([',', ';', '&']).filter_map(|parameter| parameter.trim_end_matches('=').split_once('='));
    let is_signature = |(name, _): (&str, _)| ["signature", "nonce"].iter().any(|end| name.trim_end().ends_with(end));
    SIGNING_SCHEMES.contains(&scheme) || scheme.contains("hmac") || names.any(is_signature)
}

/// Returns the normalized path, or its digest if the path is not a valid scope.
fn path(head: &request::Parts) -> String {
    let path = normalize_path(original_uri(head).path());
    if Scope::new("path", &path).is_ok() { path.into_owned() } else { Scope::digest(path.as_bytes()) }
}

fn stripe_account(head: &request::Parts) -> Result<Option<String>, InvalidScope> {
    let value = |name| single_header(&head.headers, &HeaderName::from_static(name)).map(Option::unwrap_or_default);
    let authorization = value("authorization")?;
    let account = value("stripe-account")?;
    let context = value("stripe-context")?;
    if authorization.is_empty() || (account.is_empty() && context.is_empty()) {
        return Ok(None);
    }
    // Header values cannot contain the separator.
    Ok(Some(Scope::digest(&[authorization, account, context].join(&b'\n'))))
}

/// Returns a header's value in its canonical spelling. Rejects a repeated header, even if the values are equal,
/// and a credential that a retry cannot repeat.
fn single_header<'a>(headers: &'a HeaderMap, header_name: &HeaderName) -> Result<Option<Cow<'a, [u8]>>, InvalidScope> {
    let mut values = headers.get_all(header_name).iter().map(|value| value.as_bytes().trim_ascii());
    // Headers such as `Proxy-Authorization` have the same syntax as `Authorization`.
    let has_scheme = header_name.as_str().ends_with("authorization");
    let first = values.next().map(|value| if has_scheme { canonical_credential(value) } else { value.into() });
    match (first, values.next()) {
        (_, Some(_)) => {
            Err(InvalidScope::new(format!("The request has multiple `{header_name}` headers; send only one.")))
        }
        (Some(value), None) if has_scheme && is_signed_per_request(&value) => {
            static WARNING: Once = Once::new();
            WARNING.call_once(|| {
                tracing::warn!(
                    "rejecting credentials that are signed for each request, because each retry would have a new \
                     scope; use forward authentication (`auth.url` and an `auth:HEADER` scope) to identify the caller"
                );
            });
            Err(InvalidScope::new(
                "This credential differs in every request, so it cannot identify the caller of a retry.",
            ))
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
