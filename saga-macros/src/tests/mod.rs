//! Tests that need the internals of the macros: expansions, graphs, recovery from incomplete items, and lints.

mod expansions;
mod forbidden;
mod graphs;
mod ignored_outputs;
mod incomplete_items;
mod keys;
mod states;
mod table;

use proc_macro2::TokenStream;
use quote::ToTokens;

/// Expands every `#[step]` and `#[saga]` of a file.
fn expand(source: &str) -> TokenStream {
    let file: syn::File = syn::parse_str(source).unwrap();
    file.items
        .into_iter()
        .map(|item| {
            let syn::Item::Fn(mut function) = item else { panic!("only functions here") };
            let at =
                function.attrs.iter().position(|a| a.path().is_ident("step") || a.path().is_ident("saga")).unwrap();
            let attribute = function.attrs.remove(at);
            let properties = attribute.meta.require_list().unwrap().tokens.clone();
            match attribute.path().is_ident("step") {
                true => crate::expand_step(crate::library::Library::Core, properties, function.into_token_stream()),
                false => crate::expand_saga(crate::library::Library::Core, properties, function.into_token_stream()),
            }
        })
        .collect()
}
