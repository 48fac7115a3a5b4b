//! The function below an attribute: signature parsed, body kept as tokens, so that a half-typed body keeps the item alive.

use crate::errors::Errors;
use crate::messages;
use proc_macro2::{Delimiter, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::parse::{ParseStream, Parser};
use syn::visit_mut::{self, VisitMut};
use syn::{Attribute, Ident, Meta, Signature, Type, Visibility};

/// A function whose body has not been looked at.
pub(crate) struct FunctionItem {
    pub(crate) attributes: Attributes,
    pub(crate) visibility: Visibility,
    pub(crate) signature: Signature,
    /// With its braces.
    pub(crate) body: TokenStream,
}

/// The user's other attributes, by where they go.
#[derive(Default)]
pub(crate) struct Attributes {
    /// Documentation and deprecation: on what the user's users see.
    pub(crate) shown: Vec<Attribute>,
    /// Conditions and lint levels: on everything that is generated.
    pub(crate) everywhere: Vec<Attribute>,
    /// All others: on the user's own function.
    pub(crate) inner: Vec<Attribute>,
}

impl Attributes {
    fn sort(all: Vec<Attribute>) -> Attributes {
        let mut sorted = Attributes::default();
        for attribute in all {
            let is = |names: &[&str]| names.iter().any(|name| attribute.path().is_ident(name));
            if is(&["doc", "deprecated", "must_use"]) {
                sorted.shown.push(attribute);
            } else if is(&["cfg", "allow", "expect", "warn", "deny", "forbid"]) {
                sorted.everywhere.push(attribute);
            } else {
                sorted.inner.push(attribute);
            }
        }
        sorted
    }
}

impl FunctionItem {
    /// Reads all but the body. That is taken off first, because syn copies every token that it is given.
    pub(crate) fn read(tokens: TokenStream) -> syn::Result<FunctionItem> {
        let mut trees: Vec<TokenTree> = tokens.into_iter().collect();
        let is_body =
            |tree: &mut TokenTree| matches!(tree, TokenTree::Group(group) if group.delimiter() == Delimiter::Brace);
        let body = trees.pop_if(is_body);
        let head = |input: ParseStream<'_>| {
            let attributes = Attributes::sort(input.call(Attribute::parse_outer)?);
            let (visibility, mut signature) = (input.parse()?, input.parse()?);
            Bare.visit_signature_mut(&mut signature);
            let mut rest: TokenStream = input.parse()?;
            rest.extend(body);
            Ok(FunctionItem { attributes, visibility, signature, body: rest })
        };
        head.parse2(trees.into_iter().collect())
    }

    /// The user's function, with all its attributes and its visibility.
    pub(crate) fn as_written(&self) -> TokenStream {
        let FunctionItem { attributes: Attributes { shown, everywhere, inner }, visibility, signature, body } = self;
        quote!(#(#shown)* #(#everywhere)* #(#inner)* #visibility #signature #body)
    }

    /// The user's function, private, under this name.
    pub(crate) fn named(&self, name: &Ident) -> TokenStream {
        if *name == self.signature.ident {
            return self.to_token_stream();
        }
        let FunctionItem { attributes: Attributes { everywhere, inner, .. }, signature, body, .. } = self;
        let signature = Signature { ident: name.clone(), ..signature.clone() };
        quote!(#(#everywhere)* #(#inner)* #signature #body)
    }
}

/// Takes the invisible groups off, in which the types stand that a `macro_rules!` was given.
struct Bare;

impl VisitMut for Bare {
    fn visit_type_mut(&mut self, ty: &mut Type) {
        while let Type::Group(group) = ty
            && !matches!(*group.elem, Type::ImplTrait(_) | Type::TraitObject(_))
        {
            *ty = (*group.elem).clone();
        }
        visit_mut::visit_type_mut(self, ty);
    }
}

/// The properties in further `#[step(..)]` or `#[saga(..)]`, which are taken off the function and reported.
pub(crate) fn further_properties(item: &mut FunctionItem, name: &str, errors: &mut Errors) -> TokenStream {
    let is_one = |attribute: &Attribute| attribute.path().segments.last().is_some_and(|last| last.ident == name);
    let (further, inner): (Vec<_>, Vec<_>) = std::mem::take(&mut item.attributes.inner).into_iter().partition(is_one);
    item.attributes.inner = inner;
    let mut properties = TokenStream::new();
    for attribute in further {
        errors.at(&attribute, messages::one_attribute(name));
        if let Meta::List(list) = attribute.meta {
            properties.extend([list.tokens, quote!(,)]);
        }
    }
    properties
}

impl ToTokens for FunctionItem {
    /// The user's function as it was written, but private: it sits inside a generated one.
    fn to_tokens(&self, tokens: &mut TokenStream) {
        let FunctionItem { attributes: Attributes { everywhere, inner, .. }, signature, body, .. } = self;
        everywhere.iter().chain(inner).for_each(|attribute| attribute.to_tokens(tokens));
        signature.to_tokens(tokens);
        body.to_tokens(tokens);
    }
}
