//! Resolves imported names, so that `spawn(..)` after `use tokio::spawn;` is recognised as `tokio::spawn`.
//!
//! Only the `use` items of the saga's own module count. Parsing the file is expensive, so a text search first decides
//! whether it has a relevant import.

use super::substitutes::substitute;
use crate::messages::Replayed;
use crate::syntax::modules_in;
use std::collections::HashMap;
use syn::{Ident, Item, UseTree};

/// The full path of each imported name.
type Names = HashMap<String, Vec<String>>;

/// The imports of a saga's module that may hide a forbidden path.
#[derive(Default)]
pub(crate) struct Imports(Names);

impl Imports {
    /// Returns the imports that are in scope of the saga with this name.
    pub(crate) fn around(saga: &Ident) -> Imports {
        match super::around(saga).filter(|file| file.imports) {
            Some(file) => Imports::within(&file.text, saga),
            None => Imports::default(),
        }
    }

    fn within(text: &str, saga: &Ident) -> Imports {
        let mut names = module_imports(text, saga).pop().unwrap_or_default();
        names.retain(|name, path| is_relevant(name, path));
        Imports(names)
    }

    /// Resolves the first segment of `path`, and returns the replacement if the result is forbidden.
    pub(crate) fn substitute(&self, path: &[String]) -> Option<&'static Replayed> {
        let (first, rest) = path.split_first()?;
        let imported = self.0.get(first)?;
        substitute(&[imported.as_slice(), rest].concat())
    }
}

/// Returns whether the module of `function` imports `name` from one of `crates`.
pub(crate) fn imported_from(function: &Ident, name: &str, crates: &[&str]) -> bool {
    let is_likely = |text: &str| crates.iter().any(|krate| text.contains(&format!("use {krate}::")));
    let Some(file) = super::around(function).filter(|file| is_likely(&file.text)) else { return false };
    let modules = module_imports(&file.text, function);
    let imports_name = |names: &Names| {
        let first_segment = names.get(name).and_then(|path| path.first());
        first_segment.is_some_and(|krate| crates.contains(&krate.as_str()))
    };
    !modules.is_empty() && modules.iter().all(imports_name)
}

/// Finds the modules of a file that define `function`, and returns the imports of each.
fn module_imports(text: &str, function: &Ident) -> Vec<Names> {
    let Ok(file) = syn::parse_file(text) else { return Vec::new() };

    let is_the_function = |item: &Item| matches!(item, Item::Fn(item) if item.sig.ident == *function);
    let imports = |items: &Vec<Item>| {
        let mut names = Names::new();
        for item in items {
            if let Item::Use(item) = item {
                collect(&item.tree, &mut Vec::new(), &mut names);
            }
        }
        names
    };
    modules_in(&file).filter(|items| items.iter().any(is_the_function)).map(imports).collect()
}

/// Returns whether an import could hide a forbidden path: it either renames its item or imports a forbidden item.
fn is_relevant(name: &str, path: &[String]) -> bool {
    let is_renamed = path.len() > 1 && path.last().is_some_and(|last| last != name);
    is_renamed || substitute(path).is_some()
}

/// Adds the names that `tree` imports. `path` holds the segments that precede the tree.
fn collect(tree: &UseTree, path: &mut Vec<String>, names: &mut Names) {
    match tree {
        UseTree::Path(part) => {
            path.push(part.ident.to_string());
            collect(&part.tree, path, names);
            path.pop();
        }
        UseTree::Name(last) => {
            names.insert(last.ident.to_string(), [path.as_slice(), &[last.ident.to_string()]].concat());
        }
        UseTree::Rename(last) => {
            names.insert(last.rename.to_string(), [path.as_slice(), &[last.ident.to_string()]].concat());
        }
        UseTree::Group(group) => group.items.iter().for_each(|tree| collect(tree, path, names)),
        UseTree::Glob(_) => {}
    }
}

/// Guesses by text search whether a file has a relevant import. Parsing every file would slow down every build.
pub(super) fn may_have_relevant_imports(text: &str) -> bool {
    let mut rest = text;
    while let Some(start) = rest.find("use ") {
        let is_keyword = !rest[..start].ends_with(|before: char| before.is_alphanumeric() || before == '_');
        rest = &rest[start + "use ".len()..];
        let end = rest.find(';').unwrap_or(rest.len());
        let item = &rest[..end];
        // Relevant imports are renames, and functions of these crates.
        let is_known_crate =
            ["std::", "tokio", "rand", "uuid", "chrono", "time"].iter().any(|krate| item.contains(krate));
        let imports_known_function = || is_known_crate && has_function(item);
        let looks_relevant = || item.contains(" as ") || imports_known_function();
        if is_keyword && looks_relevant() {
            return true;
        }
    }
    false
}

/// Returns whether an import such as `std::{fs, env::var}` has a path that ends in a lowercase name.
fn has_function(item: &str) -> bool {
    let leaves = item.split([',', '{', '}']).map(str::trim);
    leaves.filter_map(|path| path.rsplit("::").next()).any(|last| last.starts_with(char::is_lowercase))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quote::format_ident;

    const FILE: &str = "
        use std::{env::var, time::{Duration, SystemTime as Clock}};
        use tokio::spawn;
        async fn order() {}
        mod other { use crate::mine::spawn; async fn refund() {} }";

    fn is_forbidden(saga: &str, path: &[&str]) -> bool {
        assert!(may_have_relevant_imports(FILE));
        let path: Vec<String> = path.iter().map(|name| (*name).to_owned()).collect();
        Imports::within(FILE, &format_ident!("{saga}")).substitute(&path).is_some()
    }

    #[test]
    fn an_imported_name_resolves_to_its_path() {
        assert!(
            is_forbidden("order", &["spawn"])
                && is_forbidden("order", &["var"])
                && is_forbidden("order", &["Clock", "now"])
        );
        assert!(!is_forbidden("order", &["Duration", "from_secs"]) && !is_forbidden("order", &["id"]));
    }

    #[test]
    fn each_module_has_its_own_imports() {
        assert!(!is_forbidden("refund", &["spawn"]) && !is_forbidden("refund", &["var"]));
    }

    #[test]
    fn a_file_without_relevant_imports_is_not_parsed() {
        assert!(!may_have_relevant_imports("use std::sync::Arc;\nuse typed_sagas::{saga, step};\nfn because() {}"));
        assert!(may_have_relevant_imports("use std::process::id;"));
    }
}
