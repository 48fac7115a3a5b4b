//! Builds the project's site: the book, the API documentation beside it, and the files for coding assistants.
//!
//! | path in the site | contents |
//! | --- | --- |
//! | `write/steps.html`, `write/steps.md` | a page of the book |
//! | `repository/` | the other files of the repository that the book links to |
//! | `api/` | the output of rustdoc |
//! | `llms.txt`, `saga-guide.md` | the files for coding assistants |

mod api;
mod api_pages;
mod assistants;
mod check;
mod listings;
mod pages;

use crate::addresses::Addresses;
use crate::book::contents::{self, Chapter};
use crate::book::links::{is_markdown, rendered};
use crate::command::run_command;
use crate::tools::Tool;
use crate::tools::crates::MDBOOK;
use crate::workspace::Workspace;
use crate::{Result, book, files};
use std::path::Path;

/// The programs that [`build`] starts.
pub(crate) const NEEDS: &[Tool] = &[Tool::Crate(&MDBOOK)];

/// Builds the site in the target folder, and checks every link in it.
pub(crate) fn build(workspace: &Workspace) -> Result<()> {
    book::check(workspace)?;
    let site = workspace.target.join("site");
    let scratch = workspace.target.join("site-build");
    let summary = files::read(&workspace.root.join(book::SOURCE).join("SUMMARY.md"))?;
    let chapters = contents::chapters(&summary);
    let home = rendered(Path::new(chapters.first().ok_or("SUMMARY.md lists no page")?.path));

    let rustdoc = api::document(workspace, &scratch.join("cargo"))?;
    let source = scratch.join("book");
    pages::prepare(&workspace.root, &summary, &rustdoc, &source)?;
    let mut mdbook = MDBOOK.command(workspace);
    mdbook.arg("build").arg(&source).arg("--dest-dir").arg(&site);
    run_command(mdbook)?;

    // mdBook copies the first page to the root without adjusting its links.
    files::write(&site.join("index.html"), &redirect(&home))?;
    api_pages::copy(&rustdoc, &site, &chapters, &home)?;
    let (api_home, _) = api::resolve(&rustdoc, "typed_sagas")?;
    files::write(&site.join(api::FOLDER).join("index.html"), &redirect(&api_home))?;
    write_for_assistants(workspace, &chapters, &source.join("src"), &site)?;
    check::links(&site)?;
    println!("  the site is in {}", site.join("index.html").display());
    Ok(())
}

fn write_for_assistants(workspace: &Workspace, chapters: &[Chapter<'_>], source: &Path, site: &Path) -> Result<()> {
    let mut pages = Vec::new();
    for chapter in chapters {
        pages.push((chapter, files::read(&source.join(chapter.path))?));
    }
    for file in files::files_below(source)? {
        if is_markdown(&file) {
            files::copy(&file, &site.join(file.strip_prefix(source).unwrap_or(&file)))?;
        }
    }
    let addresses = Addresses::read(&workspace.root)?;
    files::write(&site.join("llms.txt"), &assistants::index(&pages, addresses.as_ref()))?;
    files::write(&site.join(assistants::GUIDE), &assistants::guide(&pages)?)
}

/// Returns the relative address from one file of the site to another. Both paths start at the site's root.
fn address(from: &Path, to: &Path) -> String {
    let up = "../".repeat(from.components().count() - 1);
    let parts = Vec::from_iter(to.iter().map(|part| part.to_string_lossy()));
    format!("{up}{}", parts.join("/"))
}

/// Returns an `index.html` that leads to a page below its folder.
fn redirect(page: &Path) -> String {
    let page = address(Path::new("index.html"), page);
    format!(
        "<!DOCTYPE html>\n<meta charset=\"utf-8\">\n<meta http-equiv=\"refresh\" content=\"0; url={page}\">\n\
         <title>Typed sagas</title>\n<a href=\"{page}\">Continue</a>\n"
    )
}
