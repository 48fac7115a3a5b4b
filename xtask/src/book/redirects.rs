//! Checks the redirects in `book.toml`, whose targets mdBook does not verify.

use super::links::check_link;
use std::path::Path;

/// Returns a problem for each redirect that leads to no page or heading of the source folder `book`.
pub(super) fn check(config: &str, book: &Path) -> Vec<String> {
    let table = config.lines().zip(1..).skip_while(|(line, _)| *line != "[output.html.redirect]").skip(1);
    table
        .take_while(|(line, _)| !line.starts_with('['))
        .filter(|(line, _)| !line.is_empty() && !line.starts_with('#'))
        .filter_map(|(line, number)| Some(format!("book/book.toml:{number}: {}", check_redirect(line, book)?)))
        .collect()
}

fn check_redirect(line: &str, book: &Path) -> Option<String> {
    let Some((from, to)) = line.strip_prefix("\"/").and_then(|it| it.strip_suffix('"')?.split_once("\" = \"")) else {
        return Some(r#"expected `"/old.html" = "new.html"`"#.to_owned());
    };
    // A browser resolves the target like a link on the former page.
    check_link(&book.join(from), &to.replace(".html", ".md"), book, |page| std::fs::read_to_string(page).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_redirect_must_lead_to_a_page_and_a_heading() {
        let config = r#"[output.html.redirect]
# A comment.
"/old.html#terms" = "glossary.html#glossary"
"/folder/old.html" = "../glossary.html"
"/folder/other.html" = "glossary.html"
"/old.html" = "glossary.html#gone"
'/quotes.html' = 'glossary.html'

[output.html.fold]
enable = true
"#;
        let problems = check(config, &crate::workspace::root().unwrap().join("book/src"));
        let lines: Vec<_> = problems.iter().filter_map(|problem| problem.split(':').nth(1)).collect();
        assert_eq!(lines, ["5", "6", "7"], "{problems:?}");
    }
}
