//! `#[derive(Environment)]`: implements `Provides` for the type of each field of a struct.

use super::{krate, members};
use crate::errors::Errors;
use crate::library::Library;
use crate::messages;
use proc_macro2::TokenStream;
use quote::{quote, quote_spanned};
use syn::parse::Parse;
use syn::spanned::Spanned;
use syn::{Attribute, Data, DeriveInput, Token, Type};

pub(crate) fn expand(input: &DeriveInput, library: Library, errors: &mut Errors) -> TokenStream {
    let krate = krate(library, "environment", &input.attrs);
    let name = &input.ident;
    let Data::Struct(data) = &input.data else {
        errors.at(name, messages::ENVIRONMENT_STRUCT);
        return quote!();
    };
    if !input.generics.params.is_empty() {
        let borrows = input.generics.lifetimes().next().is_some();
        let message = if borrows { messages::ENVIRONMENT_BORROWS } else { messages::ENVIRONMENT_GENERIC };
        errors.at(&input.generics.params, message);
        return quote!();
    }
    for attribute in input.attrs.iter().filter(|attribute| attribute.path().is_ident("environment")) {
        if crate::syntax::mentions(attribute, "provides") {
            errors.at(attribute, messages::PROVIDES_FORM);
        }
    }
    let mut provided: Vec<Type> = Vec::new();
    let mut implementations = TokenStream::new();
    for (field, member) in data.fields.iter().zip(members(&data.fields)) {
        let own = (field.ty.clone(), quote!(&self.#member));
        let nested = nested(&field.attrs, errors).into_iter().map(|ty| {
            let bundle = &field.ty;
            let field = quote!(&self.#member);
            let value = quote_spanned!(ty.span()=> <#bundle as #krate::Provides<#ty>>::provide(#field));
            (ty, value)
        });
        for (ty, value) in [own].into_iter().chain(nested) {
            if provided.contains(&ty) {
                errors.at(&ty, messages::two_fields(&ty));
                continue;
            }
            implementations.extend(quote! {
                        impl #krate::Provides<#ty> for #name {
                            fn provide(&self) -> &#ty { #value }
                        }
            });
            provided.push(ty);
        }
    }
    let provides_unit = provided.iter().any(|ty| matches!(ty, Type::Tuple(tuple) if tuple.elems.is_empty()));
    if !provides_unit {
        // Steps without an environment must run in any environment.
        implementations.extend(quote! {
            impl #krate::Provides<()> for #name {
                fn provide(&self) -> &() { &() }
            }
        });
    }
    implementations
}

/// Returns the types in a field's `#[environment(provides(..))]`.
fn nested(attributes: &[Attribute], errors: &mut Errors) -> Vec<Type> {
    let mut types = Vec::new();
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("environment")) {
        let list = attribute.parse_args::<syn::MetaList>().ok().filter(|list| list.path.is_ident("provides"));
        let parser = |input: syn::parse::ParseStream<'_>| input.parse_terminated(Type::parse, Token![,]);
        match list.and_then(|list| list.parse_args_with(parser).ok()) {
            Some(listed) => types.extend(listed),
            None => errors.at(attribute, messages::PROVIDES_FORM),
        }
    }
    types
}
