//! Fingerprint and recipe tests that supplement the cases in `tests/vectors/fingerprint.json`.
//!
//! A recipe is the encoding version and the route settings used to compute a fingerprint. It is stored
//! as text such as `v3 headers=x-a ignore=/a`, or `sealed HEX` if encrypted. A raw body is one that is
//! hashed as bytes, without being parsed.

use http::{HeaderMap, HeaderName, HeaderValue, Method};
use oncekey_core::fingerprint::{Body, Field, RecipeError, RequestParts};
use oncekey_core::{Fingerprint, Recipe};
use proptest::prelude::*;

use crate::{assert_all_distinct, headers};

pub(crate) const MAX_BODY: u64 = 1024 * 1024;

pub(crate) fn hash_request(lines: &[(&'static str, &str)], body: &[u8], recipe: &Recipe) -> Fingerprint {
    let headers = headers(lines);
    let body = &Body::decode(&headers, body, MAX_BODY).unwrap();
    let request = RequestParts { method: &Method::POST, path: "/orders", query: None, headers: &headers, body };
    Fingerprint::compute(&request, recipe)
}

pub(crate) fn hash_body(lines: &[(&'static str, &str)], body: &str) -> Fingerprint {
    hash_request(lines, body.as_bytes(), &Recipe::default())
}

fn hash_query(query: Option<&str>) -> Fingerprint {
    hash_query_with(query, &Recipe::default())
}

pub(crate) fn hash_query_with(query: Option<&str>, recipe: &Recipe) -> Fingerprint {
    let headers = HeaderMap::new();
    let body = &Body::decode(&headers, b"", MAX_BODY).unwrap();
    let request = RequestParts { method: &Method::POST, path: "/", query, headers: &headers, body };
    Fingerprint::compute(&request, recipe)
}

/// Detects JSON parsing by checking whether whitespace is ignored.
fn is_parsed_as_json(lines: &[(&'static str, &str)]) -> bool {
    hash_body(lines, "[1]") == hash_body(lines, "[ 1 ]")
}

pub(crate) const JSON: (&str, &str) = ("content-type", "application/json");

/// Hashes one request that uses every part, and one with a raw body.
fn digests(version: &str) -> [String; 2] {
    let headers = headers(&[("content-type", "Application/JSON; charset=utf-8"), ("x-region", "eu"), ("x-region", "")]);
    let body = Body::decode(&headers, br#"{"b":[-12.50,"\u00e9\n",true],"a":{}}"#, MAX_BODY).unwrap();
    let request = RequestParts {
        method: &Method::PUT,
        path: "/a%20b",
        query: Some("b=%FF&a=1&&a=+&c"),
        headers: &headers,
        body: &body,
    };
    let recipe: Recipe = format!("{version} headers=x-none,x-region").parse().unwrap();
    [Fingerprint::compute(&request, &recipe), hash_request(&[], b"\x00raw", &version.parse().unwrap())]
        .map(|digest| digest.to_string())
}

/// Fingerprints are stored, so these digests must not change. They were computed independently of this crate.
#[test]
fn encodings_are_stable() {
    assert_eq!(
        digests("v3"),
        [
            "67db3391b0a505c5083d51bcafe9e5c70f8fdda9f267225924ed6c0f4160c0d9",
            "d9e568b17144a51f49f6e610a621c8f4d2ae60fd660866478f489fa819f9ca90"
        ]
    );
    let form = [("content-type", "application/x-www-form-urlencoded")];
    assert_eq!(
        hash_body(&form, "b=1&a=2&a").to_string(),
        "baab4b1bae74f950487b043837ef9838b291c62186ab93a4d81b676b5fbe64c1"
    );
    let multipart = b"--b\r\nContent-Disposition: form-data; name=note\r\n\r\nhi\r\n--b\r\n\
        Content-Disposition: form-data; name=\"file\"; filename=\"a.bin\"; filename*=utf-8''a.bin\r\n\
        Content-Type: image/PNG; x=y\r\n\r\n\0\xff\r\n\r\n--b--\r\n";
    assert_eq!(
        hash_request(&[("content-type", "multipart/form-data; boundary=b")], multipart, &Recipe::default()).to_string(),
        "5e701d2a551a6da555b3def19a2aa68378b59c2e2d12a589b1336f4a656da1d1"
    );
    let undecodable = [("content-type", "multipart/form-data; boundary=b"), ("content-encoding", "gzip")];
    assert_eq!(
        hash_body(&undecodable, "--b").to_string(),
        "52dff174eff5ecebddc6bae8aada5a6992addfd5c9804bef73a925128cc20d6e"
    );
}

#[test]
fn trailing_slash_is_removed_except_from_the_root() {
    assert_eq!(["/a/", "/a", "/"].map(oncekey_core::without_trailing_slash), ["/a", "/a", "/"]);
}

#[test]
fn absent_empty_and_repeated_content_types_differ() {
    let cases: [&[(&str, &str)]; 6] = [
        &[],
        &[("content-type", "")],
        &[JSON],
        &[JSON, JSON],
        &[JSON, ("content-type", "text/plain")],
        &[("content-type", "text/plain"), JSON],
    ];
    assert_all_distinct(&cases.map(|headers| hash_body(headers, "{}")));
    assert_eq!(hash_body(&[("content-type", "")], "{}"), hash_body(&[("content-type", " ; a=b")], "{}"));
}

#[test]
fn json_parsing_requires_single_json_content_type() {
    for media_type in [
        "application/json",
        "APPLICATION/JSON",
        " application/json ; charset=x",
        "application/vnd.api+json",
        "a/b+JSON;v=1",
    ] {
        assert!(is_parsed_as_json(&[("content-type", media_type)]), "{media_type}");
    }
    for media_type in [
        "",
        "text/json",
        "application/json5",
        "application/jsonp",
        "application/json-seq",
        "application/json, text/plain",
    ] {
        assert!(!is_parsed_as_json(&[("content-type", media_type)]), "{media_type}");
    }
    assert!(!is_parsed_as_json(&[]));
    assert!(!is_parsed_as_json(&[JSON, JSON]));
}

#[test]
fn undecodable_body_is_raw_and_identity_is_ignored() {
    for coding in ["identity", "Identity", "", "identity, identity", " identity ,"] {
        assert!(is_parsed_as_json(&[JSON, ("content-encoding", coding)]), "{coding}");
        assert_eq!(hash_body(&[JSON, ("content-encoding", coding)], "{}"), hash_body(&[JSON], "{}"), "{coding}");
    }
    for coding in ["gzip", "br", "identity, gzip", "unheard-of"] {
        assert!(!is_parsed_as_json(&[JSON, ("content-encoding", coding)]), "{coding}");
    }
    assert!(!is_parsed_as_json(&[JSON, ("content-encoding", "identity"), ("content-encoding", "gzip")]));
}

#[test]
fn selected_header_values_are_hashed_in_order() {
    let recipe = Recipe::new(&[HeaderName::from_static("x-a"), HeaderName::from_static("x-b")]).unwrap();
    let cases: [&[(&str, &str)]; 9] = [
        &[],
        &[("x-a", "")],
        &[("x-a", "1")],
        &[("x-b", "1")],
        &[("x-a", "1"), ("x-a", "2")],
        &[("x-a", "2"), ("x-a", "1")],
        &[("x-a", "1, 2")],
        &[("x-a", "1"), ("x-a", "")],
        &[("x-a", "1"), ("x-b", "2")],
    ];
    assert_all_distinct(&cases.map(|headers| hash_request(headers, b"", &recipe)));
    assert_eq!(
        hash_request(&[("x-a", "1"), ("x-b", "2")], b"", &recipe),
        hash_request(&[("x-b", "2"), ("x-c", "3"), ("x-a", "1")], b"", &recipe)
    );
}

#[test]
fn recipe_sorts_headers_and_rejects_authorization() {
    let [a, b] = ["x-a", "x-b"].map(HeaderName::from_static);
    let recipe = Recipe::new(&[b.clone(), a.clone(), b.clone()]).unwrap();
    assert_eq!(recipe, Recipe::new(&[a, b]).unwrap());
    assert_eq!(recipe.to_string(), "v3 headers=x-a,x-b");
    assert_eq!(Recipe::new(&[http::header::AUTHORIZATION]), Err(RecipeError::Authorization));
}

#[test]
fn recipe_parses_only_canonical_text() {
    for stored in [
        "v3 headers=x-a",
        "v3 headers=x-a,x-b",
        "v3 ignore=/a",
        "v3",
        "v3 ignore=/a,form%3Acsrf,query%3Aa%20b",
        "v3-no-payload headers=x-a",
        "v3 ignore=/,/a,/a/0,/a%20b%2C%25%3D/~1",
        "v3 headers=x-a,x-b ignore=/a",
        "sealed 00",
        "sealed 0aff",
    ] {
        assert_eq!(stored.parse::<Recipe>().unwrap().to_string(), stored);
    }
    for invalid in [
        "",
        "v",
        "v1",
        "v2",
        "v4",
        "v10",
        "v3 ",
        "v3 headers=",
        "sealed +1",
        "v3 ignore=/%+1",
        "v3 headers=a,",
        "v3 headers=a b",
        "V3",
        "v3 headers=b,a",
        "v3 headers=A",
        "v3 headers=a headers=a",
        "v3 ignore=",
        "v3 ignore=a",
        "v3 ignore=/a,",
        "v3 ignore=/b,/a",
        "v3 ignore=/a,/a",
        "v3 ignore=/%61",
        "v3 ignore=/%2c",
        "v3 ignore=/%+1",
        "v3 ignore=/%",
        "v3 ignore=/%FF",
        "v3 ignore=/é",
        "v3 ignore=/~2",
        "v3 ignore=/a headers=a",
        "v3 other=/a",
        "v3  ",
        "sealed",
        "sealed ",
        "sealed 0",
        "sealed 0A",
        "sealed +1",
        "sealed é0",
        "sealed 00 headers=a",
    ] {
        assert_eq!(invalid.parse::<Recipe>(), Err(RecipeError::Unknown(invalid.to_owned())));
    }
    assert_eq!("v3 headers=authorization".parse::<Recipe>(), Err(RecipeError::Authorization));
}

#[test]
fn empty_query_matches_absent_query() {
    for query in ["", "&", "&&"] {
        assert_eq!(hash_query(Some(query)), hash_query(None), "{query}");
    }
    assert_ne!(hash_query(Some("=")), hash_query(None));
}

/// Generates decoded pairs of arbitrary bytes, biased toward repeated names.
fn pairs() -> impl Strategy<Value = Vec<(Vec<u8>, Vec<u8>)>> {
    let bytes = prop::collection::vec(prop_oneof![prop::sample::select(b"ab &=+%\xff\0".to_vec()), any::<u8>()], 0..3);
    prop::collection::vec((bytes.clone(), bytes), 0..5)
}

/// Renders `pairs` as a query, using `choices` to vary how each byte is escaped.
fn render(pairs: &[(Vec<u8>, Vec<u8>)], choices: &[u8]) -> String {
    let mut picks = choices.iter().cycle();
    let mut render_bytes = |bytes: &[u8]| {
        bytes.iter().fold(String::new(), |text, byte| match (picks.next().unwrap() % 3, byte) {
            (0, b' ') => text + "+",
            (1, byte) if byte.is_ascii_alphanumeric() => text + &char::from(*byte).to_string(),
            (2, byte) => text + &format!("%{byte:02x}"),
            (_, byte) => text + &format!("%{byte:02X}"),
        })
    };
    // Always write `=`, or a pair of empty strings would disappear.
    let pairs = pairs.iter().map(|(name, value)| format!("{}={}", render_bytes(name), render_bytes(value)));
    pairs.collect::<Vec<_>>().join("&")
}

fn sorted(mut pairs: Vec<(Vec<u8>, Vec<u8>)>) -> Vec<(Vec<u8>, Vec<u8>)> {
    pairs.sort_by(|a, b| a.0.cmp(&b.0));
    pairs
}

proptest! {
    #[test]
    fn queries_match_iff_pairs_match(
        left in pairs(), right in pairs(), choices in prop::array::uniform2(prop::collection::vec(any::<u8>(), 1..40))
    ) {
        let left_hash = hash_query(Some(&render(&left, &choices[0])));
        let right_hash = hash_query(Some(&render(&right, &choices[1])));
        prop_assert_eq!(left_hash == right_hash, sorted(left) == sorted(right));
    }

    #[test]
    fn query_name_order_and_escaping_are_ignored(
        sent in pairs(), choices in prop::array::uniform2(prop::collection::vec(any::<u8>(), 1..40))
    ) {
        let first = hash_query(Some(&render(&sent, &choices[0])));
        prop_assert_eq!(first, hash_query(Some(&render(&sorted(sent), &choices[1]))));
    }

    #[test]
    fn arbitrary_requests_never_panic(
        path in any::<String>(), query in any::<Option<String>>(), body in prop::collection::vec(any::<u8>(), 0..40),
        content_type in prop::collection::vec(prop_oneof![0x20..0x7fu8, 0x80..=0xffu8], 0..20)
    ) {
        let mut headers = HeaderMap::new();
        headers.insert("content-type", HeaderValue::from_bytes(&content_type).unwrap());
        let recipe = Recipe::default();
        let longer = [&body[..], b"x"].concat();
        let [body, longer] = [&body, &longer].map(|body| Body::decode(&headers, body, MAX_BODY).unwrap());
        let query = query.as_deref();
        let request = RequestParts { method: &Method::POST, path: &path, query, headers: &headers, body: &body };
        let fingerprint = Fingerprint::compute(&request, &recipe);
        prop_assert_eq!(&fingerprint, &Fingerprint::compute(&request, &recipe));
        prop_assert_ne!(&fingerprint, &Fingerprint::compute(&RequestParts { body: &longer, ..request }, &recipe));
    }

    #[test]
    fn recipes_round_trip(
        names in prop::collection::vec("[a-z!-]{1,4}", 0..3),
        tokens in prop::collection::vec(prop::collection::vec(prop::string::string_regex(r"\PC*").unwrap(), 0..100), 0..4)
    ) {
        let names: Vec<HeaderName> = names.iter().map(|name| name.parse().unwrap()).collect();
        let escaped = |token: &String| format!("/{}", token.replace('~', "~0").replace('/', "~1"));
        let texts: Vec<String> = tokens.iter().map(|tokens| tokens.iter().map(escaped).collect()).collect();
        let pointers: Vec<Field> = texts.iter().filter(|text| !text.is_empty()).map(|text| text.parse().unwrap()).collect();
        let recipe = Recipe::new(&names).unwrap().with_ignored(pointers);
        prop_assert!(recipe.to_string().is_ascii());
        prop_assert_eq!(recipe.to_string().parse::<Recipe>(), Ok(recipe));
    }
}

#[test]
fn method_override_is_fingerprinted() {
    for header in ["x-http-method-override", "x-http-method", "x-method-override"] {
        let hash = |method: &str, recipe: &Recipe| hash_request(&[(header, method)], b"", recipe);
        let current = Recipe::default();
        assert_ne!(hash("PUT", &current), hash("DELETE", &current));
        assert_ne!(hash("PUT", &current), hash_body(&[], ""));
    }
}

#[test]
fn recipe_without_payload_ignores_query_headers_and_body() {
    let recipe = Recipe::new(&[HeaderName::from_static("x-a")]).unwrap().without_payload();
    assert_eq!(hash_request(&[JSON, ("x-a", "1")], b"[1]", &recipe), hash_request(&[], b"other", &recipe));
    assert_eq!(hash_query_with(Some("a=1"), &recipe), hash_query_with(None, &recipe));
}

#[test]
fn stored_parts_are_returned_unchanged() {
    let recipe = Recipe::default().without_payload();
    let plain = Fingerprint::from_parts([7; 32], recipe.clone());
    assert_eq!((plain.digest(), plain.recipe(), plain.ciphertext()), (&[7; 32], &recipe, None));
    assert_eq!(Fingerprint::encrypted(b"sealed").ciphertext(), Some(&b"sealed"[..]));
}
