//! "Did you mean" suggestions for misspelled names.

/// Returns `; did you mean …?`, or an empty string if no known name is close.
pub(crate) fn suggest<'a>(input: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    closest(input, known).map(|name| format!("; did you mean `{name}`?")).unwrap_or_default()
}

/// Returns the known name closest to `input`, within one edit for short names and two otherwise.
pub(crate) fn closest<'a>(input: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let distance = |name: &str| strsim::osa_distance(&normalize(input), &normalize(name));
    let candidates = known.into_iter().map(|name| (distance(name), name));
    let max_distance = if input.len() <= 5 { 1 } else { 2 };
    candidates
        .filter(|(distance, _)| *distance <= max_distance)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, name)| name)
}

/// Ignores case and treats hyphens as underscores.
fn normalize(name: &str) -> String {
    name.to_ascii_lowercase().replace('-', "_")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_only_close_names() {
        let known = ["listen", "lease", "upstream_idle"];
        assert_eq!(closest("listn", known), Some("listen"));
        assert_eq!(closest("upstream-idle", known), Some("upstream_idle"));
        assert_eq!(closest("Lease", known), Some("lease"));
        assert_eq!(closest("colour", known), None);
    }
}
