//! Checks that each link and image of the built site leads to a file, and each fragment to an element in that file.

use super::api;
use crate::book::{self, links};
use crate::{Result, files};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Fails with a list of the broken links in the site.
pub(super) fn links(site: &Path) -> Result<()> {
    let mut pages = BTreeMap::new();
    for file in files::files_below(site)? {
        if file.extension().is_some_and(|extension| extension == "html") {
            let html = files::read(&file)?;
            pages.insert(file, html);
        }
    }
    let ids = BTreeMap::from_iter(pages.iter().map(|(file, html)| (file, BTreeSet::from_iter(attributes(html, "id")))));
    let api = site.join(api::FOLDER);
    let mut problems = BTreeSet::new();
    for (page, html) in &pages {
        for target in targets(html) {
            let (path, fragment) = target.split_once('#').unwrap_or((target, ""));
            let file = if path.is_empty() { page.clone() } else { links::resolve(page, path) };
            // A script resolves a range of lines in rustdoc's source listings, such as `#10-20`.
            let is_line_range = fragment.starts_with(|c: char| c.is_ascii_digit());
            // rustdoc links each method of an `impl` to the trait's page, even a method that is hidden there.
            let is_between_api_pages = *page != file && page.starts_with(&api) && file.starts_with(&api);
            let needs_element = !fragment.is_empty() && !is_line_range && !is_between_api_pages;
            let has_element = ids.get(&file).is_some_and(|ids| ids.contains(fragment));
            if !file.starts_with(site) || !file.is_file() || (needs_element && !has_element) {
                problems.insert(format!("{}: `{target}` is broken", page.strip_prefix(site).unwrap_or(page).display()));
            }
        }
    }
    book::fail_if_any(&Vec::from_iter(problems))
}

/// Returns the addresses of a page's links and images, except those on other hosts.
pub(super) fn targets(html: &str) -> Vec<&str> {
    let is_local = |target: &&str| !target.contains("://") && !target.starts_with("javascript:");
    let mut targets = Vec::new();
    for (tag, attribute) in [("<a ", "href"), ("<img ", "src")] {
        for (start, _) in html.match_indices(tag) {
            let element = html[start..].split('>').next().unwrap_or_default();
            targets.extend(attributes(element, attribute).into_iter().filter(is_local));
        }
    }
    targets
}

fn attributes<'a>(html: &'a str, name: &str) -> Vec<&'a str> {
    html.split(&format!(" {name}=\"")).skip(1).filter_map(|rest| rest.split('"').next()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_missing_files_and_fragments() {
        let site = tempfile::tempdir().unwrap();
        let page = r##"<h1 id="top"><a class="x" href="#top"></a><a href="../b.html#here"><a href="https://example.org">
                       <a href="../b.html#gone"><a href="b.html"><img alt="" src="gone.png">"##;
        files::create(&site.path().join("write/a.html"), page).unwrap();
        files::create(&site.path().join("b.html"), "<p id=\"here\">").unwrap();
        let error = links(site.path()).unwrap_err();
        let broken = Vec::from_iter(error.lines().filter_map(|line| line.split('`').nth(1)));
        assert_eq!(broken, ["../b.html#gone", "b.html", "gone.png"]);
    }
}
