//! Checks the OpenAPI document against the actual routes and responses.

use std::collections::BTreeSet;

use http::Method;
use serde_json::{Value, json};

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

fn assert_valid(document: &Value, schema: &Value, value: &Value, context: &str) {
    if let Err(error) = validate(document, schema, value) {
        panic!("{context}: {error} in {value}");
    }
}

/// Validates a value against a schema that may refer to the document's components. It also rejects members that the
/// schema does not declare. JSON Schema allows those, so an undocumented member would otherwise go unnoticed.
fn validate(document: &Value, schema: &Value, value: &Value) -> Result<(), String> {
    let mut root = schema.clone();
    close(&mut root);
    root["components"] = document["components"].clone();
    root["components"]["schemas"].as_object_mut().unwrap().values_mut().for_each(close_nested);

    let (mut compiler, mut schemas) = (boon::Compiler::new(), boon::Schemas::new());
    compiler.add_resource("urn:oncekey:openapi", root).unwrap();
    let index = compiler.compile("urn:oncekey:openapi", &mut schemas).unwrap();
    schemas.validate(value, index).map_err(|error| format!("{error:#}"))
}

/// Makes the schema of a whole value reject undeclared members, unless it describes a free-form object.
fn close(schema: &mut Value) {
    if schema.is_object() && *schema != json!({"type": "object"}) {
        schema["unevaluatedProperties"] = json!(false);
        close_nested(schema);
    }
}

/// Closes the schemas of a value's members and items, but leaves `schema` itself open. It may be one part of an
/// `allOf`, and would then reject the members that the other parts declare.
fn close_nested(schema: &mut Value) {
    for (keyword, content) in schema.as_object_mut().unwrap() {
        match keyword.as_str() {
            "properties" => content.as_object_mut().unwrap().values_mut().for_each(close),
            "prefixItems" => content.as_array_mut().unwrap().iter_mut().for_each(close),
            "items" | "additionalProperties" => close(content),
            "allOf" | "anyOf" | "oneOf" => content.as_array_mut().unwrap().iter_mut().for_each(close_nested),
            _ => {}
        }
    }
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

#[tokio::test]
async fn validator_detects_undeclared_members_at_any_depth() {
    let fixture = fixture().await;
    let document = document(&fixture).await;
    let record = fixture.get(&format!("/api/v1/records/{}?body=true", fixture.completed("k-1").await)).await.json();
    let response = &document["paths"]["/api/v1/records/{id}"]["get"]["responses"]["200"];
    let schema = &response["content"]["application/json"]["schema"];
    assert_eq!(validate(&document, schema, &record), Ok(()));
    // These are an object that combines two schemas, an item of an array and an optional member.
    for pointer in ["", "/history/0", "/response"] {
        let mut invalid = record.clone();
        invalid.pointer_mut(pointer).expect(pointer)["extra"] = json!(1);
        assert!(validate(&document, schema, &invalid).is_err(), "{invalid}");
    }
}
