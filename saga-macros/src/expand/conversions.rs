//! Makes the conversion in each `step(cx, ..).await?` explicit, so that a missing one gets our message.

use crate::model::{SagaModel, krate_span};
use crate::source;
use crate::syntax::{is_one_of, mentions, mentions_any, type_ident};
use proc_macro2::{Group, Span, TokenStream, TokenTree};
use quote::{ToTokens, quote_spanned};
use syn::{Path, Type};

/// Rewrites the function of a valid saga or part. To save compile time, it does so only if the conversion may be missing.
pub(super) fn explicit(saga: &SagaModel, function: TokenStream) -> TokenStream {
    let (Some((_, error)), Some(handle), Some(body)) = (&saga.result, &saga.handle, &saga.body) else {
        return function;
    };
    let is_own = type_ident(error).is_some_and(|name| !is_one_of(name, &["PlainFailure", "StepError"]));
    let may_be_missing = || source::around(&saga.item.signature.ident).is_some_and(|file| !file.has_error_conversion);
    // A nested item or block could have another error type, or give this one's name another meaning.
    let is_plain =
        || !mentions_any(body, &["async", "enum", "fn", "mod", "struct", "type", "use"]) && !mentions(error, "impl");
    if is_own && may_be_missing() && is_plain() {
        Conversions { krate: &saga.krate, error, handle }.insert_into(function)
    } else {
        function
    }
}

struct Conversions<'a> {
    krate: &'a Path,
    error: &'a Type,
    handle: &'a syn::Ident,
}

impl Conversions<'_> {
    fn insert_into(&self, tokens: TokenStream) -> TokenStream {
        let mut trees = Vec::new();
        for mut tree in tokens {
            match (&trees[..], &mut tree) {
                ([.., TokenTree::Group(arguments), _, TokenTree::Ident(word)], TokenTree::Punct(sign))
                    if sign.as_char() == '?' && word == "await" && self.starts_with_handle(arguments) =>
                {
                    trees.extend(self.conversion(sign.span()))
                }
                (_, TokenTree::Group(group)) if mentions(group.stream(), "await") => {
                    let span = group.span();
                    *group = Group::new(group.delimiter(), self.insert_into(group.stream()));
                    group.set_span(span);
                }
                _ => {}
            }
            trees.push(tree);
        }
        trees.into_iter().collect()
    }

    fn starts_with_handle(&self, arguments: &Group) -> bool {
        matches!(arguments.stream().into_iter().next(), Some(TokenTree::Ident(first)) if first == *self.handle)
    }

    fn conversion(&self, at: Span) -> TokenStream {
        let error = self.error.to_token_stream().into_iter().map(|mut tree| {
            tree.set_span(tree.span().located_at(at));
            tree
        });
        // The span is the macro's, so that lints ignore the closure.
        let at = Span::call_site().located_at(at);
        let krate = krate_span(self.krate, at);
        quote_spanned!(at=> .map_err(|__failure| #krate::__private::generated::CallError(__failure).convert::<#(#error)*>()))
    }
}
