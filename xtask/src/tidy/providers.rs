//! Checks that aws-lc-rs is the only cryptography provider.
//!
//! With two providers, rustls panics when a library asks for the default one. Linking OpenSSL would
//! make the build depend on the host.

/// Forbidden crates, each with a description for the error message.
const FORBIDDEN: [(&str, &str); 4] = [
    ("ring", "a second cryptography provider"),
    ("openssl-sys", "the system's OpenSSL"),
    ("openssl", "the system's OpenSSL"),
    ("native-tls", "the system's TLS library"),
];

/// Must appear in the tree, so that empty or unexpected output fails the check.
const PROVIDER: &str = "aws-lc-rs";

/// Checks the output of `cargo tree`. Unlike `Cargo.lock`, it omits unused optional dependencies.
pub(super) fn check(tree: &str) -> Vec<String> {
    let is_built = |name: &str| tree.lines().any(|line| line.split(' ').next() == Some(name));
    let mut violations: Vec<_> = FORBIDDEN
        .iter()
        .filter(|(name, _)| is_built(name))
        .map(|(name, why)| format!("{name}: {why} is not allowed; run `cargo tree -i {name}` to see what uses it"))
        .collect();
    if !is_built(PROVIDER) {
        violations.push(format!("{PROVIDER}: missing from the dependency tree"));
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_single_provider() {
        assert!(check("oncekey-cli v0.1.0 (path)\naws-lc-rs v1.19.0\nring-buffer v1.0.0\n").is_empty());
    }

    #[test]
    fn reports_forbidden_crates() {
        for name in ["ring", "openssl-sys", "openssl", "native-tls"] {
            assert_eq!(check(&format!("aws-lc-rs v1.19.0\n{name} v0.1.0\n")).len(), 1, "{name}");
        }
    }

    #[test]
    fn reports_missing_provider() {
        assert_eq!(check("").len(), 1);
    }
}
