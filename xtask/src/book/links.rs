//! Finds, checks and rewrites the links of a Markdown page.

use std::ops::Range;
use std::path::{Component, Path, PathBuf};

/// Starts a link from the book to the API documentation, such as `api:Engine::start`. The site resolves it.
pub(crate) const API_SCHEME: &str = "api:";

/// An inline link or image.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Link<'a> {
    pub(crate) text: &'a str,
    pub(crate) target: &'a str,
    pub(crate) is_image: bool,
    /// The bytes of the page that the whole link occupies.
    range: Range<usize>,
}

impl Link<'_> {
    /// Returns the line of `page` on which the link starts.
    pub(crate) fn line(&self, page: &str) -> usize {
        page[..self.range.start].matches('\n').count() + 1
    }

    /// Returns the Markdown of this link with another target.
    pub(crate) fn with_target(&self, target: &str) -> String {
        let prefix = if self.is_image { "!" } else { "" };
        format!("{prefix}[{}]({target})", self.text)
    }

    /// Returns the file that the link leads to from `page`, and its fragment with the `#`.
    pub(crate) fn destination(&self, page: &Path) -> (PathBuf, &str) {
        let (path, fragment) = self.target.split_at(self.target.find('#').unwrap_or(self.target.len()));
        if path.is_empty() {
            return (page.to_owned(), fragment);
        }
        (resolve(page, path), fragment)
    }
}

/// Returns the links of a page, except those in code and those to other hosts.
pub(crate) fn links(page: &str) -> Vec<Link<'_>> {
    let mut found = Vec::new();
    let mut open_brackets = Vec::new();
    let mut at = 0;
    while let Some(offset) = page[at..].find(['`', '[', ']']) {
        let start = at + offset;
        let rest = &page[start..];
        at = start + 1;
        if rest.starts_with('`') {
            at = start + code_length(rest);
        } else if rest.starts_with('[') {
            open_brackets.push(start);
        } else if let Some(open) = open_brackets.pop()
            && let Some((target, _)) = rest.strip_prefix("](").and_then(|after| after.split_once(')'))
        {
            at = start + "](".len() + target.len() + ")".len();
            let is_image = page[..open].ends_with('!');
            if !target.contains("://") {
                let range = open - usize::from(is_image)..at;
                found.push(Link { text: &page[open + 1..start], target, is_image, range });
            }
        }
    }
    found
}

/// Returns the length of the code span or block at the start of `text`. It ends with as many backticks as open it.
fn code_length(text: &str) -> usize {
    let backticks = |at: usize| text[at..].bytes().take_while(|byte| *byte == b'`').count();
    let opening = backticks(0);
    let mut at = opening;
    while let Some(offset) = text[at..].find('`') {
        let closing = backticks(at + offset);
        at += offset + closing;
        if closing == opening {
            return at;
        }
    }
    opening
}

/// Replaces each of the page's [`links`] with the Markdown that `replacement` returns.
pub(crate) fn rewrite(page: &str, mut replacement: impl FnMut(&Link<'_>) -> String) -> String {
    let mut text = String::with_capacity(page.len());
    let mut copied = 0;
    for link in links(page) {
        // An image inside a link comes first. The outer link then stays as it is.
        if link.range.start >= copied {
            text.push_str(&page[copied..link.range.start]);
            text.push_str(&replacement(&link));
            copied = link.range.end;
        }
    }
    text + &page[copied..]
}

/// Returns the reason why a link to a file is broken, if it is.
pub(super) fn check(page: &Path, link: &Link<'_>) -> Option<String> {
    let (file, fragment) = link.destination(page);
    if !file.exists() {
        return Some(format!("the target of `{}` does not exist", link.target));
    }
    let anchor = fragment.strip_prefix('#')?;
    let text = std::fs::read_to_string(&file).unwrap_or_default();
    let has_heading = text.lines().any(|line| line.starts_with('#') && slug(line) == anchor);
    if has_heading { None } else { Some(format!("`{}`: there is no such heading", link.target)) }
}

/// Returns the file that a relative path names on `page`. Resolving `..` lexically is correct here, because the folders
/// are not symbolic links.
pub(crate) fn resolve(page: &Path, relative: &str) -> PathBuf {
    let mut resolved = PathBuf::new();
    for part in page.with_file_name(relative).components() {
        match part {
            Component::ParentDir => drop(resolved.pop()),
            part => resolved.push(part),
        }
    }
    resolved
}

/// Returns the path under which the site has a file of the book: a page becomes HTML, and an image stays as it is.
pub(crate) fn rendered(file: &Path) -> PathBuf {
    if is_markdown(file) { file.with_extension("html") } else { file.to_owned() }
}

pub(crate) fn is_markdown(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "md")
}

/// Returns the anchor that git hosts and mdBook generate for a heading.
pub(super) fn slug(heading: &str) -> String {
    let text = heading.trim_start_matches('#').trim().to_lowercase();
    text.chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c)).collect::<String>().replace(' ', "-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn skips_external_links_and_code() {
        let page = "[a](a.md) and [out](https://example.org), `[no](no.md)`\n```text\n[no](`no.md)\n```\n[b](b.md#c)";
        let found = Vec::from_iter(links(page).iter().map(|link| (link.line(page), link.target)));
        assert_eq!(found, [(1, "a.md"), (5, "b.md#c")]);
    }

    #[test]
    fn a_link_may_have_brackets_in_its_text_and_span_two_lines() {
        let page = "See [`#[step]`](api:step), [the\nrules](a.md) and ![a run](run.png).";
        let moved = rewrite(page, |link| link.with_target(&link.target.to_uppercase()));
        assert_eq!(moved, "See [`#[step]`](API:STEP), [the\nrules](A.MD) and ![a run](RUN.PNG).");
        assert_eq!(rewrite(page, |link| link.text.to_owned()), "See `#[step]`, the\nrules and a run.");
    }

    #[test]
    fn an_anchor_must_match_a_heading() {
        assert_eq!(slug("## What is `real`, and what is not"), "what-is-real-and-what-is-not");
        let folder = tempfile::tempdir().unwrap();
        let page = folder.path().join("page.md");
        std::fs::write(&page, "# One thing\n").unwrap();
        let problem = |markdown| check(&page, &links(markdown)[0]);
        assert_eq!((problem("[a](#one-thing)"), problem("[a](page.md#one-thing)")), (None, None));
        assert!(problem("[a](#another)").is_some() && problem("[a](gone.md)").is_some());
    }
}
