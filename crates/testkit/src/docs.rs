//! The code samples of the README and the book.

use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag, TagEnd};

/// A fenced code block or a span of inline code.
#[derive(Debug)]
pub struct Sample {
    /// The page's path in the repository.
    pub page: String,
    /// The nearest heading above the sample.
    pub heading: String,
    /// The fence's language, or `inline`.
    pub language: String,
    /// The text of the sample.
    pub code: String,
}

impl Sample {
    /// Whether the sample is in the README or a guide, as opposed to a reference page or a design note.
    #[must_use]
    pub fn is_in_guide(&self) -> bool {
        let guides = ["README", "docs/install", "docs/concepts", "docs/guides", "docs/library", "docs/operations"];
        guides.iter().any(|prefix| self.page.starts_with(prefix))
    }
}

/// Reads a file by its path in the repository.
///
/// # Panics
///
/// Panics if the file cannot be read.
#[must_use]
pub fn read(path: &str) -> String {
    std::fs::read_to_string(format!("{}/../../{path}", env!("CARGO_MANIFEST_DIR"))).expect(path)
}

/// Returns the samples of the README and then those of the book, in reading order.
#[must_use]
pub fn samples() -> Vec<Sample> {
    let mut pages = vec!["README.md".to_owned()];
    for event in Parser::new(&read("docs/SUMMARY.md")) {
        if let Event::Start(Tag::Link { dest_url, .. }) = event {
            pages.push(format!("docs/{dest_url}"));
        }
    }
    let mut samples = Vec::new();
    for page in pages {
        let (mut heading, mut language, mut text) = (String::new(), String::new(), String::new());
        for event in Parser::new(&read(&page)) {
            let mut add = |language: &str, code: &str| {
                let (page, heading) = (page.clone(), heading.clone());
                samples.push(Sample { page, heading, language: language.to_owned(), code: code.to_owned() });
            };
            match event {
                Event::Start(Tag::Heading { .. }) => text.clear(),
                Event::End(TagEnd::Heading(_)) => heading.clone_from(&text),
                Event::Start(Tag::CodeBlock(kind)) => {
                    language = if let CodeBlockKind::Fenced(name) = kind { name.into_string() } else { String::new() };
                    text.clear();
                }
                Event::End(TagEnd::CodeBlock) => add(&language, &text),
                Event::Code(code) => add("inline", &code),
                Event::Text(part) => text.push_str(&part),
                _ => {}
            }
        }
    }
    samples
}
