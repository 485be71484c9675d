//! Durations, sizes and counts with inclusive ranges.
//!
//! Only unambiguous units are accepted. `humantime` alone would read `1M` as a month, and `bytesize`
//! would read `1Mb` as a megabyte.

use std::time::Duration;

use bytesize::{ByteSize, GIB, KIB, MIB};
use serde::{Deserialize, Deserializer};
use toml::Value;

use super::{as_integer, deserialize_value, wrong_type};

pub(crate) const SECOND: u64 = 1000;
pub(crate) const MINUTE: u64 = 60 * SECOND;
pub(crate) const HOUR: u64 = 60 * MINUTE;
pub(crate) const DAY: u64 = 24 * HOUR;

const TIME_UNITS: [(&str, u64); 5] = [("d", DAY), ("h", HOUR), ("m", MINUTE), ("s", SECOND), ("ms", 1)];
const BINARY_UNITS: [(&str, u64); 4] = [("GiB", GIB), ("MiB", MIB), ("KiB", KIB), ("B", 1)];

/// Limits each number in a duration, because `humantime` can panic on a sum near `Duration::MAX`.
const MAX_DURATION_DIGITS: usize = 12;

/// A duration of `MIN` to `MAX` milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DurationIn<const MIN: u64, const MAX: u64> {
    pub(crate) value: Duration,
}

impl<'de, const MIN: u64, const MAX: u64> Deserialize<'de> for DurationIn<MIN, MAX> {
    fn deserialize<D: Deserializer<'de>>(de: D) -> Result<Self, D::Error> {
        let [min, max] = [MIN, MAX].map(|millis| format_limit(millis, &TIME_UNITS, "0s"));
        deserialize_value(de, &format!("a duration from {min} to {max}"), |value| duration_in(value, MIN, MAX))
            .map(|value| Self { value })
    }
}

/// A size of `MIN` to `MAX` bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SizeIn<const MIN: u64, const MAX: u64> {
    pub(crate) value: u64,
}

impl<'de, const MIN: u64, const MAX: u64> Deserialize<'de> for SizeIn<MIN, MAX> {
    fn deserialize<D: Deserializer<'de>>(de: D) -> Result<Self, D::Error> {
        let [min, max] = [MIN, MAX].map(|bytes| format_limit(bytes, &BINARY_UNITS, "0B"));
        deserialize_value(de, &format!("a size from {min} to {max}"), |value| in_range(size(value)?, MIN, MAX))
            .map(|value| Self { value })
    }
}

/// An integer from `MIN` to `MAX`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CountIn<const MIN: u32, const MAX: u32> {
    pub(crate) value: u32,
}

impl<'de, const MIN: u32, const MAX: u32> Deserialize<'de> for CountIn<MIN, MAX> {
    fn deserialize<D: Deserializer<'de>>(de: D) -> Result<Self, D::Error> {
        let allowed = format!("a whole number from {MIN} to {MAX}");
        deserialize_value(de, &allowed, |value| in_range(as_integer(value)?.into(), MIN, MAX))
            .map(|value| Self { value })
    }
}

/// Returns whether two values spell the same duration or size, such as "60s" and "1m".
pub(crate) fn is_same_quantity(first: &Value, second: &Value) -> bool {
    let [first, second] = [first, second].map(|value| (duration_in(value, 0, u64::MAX).ok(), size(value).ok()));
    first == second && first != (None, None)
}

pub(crate) fn size(value: &Value) -> Result<i128, String> {
    match value {
        Value::Integer(bytes) => Ok((*bytes).into()),
        Value::String(text) => Ok(parse_size(text)?.into()),
        _ => Err(wrong_type(value, "a string like \"1MiB\" or a number of bytes")),
    }
}

fn in_range<T: TryFrom<i128> + PartialOrd>(number: i128, min: T, max: T) -> Result<T, String> {
    let valid = T::try_from(number).ok().filter(|number| (min..=max).contains(number));
    valid.ok_or_else(|| format!("{number} is out of range"))
}

pub(crate) fn duration_in(value: &Value, min_millis: u64, max_millis: u64) -> Result<Duration, String> {
    let range = Duration::from_millis(min_millis)..=Duration::from_millis(max_millis);
    match value {
        Value::String(text) => match parse_duration(text)? {
            duration if range.contains(&duration) => Ok(duration),
            _ => Err(format!("{text} is out of range")),
        },
        Value::Integer(number) => Err(format!("{number} needs a unit, like \"{number}s\" or \"{number}ms\"")),
        _ => Err(wrong_type(value, "a string like \"30s\"")),
    }
}

/// Parses a duration such as `500ms` or `1h30m`. The units are `ms`, `s`, `m`, `h` and `d`.
///
/// The error is a message for the user.
pub(crate) fn parse_duration(text: &str) -> Result<Duration, String> {
    let is_digit = |c: char| c.is_ascii_digit();
    let is_unknown = |unit: &&str| !unit.is_empty() && TIME_UNITS.iter().all(|(known, _)| known != unit);
    if !text.starts_with(is_digit) {
        Err(format!("`{text}` is not a valid duration"))
    } else if let Some(unit) = text.split(is_digit).find(is_unknown) {
        Err(format!("`{unit}` is not a time unit; units are ms, s, m, h and d"))
    } else if text.ends_with(is_digit) {
        Err(format!("`{text}` needs a unit: ms, s, m, h or d"))
    } else if text.split(char::is_alphabetic).any(|number| number.len() > MAX_DURATION_DIGITS) {
        Err(format!("`{text}` is out of range"))
    } else {
        humantime::parse_duration(text).map_err(|error| error.to_string())
    }
}

fn parse_size(text: &str) -> Result<u64, String> {
    let unit = text.trim_start_matches('+').trim_start_matches(|c: char| c.is_ascii_digit());
    match text.parse() {
        // `bytesize` saturates, so the later check of the range would report a number that the user never wrote.
        Ok(ByteSize(u64::MAX)) => Err(format!("`{text}` is out of range")),
        Ok(ByteSize(bytes)) if matches!(unit, "" | "B" | "KB" | "MB" | "GB" | "KiB" | "MiB" | "GiB") => Ok(bytes),
        _ => Err(format!("`{text}` is not a whole number of B, KB, MB, GB, KiB, MiB or GiB")),
    }
}

/// Formats a limit in the largest unit that divides it, so that the text is itself a valid value.
fn format_limit(limit: u64, units: &[(&str, u64)], zero: &str) -> String {
    let largest = units.iter().find(|(_, factor)| limit > 0 && limit.is_multiple_of(*factor));
    largest.map_or_else(|| zero.to_owned(), |(unit, factor)| format!("{}{unit}", limit / factor))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_durations() {
        for (text, millis) in [("500ms", 500), ("1s", 1000), ("1h30m", 5_400_000), ("48h", 172_800_000), ("0s", 0)] {
            assert_eq!(parse_duration(text), Ok(Duration::from_millis(millis)), "{text}");
        }
    }

    #[test]
    fn rejects_invalid_durations() {
        for text in
            ["", "0", "1", "s", "1.5s", "-1s", "1M", "1 s", " 1s", "1s ", "1 month", "99999999999999999999s", "ms5"]
        {
            assert!(parse_duration(text).is_err(), "{text}");
        }
        assert!(parse_duration(&format!("{}d", u64::MAX)).is_err());
        assert!(parse_duration(&format!("{}s1000ms", u64::MAX)).is_err());
    }

    #[test]
    fn parses_sizes() {
        for (text, bytes) in
            [("0", 0), ("7", 7), ("+7", 7), ("7B", 7), ("64KiB", 65536), ("1MiB", 1 << 20), ("10MB", 10_000_000)]
        {
            assert_eq!(parse_size(text), Ok(bytes), "{text}");
        }
    }

    #[test]
    fn rejects_invalid_sizes() {
        for text in ["", "MiB", "1.5MiB", "-1", "1mb", "1M", "1 MiB", "1MiB2KiB", "99999999999999999999", "1TiB"] {
            assert!(parse_size(text).is_err(), "{text}");
        }
        assert!(Value::from(format!("{}GiB", u64::MAX)).try_into::<SizeIn<0, GIB>>().is_err());
    }
}
