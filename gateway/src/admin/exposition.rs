//! Reads oncekey's own metrics back from the text of `/metrics`. The Prometheus recorder has no other
//! way to report its values, and this keeps the dashboard in agreement with Prometheus.

/// One line of the Prometheus text format.
pub(crate) struct Series<'a> {
    pub(crate) name: &'a str,
    /// The text after the opening brace, or an empty string.
    labels: &'a str,
    pub(crate) value: f64,
}

/// Returns the series whose names start with `oncekey_`.
pub(crate) fn parse(text: &str) -> impl Iterator<Item = Series<'_>> {
    text.lines().filter(|line| line.starts_with("oncekey_")).filter_map(|line| {
        let (series, value) = line.rsplit_once(' ')?;
        let (name, labels) = series.split_once('{').unwrap_or((series, ""));
        Some(Series { name, labels, value: value.parse().ok()? })
    })
}

impl Series<'_> {
    /// Returns the unescaped value of a label.
    pub(crate) fn label(&self, wanted: &str) -> Option<String> {
        let mut rest = self.labels;
        loop {
            let (name, quoted) = rest.split_once("=\"")?;
            let mut characters = quoted.chars();
            let mut value = String::new();
            loop {
                value.push(match characters.next()? {
                    '"' => break,
                    '\\' => characters.next().map(|escaped| if escaped == 'n' { '\n' } else { escaped })?,
                    character => character,
                });
            }
            if name == wanted {
                return Some(value);
            }
            rest = characters.as_str().strip_prefix(',')?;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn label_values_may_contain_syntax_characters() {
        let text = r#"oncekey_requests_total{route="/a b/{id}/\",outcome=\"x\\",outcome="executed"} 3"#;
        let series = parse(text).next().unwrap();
        assert_eq!(series.name, "oncekey_requests_total");
        assert_eq!(series.label("route").unwrap(), r#"/a b/{id}/",outcome="x\"#);
        assert_eq!(series.label("outcome").unwrap(), "executed");
        assert_eq!(series.label("code"), None);
    }
}
