//! Copies the API documentation into the site, and links it to the book.
//!
//! A doc comment cannot link to the book, because docs.rs shows the same comment without the book beside it. It cites a
//! page by its title instead, as in `"Steps" in the book`. On the site, each such title becomes a link.

use super::{address, api, check};
use crate::book::{contents::Chapter, links};
use crate::{Result, book, files};
use std::collections::BTreeSet;
use std::path::Path;

/// Opens the contents of each of rustdoc's pages.
const CONTENTS: &str = "<div class=\"width-limiter\">";

/// Copies rustdoc's output into the site. Each page also gets a link to `home`, the first page of the book.
pub(super) fn copy(rustdoc: &Path, site: &Path, chapters: &[Chapter<'_>], home: &Path) -> Result<()> {
    let mut problems = Vec::new();
    for file in files::files_below(rustdoc)? {
        let path = Path::new(api::FOLDER).join(file.strip_prefix(rustdoc).unwrap_or(&file));
        if file.extension().is_none_or(|extension| extension != "html") {
            files::copy(&file, &site.join(&path))?;
            continue;
        }
        let html = without_dead_links(&file, &files::read(&file)?);
        match with_links(&path, &html, chapters, home) {
            Ok(html) => files::create(&site.join(&path), html)?,
            Err(problem) => problems.push(format!("{}: {problem}", path.display())),
        }
    }
    book::fail_if_any(&problems)
}

/// Turns links to missing pages into plain text. A page can show text from another crate, such as the methods that
/// `tracing` adds to every type, and rustdoc keeps the links of that text although their targets are not here. This
/// hides no mistake in our own comments, because the stage `build` fails for a link that rustdoc cannot resolve.
fn without_dead_links(file: &Path, html: &str) -> String {
    let mut cleaned = html.to_owned();
    for target in BTreeSet::from_iter(check::targets(html)) {
        let path = target.split('#').next().unwrap_or_default();
        if !path.is_empty() && !links::resolve(file, path).exists() {
            cleaned = cleaned.replace(&format!(" href=\"{target}\""), "");
        }
    }
    cleaned
}

fn with_links(page: &Path, html: &str, chapters: &[Chapter<'_>], home: &Path) -> Result<String> {
    // Redirects and source listings have no such element.
    let Some((head, mut rest)) = html.split_once(CONTENTS) else { return Ok(html.to_owned()) };
    let home = address(page, home);
    let mut linked =
        format!("{head}{CONTENTS}<p class=\"docblock\" style=\"margin:0\"><a href=\"{home}\">← The book</a></p>");
    // rustdoc prints curly quotation marks.
    while let Some((before, after)) = rest.split_once('”') {
        let is_citation = after.split_whitespace().take(3).collect::<Vec<_>>().join(" ").starts_with("in the book");
        match before.rsplit_once('“') {
            Some((text, title)) if is_citation => {
                let target = address(page, &links::rendered(Path::new(cited(title, chapters)?.path)));
                linked += &format!("{text}“<a href=\"{target}\">{title}</a>”");
            }
            _ => linked += &format!("{before}”"),
        }
        rest = after;
    }
    Ok(linked + rest)
}

fn cited<'a>(html: &str, chapters: &'a [Chapter<'a>]) -> Result<&'a Chapter<'a>> {
    let title = html.replace("<code>", "`").replace("</code>", "`").replace('\n', " ");
    chapters.iter().find(|chapter| chapter.title == title).ok_or_else(|| format!("the book has no page \"{title}\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn linked(text: &str) -> Result<String> {
        let chapters = [Chapter { section: "", title: "The `saga` command", path: "reference/command.md" }];
        with_links(Path::new("api/a.html"), &format!("{CONTENTS}{text}"), &chapters, Path::new("start.html"))
    }

    #[test]
    fn a_cited_title_becomes_a_link_and_other_quotations_stay() {
        let html = linked("“No” means “The <code>saga</code>\ncommand” in the\nbook.").unwrap();
        assert!(html.contains("<a href=\"../start.html\">"), "{html}");
        let cited =
            "“No” means “<a href=\"../reference/command.html\">The <code>saga</code>\ncommand</a>” in the\nbook.";
        assert!(html.ends_with(cited), "{html}");
    }

    #[test]
    fn only_a_link_to_a_missing_page_is_removed() {
        let folder = tempfile::tempdir().unwrap();
        let page = folder.path().join("a.html");
        files::write(&page, "").unwrap();
        let kept = r##"<a href="a.html#x">1</a><a href="#x">2</a><a href="https://example.org">3</a>"##;
        let cleaned = without_dead_links(&page, &format!(r#"{kept}<a href="crate::Span">4</a>"#));
        assert_eq!(cleaned, format!("{kept}<a>4</a>"));
    }

    #[test]
    fn a_title_that_the_book_lacks_is_an_error() {
        assert_eq!(linked("See “Gone” in the book.").unwrap_err(), "the book has no page \"Gone\"");
    }
}
