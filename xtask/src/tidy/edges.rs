//! Checks the direction of dependencies between workspace crates:
//! `core ← store ← {store-*, engine, admin} ← tower ← {proxy, config} ← gateway ← cli`.

use serde_json::Value;

/// Each workspace crate and the workspace crates that it may depend on.
const ALLOWED_DEPENDENCIES: [(&str, &[&str]); 29] = [
    ("oncekey-core", &[]),
    ("oncekey-store-tls", &[]),
    ("oncekey-store", &["oncekey-core"]),
    ("oncekey-store-test", &["oncekey-core", "oncekey-store"]),
    ("oncekey-store-sqlite", &["oncekey-core", "oncekey-store"]),
    ("oncekey-store-postgres", &["oncekey-core", "oncekey-store", "oncekey-store-tls"]),
    ("oncekey-store-redis", &["oncekey-core", "oncekey-store", "oncekey-store-tls"]),
    ("oncekey-store-sealed", &["oncekey-core", "oncekey-store"]),
    ("oncekey-engine", &["oncekey-core", "oncekey-store"]),
    ("oncekey-admin", &["oncekey-core", "oncekey-store", "oncekey-engine"]),
    ("oncekey-tower", &["oncekey-core", "oncekey-store", "oncekey-engine"]),
    ("oncekey-proxy", &["oncekey-core", "oncekey-engine", "oncekey-store", "oncekey-tower"]),
    (
        "oncekey-config",
        &[
            "oncekey-admin",
            "oncekey-core",
            "oncekey-store-postgres",
            "oncekey-store-redis",
            "oncekey-store-sealed",
            "oncekey-tower",
        ],
    ),
    (
        "oncekey-gateway",
        &[
            "oncekey-admin",
            "oncekey-config",
            "oncekey-core",
            "oncekey-engine",
            "oncekey-proxy",
            "oncekey-store",
            "oncekey-store-postgres",
            "oncekey-store-redis",
            "oncekey-store-sealed",
            "oncekey-store-sqlite",
            "oncekey-tower",
        ],
    ),
    ("oncekey-verify", &["oncekey-core"]),
    (
        "oncekey-cli",
        &[
            "oncekey-admin",
            "oncekey-config",
            "oncekey-core",
            "oncekey-engine",
            "oncekey-gateway",
            "oncekey-proxy",
            "oncekey-store",
            "oncekey-store-sealed",
            "oncekey-tower",
            "oncekey-verify",
        ],
    ),
    (
        "oncekey",
        &[
            "oncekey-core",
            "oncekey-store",
            "oncekey-store-postgres",
            "oncekey-store-redis",
            "oncekey-store-sealed",
            "oncekey-store-sqlite",
            "oncekey-engine",
            "oncekey-tower",
        ],
    ),
    ("example-axum", &["oncekey"]),
    ("example-hyper", &["oncekey"]),
    ("example-payment", &["oncekey"]),
    ("example-sqlx", &["oncekey"]),
    ("example-orders", &["oncekey"]),
    ("example-tonic", &["oncekey"]),
    ("oncekey-python", &["oncekey-core"]),
    ("oncekey-testkit", &[]),
    ("oncekey-model-test", &["oncekey-core", "oncekey-engine", "oncekey-store", "oncekey-store-redis"]),
    ("oncekey-bench", &["oncekey-testkit"]),
    ("oncekey-fuzz", &["oncekey-core", "oncekey-store"]),
    ("xtask", &[]),
];

/// Crates that any crate may use as a dev-dependency.
const TEST_SUPPORT: [&str; 6] = [
    "oncekey-store-test",
    "oncekey-testkit",
    "oncekey-store-sqlite",
    "oncekey-store-postgres",
    "oncekey-store-sealed",
    "oncekey-verify",
];

/// Checks the output of `cargo metadata --no-deps`.
pub(super) fn check(metadata: &Value) -> Vec<String> {
    let packages = list(&metadata["packages"]);
    let workspace_crates: Vec<_> = packages.iter().map(|package| text(&package["name"])).collect();
    let mut violations = Vec::new();
    for package in packages {
        let name = text(&package["name"]);
        let Some((_, allowed)) = ALLOWED_DEPENDENCIES.iter().find(|(known, _)| *known == name) else {
            violations.push(format!("{name}: declare its allowed dependencies in xtask/src/tidy/edges.rs"));
            continue;
        };
        for dependency in list(&package["dependencies"]) {
            let target = text(&dependency["name"]);
            let is_dev = dependency["kind"] == "dev";
            let is_allowed = allowed.contains(&target) || (is_dev && TEST_SUPPORT.contains(&target));
            if workspace_crates.contains(&target) && !is_allowed {
                let rule = if is_dev { "its tests may not depend on" } else { "may not depend on" };
                violations.push(format!("{name}: {rule} {target}"));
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

    /// Checks a workspace whose only dependency goes from `from` to `to`.
    fn check_edge(from: &str, to: &str, kind: Option<&str>) -> Vec<String> {
        let package = |name: &str| {
            let dependency = (name == from).then(|| json!({ "name": to, "kind": kind }));
            json!({ "name": name, "dependencies": dependency.into_iter().collect::<Vec<_>>() })
        };
        let packages: Vec<_> = ALLOWED_DEPENDENCIES.iter().map(|(name, _)| package(name)).collect();
        check(&json!({ "packages": packages }))
    }

    #[test]
    fn accepts_declared_dependencies() {
        assert!(check_edge("oncekey-tower", "oncekey-engine", None).is_empty());
        assert!(check_edge("oncekey-gateway", "oncekey-store-sqlite", None).is_empty());
        assert!(check_edge("oncekey-core", "serde", None).is_empty());
    }

    #[test]
    fn reports_reversed_dependencies() {
        assert_eq!(
            check_edge("oncekey-core", "oncekey-store", None),
            ["oncekey-core: may not depend on oncekey-store"]
        );
        assert_eq!(check_edge("oncekey-engine", "oncekey-tower", None).len(), 1);
    }

    #[test]
    fn restricts_dependencies_on_concrete_stores() {
        assert!(check_edge("oncekey", "oncekey-store-sqlite", None).is_empty());
        assert_eq!(check_edge("oncekey-engine", "oncekey-store-sqlite", None).len(), 1);
        assert_eq!(check_edge("oncekey-admin", "oncekey-store-sqlite", Some("build")).len(), 1);
    }

    #[test]
    fn allows_only_test_support_as_extra_dev_dependencies() {
        assert!(check_edge("oncekey-engine", "oncekey-store-test", Some("dev")).is_empty());
        assert!(check_edge("oncekey-engine", "oncekey-store-sqlite", Some("dev")).is_empty());
        assert_eq!(check_edge("oncekey-engine", "oncekey-store-test", None).len(), 1);
        assert_eq!(check_edge("oncekey-store", "oncekey-cli", Some("dev")).len(), 1);
    }

    #[test]
    fn reports_undeclared_crate() {
        let metadata = json!({ "packages": [{ "name": "oncekey-new", "dependencies": [] }] });
        assert_eq!(check(&metadata).len(), 1);
    }
}
