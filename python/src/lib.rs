//! Binds the pure functions of `oncekey-core` as the Python module `oncekey._core`.
//!
//! Python does all I/O. `oncekey/_core.pyi` documents the module. Invalid input raises `ValueError`.

#![allow(clippy::needless_pass_by_value, reason = "PyO3 converts Python sequences to owned values")]

#[pyo3::pymodule]
mod _core {
    use http::{HeaderMap, HeaderName, HeaderValue};
    use oncekey_core::fingerprint::{Body, Field, RequestParts};
    use oncekey_core::policy::RecordingPolicy;
    use oncekey_core::problem::{Code, ProblemFormat, Profile};
    use oncekey_core::sql::{self, Schema};
    use oncekey_core::{Fingerprint, Key, KeyError, KeyFormat, Namespace, Problem, Recipe, RecordId, Scope};
    use pyo3::prelude::*;
    use pyo3::pybacked::PyBackedBytes;

    #[pymodule_export]
    const VERSION: &str = env!("CARGO_PKG_VERSION");

    #[pymodule_export]
    const SCHEMA_VERSION: u32 = sql::VERSION;

    fn invalid(error: impl ToString) -> PyErr {
        pyo3::exceptions::PyValueError::new_err(error.to_string())
    }

    #[pyfunction]
    fn parse_key(lines: Vec<PyBackedBytes>) -> PyResult<String> {
        let [line] = lines.as_slice() else { return Err(invalid(KeyError::Repeated)) };
        Ok(Key::parse(line, KeyFormat::Any).map_err(invalid)?.as_str().to_owned())
    }

    #[pyfunction]
    fn check_key(key: &str) -> PyResult<()> {
        Key::from_decoded(key).map(drop).map_err(invalid)
    }

    #[pyfunction]
    fn check_scope(scope: &str) -> PyResult<()> {
        Scope::new(sql::SCOPE_SOURCE, scope).map(drop).map_err(invalid)
    }

    #[pyfunction]
    fn check_namespace(namespace: &str) -> PyResult<()> {
        namespace.parse::<Namespace>().map(drop).map_err(invalid)
    }

    #[pyfunction]
    fn recipe(ignore: Vec<String>, headers: Vec<String>) -> PyResult<String> {
        let ignore: Result<Vec<Field>, _> = ignore.iter().map(|field| field.parse()).collect();
        let headers: Result<Vec<HeaderName>, _> = headers.iter().map(|name| name.parse()).collect();
        let recipe = Recipe::new(&headers.map_err(invalid)?).map_err(invalid)?;
        Ok(recipe.with_ignored(ignore.map_err(invalid)?).to_string())
    }

    #[pyfunction]
    fn fingerprint(
        recipe: &str,
        method: &str,
        path: &str,
        query: &str,
        headers: Vec<(PyBackedBytes, PyBackedBytes)>,
        body: &[u8],
        max_size: u64,
    ) -> PyResult<Option<Vec<u8>>> {
        let mut header_map = HeaderMap::new();
        for (name, value) in &headers {
            let name = HeaderName::from_bytes(name).map_err(invalid)?;
            header_map.try_append(name, HeaderValue::from_bytes(value).map_err(invalid)?).map_err(invalid)?;
        }
        let Ok(body) = Body::decode(&header_map, body, max_size) else { return Ok(None) };
        let method = method.parse().map_err(invalid)?;
        let request = RequestParts { method: &method, path, query: Some(query), headers: &header_map, body: &body };
        Ok(Some(Fingerprint::compute(&request, &recipe.parse().map_err(invalid)?).digest().to_vec()))
    }

    /// A status, a media type, a body, and whether the response needs `Retry-After`.
    type Rendered = (u16, &'static str, Vec<u8>, bool);

    #[pyfunction]
    fn problem(code: &str, profile: &str, detail: Option<String>, operation_id: Option<&str>) -> PyResult<Rendered> {
        let code = Code::ALL.into_iter().find(|known| known.as_str() == code).ok_or_else(|| invalid("unknown code"))?;
        let profile = Profile::ALL.into_iter().find(|known| known.name() == profile);
        let format = ProblemFormat::new(profile.ok_or_else(|| invalid("unknown profile"))?);
        let mut problem = detail.map_or_else(|| Problem::new(code), |detail| Problem::with_detail(code, detail));
        problem.operation_id = operation_id.map(str::parse).transpose().map_err(invalid)?;
        let body = problem.body(&format, None);
        Ok((format.status(code).as_u16(), problem.media_type(&format), body, problem.is_transient))
    }

    #[pyfunction]
    fn unrecorded_statuses() -> Vec<u16> {
        let policy = RecordingPolicy::default();
        policy.release_status.codes().chain(policy.retry_status.codes()).filter(|code| *code < 500).collect()
    }

    #[pyfunction]
    fn derive_key(operation_id: &str, name: &str) -> PyResult<String> {
        Ok(operation_id.parse::<RecordId>().map_err(invalid)?.step_key(name))
    }

    #[pyfunction]
    fn qualify(schema: &str, statement: &str) -> PyResult<String> {
        Ok(schema.parse::<Schema>().map_err(invalid)?.qualify(statement).into_owned())
    }

    #[pyfunction]
    fn install_statement(schema: &str) -> PyResult<String> {
        Ok(schema.parse::<Schema>().map_err(invalid)?.install_statement())
    }
}
