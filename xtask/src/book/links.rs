//! Link checking. A link must work both on a git host and in mdBook, which can serve only the book's own files.

use std::path::{Component, Path, PathBuf};

/// Returns the relative links of a page with their line numbers.
pub(super) fn links(page: &str) -> Vec<(usize, &str)> {
    let mut found = Vec::new();
    let mut is_code = false;
    for (index, line) in page.lines().enumerate() {
        is_code ^= line.trim_start().starts_with("```");
        if is_code {
            continue;
        }
        let targets = line.split("](").skip(1).filter_map(|rest| rest.split_once(')')).map(|(target, _)| target);
        found.extend(targets.filter(|target| !target.contains("://")).map(|target| (index + 1, target)));
    }
    found
}

/// Returns the reason why a link is broken, if it is. `book` is the book's source folder. `read` loads a page, and
/// returns `None` if it cannot.
pub(super) fn check_link(
    page: &Path,
    link: &str,
    book: &Path,
    read: impl Fn(&Path) -> Option<String>,
) -> Option<String> {
    let (path, anchor) = link.split_once('#').map_or((link, None), |(path, anchor)| (path, Some(anchor)));
    let target = match path {
        "" => page.to_owned(),
        path => normalize(&page.parent().unwrap_or(page).join(path)),
    };
    if !target.exists() {
        return Some(format!("the target of `{link}` does not exist"));
    }
    if page.starts_with(book) && !target.starts_with(book) {
        return Some(format!("mdBook cannot serve `{link}`, which is outside the book: write the path as `code`"));
    }
    let anchor = anchor?;
    let has_heading = read(&target)?.lines().filter(|line| line.starts_with('#')).any(|line| slug(line) == anchor);
    if has_heading { None } else { Some(format!("`{link}`: there is no such heading")) }
}

/// Resolves `..` lexically. This is correct because the folders are not symbolic links.
fn normalize(path: &Path) -> PathBuf {
    let mut normalize = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => drop(normalize.pop()),
            part => normalize.push(part),
        }
    }
    normalize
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
    fn skips_external_links_and_code_blocks() {
        let page = "[a](a.md) and [b](b.md#c), [out](https://example.org)\n```text\n[no](no.md)\n```\n";
        assert_eq!(links(page), [(1, "a.md"), (1, "b.md#c")]);
    }

    #[test]
    fn an_anchor_must_match_a_heading() {
        assert_eq!(slug("## What is `real`, and what is not"), "what-is-real-and-what-is-not");
        let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("Cargo.toml");
        let check_link = |link| check_link(&page, link, Path::new("elsewhere"), |_| Some("# One thing\n".to_owned()));
        assert_eq!(check_link("#one-thing"), None);
        assert!(check_link("#another").is_some() && check_link("gone.md").is_some());
    }
}
