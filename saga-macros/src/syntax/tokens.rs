//! Searches token streams for identifiers.

use proc_macro2::{TokenStream, TokenTree};
use quote::ToTokens;

/// Returns whether the identifier occurs anywhere in the tokens.
pub(crate) fn mentions(tokens: impl ToTokens, word: &str) -> bool {
    mentions_any(tokens, &[word])
}

pub(crate) fn mentions_any(tokens: impl ToTokens, words: &[&str]) -> bool {
    tokens.into_token_stream().into_iter().any(|tree| match tree {
        TokenTree::Group(group) => mentions_any(group.stream(), words),
        TokenTree::Ident(ident) => words.contains(&ident.to_string().as_str()),
        _ => false,
    })
}

/// Returns all identifiers in order. Cheaper than several calls of [`mentions`].
pub(crate) fn words(tokens: impl ToTokens) -> Vec<String> {
    fn add(tokens: TokenStream, words: &mut Vec<String>) {
        for tree in tokens {
            match tree {
                TokenTree::Group(group) => add(group.stream(), words),
                TokenTree::Ident(ident) => words.push(ident.to_string()),
                _ => {}
            }
        }
    }
    let mut words = Vec::new();
    add(tokens.into_token_stream(), &mut words);
    words
}

/// Returns a key for the source location of the tokens. Stable Rust has no other way to compare spans.
pub(crate) fn place_of(tokens: &TokenStream) -> String {
    format!("{:?} {tokens}", syn::spanned::Spanned::span(tokens))
}

/// Like [`mentions`], but also finds names that a format string captures.
pub(crate) fn uses(tokens: &impl ToTokens, name: &str) -> bool {
    let tokens = tokens.to_token_stream();
    let text = tokens.to_string();
    mentions(tokens, name) || ["}", ":", " }", " :"].iter().any(|end| text.contains(&format!("{{{name}{end}")))
}

/// Inserts a statement at the start of a function's body.
pub(crate) fn prepend(statement: &TokenStream, body: TokenStream) -> TokenStream {
    let extend = |tree| match tree {
        TokenTree::Group(group) => {
            let mut extended =
                proc_macro2::Group::new(group.delimiter(), [statement.clone(), group.stream()].into_iter().collect());
            extended.set_span(group.span());
            TokenTree::Group(extended)
        }
        other => other,
    };
    body.into_iter().map(extend).collect()
}
