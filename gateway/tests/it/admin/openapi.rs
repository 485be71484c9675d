//! Checks the OpenAPI document against the actual routes and responses.

use std::collections::BTreeSet;

use http::Method;
use serde_json::{Map, Value, json};

use crate::admin::fixture::{Fixture, fixture};

async fn document(fixture: &Fixture) -> Value {
    let response = fixture.get("/api/v1/openapi.json").await;
    assert_eq!((response.status, response.headers["content-type"].to_str().unwrap()), (200, "application/json"));
    response.json()
}

/// Extracts the paths from the router's source code.
fn routed_paths() -> BTreeSet<&'static str> {
    let source = include_str!("../../../src/admin.rs");
    source.split(".route(\"").skip(1).map(|rest| rest.split('"').next().unwrap()).collect()
}

#[tokio::test]
async fn documented_routes_match_router() {
    let fixture = fixture().await;
    let document = document(&fixture).await;
    let paths = document["paths"].as_object().unwrap();
    assert_eq!(paths.keys().map(String::as_str).collect::<BTreeSet<_>>(), routed_paths());
    for (path, methods) in paths {
        let mut described: BTreeSet<_> = methods.as_object().unwrap().keys().map(|name| name.to_uppercase()).collect();
        if described.contains("GET") {
            described.insert("HEAD".to_owned());
        }
        let path = path.replace("{id}", "00000000-0000-8000-8000-000000000000");
        // No route supports PATCH, so the `Allow` header of the response lists the routed methods.
        let response = fixture.send(Method::PATCH, &path, "").await;
        assert_eq!(response.status, 405, "{path}");
        let allowed =
            response.headers["allow"].to_str().unwrap().split(',').map(|name| name.trim().to_owned()).collect();
        assert_eq!(described, allowed, "{path}");
    }
}

#[tokio::test]
async fn not_found_message_lists_every_route() {
    let fixture = fixture().await;
    let detail = fixture.get("/nowhere").await.detail();
    for path in routed_paths() {
        assert!(detail.contains(&format!("{path},")) || detail.contains(&format!("{path}.")), "{path}: {detail}");
    }
}

#[tokio::test]
async fn responses_match_schemas() {
    let fixture = fixture().await;
    let document = document(&fixture).await;
    let (completed, unknown) = (fixture.completed("k-1").await, fixture.unknown("k-2").await);
    fixture.processing("acc-2", "k-3").await;
    let record_path = format!("/api/v1/records/{completed}");
    let with_body = format!("{record_path}?body=true");
    let resolve = format!("/api/v1/records/{unknown}/resolve");
    let with_response =
        r#"{"all":true,"as":"completed","response":{"status":201,"headers":{"a":"1"},"trailers":[["b","2"]]}}"#;
    // Method, path in the document, requested URI, request body and expected status.
    let calls: [(Method, &str, &str, &str, u16); 25] = [
        (Method::GET, "/api/v1/records", "/api/v1/records", "", 200),
        (Method::GET, "/api/v1/records", "/api/v1/records?limit=0", "", 400),
        (Method::GET, "/api/v1/records/{id}", &record_path, "", 200),
        (Method::GET, "/api/v1/records/{id}", &with_body, "", 200),
        (Method::GET, "/api/v1/records/{id}", "/api/v1/records/17", "", 404),
        (Method::POST, "/api/v1/records/{id}/resolve", &resolve, r#"{"as":"failed","reason":"x"}"#, 200),
        (Method::POST, "/api/v1/records/{id}/resolve", &resolve, r#"{"as":"failed"}"#, 409),
        (Method::POST, "/api/v1/records/{id}/resolve", &resolve, "{}", 400),
        (Method::POST, "/api/v1/records/resolve", "/api/v1/records/resolve", r#"{"all":true,"as":"failed"}"#, 200),
        (Method::POST, "/api/v1/records/resolve", "/api/v1/records/resolve", r#"{"as":"failed"}"#, 400),
        (
            Method::POST,
            "/api/v1/records/purge",
            "/api/v1/records/purge",
            r#"{"filter":{"key":"k-2"},"dry_run":true}"#,
            200,
        ),
        (Method::POST, "/api/v1/records/purge", "/api/v1/records/purge", "{}", 400),
        (Method::DELETE, "/api/v1/records/{id}", &record_path, r#"{"reason":"x"}"#, 200),
        (Method::DELETE, "/api/v1/records/{id}", &record_path, "", 404),
        (Method::POST, "/api/v1/sweep", "/api/v1/sweep", "", 200),
        (Method::GET, "/api/v1/audit", "/api/v1/audit", "", 200),
        (Method::GET, "/api/v1/audit", "/api/v1/audit?limit=1", "", 200),
        (Method::GET, "/api/v1/status", "/api/v1/status", "", 200),
        (Method::GET, "/api/v1/metrics", "/api/v1/metrics?range=1h", "", 200),
        (Method::GET, "/api/v1/metrics", "/api/v1/metrics?range=25h", "", 400),
        (Method::GET, "/api/v1/unmatched", "/api/v1/unmatched", "", 200),
        (Method::GET, "/api/v1/key-reuse", "/api/v1/key-reuse", "", 200),
        (Method::POST, "/api/v1/records/resolve", "/api/v1/records/resolve", with_response, 200),
        (Method::GET, "/api/v1/stats", "/api/v1/stats", "", 200),
        (Method::GET, "/api/v1/openapi.json", "/api/v1/openapi.json", "", 200),
    ];
    for (method, path, uri, body, status) in calls {
        let response = fixture.send(method.clone(), uri, body).await;
        assert_eq!(response.status, status, "{method} {uri}: {}", response.text());
        let operation = &document["paths"][path][method.as_str().to_lowercase()];
        let content = operation["responses"][status.to_string()]["content"].as_object().expect(path);
        let (media_type, described) = content.iter().next().unwrap();
        assert_eq!(response.headers["content-type"], media_type.as_str(), "{method} {uri}");
        assert_valid(&document, &described["schema"], &response.json(), &format!("{method} {uri}"));
        if !body.is_empty() && status == 200 {
            let request_schema = &operation["requestBody"]["content"]["application/json"]["schema"];
            assert_valid(
                &document,
                request_schema,
                &serde_json::from_str(body).unwrap(),
                &format!("the body of {method} {path}"),
            );
        }
    }
}

/// Validates a value against the subset of JSON Schema that the document uses.
fn assert_valid(document: &Value, schema: &Value, value: &Value, context: &str) {
    if let Err(error) = validate(document, schema, value) {
        panic!("{context}: {error} in {value}");
    }
}

/// Unlike JSON Schema, also rejects members that the schema does not describe.
fn validate(document: &Value, schema: &Value, value: &Value) -> Result<(), String> {
    let described = described_members(document, schema, value)?;
    let is_free_form = *schema == json!({"type": "object"});
    match value.as_object().into_iter().flatten().find(|(name, _)| !described.contains(name)) {
        Some((name, _)) if !is_free_form => Err(format!("{name} is not described")),
        _ => Ok(()),
    }
}

/// Validates a value and returns the names of the members that `schema` describes.
fn described_members(document: &Value, schema: &Value, value: &Value) -> Result<Vec<String>, String> {
    if let Some(reference) = schema["$ref"].as_str() {
        let target = document.pointer(reference.trim_start_matches('#')).expect(reference);
        return described_members(document, target, value);
    }
    for keyword in ["allOf", "anyOf", "oneOf"] {
        if let Some(subschemas) = schema[keyword].as_array() {
            return validate_subschemas(document, keyword, subschemas, value);
        }
    }
    validate_type_and_enum(schema, value)?;
    match value {
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                let item_schema = schema["prefixItems"].get(index).unwrap_or(&schema["items"]);
                validate(document, item_schema, item)?;
            }
            Ok(Vec::new())
        }
        Value::Object(members) => validate_members(document, schema, members),
        _ => Ok(Vec::new()),
    }
}

/// Applies `allOf`, `anyOf` or `oneOf`. Returns the members that the matching subschemas describe.
fn validate_subschemas(
    document: &Value,
    keyword: &str,
    subschemas: &[Value],
    value: &Value,
) -> Result<Vec<String>, String> {
    let results: Vec<_> = subschemas.iter().map(|schema| described_members(document, schema, value)).collect();
    let matching = results.iter().filter(|result| result.is_ok()).count();
    let is_valid = match keyword {
        "allOf" => matching == subschemas.len(),
        "anyOf" => matching > 0,
        _ => matching == 1,
    };
    if !is_valid {
        return Err(format!("{keyword} is not satisfied: {results:?}"));
    }
    Ok(results.into_iter().filter_map(Result::ok).flatten().collect())
}

fn validate_type_and_enum(schema: &Value, value: &Value) -> Result<(), String> {
    let kind = match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_i64() || number.is_u64() => "integer",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    };
    let kinds = if schema["type"].is_array() { schema["type"].clone() } else { json!([schema["type"]]) };
    if !kinds.as_array().unwrap().contains(&json!(kind)) {
        return Err(format!("{value} is {kind}, not {kinds}"));
    }
    if schema["enum"].as_array().is_some_and(|allowed| !allowed.contains(value)) {
        return Err(format!("{value} is not one of {}", schema["enum"]));
    }
    Ok(())
}

/// Validates the members of an object and returns the names of those that `schema` describes.
fn validate_members(document: &Value, schema: &Value, members: &Map<String, Value>) -> Result<Vec<String>, String> {
    for required in schema["required"].as_array().into_iter().flatten() {
        if !members.contains_key(required.as_str().unwrap()) {
            return Err(format!("{required} is missing"));
        }
    }
    let mut described = Vec::new();
    for (name, member) in members {
        if let Some(schema) = schema["properties"].get(name).or(schema.get("additionalProperties")) {
            validate(document, schema, member).map_err(|error| format!("{name}: {error}"))?;
            described.push(name.clone());
        }
    }
    Ok(described)
}

#[tokio::test]
async fn validator_detects_schema_violations() {
    let document = document(&fixture().await).await;
    let schema = json!({"$ref": "#/components/schemas/BulkResult"});
    let valid = json!({"matched": 1, "changed": 1, "ids": ["a"], "has_more": false, "retry_message": "x"});
    assert_eq!(validate(&document, &schema, &valid), Ok(()));
    for (name, value) in [("matched", json!("1")), ("ids", json!([1])), ("has_more", Value::Null), ("extra", json!(1))]
    {
        let mut invalid = valid.clone();
        invalid[name] = value;
        assert!(validate(&document, &schema, &invalid).is_err(), "{invalid}");
    }
    let mut incomplete = valid;
    incomplete.as_object_mut().unwrap().remove("retry_message");
    assert!(validate(&document, &schema, &incomplete).is_err());
}
