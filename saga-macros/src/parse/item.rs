//! Parses an annotated function. The body stays unparsed, so that a syntax error in it does not lose the whole item.

use crate::errors::Errors;
use crate::messages;
use crate::syntax::words;
use proc_macro2::{Delimiter, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::parse::{ParseStream, Parser};
use syn::visit_mut::{self, VisitMut};
use syn::{Attribute, Ident, Meta, MetaList, Signature, Type, Visibility};

pub(crate) struct FunctionItem {
    pub(crate) attributes: Attributes,
    pub(crate) visibility: Visibility,
    pub(crate) signature: Signature,
    /// The body's tokens, including the braces.
    pub(crate) body: TokenStream,
    /// The body before any rewriting, by which the function can be found in its file.
    pub(crate) written_body: TokenStream,
}

/// The function's other attributes, grouped by where the expansion puts them.
#[derive(Default)]
pub(crate) struct Attributes {
    /// Documentation, `deprecated` and `must_use`, for the function that users call.
    pub(crate) shown: Vec<Attribute>,
    /// `cfg` and lint levels, for all generated items.
    pub(crate) everywhere: Vec<Attribute>,
    /// `everywhere` without the `allow` that stands for each `expect`, which must not turn off our warnings.
    pub(crate) levels: Vec<Attribute>,
    /// All others, for the user's own function.
    pub(crate) inner: Vec<Attribute>,
}

impl Attributes {
    fn sort(all: Vec<Attribute>) -> Attributes {
        let mut sorted = Attributes::default();
        for attribute in all {
            let is_any_of = |names: &[&str]| names.iter().any(|name| attribute.path().is_ident(name));
            if is_any_of(&["doc", "deprecated", "must_use"]) {
                sorted.shown.push(attribute);
            } else if let Meta::List(MetaList { tokens: lints, .. }) = &attribute.meta
                && is_any_of(&["expect"])
            {
                // An expectation fails on each item that lacks the lint, so keep it only for lints about the body.
                sorted.everywhere.push(syn::parse_quote!(#[allow(#lints)]));
                let is_about_body =
                    |word: &String| word.starts_with("unused_") || word == "deprecated" || word == "reason";
                if words(lints).iter().all(is_about_body) {
                    sorted.inner.push(attribute);
                }
            } else if is_any_of(&["cfg", "allow", "warn", "deny", "forbid"]) {
                sorted.levels.push(attribute.clone());
                sorted.everywhere.push(attribute);
            } else {
                sorted.inner.push(attribute);
            }
        }
        sorted
    }
}

impl FunctionItem {
    /// Parses everything but the body. The body is split off first, to save syn from copying its tokens.
    pub(crate) fn read(tokens: TokenStream) -> syn::Result<FunctionItem> {
        let mut trees: Vec<TokenTree> = tokens.into_iter().collect();
        let is_body =
            |tree: &mut TokenTree| matches!(tree, TokenTree::Group(group) if group.delimiter() == Delimiter::Brace);
        let body = trees.pop_if(is_body);
        let parser = |input: ParseStream<'_>| {
            let attributes = Attributes::sort(input.call(Attribute::parse_outer)?);
            let visibility = input.parse()?;
            let mut signature = input.parse()?;
            Ungroup.visit_signature_mut(&mut signature);
            let mut rest: TokenStream = input.parse()?;
            rest.extend(body);
            Ok(FunctionItem { attributes, visibility, signature, written_body: rest.clone(), body: rest })
        };
        parser.parse2(trees.into_iter().collect())
    }

    /// Returns the function with all its attributes and its visibility.
    pub(crate) fn as_written(&self) -> TokenStream {
        let FunctionItem {
            attributes: Attributes { shown, everywhere, inner, .. }, visibility, signature, body, ..
        } = self;
        quote!(#(#shown)* #(#everywhere)* #(#inner)* #visibility #signature #body)
    }

    /// Returns the function as a private item with the given signature and body.
    pub(crate) fn rewritten(&self, signature: &Signature, body: &impl ToTokens) -> TokenStream {
        let Attributes { everywhere, inner, .. } = &self.attributes;
        quote!(#(#everywhere)* #(#inner)* #signature #body)
    }

    /// Returns the function as a private item with the given name.
    pub(crate) fn named(&self, name: &Ident) -> TokenStream {
        if *name == self.signature.ident {
            return self.to_token_stream();
        }
        let FunctionItem { attributes: Attributes { everywhere, inner, .. }, signature, body, .. } = self;
        let signature = Signature { ident: name.clone(), ..signature.clone() };
        quote!(#(#everywhere)* #(#inner)* #signature #body)
    }
}

/// Removes the invisible groups around types that were passed through `macro_rules!`.
struct Ungroup;

impl VisitMut for Ungroup {
    fn visit_type_mut(&mut self, ty: &mut Type) {
        while let Type::Group(group) = ty
            && !matches!(*group.elem, Type::ImplTrait(_) | Type::TraitObject(_))
        {
            *ty = (*group.elem).clone();
        }
        visit_mut::visit_type_mut(self, ty);
    }
}

/// Removes and reports any repeated `#[step(..)]`, `#[saga(..)]` or `#[part(..)]`, and returns its properties.
pub(crate) fn take_repeated_attributes(item: &mut FunctionItem, name: &str, errors: &mut Errors) -> TokenStream {
    let is_repeated = |attribute: &Attribute| attribute.path().segments.last().is_some_and(|last| last.ident == name);
    let (repeated, inner): (Vec<_>, Vec<_>) =
        std::mem::take(&mut item.attributes.inner).into_iter().partition(is_repeated);
    item.attributes.inner = inner;
    let mut properties = TokenStream::new();
    for attribute in repeated {
        errors.at(&attribute, messages::one_attribute(name));
        if let Meta::List(list) = attribute.meta {
            properties.extend([list.tokens, quote!(,)]);
        }
    }
    properties
}

impl ToTokens for FunctionItem {
    /// Emits the function without its visibility, because it is nested in a generated function.
    fn to_tokens(&self, tokens: &mut TokenStream) {
        let FunctionItem { attributes: Attributes { everywhere, inner, .. }, signature, body, .. } = self;
        everywhere.iter().chain(inner).for_each(|attribute| attribute.to_tokens(tokens));
        signature.to_tokens(tokens);
        body.to_tokens(tokens);
    }
}
