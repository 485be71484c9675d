//! Checks the direction of dependencies between workspace crates.

use serde_json::Value;

/// The published crates. Each may depend only on those in earlier layers.
const LAYERS: [&[&str]; 6] = [
    &["oncekey-core"],
    &["oncekey-store", "oncekey-verify"],
    &["oncekey-postgres", "oncekey-redis", "oncekey-sqlite"],
    &["oncekey-tower"],
    &["oncekey-proxy"],
    &["oncekey-gateway"],
];

/// Returns whether the workspace crate `from` may depend on the workspace crate `to` outside its tests.
fn is_allowed(from: &str, to: &str) -> bool {
    let layer = |name| LAYERS.iter().position(|layer| layer.contains(&name));
    match from {
        // The libraries that run in an application's transaction must not pull in the engine or a store.
        "oncekey" | "oncekey-python" => to == "oncekey-core",
        "oncekey-testkit" | "oncekey-fuzz" => ["oncekey-core", "oncekey-store"].contains(&to),
        "oncekey-bench" => to == "oncekey-testkit",
        _ if from == "oncekey-bench-axum" || from.starts_with("example-") => ["oncekey", "oncekey-tower"].contains(&to),
        _ => layer(from).zip(layer(to)).is_some_and(|(from, to)| from > to),
    }
}

/// Checks the output of `cargo metadata --no-deps`.
pub(super) fn check(metadata: &Value) -> Vec<String> {
    let packages = list(&metadata["packages"]);
    let workspace_crates: Vec<_> = packages.iter().map(|package| text(&package["name"])).collect();
    let mut violations = Vec::new();
    for package in packages {
        let name = text(&package["name"]);
        for dependency in list(&package["dependencies"]).iter().filter(|dependency| dependency["kind"] != "dev") {
            let target = text(&dependency["name"]);
            if workspace_crates.contains(&target) && !is_allowed(name, target) {
                violations.push(format!("{name}: may not depend on {target}; see xtask/src/tidy/edges.rs"));
            }
        }
    }
    violations
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_dependencies_on_earlier_layers_are_allowed() {
        let cases = [
            ("oncekey-gateway", "oncekey-sqlite", None, 0),
            ("oncekey-core", "oncekey-store", None, 1),
            ("oncekey-redis", "oncekey-sqlite", Some("build"), 1),
            ("oncekey-python", "oncekey-store", None, 1),
            ("oncekey-store", "oncekey-testkit", None, 1),
            ("oncekey-store", "oncekey-testkit", Some("dev"), 0),
            ("oncekey-new", "oncekey-core", None, 1),
        ];
        for (from, to, kind, violations) in cases {
            let dependencies = json!([{ "name": to, "kind": kind }, { "name": "serde" }]);
            let metadata = json!({ "packages": [{ "name": from, "dependencies": dependencies }, { "name": to }] });
            assert_eq!(check(&metadata).len(), violations, "{from} -> {to}");
        }
    }
}
