//! Pastes the routes of the guides into the setups that a reader starts from.

use oncekey_testkit::docs::samples;

use super::{load_file, warnings};

/// The settings of the command in this crate's README.
const README_SETUP: &str = "[defaults]\nscope = ['authorization']\n";

/// Describes the route that protects the paths without a route of their own, if there is one.
fn route_of_other_paths(file: &str) -> Option<String> {
    let config = load_file(file).unwrap_or_else(|error| panic!("{error}\n{file}"));
    config.routes.iter().find(|config| config.route.name() == "*").map(|config| format!("{config:?}"))
}

#[test]
fn pasted_routes_leave_other_paths_protected() {
    let (setups, recipes): (Vec<_>, Vec<_>) = samples()
        .into_iter()
        .filter(|sample| sample.is_in_guide() && sample.language == "toml" && sample.code.contains("[[route]]"))
        .partition(|sample| sample.page.ends_with("protect-an-api.md"));
    assert!(recipes.len() > 8, "only {} samples were found", recipes.len());
    // Rename the setup's own route. A reader would edit it, because a second route for its path is an error.
    for setup in [README_SETUP, &setups[0].code.replace("/orders", "/carts")] {
        let before = route_of_other_paths(setup).expect("the setup protects every path");
        for recipe in &recipes {
            let (top, routes) = recipe.code.split_at(recipe.code.find("[[route]]").unwrap());
            assert_eq!(route_of_other_paths(&[top, setup, routes].concat()).as_ref(), Some(&before), "{recipe:?}");
        }
    }
}

#[test]
fn no_sample_trusts_a_header_from_the_network() {
    let trusts_header = |file: &str| warnings(file).contains("are not authenticated");
    assert!(trusts_header("listen = '0.0.0.0:8080'\ndefaults.scope = ['header:X-Account-Id']"));
    for sample in samples().iter().filter(|sample| sample.language == "toml" && sample.code.contains("scope =")) {
        assert!(!trusts_header(&sample.code), "{sample:?}");
    }
}

#[test]
fn shadow_sample_enforces_nothing() {
    let mut samples = samples().into_iter();
    let sample = samples.find(|sample| sample.heading == "Shadow mode" && sample.language == "toml").unwrap();
    let config = load_file(&sample.code).unwrap();
    assert_eq!(config.routes.iter().map(|config| config.route.is_shadow()).collect::<Vec<_>>(), [true]);
}

#[test]
fn control_with_only_a_path_leaves_other_paths_unprotected() {
    assert_eq!(route_of_other_paths(&format!("{README_SETUP}[[route]]\npath = '/payments'")), None);
}

#[test]
fn route_without_settings_never_replaces_one_with_settings() {
    let (empty, strict) = ("[[route]]\n", "[[route]]\nkey = 'required'\n");
    assert_ne!(route_of_other_paths(empty), route_of_other_paths(strict));
    assert_eq!(route_of_other_paths(&[empty, strict, empty].concat()), route_of_other_paths(strict));
    assert_eq!(route_of_other_paths(&[empty, empty].concat()), route_of_other_paths(empty));
}
