//! Updates and checks the book and the repository's other Markdown pages.
//!
//! Code snippets are copied into the pages, so that the pages also read well on a git host. Each snippet comes from a
//! file that is compiled.

pub(crate) mod contents;
pub(crate) mod links;
mod packages;
mod page;
mod source;

use crate::Result;
use crate::addresses::Addresses;
use crate::command::run_command;
use crate::compiler::{self, FROZEN_PROGRAMS, TUTORIAL_TOOL};
use crate::files::{self, files_below, read};
use crate::tools::Tool::{self, System};
use crate::workspace::Workspace;
use saga_programs::Program;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The folder with the book's pages, relative to the workspace root.
pub(crate) const SOURCE: &str = "book/src";

/// The programs that [`follow_tutorial`] starts.
pub(crate) const TUTORIAL_NEEDS: &[Tool] =
    &[System(Program::Postgres), System(Program::Chromium), System(Program::Chromedriver), System(Program::Curl)];

/// Follows the tutorial as a reader would. Its project has a target folder of its own, because its features differ.
pub(crate) fn follow_tutorial(workspace: &Workspace) -> Result<()> {
    let mut reader = if workspace.incremental {
        workspace.cargo(&["run", "-p", TUTORIAL_TOOL, "--"])
    } else {
        compiler::build(workspace)?;
        Command::new(workspace.target.join("debug").join(TUTORIAL_TOOL))
    };
    reader.arg(&workspace.root).arg(workspace.target.join("tutorial"));
    run_command(reader)
}

/// Updates the snippets from their source files, and the README of the main package from the repository's.
pub(crate) fn write(workspace: &Workspace) -> Result<()> {
    let problems = visit_pages(workspace, |path, old, new| {
        if old != new {
            files::write(path, new)?;
            println!("  wrote {}", path.strip_prefix(&workspace.root).unwrap_or(path).display());
        }
        Ok(())
    })?;
    fail_if_any(&problems)
}

/// Checks every page, and reports all problems together.
pub(crate) fn check(workspace: &Workspace) -> Result<()> {
    let problems =
        visit_pages(workspace, |_, old, new| match old.lines().zip(new.lines()).position(|(a, b)| a != b) {
            Some(line) => Err(format!("line {} differs from its source file: run `cargo xtask book`", line + 1)),
            None if old.len() != new.len() => {
                Err("the end of the page is out of date: run `cargo xtask book`".to_owned())
            }
            None => Ok(()),
        })?;
    fail_if_any(&problems)
}

/// Returns one error that lists all problems.
pub(crate) fn fail_if_any(problems: &[String]) -> Result<()> {
    if problems.is_empty() { Ok(()) } else { Err(format!("\n  {}", problems.join("\n  "))) }
}

/// Calls `visit` with each page's path, current text and updated text. Returns all problems, each with its location.
fn visit_pages(workspace: &Workspace, mut visit: impl FnMut(&Path, &str, &str) -> Result<()>) -> Result<Vec<String>> {
    let root = &workspace.root;
    let mut problems = check_contents(&root.join(SOURCE))?;
    for path in pages(root)? {
        let name = path.strip_prefix(root).unwrap_or(&path).display().to_string();
        let page = read(&path)?;
        let updated = if path == root.join(packages::MAIN_README) {
            packages::main_readme(&read(&root.join("README.md"))?, Addresses::read(root)?.as_ref())
        } else {
            let is_compiled = path.starts_with(root.join(SOURCE).join("tutorial")) || is_rustdoc(&path);
            let updated = page::update(&page, is_compiled, |origin| source::lines(workspace, origin));
            problems.extend(updated.problems.into_iter().map(|(line, message)| format!("{name}:{line}: {message}")));
            updated.text
        };
        for link in links::links(&updated) {
            let problem = check_link(root, &path, &link);
            problems.extend(problem.map(|message| format!("{name}:{}: {message}", link.line(&updated))));
        }
        problems.extend(visit(&path, &page, &updated).err().map(|message| format!("{name}: {message}")));
    }
    Ok(problems)
}

/// Returns whether a crate includes this page in its API documentation.
fn is_rustdoc(page: &Path) -> bool {
    page.ancestors().any(|folder| folder.ends_with("src/docs"))
}

fn check_link(root: &Path, page: &Path, link: &links::Link<'_>) -> Option<String> {
    let is_api = link.target.starts_with(links::API_SCHEME);
    if is_rustdoc(page) {
        // rustdoc checks these links when the crate is built.
        None
    } else if is_api && page.starts_with(root.join(SOURCE)) {
        // `cargo xtask site` checks these.
        None
    } else if packages::is_published_readme(page) && !link.target.starts_with('#') {
        Some(format!("`{}` would be broken on crates.io, which shows this README without the repository", link.target))
    } else {
        links::check(page, link)
    }
}

/// Returns the problems with the names and the length of the book's pages.
fn check_contents(book: &Path) -> Result<Vec<String>> {
    let summary = read(&book.join("SUMMARY.md"))?;
    let chapters = contents::chapters(&summary);
    let mut problems = Vec::new();
    let mut texts = Vec::new();
    for page in pages(book)? {
        let relative = page.strip_prefix(book).unwrap_or(&page).to_string_lossy();
        if relative != "SUMMARY.md" {
            let text = read(&page)?;
            problems.extend(contents::check_page(&relative, &text, &chapters));
            texts.push(text);
        }
    }
    problems.extend(contents::check_total(&texts));
    Ok(problems)
}

/// Returns the Markdown files below a folder, without those of earlier releases.
fn pages(folder: &Path) -> Result<Vec<PathBuf>> {
    let frozen = folder.join(FROZEN_PROGRAMS);
    let is_frozen = |path: &Path| path.starts_with(&frozen) && path.parent() != Some(&frozen);
    let mut pages = files_below(folder)?;
    pages.retain(|path| links::is_markdown(path) && !is_frozen(path));
    Ok(pages)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_book_has_current_snippets_and_valid_links() -> Result<()> {
        check(&Workspace::find()?)
    }

    #[test]
    fn the_readme_of_a_published_package_cannot_link_to_a_file() -> Result<()> {
        let root = crate::workspace::root()?;
        let problem = |page: &str| check_link(&root, &root.join(page), &links::links("[a](Cargo.toml)")[0]);
        assert!(problem("saga-cli/README.md").is_some_and(|message| message.contains("crates.io")));
        assert_eq!((problem("README.md"), problem("examples/shop/README.md")), (None, None));
        Ok(())
    }
}
