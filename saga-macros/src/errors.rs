//! Collects what is wrong with one item, so that several mistakes are reported at once. Knows no rule.

use crate::lint::{Lint, Warning};
use crate::messages;
use proc_macro2::{Ident, Span, TokenStream};
use quote::{ToTokens, quote_spanned};
use std::borrow::Borrow;

/// The mistakes found so far.
#[derive(Debug, Default)]
pub(crate) struct Errors {
    /// To be reported.
    all: Vec<syn::Error>,
    /// What the code already reports where it was made.
    placed: Vec<String>,
    /// Code that only warns.
    warnings: TokenStream,
    /// The lint and the condition of each of those.
    warned: Vec<(Lint, TokenStream)>,
    /// The conditions and lint levels of the item.
    levels: Vec<syn::Attribute>,
    /// Warnings whose conditions ask the flow analysis, and so belong beside the generated assertions.
    flow_warnings: TokenStream,
    /// The name of the attribute that takes `allow(..)`, and what it allows.
    attribute: &'static str,
    allowed: Vec<Lint>,
}

impl Errors {
    /// What the user allows on the item is allowed in its warnings.
    pub(crate) fn under(&mut self, attributes: &[syn::Attribute]) {
        let applies = |attribute: &&syn::Attribute| ["allow", "cfg"].iter().any(|name| attribute.path().is_ident(name));
        self.levels = attributes.iter().filter(applies).cloned().collect();
    }

    /// Turns off the warnings that `#[attribute(allow(..))]` names.
    pub(crate) fn allow<'a>(&mut self, attribute: &'static str, names: impl IntoIterator<Item = &'a Ident>) {
        self.attribute = attribute;
        for name in names {
            match Lint::named(&name.to_string()) {
                Some(lint) => self.allowed.push(lint),
                None => self.at(name, messages::unknown_lint(name)),
            }
        }
    }

    pub(crate) fn is_allowed(&self, lint: Lint) -> bool {
        self.allowed.contains(&lint)
    }

    /// A mistake at `tokens`.
    pub(crate) fn at(&mut self, tokens: impl ToTokens, message: impl std::fmt::Display) {
        self.all.push(syn::Error::new_spanned(tokens, message));
    }

    /// Warns of what compiles and is likely a mistake.
    pub(crate) fn warn(&mut self, at: Span, warning: impl Borrow<Warning>) {
        self.warn_if(at, &quote_spanned!(at=> true), warning);
    }

    /// Warns if this constant expression is true.
    pub(crate) fn warn_if(&mut self, at: Span, condition: &TokenStream, warning: impl Borrow<Warning>) {
        let code = self.warning(at, condition, warning.borrow());
        self.warnings.extend(code);
        self.warned.push((warning.borrow().lint, condition.clone()));
    }

    /// The conditions of the warnings of this lint that [`Errors::warn_if`] has got.
    pub(crate) fn conditions_of(&self, lint: Lint) -> Vec<TokenStream> {
        self.warned.iter().filter(|(of, _)| *of == lint).map(|(_, condition)| condition.clone()).collect()
    }

    /// As [`Errors::warn_if`], for a condition that uses `__ORDER`, or the alias of an awaited path.
    pub(crate) fn warn_of_flow(&mut self, at: Span, condition: &TokenStream, warning: &Warning) {
        let code = self.warning(at, condition, warning);
        self.flow_warnings.extend(code);
    }

    pub(crate) fn flow_warnings(&self) -> &TokenStream {
        &self.flow_warnings
    }

    /// A macro cannot warn, but its code can use a deprecated constant. The compiler finds that one only if the
    /// condition is true, and prints its name, which is that of the lint.
    fn warning(&self, at: Span, condition: &TokenStream, warning: &Warning) -> Option<TokenStream> {
        let (levels, lint) = (&self.levels, warning.lint.name());
        let (name, note) = (Ident::new(lint, at), messages::how_to_allow(&warning.text, self.attribute, lint));
        (!self.is_allowed(warning.lint)).then(|| {
            quote_spanned!(at=> #(#levels)* #[allow(dead_code, non_upper_case_globals, unused_parens, clippy::all)] const _: () = {
                // Outside the block, in which `Warning` hides a type of the user's.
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

    /// A mistake that already has its place.
    pub(crate) fn push(&mut self, error: syn::Error) {
        self.all.push(error);
    }

    /// A mistake that the code itself reports, in the place where it was made.
    pub(crate) fn placed(&mut self, error: &syn::Error) {
        self.placed.push(error.to_string());
    }

    pub(crate) fn count(&self) -> usize {
        self.all.len() + self.placed.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.count() == 0
    }

    /// Takes one mistake out, as an expression or an item that reports it where it is put.
    pub(crate) fn take(&mut self) -> Option<TokenStream> {
        if self.all.is_empty() {
            return None;
        }
        let mut parts = self.all.remove(0).into_iter();
        let first = parts.next();
        self.all.extend(parts);
        first.map(|error| error.to_compile_error())
    }

    /// One `compile_error!` per mistake.
    pub(crate) fn into_tokens(self) -> TokenStream {
        self.all.iter().map(syn::Error::to_compile_error).chain([self.warnings]).collect()
    }

    /// The code of an item, and behind it what is wrong with it.
    pub(crate) fn put_behind(self, code: TokenStream) -> TokenStream {
        if self.all.is_empty() && self.warnings.is_empty() {
            code
        } else {
            [code, self.into_tokens()].into_iter().collect()
        }
    }

    #[cfg(test)]
    pub(crate) fn words(&self) -> Vec<String> {
        self.all.iter().map(ToString::to_string).chain(self.placed.clone()).collect()
    }
}
