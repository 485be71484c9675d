//! Unvalidated values from TOML, flags and environment variables.

use std::fmt;
use std::ops::Range;

use toml::Spanned;
use toml::de::{DeString, DeValue};

/// A value as written, before validation.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum RawValue {
    /// A string.
    Text(String),
    /// An integer.
    Number(i64),
    /// `true` or `false`.
    Bool(bool),
    /// A list.
    List(Vec<Self>),
    /// A table, with its entries in order.
    Table(Vec<(String, Self)>),
    /// The description of a value that no setting accepts: a float, a date or an oversized integer.
    Other(&'static str),
}

impl RawValue {
    /// Converts a TOML value.
    pub(crate) fn from_toml(value: &DeValue<'_>) -> Self {
        match value {
            DeValue::String(text) => Self::Text(text.clone().into_owned()),
            DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix())
                .map_or(Self::Other("a number that is too large"), Self::Number),
            DeValue::Boolean(flag) => Self::Bool(*flag),
            DeValue::Array(items) => Self::List(items.iter().map(|item| Self::from_toml(item.get_ref())).collect()),
            DeValue::Float(_) => Self::Other("a float"),
            DeValue::Datetime(_) => Self::Other("a date"),
            DeValue::Table(members) => {
                let member = |(name, value): (&Spanned<DeString<'_>>, &Spanned<DeValue<'_>>)| {
                    (name.get_ref().clone().into_owned(), Self::from_toml(value.get_ref()))
                };
                Self::Table(members.iter().map(member).collect())
            }
        }
    }

    /// Parses unquoted text as an integer or boolean if possible, and as a string otherwise.
    pub(crate) fn scalar(text: &str) -> Self {
        if let Ok(number) = text.parse() {
            return Self::Number(number);
        }
        match text {
            "true" => Self::Bool(true),
            "false" => Self::Bool(false),
            _ => Self::Text(text.to_owned()),
        }
    }

    /// Parses a comma-separated list, or a TOML array for items that contain commas.
    pub(crate) fn list(text: &str) -> Self {
        if text.trim_start().starts_with('[') {
            if let Ok(value) = DeValue::parse(text) {
                return Self::from_toml(value.get_ref());
            }
        } else if text.trim().is_empty() {
            return Self::List(Vec::new());
        }
        Self::List(text.split(',').map(|part| Self::scalar(part.trim())).collect())
    }

    /// Parses an inline TOML table or array. Any other text becomes a list with one line.
    pub(crate) fn table_or_lines(text: &str) -> Self {
        if text.trim().is_empty() {
            return Self::List(Vec::new());
        }
        match DeValue::parse(text) {
            Ok(value) if text.trim_start().starts_with(['{', '[']) => Self::from_toml(value.get_ref()),
            _ => Self::List(vec![Self::Text(text.to_owned())]),
        }
    }

    /// Describes the value's type for error messages.
    pub(crate) const fn type_name(&self) -> &'static str {
        match self {
            Self::Text(_) => "a string",
            Self::Number(_) => "a number",
            Self::Bool(_) => "true or false",
            Self::List(_) => "a list",
            Self::Table(_) => "a table",
            Self::Other(description) => description,
        }
    }
}

impl fmt::Display for RawValue {
    /// Formats the value as TOML.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) => write!(f, "{}", toml::Value::String(text.clone())),
            Self::Number(number) => write!(f, "{number}"),
            Self::Bool(flag) => write!(f, "{flag}"),
            Self::List(items) => {
                f.write_str("[")?;
                for (index, item) in items.iter().enumerate() {
                    write!(f, "{}{item}", if index > 0 { ", " } else { "" })?;
                }
                f.write_str("]")
            }
            Self::Table(members) => {
                f.write_str("{")?;
                for (index, (name, value)) in members.iter().enumerate() {
                    let name = toml::Value::String(name.clone());
                    write!(f, "{}{name} = {value}", if index > 0 { ", " } else { " " })?;
                }
                f.write_str(" }")
            }
            Self::Other(description) => f.write_str(description),
        }
    }
}

/// Returns the span of a list item, so that an error can point at it.
pub(crate) fn item_span(value: &DeValue<'_>, index: usize) -> Option<Range<usize>> {
    value.as_array().and_then(|items| items.get(index)).map(toml::Spanned::span)
}
