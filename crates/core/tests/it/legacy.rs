//! Legacy fingerprints. The expected digests were computed with Python's `hashlib` and `json`.
//!
//! A legacy fingerprint is a request hash imported from an application's own idempotency table. Its
//! recipe (the stored description of how to hash a retry) is the text `seed DIGEST`. The application's
//! formula is unknown, so oncekey tries the common ones. Each hashes JSON with sorted keys:
//!
//! - `compact`: the body without spaces.
//! - `spaced`: the body with Python's default space after each `,` and `:`.
//! - `compact utf8`: like `compact`, without escaping non-ASCII characters.
//! - `joined`: the method, path and body, concatenated with a separator.
//! - `document`: one JSON object with the members `body`, `method` and `path`.

use http::{HeaderMap, HeaderValue, Method};
use oncekey_core::fingerprint::{Body, CanonicalRequest, RequestParts};
use oncekey_core::{Fingerprint, Recipe};

const DUPLICATE_MEMBER: &[u8] = br#"{"b":1.0,"a":1e2,"a":2}"#;
const UNICODE_AND_NUMBERS: &[u8] = b"{\"name\":\"Zo\xc3\xab \xf0\x9f\x98\x80\x7f\",\"n\":12345678901234567890,\
    \"x\":[1e16,1e-5,0.1,123456789012345680.0,-0.0,-0,1E400,0.0001]}";
const ESCAPES: &[u8] = br#" {"t":"a\u0000\n\/\"","z":null,"y":[true,false,{}]} "#;

/// A body, the formula, and the digest of `POST /orders` with it.
#[rustfmt::skip]
const PYTHON_DIGESTS: &[(&[u8], &str, &str)] = &[
    (DUPLICATE_MEMBER, "compact", "223b3b77672c8ad45f51d238ea64aa48ec5a8cd542766cf8a73ba9b1eebef532"),
    (DUPLICATE_MEMBER, "spaced", "a3fe279a3ff388da3c6078cb2ba91a0558a5b85f6c0807c1217ae9ab9cbf81eb"),
    (DUPLICATE_MEMBER, "compact utf8", "223b3b77672c8ad45f51d238ea64aa48ec5a8cd542766cf8a73ba9b1eebef532"),
    (DUPLICATE_MEMBER, "joined", "9c753740eeb0a85b5b9c298e360ccd07098efbf11f0b70cc7db0f07bafecfa31"),
    (DUPLICATE_MEMBER, "document", "58d49d1aa0a7df61c78e00d1b0283306a04610d720c173787752e86b54114268"),
    (UNICODE_AND_NUMBERS, "compact", "f87f9cbb744ccfc604e79bc50f33be5acc46413c98cd13d95517274a141cd5ff"),
    (UNICODE_AND_NUMBERS, "spaced", "24415a56294123abc88913b373c3195ada441e159ff2bae038188a6cc100d049"),
    (UNICODE_AND_NUMBERS, "compact utf8", "b2a4aeff72173739284a2a9b77634edf9eb6ee34d4973e17583126a399c573d8"),
    (UNICODE_AND_NUMBERS, "joined", "4c7e2f2fcc5abc0c397eb177cd425383e5b3f55883cde65475b94240aaa2d51b"),
    (UNICODE_AND_NUMBERS, "document", "7b3c4e5ed1c4040c1972d263338084461cf198ee32940d314e7b10dbc93ebf51"),
    (ESCAPES, "compact", "114d26d74ec8b1aabbf2efdc24f480ac59c6c1656227f71fb74579ee1d2d1f0b"),
    (ESCAPES, "spaced", "171da5380d94d226b30300b562fbe87de2d7b2d3064c0931cf7d3607ab7adb67"),
    (ESCAPES, "compact utf8", "114d26d74ec8b1aabbf2efdc24f480ac59c6c1656227f71fb74579ee1d2d1f0b"),
    (ESCAPES, "joined", "4a110edc90b797f2eda470e70d7620444c522c8ddc1d31e7a89998e0bd8a0798"),
    (ESCAPES, "document", "bc4b35373332590cd2c5a40a5f52e600f8203b66947f57eca3669596685fb81f"),
    (b"\"x\"", "compact", "ba2df4903a2c14e86dc3bcca58911b44ac1d2514b7227bf6eb08cfb978f55a1b"),
    (b"\"x\"", "spaced", "ba2df4903a2c14e86dc3bcca58911b44ac1d2514b7227bf6eb08cfb978f55a1b"),
    (b"\"x\"", "compact utf8", "ba2df4903a2c14e86dc3bcca58911b44ac1d2514b7227bf6eb08cfb978f55a1b"),
    (b"\"x\"", "joined", "e4822bf2a110902c04249fee88d8241ef78237bd11e2d00dc3b81fbe26ad113f"),
    (b"\"x\"", "document", "811db385a90b3d270e5a1026b9ecb0fed75f7b031628423d0a33d8e5eea8bef8"),
    (b"12", "compact", "6b51d431df5d7f141cbececcf79edf3dd861c3b4069f0b11661a3eefacbba918"),
    (b"12", "spaced", "6b51d431df5d7f141cbececcf79edf3dd861c3b4069f0b11661a3eefacbba918"),
    (b"12", "compact utf8", "6b51d431df5d7f141cbececcf79edf3dd861c3b4069f0b11661a3eefacbba918"),
    (b"12", "joined", "4f9741959edbc83acc0bf862d86f4593ac27ab6ae78a9e2b518b8744145ad1d8"),
    (b"12", "document", "eebd60b0fbf9b62ccb9a996504e353ae5206ca4d8d06a8699652cc970a2aaf3a"),
];

fn fingerprint(method: &Method, path: &str, body: &[u8], recipe: &Recipe) -> Fingerprint {
    let mut headers = HeaderMap::new();
    headers.insert("content-type", HeaderValue::from_static("application/json"));
    let body = Body::unencoded(body);
    let request = RequestParts { method, path, query: Some("a=1"), headers: &headers, body: &body };
    let fingerprint = Fingerprint::compute(&request, recipe);
    assert_eq!(fingerprint, CanonicalRequest::new(&request, recipe).fingerprint());
    fingerprint
}

fn recipe(digest: &str) -> Recipe {
    format!("seed {digest}").parse().expect("valid recipe")
}

#[test]
fn retry_matches_python_digest() {
    for (body, formula, digest) in PYTHON_DIGESTS {
        let actual = fingerprint(&Method::POST, "/orders", body, &recipe(digest));
        assert_eq!(actual.to_string(), *digest, "{formula} of {}", String::from_utf8_lossy(body));
    }
}

#[test]
fn different_body_does_not_match() {
    for (_, formula, digest) in PYTHON_DIGESTS {
        let actual = fingerprint(&Method::POST, "/orders", br#"{"amount":1201}"#, &recipe(digest));
        assert_ne!(actual.to_string(), *digest, "{formula}");
    }
}

#[test]
fn method_and_path_matter_when_formula_includes_them() {
    for (body, formula, digest) in
        PYTHON_DIGESTS.iter().filter(|(_, formula, _)| ["joined", "document"].contains(formula))
    {
        for (method, path) in [(Method::PUT, "/orders"), (Method::POST, "/orders/1")] {
            assert_ne!(fingerprint(&method, path, body, &recipe(digest)).to_string(), *digest, "{formula}");
        }
    }
}

#[test]
fn non_json_body_is_hashed_raw() {
    let digest = "2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824";
    assert_eq!(fingerprint(&Method::POST, "/orders", b"hello", &recipe(digest)).to_string(), digest);
    assert_ne!(fingerprint(&Method::POST, "/orders", b"hello ", &recipe(digest)).to_string(), digest);
}

#[test]
fn recipe_parses_only_canonical_text() {
    let digest = PYTHON_DIGESTS[0].2;
    assert_eq!(recipe(digest).to_string(), format!("seed {digest}"));
    let upper = digest.to_uppercase();
    for text in [
        "seed",
        "seed ",
        "seed 00",
        &format!("seed {upper}"),
        &format!("seed {digest} headers=a"),
        &format!("v2 {digest}"),
    ] {
        assert!(text.parse::<Recipe>().is_err(), "{text}");
    }
}
