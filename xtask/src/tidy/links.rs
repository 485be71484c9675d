//! Checks relative links in Markdown files, and that the book lists all of its pages.
//!
//! The book is the mdBook site built from `docs/`. Its pages must not link to files outside that
//! directory, because the site does not contain them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Component, Path, PathBuf};

use pulldown_cmark::{Event, LinkType, Options, Parser, Tag, TagEnd};

use crate::Result;

const BOOK: &str = "docs";
const SUMMARY: &str = "docs/SUMMARY.md";

/// Markdown files by their path relative to the workspace root.
type Pages = BTreeMap<PathBuf, Page>;

/// Returns one message for each broken link or unlisted page under `root`.
pub(super) fn check(root: &Path) -> Result<Vec<String>> {
    let mut pages = Pages::new();
    let mut directories = vec![root.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            let path = entry.path();
            let name = entry.file_name();
            if name == "target" || name == "node_modules" || name.to_string_lossy().starts_with('.') {
                continue;
            }
            if entry.file_type()?.is_dir() {
                directories.push(path);
            } else if path.extension().is_some_and(|extension| extension == "md") {
                pages.insert(path.strip_prefix(root)?.to_owned(), Page::parse(&fs::read_to_string(&path)?));
            }
        }
    }
    Ok(violations(&pages, |path| root.join(path).exists()))
}

fn violations(pages: &Pages, exists: impl Fn(&Path) -> bool) -> Vec<String> {
    let mut violations = Vec::new();
    let mut listed = BTreeSet::from([PathBuf::from(SUMMARY)]);
    for (path, page) in pages {
        for link in &page.links {
            let mut report = |problem| violations.push(format!("{}: link `{link}` {problem}", path.display()));
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let Some(target) = resolve(path, file).filter(|target| exists(target)) else {
                report("points to a missing file");
                continue;
            };
            if path.starts_with(BOOK) && !target.starts_with(BOOK) {
                report("points outside the book");
            } else if !anchor.is_empty() && pages.get(&target).is_some_and(|page| !page.anchors.contains(anchor)) {
                report("points to a missing heading");
            }
            if path == Path::new(SUMMARY) {
                listed.insert(target);
            }
        }
    }
    let unlisted = pages.keys().filter(|path| path.starts_with(BOOK) && !listed.contains(*path));
    violations.extend(unlisted.map(|path| format!("{}: not listed in {SUMMARY}", path.display())));
    violations
}

/// Resolves a link from `page` to `file`. Returns `None` if it leaves the workspace.
fn resolve(page: &Path, file: &str) -> Option<PathBuf> {
    if file.is_empty() {
        return Some(page.to_owned());
    }
    let mut target = page.parent()?.to_owned();
    for component in Path::new(file).components() {
        match component {
            Component::Normal(name) => target.push(name),
            Component::ParentDir => target = target.parent()?.to_owned(),
            Component::CurDir => {}
            Component::RootDir | Component::Prefix(_) => return None,
        }
    }
    Some(target)
}

/// The relative links and heading anchors of a Markdown file.
#[derive(Default)]
struct Page {
    links: Vec<String>,
    anchors: BTreeSet<String>,
}

impl Page {
    fn parse(markdown: &str) -> Self {
        let mut page = Self::default();
        let mut text = String::new();
        for event in Parser::new_ext(markdown, Options::ENABLE_TABLES) {
            match event {
                Event::Start(Tag::Link { link_type, dest_url, .. } | Tag::Image { link_type, dest_url, .. })
                    if link_type != LinkType::Email && !dest_url.contains(':') =>
                {
                    page.links.push(dest_url.into_string());
                }
                Event::Start(Tag::Heading { .. }) => text.clear(),
                Event::Text(part) | Event::Code(part) => text.push_str(&part),
                Event::End(TagEnd::Heading(_)) => page.add_heading(&text),
                _ => {}
            }
        }
        page
    }

    /// Adds the anchor that mdBook generates for a heading. Repeated headings are numbered.
    fn add_heading(&mut self, heading: &str) {
        let mut slug = heading.to_lowercase().replace(' ', "-");
        slug.retain(|c| c.is_alphanumeric() || c == '-' || c == '_');
        let mut anchor = slug.clone();
        let mut repeats = 0;
        while !self.anchors.insert(anchor) {
            repeats += 1;
            anchor = format!("{slug}-{repeats}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_book(summary: &str, guide: &str) -> Vec<String> {
        let files = [("README.md", ""), (SUMMARY, summary), ("docs/guides/a.md", guide)];
        let pages = Pages::from(files.map(|(path, text)| (path.into(), Page::parse(text))));
        violations(&pages, |path| pages.contains_key(path))
    }

    #[test]
    fn accepts_valid_links() {
        let guide = "# 1. Set `max_request_size`\n# Again\n# Again\n\
            [a](#1-set-max_request_size) [b](../guides/a.md#again-1) [c](https://example.com) `[d](code.md)`";
        assert_eq!(check_book("[A](guides/a.md)", guide), [""; 0]);
    }

    #[test]
    fn reports_broken_links() {
        for (link, problem) in [
            ("b.md", "points to a missing file"),
            ("../../../README.md", "points to a missing file"),
            ("#comment", "points to a missing heading"),
            ("../../README.md", "points outside the book"),
        ] {
            let guide = format!("[text]({link})\n```sh\n# comment\n```");
            assert_eq!(check_book("[A](guides/a.md)", &guide), [format!("docs/guides/a.md: link `{link}` {problem}")]);
        }
    }

    #[test]
    fn reports_unlisted_pages() {
        assert_eq!(check_book("", ""), ["docs/guides/a.md: not listed in docs/SUMMARY.md"]);
    }
}
