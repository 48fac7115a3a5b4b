//! Steps and sagas that shadow a glob import, as in `mod v1 { use super::*; .. }`.
//!
//! Generated code imports each awaited name. If an attribute macro defines that name and a glob import provides it too,
//! rustc rejects the import as ambiguous (E0659), unless the path starts with `self::`.

use crate::parse::FunctionItem;
use crate::syntax::{ends_in, mentions, mentions_any, modules_in, placeholder_body, words};
use quote::{ToTokens, quote_spanned};
use syn::{Ident, Item, ItemFn, Path};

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
    Some(functions_beside(item, &file.text)?.into_iter().map(|function| function.sig.ident).collect())
}

/// Returns the awaited names that are plain functions of the module of `item`, and make decisions of their own.
///
/// Such a function shadows the function of a glob-imported step, but not its type. The step would be checked, and the
/// function would run. That is harmless only if the function just forwards the call.
pub(crate) fn plain_functions<'a>(item: &FunctionItem, names: impl Iterator<Item = &'a Ident>) -> Vec<&'a Ident> {
    let Some(file) = super::around(&item.signature.ident) else { return Vec::new() };
    let mut names: Vec<_> = names.filter(|name| file.helpers.contains(&name.to_string())).collect();
    if names.is_empty() {
        return names;
    }
    let mut functions = functions_beside(item, &file.text).unwrap_or_default();
    functions.retain(|function| is_plain_async(function) && !only_forwards(function));
    names.retain(|name| functions.iter().any(|function| function.sig.ident == **name));
    names
}

/// Returns whether the function is `async`, and has no attribute that could make it a step, a saga or a part.
fn is_plain_async(function: &ItemFn) -> bool {
    let is_harmless =
        |attribute: &syn::Attribute| ends_in(attribute.path(), &["allow", "doc", "expect", "inline", "instrument"]);
    function.sig.asyncness.is_some() && function.attrs.iter().all(is_harmless)
}

/// Returns whether the function awaits once, mentions its own name, and has no control flow.
fn only_forwards(function: &ItemFn) -> bool {
    let awaits_once = words(&function.block).iter().filter(|word| *word == "await").count() == 1;
    awaits_once
        && mentions(&function.block, &function.sig.ident.to_string())
        && !mentions_any(&function.block, &["for", "if", "loop", "match", "return", "while"])
}

/// Guesses by text search which functions take a saga's handle without being a saga or a part.
pub(super) fn helpers(text: &str) -> Vec<String> {
    let helper = |(start, keywords): (usize, &str)| {
        let (name, rest) = text[start + keywords.len()..].split_once(['(', '<'])?;
        let first_parameter = rest.split([',', ')']).next()?;
        if !first_parameter.trim_end().ends_with("Saga") {
            return None;
        }
        let attributes = text[..start].rsplit('}').next().unwrap_or_default();
        let is_saga_or_part = ["#[saga", "#[part"].iter().any(|attribute| attributes.contains(attribute));
        if is_saga_or_part { None } else { Some(name.to_owned()) }
    };
    text.match_indices("async fn ").filter_map(helper).collect()
}

/// Parses a file, and returns the functions of the module that declares `item`.
fn functions_beside(item: &FunctionItem, text: &str) -> Option<Vec<ItemFn>> {
    let name = &item.signature.ident;
    let file = syn::parse_file(text).ok()?;
    // Versions share their name, so the body identifies the function.
    let body = without_spaces(&item.written_body);
    let is_the_item = |other: &ItemFn| other.sig.ident == *name && without_spaces(&other.block) == body;
    let modules = modules_in(&file).map(|items| items.iter().filter_map(as_function).collect::<Vec<_>>());
    // Two versions can have the same body. In either module, `self::` then finds the same item as the bare name.
    Some(modules.filter(|functions| functions.iter().any(is_the_item)).flatten().collect())
}

fn as_function(item: &Item) -> Option<ItemFn> {
    match item {
        Item::Fn(function) => Some(function.clone()),
        // A step with `wraps` has no body.
        Item::Verbatim(tokens) => {
            let function = FunctionItem { body: placeholder_body(), ..FunctionItem::read(tokens.clone()).ok()? };
            syn::parse2(function.as_written()).ok()
        }
        _ => None,
    }
}

fn without_spaces(tokens: &impl ToTokens) -> String {
    tokens.to_token_stream().to_string().split_whitespace().collect()
}
