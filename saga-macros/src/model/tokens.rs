//! A search for a word in tokens.

use proc_macro2::{TokenStream, TokenTree};

/// Whether a word stands anywhere in the tokens.
pub(crate) fn mentions(tokens: TokenStream, word: &str) -> bool {
    tokens.into_iter().any(|tree| match tree {
        TokenTree::Group(group) => mentions(group.stream(), word),
        TokenTree::Ident(ident) => ident == word,
        _ => false,
    })
}

/// Identifies the place of these tokens in the source. Stable Rust cannot compare spans in another way.
pub(crate) fn place_of(tokens: &TokenStream) -> String {
    format!("{:?} {tokens}", syn::spanned::Spanned::span(tokens))
}

/// As [`mentions`], also if a format string captures the name.
pub(crate) fn uses(tokens: &impl quote::ToTokens, name: &str) -> bool {
    let tokens = tokens.to_token_stream();
    let text = tokens.to_string();
    mentions(tokens, name) || ["}", ":"].iter().any(|end| text.contains(&format!("{{{name}{end}")))
}
