//! Collects what is wrong with one item, so that several mistakes are reported at once. Knows no rule.

use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, quote_spanned};

/// The mistakes found so far.
#[derive(Debug, Default)]
pub(crate) struct Errors {
    /// To be reported.
    all: Vec<syn::Error>,
    /// What the code already reports where it was made.
    placed: Vec<String>,
    /// Code that only warns.
    warnings: TokenStream,
    /// The conditions and lint levels of the item.
    levels: Vec<syn::Attribute>,
    /// The names of parts. They have no contract that a warning could depend on.
    parts: Vec<String>,
}

impl Errors {
    /// What the user allows on the item is allowed in its warnings.
    pub(crate) fn under(&mut self, attributes: &[syn::Attribute]) {
        let applies = |attribute: &&syn::Attribute| ["allow", "cfg"].iter().any(|name| attribute.path().is_ident(name));
        self.levels = attributes.iter().filter(applies).cloned().collect();
    }

    /// Leaves out the warnings whose condition asks about one of these as a step.
    pub(crate) fn not_about(&mut self, parts: &[syn::Path]) {
        self.parts = parts.iter().map(|part| spaceless(&format!("<{}as", part.to_token_stream()))).collect();
    }

    /// A mistake at `tokens`.
    pub(crate) fn at(&mut self, tokens: impl ToTokens, message: impl std::fmt::Display) {
        self.all.push(syn::Error::new_spanned(tokens, message));
    }

    /// What is allowed, and hardly meant. A macro cannot warn, but what it writes can use something deprecated: `#[allow(deprecated)]` allows it.
    pub(crate) fn warn(&mut self, at: Span, message: &str) {
        let levels = &self.levels;
        self.warnings.extend(quote_spanned!(at=> #(#levels)* const _: () = {
            #[deprecated(note = #message)]
            const LIKELY_MISTAKE: () = ();
            LIKELY_MISTAKE
        };));
    }

    /// Warns if this constant expression is true: the compiler finds the deprecated one of two constants only then.
    pub(crate) fn warn_if(&mut self, at: Span, condition: &TokenStream, message: &str) {
        if self.parts.iter().any(|part| spaceless(condition).contains(part)) {
            return;
        }
        let levels = &self.levels;
        self.warnings.extend(quote_spanned!(at=> #(#levels)* #[allow(dead_code)] const _: () = {
            struct Likely<const IS: bool>;
            impl Likely<true> {
                #[deprecated(note = #message)]
                const MISTAKE: () = ();
            }
            impl Likely<false> {
                const MISTAKE: () = ();
            }
            Likely::<{ #condition }>::MISTAKE
        };));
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

fn spaceless(code: &impl ToString) -> String {
    code.to_string().split_whitespace().collect()
}
