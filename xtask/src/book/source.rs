//! Extracts snippets from their source files. A Rust snippet must come from a file that cargo compiles.

use super::page::Origin;
use crate::workspace::Workspace;
use std::path::{Path, PathBuf};

/// The folders of a package whose Rust files are compiled by cargo, or by trybuild in the case of `ui`. A test in
/// `conventions` verifies that no file in cargo's folders lacks a `mod` line.
const COMPILED: &[&str] = &["src", "tests", "examples", "benches", "ui"];

/// Returns the text of a snippet.
pub(super) fn lines(workspace: &Workspace, origin: Origin<'_>) -> Result<String, String> {
    let path = workspace.root.join(origin.path);
    let text = std::fs::read_to_string(&path).map_err(|error| format!("`{}`: {error}", origin.path))?;
    // The full check compiles the workspace `integrations`.
    let is_integration = ["integrations/", "examples/checkout/"].iter().any(|folder| origin.path.starts_with(folder));
    if origin.rust && !is_integration && !is_compiled(&workspace.members, &path) {
        return Err(format!("cargo does not compile `{}`: it belongs to no package of the workspace", origin.path));
    }
    match origin.anchor {
        Some(name) => anchored_lines(&text, name).ok_or_else(|| {
            format!("`{}` needs at least one line between `ANCHOR: {name}` and `ANCHOR_END: {name}`", origin.path)
        }),
        None => Ok(clean_up(text.lines())),
    }
}

/// Returns the lines between `ANCHOR: name` and `ANCHOR_END: name`.
fn anchored_lines(text: &str, name: &str) -> Option<String> {
    let marked = |line: &str, marker: &str| line.split_once(marker).is_some_and(|(_, rest)| rest.trim() == name);
    let mut lines = text.lines().skip_while(|line| !marked(line, "ANCHOR: ")).skip(1);
    let inside: Vec<&str> = lines.by_ref().take_while(|line| !marked(line, "ANCHOR_END: ")).collect();
    let is_closed = text.lines().any(|line| marked(line, "ANCHOR_END: "));
    if !is_closed || inside.is_empty() {
        return None;
    }
    Some(clean_up(inside.into_iter()))
}

/// Removes anchor comments and the common indentation.
fn clean_up<'a>(lines: impl Iterator<Item = &'a str>) -> String {
    let lines: Vec<&str> = lines.filter(|line| !line.contains("ANCHOR: ") && !line.contains("ANCHOR_END: ")).collect();
    let indent = |line: &&str| line.len() - line.trim_start().len();
    let margin = lines.iter().filter(|line| !line.trim().is_empty()).map(indent).min().unwrap_or(0);
    lines.iter().map(|line| format!("{}\n", line.get(margin..).unwrap_or_default())).collect()
}

/// Returns whether a Rust file is in a compiled folder of its innermost package.
fn is_compiled(members: &[(String, PathBuf)], file: &Path) -> bool {
    let package = members
        .iter()
        .map(|(_, folder)| folder)
        .filter(|folder| file.starts_with(folder))
        .max_by_key(|folder| folder.components().count());
    let inner = package.and_then(|folder| file.strip_prefix(folder).ok());
    let first = inner.and_then(|inner| inner.components().next());
    file.extension().is_some_and(|extension| extension == "rs")
        && first.is_some_and(|first| COMPILED.iter().any(|folder| first.as_os_str() == *folder))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_anchor_needs_a_start_and_an_end() {
        assert_eq!(
            anchored_lines("// ANCHOR: one\n    x\n\n      y\n// ANCHOR_END: one\n", "one").as_deref(),
            Some("x\n\n  y\n")
        );
        assert_eq!(anchored_lines("// ANCHOR: one\nx\n", "one"), None);
        assert_eq!(anchored_lines("// ANCHOR: one_two\nx\n// ANCHOR_END: one_two\n", "one"), None);
    }

    #[test]
    fn only_files_of_a_package_are_compiled() -> Result<(), String> {
        let root = crate::workspace::root()?;
        let members = [("xtask".to_owned(), root.join("xtask"))];
        assert!(is_compiled(&members, &root.join("xtask/src/main.rs")));
        assert!(!is_compiled(&members, &root.join("xtask/Cargo.toml")));
        assert!(!is_compiled(&members, &root.join("xtask/notes/main.rs")));
        assert!(!is_compiled(&members, &root.join("book/src/main.rs")));
        Ok(())
    }
}
