//! The book's table of contents, and the rules for the names and the length of its pages.

use super::links::{links, slug};

/// The most words that a page outside the reference may have, counted with its code.
const WORDS_PER_GUIDE: usize = 2_000;

/// The most words that the whole book may have.
const WORDS_IN_THE_BOOK: usize = 75_000;

const TOO_LONG: &str = "move a subject to the rustdoc of its item, as book/README.md describes";

/// An entry of `SUMMARY.md`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Chapter<'a> {
    /// The heading under which the entry is listed.
    pub(crate) section: &'a str,
    pub(crate) title: &'a str,
    /// The page's file, relative to the book's source folder.
    pub(crate) path: &'a str,
}

/// Parses `SUMMARY.md`.
pub(crate) fn chapters(summary: &str) -> Vec<Chapter<'_>> {
    let mut chapters = Vec::new();
    let mut section = "";
    for line in summary.lines() {
        if let Some(heading) = line.strip_prefix("# ") {
            section = heading;
        }
        chapters.extend(links(line).iter().map(|link| Chapter { section, title: link.text, path: link.target }));
    }
    chapters
}

/// Returns what is wrong with the name or the length of a page. `path` is relative to the book's source folder.
pub(super) fn check_page(path: &str, page: &str, chapters: &[Chapter<'_>]) -> Option<String> {
    let Some(title) = page.lines().next().and_then(|line| line.strip_prefix("# ")) else {
        return Some(format!("{path} must start with its title"));
    };
    let name = format!("{}.md", slug(title));
    if path.rsplit('/').next() != Some(name.as_str()) {
        return Some(format!("{path} must be named after its title: rename it to {name}"));
    }
    let Some(chapter) = chapters.iter().find(|chapter| chapter.title == title && chapter.path == path) else {
        return Some(format!("SUMMARY.md lacks the entry [{title}]({path})"));
    };
    let words = words(page);
    if chapter.section != "Reference" && words > WORDS_PER_GUIDE {
        return Some(format!("{path} has {words} words, more than {WORDS_PER_GUIDE}: {TOO_LONG}"));
    }
    None
}

/// Returns a problem if the pages are too long together.
pub(super) fn check_total(pages: &[String]) -> Option<String> {
    let total: usize = pages.iter().map(|page| words(page)).sum();
    (total > WORDS_IN_THE_BOOK)
        .then(|| format!("the book has {total} words, more than {WORDS_IN_THE_BOOK}: {TOO_LONG}"))
}

fn words(page: &str) -> usize {
    page.split_whitespace().count()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SUMMARY: &str = "# Write\n- [Steps](contract.md)\n- [Run](runs.md)\n- [Parts](parts.md)\n\
                           # Reference\n- [The `saga` command](tools/the-saga-command.md)\n";

    fn problem(path: &str, page: &str) -> String {
        check_page(path, page, &chapters(SUMMARY)).unwrap_or_default()
    }

    #[test]
    fn the_title_determines_the_file_name_and_the_entry() {
        assert_eq!(problem("tools/the-saga-command.md", "# The `saga` command\n"), "");
        assert!(problem("contract.md", "# Steps\n").contains("rename it to steps.md"));
        assert!(problem("runs.md", "# Runs\n").contains("lacks the entry [Runs](runs.md)"));
        assert!(problem("runs.md", "## Runs\n").contains("must start with its title"));
    }

    #[test]
    fn only_a_reference_page_may_be_long_and_the_book_has_a_limit_too() {
        let text = "word ".repeat(WORDS_PER_GUIDE);
        assert!(problem("parts.md", &format!("# Parts\n{text}")).contains("has 2002 words"));
        assert_eq!(problem("tools/the-saga-command.md", &format!("# The `saga` command\n{text}")), "");
        let full = "word ".repeat(WORDS_IN_THE_BOOK);
        assert_eq!(check_total(std::slice::from_ref(&full)), None);
        assert!(check_total(&[full, "more".to_owned()]).is_some());
    }
}
