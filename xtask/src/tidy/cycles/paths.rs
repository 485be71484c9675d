//! Finds the paths in a module's code, in `use` declarations and elsewhere.

use super::ItemPath;

/// A path that a module mentions.
pub(super) struct Mention<'a> {
    /// The path from the crate root. An item of another crate looks like one of the module itself.
    pub(super) path: ItemPath<'a>,
    /// The name that a `use` declaration gives to the item.
    pub(super) imported_as: Option<&'a str>,
}

/// Returns the paths in the `code` of `module`. A list such as `a::{b, c}` gives one for each entry.
pub(super) fn find<'a>(code: &'a str, module: &[&'a str]) -> Vec<Mention<'a>> {
    let tokens = tokenize(code);
    let mut rest = tokens.as_slice();
    let mut found = Vec::new();
    loop {
        rest = match rest {
            ["use", tail @ ..] => read_path(tail, module.to_vec(), true, &mut found),
            [name, ":", ":", ..] if is_name(name) => read_path(rest, module.to_vec(), false, &mut found),
            [_, tail @ ..] => tail,
            [] => return found,
        };
    }
}

/// Adds the path at the start of `tokens`, which continues `path`, to `found`. Returns the remaining tokens.
fn read_path<'a, 't>(
    tokens: &'t [&'a str],
    mut path: ItemPath<'a>,
    is_import: bool,
    found: &mut Vec<Mention<'a>>,
) -> &'t [&'a str] {
    match tokens {
        ["{", ..] => {
            let mut rest = tokens;
            while let ["{" | ",", entry @ ..] = rest {
                rest = read_path(entry, path.clone(), is_import, found);
            }
            return rest.strip_prefix(&["}"]).unwrap_or(rest);
        }
        // The list has ended with a comma.
        ["}", ..] | [] => return tokens,
        ["crate", ..] => path.clear(),
        ["super", ..] => drop(path.pop()),
        [name, ..] if is_name(name) && *name != "self" => path.push(name),
        _ => {}
    }
    let (name, rest) = match &tokens[1..] {
        [":", ":", tail @ ..] => return read_path(tail, path, is_import, found),
        ["as", alias, tail @ ..] if is_import => (Some(*alias), tail),
        tail => (path.last().copied(), tail),
    };
    found.push(Mention { path, imported_as: name.filter(|_| is_import) });
    rest
}

/// Splits `code` into names and single punctuation marks.
fn tokenize(code: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let mut rest = code.trim_start();
    while let Some(first) = rest.chars().next() {
        let name_length = rest.find(|c| !is_name_character(c)).unwrap_or(rest.len());
        let (token, tail) = rest.split_at(name_length.max(first.len_utf8()));
        tokens.push(token);
        rest = tail.trim_start();
    }
    tokens
}

fn is_name(token: &str) -> bool {
    token.starts_with(is_name_character)
}

fn is_name_character(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_start_at_the_crate_root() {
        let cases: [(&str, &[&str]); 7] = [
            ("use crate::a::X;", &["a::X as X"]),
            ("use super::super::a;", &["a as a"]),
            ("use self::a::X as Y;", &["p::m::a::X as Y"]),
            ("use super::{a::{self, X}, b::*, c,};", &["p::a as a", "p::a::X as X", "p::b as b", "p::c as c"]),
            ("let size = super::a::SIZE as u64;", &["p::a::SIZE"]),
            ("super::a::parse::<crate::b::X>(\"é\")", &["p::a::parse", "b::X"]),
            ("pub(super) fn run(x: u8) {}", &[]),
        ];
        let describe = |mention: &Mention<'_>| match mention.imported_as {
            Some(name) => format!("{} as {name}", mention.path.join("::")),
            None => mention.path.join("::"),
        };
        for (code, expected) in cases {
            assert_eq!(find(code, &["p", "m"]).iter().map(describe).collect::<Vec<_>>(), expected, "{code}");
        }
    }
}
