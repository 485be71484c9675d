//! Formats numbers for tables.

/// Formats a non-negative number as an integer with thousands separators.
pub(crate) fn integer(value: f64) -> String {
    let mut text = format!("{:.0}", value.max(0.0));
    // Insert a comma before every third digit, counting from the right.
    for position in (1..text.len()).rev().skip(2).step_by(3) {
        text.insert(position, ',');
    }
    text
}

/// Formats a size with a decimal unit.
pub(crate) fn bytes(value: f64) -> String {
    let units = [(1e12, "TB"), (1e9, "GB"), (1e6, "MB")];
    let (size, unit) = units.into_iter().find(|&(size, _)| value >= size).unwrap_or((1e3, "kB"));
    format!("{:.1} {unit}", value / size)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_separators_and_units() {
        assert_eq!([999.4, 1000.0, 1_234_567.0].map(integer), ["999", "1,000", "1,234,567"]);
        assert_eq!([500.0, 33.1e6, 2e12].map(bytes), ["0.5 kB", "33.1 MB", "2.0 TB"]);
    }
}
