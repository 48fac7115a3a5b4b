//! Prepares the source that mdBook renders: the book's pages, and a page for each other file that they link to.

use super::{address, api, listings};
use crate::book::links::{self, API_SCHEME, Link, is_markdown};
use crate::book::{self, SOURCE};
use crate::{Result, files};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The folder of the site for the files from outside the book. `book.toml` keeps it out of the search.
const REPOSITORY: &str = "repository";

/// Writes a complete book to `output`. `rustdoc` is the folder with the API documentation.
pub(super) fn prepare(root: &Path, summary: &str, rustdoc: &Path, output: &Path) -> Result<()> {
    files::remove_folder(output)?;
    for name in ["book.toml", "code.css"] {
        files::copy(&root.join("book").join(name), &output.join(name))?;
    }
    let mut pending = files::files_below(&root.join(SOURCE))?;
    let mut site = Site { root, rustdoc, linked: Vec::new(), problems: Vec::new() };
    let mut written = BTreeSet::new();
    while let Some(file) = pending.pop() {
        if !written.insert(file.clone()) {
            continue;
        }
        let copy = output.join("src").join(site.path_of(&file));
        if is_image(&file) {
            files::copy(&file, &copy)?;
        } else if is_markdown(&file) {
            files::create(&copy, site.page(&file)?)?;
        } else {
            files::create(&copy, listing(&site.name_of(&file), &file)?)?;
            files::copy(&file, &copy.with_extension(""))?;
        }
        pending.append(&mut site.linked);
    }

    let mut summary = format!("{summary}\n---\n\n- [Files of the repository]()\n");
    for file in written.iter().filter(|file| !file.starts_with(root.join(SOURCE)) && !is_image(file)) {
        summary += &format!("  - [`{}`]({})\n", site.name_of(file), site.path_of(file).display());
    }
    files::write(&output.join("src/SUMMARY.md"), &summary)?;
    book::fail_if_any(&site.problems)
}

struct Site<'a> {
    root: &'a Path,
    rustdoc: &'a Path,
    /// The files that the latest page links to.
    linked: Vec<PathBuf>,
    problems: Vec<String>,
}

impl Site<'_> {
    fn name_of(&self, file: &Path) -> String {
        file.strip_prefix(self.root).unwrap_or(file).display().to_string()
    }

    /// Returns the path of a file's page or image in the prepared source.
    fn path_of(&self, file: &Path) -> PathBuf {
        if let Ok(page) = file.strip_prefix(self.root.join(SOURCE)) {
            return page.to_owned();
        }
        let path = Path::new(REPOSITORY).join(self.name_of(file));
        if is_markdown(file) || is_image(file) { path } else { path.with_added_extension("md") }
    }

    fn page(&mut self, file: &Path) -> Result<String> {
        let text = listings::with_compiler_cases(file, &files::read(file)?)?;
        let lines = text.split_inclusive('\n').filter(|line| !line.starts_with("<!-- from "));
        Ok(links::rewrite(&String::from_iter(lines), |link| self.link(file, link)))
    }

    fn link(&mut self, page: &Path, link: &Link<'_>) -> String {
        let from = self.path_of(page);
        if let Some(item) = link.target.strip_prefix(API_SCHEME) {
            return match api::resolve(self.rustdoc, item) {
                Ok((to, fragment)) => link.with_target(&(address(&from, &Path::new(api::FOLDER).join(to)) + &fragment)),
                Err(problem) => {
                    self.problems.push(format!("{}: {problem}", self.name_of(page)));
                    link.text.to_owned()
                }
            };
        }
        let (file, fragment) = link.destination(page);
        // The site has no page for a folder, and mdBook renders none for its table of contents.
        if file.is_dir() || file.ends_with("SUMMARY.md") {
            return link.text.to_owned();
        }
        let target = address(&from, &self.path_of(&file)) + fragment;
        self.linked.push(file);
        link.with_target(&target)
    }
}

/// Returns the page for a source file. The file itself is beside it, for readers who want to copy it.
fn listing(name: &str, file: &Path) -> Result<String> {
    let raw = file.file_name().unwrap_or_default().display();
    Ok(format!("# `{name}`\n\n[The plain file]({raw})\n\n{}", listings::code_block(file, &files::read(file)?)))
}

fn is_image(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "png" || extension == "svg")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Prepares a book with one page, and returns the result and the prepared source.
    fn prepared(page: &str) -> (Result<()>, impl Fn(&str) -> String) {
        let root = tempfile::tempdir().unwrap();
        for (file, text) in [
            ("book/book.toml", ""),
            ("book/code.css", ""),
            ("book/src/write/steps.md", page),
            ("shop/README.md", "[Code](main.rs), [all](../shop), [back](../book/src/write/steps.md#undos)"),
            ("shop/main.rs", "fn main() {}\n"),
            ("doc/typed_sagas/attr.step.html", ""),
        ] {
            files::create(&root.path().join(file), text).unwrap();
        }
        let result = prepare(root.path(), "", &root.path().join("doc"), &root.path().join("out"));
        (result, move |path: &str| files::read(&root.path().join("out/src").join(path)).unwrap())
    }

    #[test]
    fn linked_files_become_pages_of_the_site() {
        let (result, read) = prepared("[Shop](../../../shop/README.md), [rules](api:step)");
        assert_eq!(result, Ok(()));
        let expected = "[Shop](../repository/shop/README.md), [rules](../api/typed_sagas/attr.step.html)";
        assert_eq!(read("write/steps.md"), expected);
        let expected = "[Code](../../repository/shop/main.rs.md), all, [back](../../write/steps.md#undos)";
        assert_eq!(read("repository/shop/README.md"), expected);
        assert!(read("repository/shop/main.rs.md").contains("```rust\nfn main() {}\n```"));
        assert_eq!(read("repository/shop/main.rs"), "fn main() {}\n");
        assert!(read("SUMMARY.md").contains("(repository/shop/main.rs.md)"));
    }

    #[test]
    fn a_link_to_an_unknown_item_fails_the_build() {
        let (result, _) = prepared("[rules](api:stop)");
        assert!(result.unwrap_err().contains("write/steps.md: the API documentation has no `stop`"));
    }
}
