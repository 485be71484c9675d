//! A reference model of JSON equality, and a renderer that randomizes all insignificant formatting.

use std::collections::BTreeMap;
use std::fmt::Write;

use proptest::prelude::*;

/// A JSON value whose derived equality is semantic equality.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Model {
    Null,
    Bool(bool),
    /// Signed significant digits and a power of ten. Zero has no digits and exponent 0.
    Number(String, i64),
    String(String),
    Array(Vec<Model>),
    Object(BTreeMap<String, Model>),
}

/// Generates JSON values. The alphabets are small, so that equal and nearly equal values are common.
pub(super) fn model() -> impl Strategy<Value = Model> {
    let number = ("-?[1-9]|-?[1-9][0-9]{0,30}[1-9]", prop_oneof![-3..4i64, any::<i32>().prop_map(i64::from)]);
    let scalar = prop_oneof![
        Just(Model::Null),
        any::<bool>().prop_map(Model::Bool),
        Just(Model::Number(String::new(), 0)),
        number.prop_map(|(digits, exponent)| Model::Number(digits, exponent)),
        text().prop_map(Model::String),
    ];
    scalar.prop_recursive(4, 24, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Model::Array),
            prop::collection::btree_map(text(), inner, 0..4).prop_map(Model::Object),
        ]
    })
}

fn text() -> impl Strategy<Value = String> {
    prop_oneof![3 => "[a-c\\\\\"\\n/é😀\u{301}]{0,3}", 1 => any::<String>()]
}

/// A seeded generator, so that failures are reproducible.
pub(super) struct Rng(u64);

impl Rng {
    pub(super) fn new(seed: u64) -> Self {
        Self(seed)
    }

    fn choose(&mut self, options: &[&'static str]) -> &'static str {
        options[self.below(options.len())]
    }

    /// Returns a number below `bound`. The constants are those of the SplitMix64 algorithm.
    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((mixed ^ (mixed >> 31)) % bound as u64).unwrap()
    }
}

/// Returns `value` with one random change.
pub(super) fn mutate(value: &Model, rng: &mut Rng) -> Model {
    match value {
        Model::Null => Model::Bool(false),
        Model::Bool(value) => Model::Bool(!value),
        Model::Number(digits, _) if digits.is_empty() => Model::String(String::new()),
        Model::Number(digits, exponent) if rng.below(2) == 0 => Model::Number(digits.clone(), exponent + 1),
        Model::Number(digits, exponent) => Model::Number(format!("{digits}1"), *exponent),
        Model::String(text) => Model::String(format!("{text} ")),
        Model::Array(values) if values.is_empty() => Model::Object(BTreeMap::new()),
        Model::Array(values) => {
            let mut values = values.clone();
            let index = rng.below(values.len());
            match rng.below(3) {
                0 => drop(values.remove(index)),
                1 => values[index] = Model::Array(vec![values[index].clone()]),
                _ => values[index] = mutate(&values[index], rng),
            }
            Model::Array(values)
        }
        Model::Object(members) if members.is_empty() => Model::Null,
        Model::Object(members) => {
            let mut members = members.clone();
            let name = members.keys().nth(rng.below(members.len())).unwrap().clone();
            let value = members.remove(&name).unwrap();
            match rng.below(3) {
                0 => {}
                1 => drop(members.insert(format!("{name}~"), value)),
                _ => drop(members.insert(name, mutate(&value, rng))),
            }
            Model::Object(members)
        }
    }
}

/// Renders `value` with random whitespace, escapes, member order and number formats.
pub(super) fn render(value: &Model, rng: &mut Rng) -> String {
    let body = match value {
        Model::Null => "null".to_owned(),
        Model::Bool(value) => value.to_string(),
        Model::Number(digits, exponent) => render_number(digits, *exponent, rng),
        Model::String(text) => render_string(text, rng),
        Model::Array(values) => {
            let values: Vec<_> = values.iter().map(|value| render(value, rng)).collect();
            format!("[{}{}]", whitespace(rng), values.join(","))
        }
        Model::Object(members) => {
            let mut rendered = Vec::new();
            for (name, value) in members {
                let name = render_string(name, rng);
                let member = format!("{}{name}{}:{}", whitespace(rng), whitespace(rng), render(value, rng));
                rendered.insert(rng.below(rendered.len() + 1), member);
            }
            format!("{{{}{}}}", whitespace(rng), rendered.join(","))
        }
    };
    format!("{}{body}{}", whitespace(rng), whitespace(rng))
}

fn whitespace(rng: &mut Rng) -> &'static str {
    rng.choose(&["", "", "", " ", "\t", "\r\n", "  "])
}

fn render_string(text: &str, rng: &mut Rng) -> String {
    let mut rendered = String::from('"');
    for character in text.chars() {
        let short_escape = match character {
            '"' | '\\' | '/' => Some(character),
            '\u{8}' => Some('b'),
            '\u{c}' => Some('f'),
            '\n' => Some('n'),
            '\r' => Some('r'),
            '\t' => Some('t'),
            _ => None,
        };
        let must_escape = character < ' ' || character == '"' || character == '\\';
        match (rng.below(3), short_escape) {
            (0, Some(letter)) => rendered.extend(['\\', letter]),
            (1, _) if !must_escape => rendered.push(character),
            _ => {
                for unit in character.encode_utf16(&mut [0; 2]) {
                    let digits = format!("{unit:04x}");
                    let digits = if rng.below(2) == 0 { digits } else { digits.to_uppercase() };
                    write!(rendered, "\\u{digits}").unwrap();
                }
            }
        }
    }
    rendered + "\""
}

/// Moves the decimal point and adds zeros at random, adjusting the exponent to preserve the value.
fn render_number(digits: &str, exponent: i64, rng: &mut Rng) -> String {
    if digits.is_empty() {
        return rng.choose(&["0", "-0", "0.0", "0e7", "-0.000E-12"]).to_owned();
    }
    let (sign, digits) = digits.strip_prefix('-').map_or(("", digits), |digits| ("-", digits));
    let zeros = |rng: &mut Rng| "0".repeat(rng.below(4));
    let padding = zeros(rng);
    let digits = format!("{digits}{padding}");
    let (integer, fraction) = match rng.below(digits.len() + 1) {
        0 => ("0".to_owned(), format!("{}{digits}", zeros(rng))),
        point => (digits[..point].to_owned(), digits[point..].to_owned()),
    };
    let exponent = exponent - i64::try_from(padding.len()).unwrap() + i64::try_from(fraction.len()).unwrap();
    let mut rendered = format!("{sign}{integer}");
    if !fraction.is_empty() {
        write!(rendered, ".{fraction}").unwrap();
    }
    if exponent != 0 || rng.below(2) == 0 {
        let (sign, size) = if exponent < 0 { ("-", -exponent) } else { (rng.choose(&["", "+"]), exponent) };
        write!(rendered, "{}{sign}{}{size}", rng.choose(&["e", "E"]), zeros(rng)).unwrap();
    }
    rendered
}
