//! How a recipe stores a host name (protocol rule F1). The layer's tests cover which names match.

use http::HeaderMap;
use oncekey_core::Recipe;
use oncekey_core::fingerprint::Host;

fn host(lines: &[(&'static str, &str)]) -> Host {
    let mut headers = HeaderMap::new();
    for (name, value) in lines {
        headers.append(*name, value.parse().unwrap());
    }
    Host::of(None, &headers)
}

/// Stored records depend on these digests.
#[test]
fn recipe_has_one_entry_for_its_host() {
    for (lines, expected) in [
        (&[("host", "blue")][..], "v3"),
        // The list is `a.example`.
        (&[("host", "A.example:443")], "v3 headers=host3+b8e7453371a024daae06f3164492c0af"),
        // The list is `, a.example`.
        (&[("host", "blue"), ("x-forwarded-host", "a.example")], "v3 headers=host3+8456bda483332e6b050327d3a16d98eb"),
        // The list is `; a.example`.
        (&[("host", "10.0.0.1"), ("forwarded", "host=a.example")], "v3 headers=host3+561404b87cf3ab0422bc96915b763c1e"),
    ] {
        let recipe = Recipe::default().with_host(&host(lines));
        assert_eq!(recipe.to_string(), expected);
        assert_eq!(expected.parse(), Ok(recipe));
    }
}

#[test]
fn only_a_record_of_format_2_ignores_forwarded() {
    let format_2: Recipe = "v3 headers=host+b8e7453371a024daae06f3164492c0af".parse().unwrap();
    let direct = host(&[("host", "a.example")]);
    let forwarded = host(&[("host", "a.example"), ("forwarded", "host=b.example")]);
    assert!(format_2.accepts(&direct) && format_2.accepts(&forwarded));
    assert!(!format_2.accepts(&host(&[("host", "b.example")])) && !format_2.accepts(&host(&[])));
    assert!(!Recipe::default().with_host(&direct).accepts(&forwarded));
}

#[test]
fn record_with_both_entries_has_the_names_of_format_3() {
    let shared_digest: Recipe = "v3 headers=host+b8e7453371a024daae06f3164492c0af,host3+".parse().unwrap();
    assert!(shared_digest.accepts(&host(&[("host", "a.example")])));
    assert!(!shared_digest.accepts(&host(&[("host", "a.example"), ("forwarded", "host=b.example")])));
    assert!(!shared_digest.accepts(&host(&[("host", "b.example")])) && !shared_digest.accepts(&host(&[])));

    // The lists are `blue, a.example` and `, a.example`.
    let two_digests = "v3 headers=host+7dff6b38e700624e8afdcd33c7a9c7ca,host3+8456bda483332e6b050327d3a16d98eb";
    let two_digests: Recipe = two_digests.parse().unwrap();
    assert!(two_digests.accepts(&host(&[("host", "green"), ("x-forwarded-host", "a.example")])));
    assert!(!two_digests.accepts(&host(&[("host", "blue"), ("x-forwarded-host", "b.example")])));
}
