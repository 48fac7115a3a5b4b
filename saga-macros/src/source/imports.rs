//! What a name in a body was imported as: `use tokio::spawn;` makes `spawn(..)` a call of tokio's.
//!
//! Decides by the `use` items of the saga's own file. A macro sees only the saga itself, so the file is read, once for all sagas in it, and looked at
//! closely only if it imports something that a body may not use under another name than its own.

use super::substitutes::substitute;
use crate::messages::Replayed;
use std::collections::HashMap;
use syn::visit::{self, Visit};
use syn::{Ident, Item, ItemMod, UseTree};

/// Names, each with the path that it was imported from.
type Names = HashMap<String, Vec<String>>;

/// The imports around one saga that matter.
#[derive(Default)]
pub(crate) struct Imports(Names);

impl Imports {
    /// Those that the saga with this name sees.
    pub(crate) fn around(saga: &Ident) -> Imports {
        match super::around(saga).filter(|file| file.imports) {
            Some(file) => Imports::within(&file.text, saga),
            None => Imports::default(),
        }
    }

    fn within(text: &str, saga: &Ident) -> Imports {
        let mut names = around_each(text, saga).pop().unwrap_or_default();
        names.retain(|name, path| matters(name, path));
        Imports(names)
    }

    /// What to write instead of a path whose first name was imported.
    pub(crate) fn substitute(&self, path: &[String]) -> Option<&'static Replayed> {
        let (first, rest) = path.split_first()?;
        let imported = self.0.get(first)?;
        substitute(&[imported.as_slice(), rest].concat())
    }
}

/// Whether the module of a function imports `name` from one of these crates.
pub(crate) fn imported_from(function: &Ident, name: &str, crates: &[&str]) -> bool {
    let is_likely = |text: &str| crates.iter().any(|krate| text.contains(&format!("use {krate}::")));
    let modules =
        super::around(function).filter(|file| is_likely(&file.text)).map(|file| around_each(&file.text, function));
    let has_it =
        |names: &Names| names.get(name).and_then(|path| path.first()).is_some_and(|first| crates.contains(&&**first));
    modules.is_some_and(|modules| !modules.is_empty() && modules.iter().all(has_it))
}

/// The imports of each module of a file that has a function with this name.
fn around_each(text: &str, function: &Ident) -> Vec<Names> {
    struct Finder<'a> {
        function: &'a Ident,
        found: Vec<Names>,
    }
    impl Finder<'_> {
        fn look(&mut self, items: &[Item]) {
            if items.iter().any(|item| matches!(item, Item::Fn(function) if function.sig.ident == *self.function)) {
                let mut names = Names::new();
                for item in items {
                    if let Item::Use(item) = item {
                        imported(&item.tree, &mut Vec::new(), &mut names);
                    }
                }
                self.found.push(names);
            }
        }
    }
    impl Visit<'_> for Finder<'_> {
        fn visit_item_mod(&mut self, module: &ItemMod) {
            if let Some((_, items)) = &module.content {
                self.look(items);
            }
            visit::visit_item_mod(self, module);
        }
    }
    let mut finder = Finder { function, found: Vec::new() };
    if let Ok(file) = syn::parse_file(text) {
        finder.look(&file.items);
        finder.visit_file(&file);
    }
    finder.found
}

/// Whether a body could use this import without its own path giving it away.
fn matters(name: &str, path: &[String]) -> bool {
    let renamed = path.last().is_some_and(|last| last != name);
    renamed && path.len() > 1 || substitute(path).is_some()
}

fn imported(tree: &UseTree, path: &mut Vec<String>, names: &mut Names) {
    match tree {
        UseTree::Path(part) => {
            path.push(part.ident.to_string());
            imported(&part.tree, path, names);
            path.pop();
        }
        UseTree::Name(last) => {
            names.insert(last.ident.to_string(), [path.as_slice(), &[last.ident.to_string()]].concat());
        }
        UseTree::Rename(last) => {
            names.insert(last.rename.to_string(), [path.as_slice(), &[last.ident.to_string()]].concat());
        }
        UseTree::Group(group) => group.items.iter().for_each(|tree| imported(tree, path, names)),
        UseTree::Glob(_) => {}
    }
}

/// Whether a `use` item of a text may import something that matters. To read all of it would cost every build.
pub(super) fn may_matter(text: &str) -> bool {
    let mut rest = text;
    while let Some(start) = rest.find("use ") {
        let begins = !rest[..start].ends_with(|before: char| before.is_alphanumeric() || before == '_');
        rest = &rest[start + "use ".len()..];
        let end = rest.find(';').unwrap_or(rest.len());
        let item = &rest[..end];
        // A function of std, tokio and the like, or another name.
        let from_outside =
            ["std::", "tokio", "rand", "uuid", "chrono", "time"].iter().any(|krate| item.contains(krate));
        if begins && (item.contains(" as ") || from_outside && has_function(item)) {
            return true;
        }
    }
    false
}

/// Whether a text such as `std::{fs, env::var}` ends one of its paths in small letters.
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

    fn found(saga: &str, path: &[&str]) -> bool {
        assert!(may_matter(FILE));
        let path: Vec<String> = path.iter().map(|name| (*name).to_owned()).collect();
        Imports::within(FILE, &format_ident!("{saga}")).substitute(&path).is_some()
    }

    #[test]
    fn an_imported_name_is_what_it_was_imported_from() {
        assert!(found("order", &["spawn"]) && found("order", &["var"]) && found("order", &["Clock", "now"]));
        assert!(!found("order", &["Duration", "from_secs"]) && !found("order", &["id"]));
    }

    #[test]
    fn each_module_has_its_own_imports() {
        assert!(!found("refund", &["spawn"]) && !found("refund", &["var"]));
    }

    #[test]
    fn a_file_without_such_imports_is_not_read_closely() {
        assert!(!may_matter("use std::sync::Arc;\nuse typed_sagas::{saga, step};\nfn because() {}"));
        assert!(may_matter("use std::process::id;"));
    }
}
