//! Canonical formatting of decimal numbers, without rounding or expanding the exponent.
//!
//! Equal values get the same text: `1200`, `1200.0` and `1.2e3` all become `12e2`.

use std::io::Write as _;

/// Appends `integer.fraction` times ten to the `exponent`.
///
/// Writes the significant digits, then `e` and the exponent of the last digit unless that exponent
/// is 0. Zero is always `0`. Returns `None` if the resulting exponent does not fit in 64 bits.
pub(super) fn write(negative: bool, integer: &[u8], fraction: &[u8], exponent: i64, text: &mut Vec<u8>) -> Option<()> {
    let digits = integer.iter().chain(fraction).skip_while(|digit| **digit == b'0');
    if digits.clone().next().is_none() {
        text.push(b'0');
        return Some(());
    }
    if negative {
        text.push(b'-');
    }
    text.extend(digits);
    let trailing_zeros = text.iter().rev().take_while(|digit| **digit == b'0').count();
    text.truncate(text.len() - trailing_zeros);
    // The sum cannot overflow `i128`. Only the result must fit in `i64`, as it does for
    // 1.0e9223372036854775807.
    let exponent = i128::from(exponent) + trailing_zeros as i128 - fraction.len() as i128;
    match i64::try_from(exponent).ok()? {
        0 => Some(()),
        exponent => write!(text, "e{exponent}").ok(),
    }
}
