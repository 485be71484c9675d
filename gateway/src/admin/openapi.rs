//! Generates the OpenAPI document. Doc comments on handlers and JSON types become its descriptions.

use axum::Json;
use http::StatusCode;
use utoipa::openapi::path::Operation;
use utoipa::openapi::security::{HttpAuthScheme, HttpBuilder, SecurityScheme};
use utoipa::openapi::{Content, Ref, RefOr, ResponseBuilder};
use utoipa::{Modify, OpenApi, ToSchema};

use crate::admin::response::{ApiError, ErrorBody, PROBLEM_JSON};
use crate::admin::{bulk, health, maintenance, records, status};

#[derive(OpenApi)]
#[openapi(
    info(
        title = "oncekey admin API",
        version = "1",
        description = "Inspect and manage idempotency records. Every call under `/api` needs a bearer token.",
    ),
    paths(
        health::live, health::ready, health::metrics,
        records::list, records::show, records::resolve, records::purge, bulk::resolve, bulk::purge,
        maintenance::audit, maintenance::sweep, maintenance::stats, status::status, status::metrics,
        status::key_reuse, status::unmatched, document,
    ),
    components(schemas(ErrorBody)),
    security(("token" = [])),
    modifiers(&SharedDefinitions),
)]
struct ApiDoc;

/// Returns the OpenAPI document.
#[utoipa::path(
    get, path = "/api/v1/openapi.json", operation_id = "openapi",
    responses((status = 200, description = "This document.", body = Object)),
)]
pub(crate) async fn document() -> Json<utoipa::openapi::OpenApi> {
    Json(ApiDoc::openapi())
}

/// Responds to an unknown path with the list of documented ones.
pub(crate) async fn not_found() -> ApiError {
    let paths: Vec<_> = ApiDoc::openapi().paths.paths.into_keys().collect();
    ApiError::new(StatusCode::NOT_FOUND, format!("Available paths: / (the dashboard), {}.", paths.join(", ")))
}

/// Adds authentication and the common error responses, so that handlers need not repeat them.
struct SharedDefinitions;

impl Modify for SharedDefinitions {
    fn modify(&self, document: &mut utoipa::openapi::OpenApi) {
        let bearer = HttpBuilder::new()
            .scheme(HttpAuthScheme::Bearer)
            .description(Some("`admin.token` grants read-write access, and `admin.read_token` read-only access."));
        document.components.get_or_insert_default().add_security_scheme("token", SecurityScheme::Http(bearer.build()));
        for (path, item) in &mut document.paths.paths {
            for operation in [&mut item.get, &mut item.post, &mut item.delete].into_iter().flatten() {
                if path.starts_with("/api/") {
                    add_common_errors(operation);
                }
                add_error_bodies(operation);
            }
        }
    }
}

fn add_common_errors(operation: &mut Operation) {
    let mut add = |status: &str, description: &str| {
        let response = ResponseBuilder::new().description(description);
        operation.responses.responses.entry(status.to_owned()).or_insert(response.into());
    };
    add("401", "The token is missing or invalid.");
    add("403", "The token is read-only, or the request is not allowed without a token.");
    add("503", "The store is unavailable or the call timed out.");
    if operation.parameters.is_some() || operation.request_body.is_some() {
        add("400", "A parameter or the request body is invalid.");
    }
    if operation.request_body.is_some() {
        add("413", "The request body is too large.");
        add("415", "`Content-Type: application/json` is required.");
    }
}

/// Gives the problem schema to every response that was declared without a body. All such responses
/// are errors.
fn add_error_bodies(operation: &mut Operation) {
    for response in operation.responses.responses.values_mut() {
        if let RefOr::T(response) = response
            && response.content.is_empty()
        {
            let content = Content::new(Some(Ref::from_schema_name(ErrorBody::name())));
            response.content.insert(PROBLEM_JSON.to_owned(), RefOr::T(content));
        }
    }
}
