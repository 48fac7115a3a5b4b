//! Builds and checks the book and the README.
//!
//! Code snippets are copied into the pages, so that the pages also read well on a git host. Each snippet comes from a
//! file that is compiled.

mod contents;
mod links;
mod page;
mod redirects;
mod source;

use crate::Result;
use crate::command::run_command;
use crate::compiler::{self, TUTORIAL_TOOL};
use crate::tools::Tool::{self, System};
use crate::tools::crates::MDBOOK;
use crate::workspace::Workspace;
use saga_programs::Program;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The programs that [`follow_tutorial`] starts.
pub(crate) const TUTORIAL_NEEDS: &[Tool] =
    &[System(Program::Postgres), System(Program::Chromium), System(Program::Chromedriver), System(Program::Curl)];

/// Builds the book.
pub(crate) fn build(workspace: &Workspace) -> Result<()> {
    let mut mdbook = MDBOOK.command(workspace);
    mdbook.args(["build", "book"]);
    run_command(mdbook)
}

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

/// Updates the snippets from their source files.
pub(crate) fn write(workspace: &Workspace) -> Result<()> {
    let problems = visit_pages(workspace, |path, old, new| {
        if old != new {
            std::fs::write(path, new).map_err(|error| error.to_string())?;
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

fn fail_if_any(problems: &[String]) -> Result<()> {
    if problems.is_empty() { Ok(()) } else { Err(format!("\n  {}", problems.join("\n  "))) }
}

/// Calls `visit` with each page's path, current text and updated text. Returns all problems, each with its location.
fn visit_pages(
    workspace: &Workspace,
    mut visit: impl FnMut(&Path, &str, &str) -> Result<(), String>,
) -> Result<Vec<String>> {
    let book = workspace.root.join("book/src");
    let mut pages = chapters(&book)?;
    pages.extend(
        ["README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "CHANGELOG.md", "saga-sqlite/SCHEMA.md"]
            .map(|page| workspace.root.join(page)),
    );
    let mut problems = check_layout(&book)?;
    for path in pages {
        let name = path.strip_prefix(&workspace.root).unwrap_or(&path).display().to_string();
        let page = read(&path)?;
        let is_tutorial = path.starts_with(book.join("tutorial"));
        let updated = page::update(&page, is_tutorial, |origin| source::lines(workspace, origin));
        problems.extend(updated.problems.into_iter().map(|(line, message)| format!("{name}:{line}: {message}")));
        for (line, link) in links::links(&page) {
            let problem = links::check_link(&path, link, &book, |target| std::fs::read_to_string(target).ok());
            problems.extend(problem.map(|message| format!("{name}:{line}: {message}")));
        }
        problems.extend(visit(&path, &page, &updated.text).err().map(|message| format!("{name}: {message}")));
    }
    Ok(problems)
}

/// Returns the problems with the names of the pages, and with the redirects from their former names.
fn check_layout(book: &Path) -> Result<Vec<String>> {
    let summary = read(&book.join("SUMMARY.md"))?;
    let mut problems = redirects::check(&read(&book.with_file_name("book.toml"))?, book);
    for chapter in chapters(book)? {
        let relative = chapter.strip_prefix(book).unwrap_or(&chapter).to_string_lossy();
        if relative != "SUMMARY.md" {
            problems.extend(contents::check_name(&relative, &read(&chapter)?, &summary));
        }
    }
    Ok(problems)
}

fn chapters(folder: &Path) -> Result<Vec<PathBuf>> {
    let entries = std::fs::read_dir(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let mut paths: Vec<PathBuf> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
    paths.sort();
    let mut chapters = Vec::new();
    for path in paths {
        if path.is_dir() {
            chapters.extend(self::chapters(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "md") {
            chapters.push(path);
        }
    }
    Ok(chapters)
}

fn read(path: &Path) -> Result<String> {
    std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_book_has_current_snippets_and_valid_links() -> Result<()> {
        check(&Workspace::find()?)
    }
}
