//! Turns source text into tokens, for generated code that needs no user spans.
//!
//! This is faster than `quote!`. Proc macros are usually built without optimization, so each quoted token costs
//! thousands of instructions in every `cargo check`, whereas the compiler's lexer is always optimized.

use crate::parse::{FunctionItem, Settings};
use proc_macro2::{Group, TokenStream, TokenTree};
use quote::{ToTokens, quote};

/// Tokenizes `text`, replacing `::saga_core` with the user's path to the library.
pub(super) fn code(settings: &Settings, text: &str) -> TokenStream {
    match (settings.path("crate"), settings.library()) {
        (Some(path), _) => replace_library_path(lex(text), &path.to_token_stream()),
        (None, "saga_core") => lex(text),
        (None, name) => lex(&text.replace("::saga_core::", &format!("::{name}::"))),
    }
}

/// Generates the marker type, an empty enum with the function's name.
///
/// It is hidden, so that rustdoc lists the item once and resolves links to the function. It is never deprecated,
/// because generated code uses it.
pub(super) fn marker(item: &FunctionItem) -> TokenStream {
    let FunctionItem { visibility, signature, attributes, .. } = item;
    let everywhere = &attributes.everywhere;
    let name = &signature.ident;
    let names = lex("#[doc(hidden)] #[allow(non_camel_case_types, missing_docs, unreachable_pub)]");
    quote!(#(#everywhere)* #names #visibility enum #name {})
}

pub(crate) fn option(value: Option<impl ToTokens>) -> TokenStream {
    value.map_or_else(|| quote!(::core::option::Option::None), |value| quote!(::core::option::Option::Some(#value)))
}

fn lex(text: &str) -> TokenStream {
    // Bypass proc_macro2, which would lex the text twice. Only unit tests need it, as they run outside rustc.
    let code = match proc_macro::is_available() {
        true => text.parse().map(|code: proc_macro::TokenStream| code.into()).map_err(|error| error.to_string()),
        false => text.parse().map_err(|error: proc_macro2::LexError| error.to_string()),
    };
    // The text is generated, so this should never fail. If it does, report it instead of panicking.
    code.unwrap_or_else(|error| quote!(::core::compile_error!(#error);))
}

/// Replaces `::saga_core` with `path`.
fn replace_library_path(code: TokenStream, path: &TokenStream) -> TokenStream {
    let mut trees: Vec<TokenTree> = Vec::new();
    for tree in code {
        match tree {
            TokenTree::Ident(name) if name == "saga_core" => {
                trees.truncate(trees.len().saturating_sub("::".len()));
                trees.extend(path.clone());
            }
            TokenTree::Group(group) => {
                trees.push(Group::new(group.delimiter(), replace_library_path(group.stream(), path)).into());
            }
            other => trees.push(other),
        }
    }
    trees.into_iter().collect()
}
