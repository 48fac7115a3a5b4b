//! Steps and sagas that shadow a glob import, as in `mod v1 { use super::*; .. }`.
//!
//! Generated code imports each awaited name. If an attribute macro defines that name and a glob import provides it too,
//! rustc rejects the import as ambiguous (E0659), unless the path starts with `self::`.

use crate::parse::FunctionItem;
use crate::syntax::Nodes;
use quote::{ToTokens, quote_spanned};
use syn::{Ident, Item, Path};

/// Returns the paths to import for the names that `item` uses. The functions of its own module get `self::`.
///
/// Other names stay as they are, because `self::` does not find an item that is declared inside a function.
pub(crate) fn import_paths(item: &FunctionItem, paths: &[Path]) -> Vec<Path> {
    let siblings = siblings(item, paths).unwrap_or_default();
    let qualified = |path: &Path| {
        let name = path.get_ident().filter(|name| siblings.contains(name))?;
        syn::parse2(quote_spanned!(name.span()=> self::#name)).ok()
    };
    paths.iter().map(|path| qualified(path).unwrap_or_else(|| path.clone())).collect()
}

/// Like [`import_paths`], for one path.
pub(crate) fn import_path(item: &FunctionItem, path: &Path) -> Path {
    import_paths(item, std::slice::from_ref(path)).pop().unwrap_or_else(|| path.clone())
}

/// Returns the functions of the module that declares `item`, or `None` if none of `paths` can shadow a glob import.
fn siblings(item: &FunctionItem, paths: &[Path]) -> Option<Vec<Ident>> {
    let name = &item.signature.ident;
    let file = super::around(name)?;
    // Parsing the file is expensive, so search its text first.
    let (_, after_glob) = file.text.split_once("use super::*")?;
    let is_declared = |name: &Ident| after_glob.contains(&format!("async fn {name}("));
    if !is_declared(name) || !paths.iter().filter_map(Path::get_ident).any(is_declared) {
        return None;
    }
    let file = syn::parse_file(&file.text).ok()?;
    // Versions share their name, so the body identifies the function.
    let body = without_spaces(&item.body);
    let is_the_item = |other: &Item| matches!(other, Item::Fn(other) if other.sig.ident == *name && without_spaces(&other.block) == body);
    let functions = |items: &Vec<Item>| -> Vec<Ident> {
        items
            .iter()
            .filter_map(|item| if let Item::Fn(item) = item { Some(item.sig.ident.clone()) } else { None })
            .collect()
    };
    let nested = Nodes::in_file(&file).modules.into_iter().flat_map(|module| &module.content).map(|(_, items)| items);
    let modules = std::iter::once(&file.items).chain(nested).filter(|items| items.iter().any(is_the_item));
    // Two versions can have the same body. In either module, `self::` then finds the same item as the bare name.
    Some(modules.flat_map(functions).collect())
}

fn without_spaces(tokens: &impl ToTokens) -> String {
    tokens.to_token_stream().to_string().split_whitespace().collect()
}
