//! Collects the errors and warnings of one item, so that all of them are reported together.
//!
//! A *flow warning* depends on the library's analysis of the graph, which the generated constant `__ORDER` holds.

use crate::constant::Condition;
use crate::lint::{Lint, Warning};
use crate::messages;
use proc_macro2::{Ident, Span, TokenStream};
use quote::{ToTokens, format_ident, quote, quote_spanned};
use std::borrow::Borrow;
use std::cell::Cell;
use std::collections::BTreeSet;

#[derive(Debug, Default)]
pub(crate) struct Errors {
    /// Errors that still have to be emitted.
    all: Vec<syn::Error>,
    /// The messages of errors that the generated code already contains.
    placed: Vec<String>,
    warnings: Vec<Conditional>,
    /// The checks of constants, which the compiler evaluates in order.
    assertions: TokenStream,
    /// The name of the item.
    item: Option<Ident>,
    /// The `#[cfg]` and `#[allow]` attributes of the item.
    levels: Vec<syn::Attribute>,
    /// The conditions that use the flow analysis, and so must be evaluated next to the generated assertions.
    flow_warnings: TokenStream,
    /// Whether the generated code contains `flow_warnings`. That of an invalid item does not.
    has_flow_warnings: Cell<bool>,
    /// The name of the attribute that takes `allow(..)`.
    attribute: &'static str,
    allowed: Vec<Lint>,
}

/// A warning that applies if a constant expression is true.
#[derive(Debug)]
struct Conditional {
    at: Span,
    condition: TokenStream,
    warning: Warning,
    is_of_flow: bool,
}

impl Errors {
    /// Applies the name and the `#[allow]` and `#[cfg]` attributes of the item to its warnings.
    pub(crate) fn under(&mut self, item: &Ident, attributes: &[syn::Attribute]) {
        self.item = Some(item.clone());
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

    /// Reports an error if the condition holds.
    pub(crate) fn at_if(&mut self, at: Span, condition: &Condition, message: &str) {
        match condition {
            Condition::Now(false) => {}
            Condition::Now(true) => self.push(syn::Error::new(at, message)),
            Condition::Later(holds) => {
                self.assertions.extend(quote_spanned!(at=> ::core::assert!(!#holds, "{}", #message);))
            }
        }
    }

    /// Like [`Errors::warn_if`], but generates nothing for a condition that is known to be false.
    pub(crate) fn warn_when(&mut self, at: Span, condition: &Condition, warning: impl Borrow<Warning>) {
        if let Some(condition) = condition.possible() {
            self.warn_if(at, &condition, warning);
        }
    }

    /// Generates one constant for all assertions, so that a wrong value fails only the first of them.
    fn assertion_constant(&self) -> Option<TokenStream> {
        let Errors { levels, assertions, .. } = self;
        if assertions.is_empty() {
            return None;
        }
        let item = self.item.as_ref()?;
        let constant = format_ident!("__{}__constants", item, span = Span::call_site());
        Some(quote! {
                #(#levels)*
                #[allow(nonstandard_style, unused_parens, clippy::all, clippy::pedantic)]
                const #constant: () = { #assertions };
        })
    }

    pub(crate) fn warn(&mut self, at: Span, warning: impl Borrow<Warning>) {
        self.warn_if(at, &quote_spanned!(at=> true), warning);
    }

    /// Warns if this constant expression is true.
    pub(crate) fn warn_if(&mut self, at: Span, condition: &TokenStream, warning: impl Borrow<Warning>) {
        let condition = condition.clone();
        let warning = warning.borrow().clone();
        if !self.is_allowed(warning.lint) {
            self.warnings.push(Conditional { at, condition, warning, is_of_flow: false });
        }
    }

    /// Like [`Errors::warn_if`], but evaluates the condition where `__ORDER` and the aliases of awaited paths are in
    /// scope. The result is a constant of the item's marker type.
    pub(crate) fn warn_of_flow(&mut self, at: Span, condition: &TokenStream, warning: &Warning) {
        if self.is_allowed(warning.lint) {
            return;
        }
        let item = &self.item;
        let constant = format_ident!("__WARNS_{}", self.warnings.len());
        self.flow_warnings
            .extend(quote!(#[allow(unused_parens, clippy::all)] impl #item { const #constant: bool = #condition; }));
        let condition = quote!(#item::#constant);
        self.warnings.push(Conditional { at, condition, warning: warning.clone(), is_of_flow: true });
    }

    /// Returns the conditions of [`Errors::warn_of_flow`], which the caller must emit.
    pub(crate) fn flow_warnings(&self) -> &TokenStream {
        self.has_flow_warnings.set(true);
        &self.flow_warnings
    }

    /// Generates the warnings. A macro cannot warn on stable Rust, so the code reads a field that is named after the
    /// lint. The condition selects between a struct in which that field is deprecated, and one in which it is not.
    ///
    /// rustc prints the field's whole path, so the code is in a function of its own and not in a `const _`.
    fn warning_function(&self) -> Option<TokenStream> {
        let item = self.item.as_ref()?;
        let levels = &self.levels;
        let attribute = self.attribute;
        let warnings = self.warnings.iter().filter(|entry| !entry.is_of_flow || self.has_flow_warnings.get());
        let lints: BTreeSet<Ident> =
            warnings.clone().map(|entry| format_ident!("{}", entry.warning.lint.name())).collect();
        if lints.is_empty() {
            return None;
        }
        let uses = warnings.map(|Conditional { at, condition, warning, .. }| {
            let lint = Ident::new(warning.lint.name(), *at);
            let note = format!("\n{}\nhelp: to allow this, write `#[{attribute}(allow({lint}))]`", warning.text);
            quote_spanned!(*at=> {
                // Evaluated outside the inner block, where `warning` would shadow a user's step of that name.
                type __If = [(); (#condition) as usize];
                {
                    struct warning { #[deprecated(note = #note)] #lint: () }
                    __select::<__If, warning>().#lint
                }
            })
        });
        // A type can derive both `Signal` and `Failure`.
        let suffix = if attribute == "failure" { "_failure" } else { "" };
        let function = format_ident!("__{}{suffix}", item, span = Span::call_site());
        Some(quote! {
            #(#levels)*
            #[allow(dead_code, nonstandard_style, unused_parens, clippy::all, clippy::pedantic, clippy::as_conversions)]
            fn #function() {
                struct __Silent { #(#lints: ()),* }
                trait __Select<W> { type Type; }
                impl<W> __Select<W> for [(); 0] { type Type = __Silent; }
                impl<W> __Select<W> for [(); 1] { type Type = W; }
                fn __select<C: __Select<W>, W>() -> C::Type { loop {} }
                #(#uses)*
            }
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
        self.all
            .iter()
            .map(syn::Error::to_compile_error)
            .chain(self.assertion_constant())
            .chain(self.warning_function())
            .collect()
    }

    /// Appends the errors and warnings to the generated `code`.
    pub(crate) fn put_behind(self, code: TokenStream) -> TokenStream {
        if self.all.is_empty() && self.warnings.is_empty() && self.assertions.is_empty() {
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
