//! Builds the API documentation, and finds the page of an item in it.

use crate::command::run_command;
use crate::workspace::Workspace;
use crate::{Result, files};
use std::path::{Path, PathBuf};

/// The folder of the API documentation in the site.
pub(super) const FOLDER: &str = "api";

/// The crates that users name. The first one shows the items of all other published crates.
const CRATES: &[&str] = &["typed_sagas", "saga_connection", "saga_reconcile", "saga_cli"];

/// The prefixes of the IDs that rustdoc gives to the members on an item's page.
const MEMBER_KINDS: &[&str] = &["method", "tymethod", "variant", "structfield", "associatedconstant", "associatedtype"];

/// Runs rustdoc with the target folder `target`, and returns the folder of its output.
pub(super) fn document(workspace: &Workspace, target: &Path) -> Result<PathBuf> {
    let output = target.join("doc");
    // rustdoc would keep the page of an item that no longer exists.
    files::remove_folder(&output)?;
    let mut cargo = workspace.cargo(&["doc", "--locked", "--lib", "--no-deps", "--all-features"]);
    for name in CRATES {
        cargo.arg("--package").arg(name.replace('_', "-"));
    }
    cargo.env("CARGO_TARGET_DIR", target);
    run_command(cargo)?;
    Ok(output)
}

/// Returns the page and the fragment for a link's target, such as `Engine::start`, `derive@Failure` or `step#undos`.
/// The page is relative to `rustdoc`.
pub(super) fn resolve(rustdoc: &Path, target: &str) -> Result<(PathBuf, String)> {
    let (item, section) = target.split_at(target.find('#').unwrap_or(target.len()));
    let (kind, item) = match item.split_once('@') {
        Some((kind, item)) => (Some(kind), item),
        None => (None, item),
    };
    let mut path = Vec::from_iter(item.split("::"));
    if !CRATES.contains(&path[0]) {
        path.insert(0, CRATES[0]);
    }

    let mut pages = pages_of(rustdoc, &path);
    pages.retain(|(found, _)| kind.is_none_or(|kind| kind == found));
    match pages.as_slice() {
        [(_, page)] => Ok((page.clone(), section.to_owned())),
        [] => member(rustdoc, &path).ok_or_else(|| format!("the API documentation has no `{item}`")),
        several => {
            let choices = Vec::from_iter(several.iter().map(|(kind, _)| format!("`{kind}@{item}`")));
            Err(format!("`{item}` is ambiguous: write {}", choices.join(" or ")))
        }
    }
}

/// Returns the kind and the page of each item with this path. A trait and its derive macro share a path, for example.
fn pages_of(rustdoc: &Path, path: &[&str]) -> Vec<(String, PathBuf)> {
    let Some((name, modules)) = path.split_last() else { return Vec::new() };
    let folder = PathBuf::from_iter(modules);
    let mut pages = Vec::new();
    let module = folder.join(name).join("index.html");
    if rustdoc.join(&module).exists() {
        pages.push(("mod".to_owned(), module));
    }
    for file in files::entries(&rustdoc.join(&folder)).unwrap_or_default() {
        let file_name = file.file_name().unwrap_or_default().to_string_lossy();
        if let Some(kind) = file_name.strip_suffix(&format!(".{name}.html")) {
            pages.push((kind.to_owned(), folder.join(&*file_name)));
        }
    }
    pages
}

fn member(rustdoc: &Path, path: &[&str]) -> Option<(PathBuf, String)> {
    let (name, owner) = path.split_last()?;
    for (_, page) in pages_of(rustdoc, owner) {
        let html = files::read(&rustdoc.join(&page)).ok()?;
        if let Some(kind) = MEMBER_KINDS.iter().find(|kind| html.contains(&format!(" id=\"{kind}.{name}\""))) {
            return Some((page, format!("#{kind}.{name}")));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolved(target: &str) -> Result<String> {
        let rustdoc = tempfile::tempdir().unwrap();
        for file in ["index", "struct.Engine", "trait.Failure", "derive.Failure", "attr.step", "http/index"] {
            let page = rustdoc.path().join(format!("typed_sagas/{file}.html"));
            files::create(&page, "<section id=\"method.start\">")?;
        }
        resolve(rustdoc.path(), target).map(|(page, fragment)| format!("{}{fragment}", page.display()))
    }

    #[test]
    fn a_link_leads_to_a_module_an_item_a_member_or_a_section() {
        assert_eq!(resolved("typed_sagas").unwrap(), "typed_sagas/index.html");
        assert_eq!(resolved("http").unwrap(), "typed_sagas/http/index.html");
        assert_eq!(resolved("Engine::start").unwrap(), "typed_sagas/struct.Engine.html#method.start");
        assert_eq!(resolved("step#undos").unwrap(), "typed_sagas/attr.step.html#undos");
        assert_eq!(resolved("derive@Failure").unwrap(), "typed_sagas/derive.Failure.html");
    }

    #[test]
    fn an_unknown_or_ambiguous_name_is_an_error() {
        assert_eq!(resolved("Engine::stop").unwrap_err(), "the API documentation has no `Engine::stop`");
        let ambiguous = resolved("Failure").unwrap_err();
        assert_eq!(ambiguous, "`Failure` is ambiguous: write `derive@Failure` or `trait@Failure`");
    }
}
