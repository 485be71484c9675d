//! Durations, sizes and counts with inclusive ranges.
//!
//! Only unambiguous units are accepted. `1M` can mean a minute or a month, and `bytesize` alone would
//! read `1Mb` as a megabyte.

use std::time::Duration;

use bytesize::{ByteSize, GIB, KIB, MIB};
use jiff::SignedDuration;
use serde::{Deserialize, Deserializer};
use toml::Value;

use super::{as_integer, deserialize_value, wrong_type};

pub(crate) const SECOND: u64 = 1000;
pub(crate) const MINUTE: u64 = 60 * SECOND;
pub(crate) const HOUR: u64 = 60 * MINUTE;
pub(crate) const DAY: u64 = 24 * HOUR;

const TIME_UNITS: [(&str, u64); 5] = [("d", DAY), ("h", HOUR), ("m", MINUTE), ("s", SECOND), ("ms", 1)];
const BINARY_UNITS: [(&str, u64); 4] = [("GiB", GIB), ("MiB", MIB), ("KiB", KIB), ("B", 1)];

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
    let mut rest = text.trim();
    let mut total = Duration::ZERO;
    // Add up the terms, because jiff accepts several only in descending order of their units.
    loop {
        let (number, after) = split_where(rest, |c| !c.is_ascii_digit() && c != '.');
        let (unit, after) = split_where(after, |c| c.is_ascii_digit());
        total = total.saturating_add(match (number, unit.trim()) {
            ("", _) => return Err(format!("`{text}` is not a valid duration")),
            (_, "") => return Err(format!("`{text}` needs a unit: ms, s, m, h or d")),
            (_, unit) if TIME_UNITS.iter().all(|(known, _)| *known != unit) => {
                return Err(format!("`{unit}` is not a time unit; units are ms, s, m, h and d"));
            }
            (_, unit) => parse_term(number, unit).ok_or_else(|| format!("`{text}` is invalid or out of range"))?,
        });
        if after.is_empty() {
            return Ok(total);
        }
        rest = after;
    }
}

fn parse_term(number: &str, unit: &str) -> Option<Duration> {
    // A day is always 24 hours here. jiff has no such unit, because the days of a calendar differ in length.
    let (unit, factor) = if unit == "d" { ("h", 24) } else { (unit, 1) };
    format!("{number}{unit}").parse::<SignedDuration>().ok()?.checked_mul(factor)?.try_into().ok()
}

/// Splits a text before the first character that `is_end` accepts.
fn split_where(text: &str, is_end: fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.find(is_end).unwrap_or(text.len()))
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
        for (text, millis) in [
            ("500ms", 500),
            ("1s", SECOND),
            ("0s", 0),
            ("10m", 10 * MINUTE),
            ("48h", 2 * DAY),
            ("30d", 30 * DAY),
            ("1h30m", 90 * MINUTE),
            ("30m1h", 90 * MINUTE),
            ("1h1h", 2 * HOUR),
            (" 1 h 30m ", 90 * MINUTE),
            ("1.5h", 90 * MINUTE),
            ("1.5d", 36 * HOUR),
            ("1d2h3m4s5ms", DAY + 2 * HOUR + 3 * MINUTE + 4 * SECOND + 5),
        ] {
            assert_eq!(parse_duration(text), Ok(Duration::from_millis(millis)), "{text}");
        }
    }

    #[test]
    fn rejects_invalid_durations() {
        let malformed = ["", "0", "1", "s", "ms5", "1h30", "-1s", "1h-1m", "1,5h", "1..5h", ".5h", "1h.5m", "1 0m"];
        let other_units = ["1M", "1H", "1w", "1y", "1mo", "1 month", "5min", "1us", "1h ago", "PT1H", "01:00:00"];
        let too_long = ["99999999999999999999s", "18446744073709551615d", "18446744073709551615s1000ms"];
        for text in [&malformed[..], &other_units, &too_long].concat() {
            assert!(parse_duration(text).is_err(), "{text}");
        }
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
