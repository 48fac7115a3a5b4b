//! Collects the errors and warnings of one item, so that all of them are reported together.

use crate::lint::{Lint, Warning};
use crate::messages;
use proc_macro2::{Ident, Span, TokenStream};
use quote::{ToTokens, quote_spanned};
use std::borrow::Borrow;

#[derive(Debug, Default)]
pub(crate) struct Errors {
    /// Errors that still have to be emitted.
    all: Vec<syn::Error>,
    /// The messages of errors that the generated code already contains.
    placed: Vec<String>,
    /// The code that emits the warnings.
    warnings: TokenStream,
    /// The `#[cfg]` and `#[allow]` attributes of the item.
    levels: Vec<syn::Attribute>,
    /// Warnings whose conditions use the flow analysis, and so must be emitted next to the generated assertions.
    flow_warnings: TokenStream,
    /// The name of the attribute that takes `allow(..)`.
    attribute: &'static str,
    allowed: Vec<Lint>,
}

impl Errors {
    /// Applies the `#[allow]` and `#[cfg]` attributes of the item to its warnings.
    pub(crate) fn under(&mut self, attributes: &[syn::Attribute]) {
        let applies = |attribute: &&syn::Attribute| ["allow", "cfg"].iter().any(|name| attribute.path().is_ident(name));
        self.levels = attributes.iter().filter(applies).cloned().collect();
    }

    /// Turns off the lints in `names`, which come from `allow(..)` in the given attribute.
    pub(crate) fn allow<'a>(&mut self, attribute: &'static str, names: impl IntoIterator<Item = &'a Ident>) {
        self.attribute = attribute;
        for name in names {
            match Lint::from_name(&name.to_string()) {
                Some(lint) => self.allowed.push(lint),
                None => self.at(name, messages::unknown_lint(name)),
            }
        }
    }

    pub(crate) fn is_allowed(&self, lint: Lint) -> bool {
        self.allowed.contains(&lint)
    }

    /// Reports an error that spans `tokens`.
    pub(crate) fn at(&mut self, tokens: impl ToTokens, message: impl std::fmt::Display) {
        self.all.push(syn::Error::new_spanned(tokens, message));
    }

    pub(crate) fn warn(&mut self, at: Span, warning: impl Borrow<Warning>) {
        self.warn_if(at, &quote_spanned!(at=> true), warning);
    }

    /// Warns if this constant expression is true.
    pub(crate) fn warn_if(&mut self, at: Span, condition: &TokenStream, warning: impl Borrow<Warning>) {
        let code = self.warning(at, condition, warning.borrow());
        self.warnings.extend(code);
    }

    /// Like [`Errors::warn_if`], but emits the warning where `__ORDER` and the aliases of awaited paths are in scope.
    pub(crate) fn warn_of_flow(&mut self, at: Span, condition: &TokenStream, warning: &Warning) {
        let code = self.warning(at, condition, warning);
        self.flow_warnings.extend(code);
    }

    pub(crate) fn flow_warnings(&self) -> &TokenStream {
        &self.flow_warnings
    }

    /// Generates a warning. A macro cannot warn on stable Rust, so the code uses a deprecated constant that is named
    /// after the lint. The path resolves to that constant only if the condition is true.
    fn warning(&self, at: Span, condition: &TokenStream, warning: &Warning) -> Option<TokenStream> {
        let (levels, lint) = (&self.levels, warning.lint.name());
        let (name, note) = (Ident::new(lint, at), messages::how_to_allow(&warning.text, self.attribute, lint));
        (!self.is_allowed(warning.lint)).then(|| {
            quote_spanned!(at=> #(#levels)* #[allow(dead_code, non_upper_case_globals, unused_parens, clippy::all)] const _: () = {
                // Evaluated outside the inner block, where `Warning` would shadow a user's type of that name.
                const __IS: bool = #condition;
                {
                struct __If<const IS: bool>;
                trait Warning {
                    #[deprecated(note = #note)]
                    const #name: () = ();
                }
                impl Warning for __If<true> {}
                impl __If<false> {
                    const #name: () = ();
                }
                __If::<__IS>::#name
                }
            };)
        })
    }

    /// Reports an error that already has a span.
    pub(crate) fn push(&mut self, error: syn::Error) {
        self.all.push(error);
    }

    /// Counts an error that the generated code already contains.
    pub(crate) fn placed(&mut self, error: &syn::Error) {
        self.placed.push(error.to_string());
    }

    pub(crate) fn count(&self) -> usize {
        self.all.len() + self.placed.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.count() == 0
    }

    /// Removes one error, and returns it as a `compile_error!` for the caller to place.
    pub(crate) fn take(&mut self) -> Option<TokenStream> {
        if self.all.is_empty() {
            return None;
        }
        let mut parts = self.all.remove(0).into_iter();
        let first = parts.next();
        self.all.extend(parts);
        first.map(|error| error.to_compile_error())
    }

    /// Returns one `compile_error!` for each error, followed by the warnings.
    pub(crate) fn into_tokens(self) -> TokenStream {
        self.all.iter().map(syn::Error::to_compile_error).chain([self.warnings]).collect()
    }

    /// Appends the errors and warnings to the generated `code`.
    pub(crate) fn put_behind(self, code: TokenStream) -> TokenStream {
        if self.all.is_empty() && self.warnings.is_empty() {
            code
        } else {
            [code, self.into_tokens()].into_iter().collect()
        }
    }

    #[cfg(test)]
    pub(crate) fn messages(&self) -> Vec<String> {
        self.all.iter().map(ToString::to_string).chain(self.placed.clone()).collect()
    }
}
